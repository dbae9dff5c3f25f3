"""Feature matches of a video, the input of synchronisation: full-size pixels at the times of the frames."""

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.log import Float

type Int = NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class Pairs:
    """The pairs of frames to which m matches belong that are in their order."""

    matches: Int
    """(pairs,) how many each has, at least 1."""

    def __len__(self) -> int:
        return len(self.matches)

    def sum(self, values: Float) -> Float:
        """Sum over the matches of each pair: (..., m) to (..., pairs)."""
        return np.asarray(np.add.reduceat(values, np.cumsum(self.matches) - self.matches, axis=-1))

    def spread(self, values: NDArray[Any]) -> NDArray[Any]:
        """Return the value of its pair for each match: (..., pairs) to (..., m)."""
        return np.repeat(values, self.matches, axis=-1)


@dataclass(frozen=True, slots=True)
class Tracks:
    """The m feature matches between consecutive frames of a video with n frames."""

    time_s: Float
    """(n,) strictly increasing frame times in seconds, starting at 0."""
    width: int
    """Frame width in pixels."""
    height: int
    """Frame height in pixels."""
    pair: Int
    """(m,) ascending frame indices: match i is between frames `pair[i]` and `pair[i] + 1`."""
    prev_px: Float
    """(m, 2) coordinates (x, y) in the earlier frame, in square pixels with integer centres."""
    next_px: Float
    """(m, 2) coordinates in the later frame."""
    image_motion_px: Float | None = None
    """(n - 1, 3) motion of the background in each pair, signed like the camera's rotation about x, y and z: the shift
    down, the shift to the left, and the counterclockwise roll at a quarter of the long side from the centre. NaN where
    it was not measured. Without it, duplicate and dropped frames are not found."""
    start_s: float = 0.0
    """Timestamp of the first frame in seconds, if the tracks cover only a part of the video."""
    image_error_px: Float | None = None
    """(n - 1,) standard error of `image_motion_px`; None if it is negligible."""
    origin_s: float = 0.0
    """Timestamp of the whole video's first frame, in seconds."""

    def __post_init__(self) -> None:
        m = len(self.pair)
        if self.prev_px.shape != (m, 2) or self.next_px.shape != (m, 2):
            raise ValueError("prev_px and next_px must be (m, 2)")
        if self.image_motion_px is not None and self.image_motion_px.shape != (len(self.time_s) - 1, 3):
            raise ValueError("image_motion_px must be (n - 1, 3)")
        if np.any(np.diff(self.time_s) <= 0):
            raise ValueError("time_s must increase strictly")
        if m and (np.any(np.diff(self.pair) < 0) or self.pair[0] < 0 or self.pair[-1] > len(self.time_s) - 2):
            raise ValueError("pair must be in ascending order and must not refer to the last frame or beyond")

    @property
    def centre_px(self) -> Float:
        """Centre of the frame."""
        return np.array([(self.width - 1) / 2, (self.height - 1) / 2])

    @property
    def skipped_s(self) -> float:
        """Time from the first frame of the whole video to that of the tracks."""
        return self.start_s - self.origin_s

    @property
    def interval_s(self) -> float:
        """Median time between two frames."""
        return float(np.median(np.diff(self.time_s))) if len(self.time_s) > 1 else 1 / 30
