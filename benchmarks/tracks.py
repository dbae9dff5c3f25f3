"""Track acceleration and worst jerk: steadiness measured on pixels, without a motion model.

Corners spread over each frame are tracked to the previous and the next frame. The median length of their second
differences is the acceleration of that frame. Lengths are px at a long side of 640.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from stabilize.metrics.parallel import with_previous
from stabilize.metrics.robust.cells import detect_corners
from stabilize.metrics.robust.rest import KeyFrames, Speeds, measure_speeds, track_key_step
from stabilize.metrics.robust.tracking import Track, measure_step
from stabilize.metrics.video import GrayFrame

from .judge import FORWARD_BACKWARD_PX, LONG_SIDE, MIN_INLIERS, SMOOTH_S, Float, Gray, frames, smooth, spread_corners

type Region = tuple[float, float, float, float]
"""Left, top, right and bottom, as fractions of the frame's width and height."""
WHOLE_FRAME: Region = (0.0, 0.0, 1.0, 1.0)
CORNERS_PER_CELL = 2
UNKNOWN = np.full(3, np.nan)
# OpenCV tracks a window of 16 px twice as fast as one of 21.
LUCAS_KANADE: dict[str, Any] = {"winSize": (16, 16), "maxLevel": 4, "criteria": (3, 10, 0.02)}


@dataclass(frozen=True, slots=True)
class Acceleration:
    """Track acceleration of a video."""

    per_frame_px: Float
    """(n,); NaN at both ends and where too few corners could be tracked."""
    step_px: Float
    """(n, 2) median displacement of the corners to the next frame; NaN in the same frames."""

    def jitter_px(self, fps: float) -> float:
        """RMS distance of the path of the steps from its Gaussian mean over 0.5 s.

        The path runs from the first known step to the last; unknown ones between them are interpolated.
        """
        known = np.flatnonzero(np.isfinite(self.per_frame_px))
        index = np.arange(known[0], known[-1] + 1)
        path = np.column_stack([np.interp(index, known, axis[known]).cumsum() for axis in self.step_px.T])
        return float(np.sqrt(np.mean(np.sum((path - smooth(path, SMOOTH_S * fps)) ** 2, axis=1))))

    @property
    def mean_px(self) -> float:
        """The track acceleration."""
        return float(np.nanmean(self.per_frame_px))

    @property
    def worst_px(self) -> float:
        """The worst jerk."""
        return float(np.nanmax(self.per_frame_px))

    @property
    def tracked(self) -> float:
        """Fraction of the inner frames that were measured."""
        return float(np.isfinite(self.per_frame_px[1:-1]).mean())


def track_acceleration(video: Path, region: Region = WHOLE_FRAME, part: slice = slice(None)) -> Acceleration:
    """Measure a `part` of the frames of a video, using only the corners inside `region`."""
    return acceleration_of(three_frame_tracks(region_frames(video, region, part)))


def region_frames(video: Path, region: Region, part: slice) -> Iterator[Gray]:
    """Yield a region of each frame in a part of a video."""
    return (cropped(frame, region) for frame in islice(frames(video), part.start, part.stop))


def speeds_of(images: Sequence[Gray], fps: float) -> Speeds:
    """Measure rest, travel and zoom speed from the second image on, with the estimator of `stabilize metrics`."""
    track, key_frames = Track(), KeyFrames()
    for previous, frame in with_previous(GrayFrame(index, index / fps, gray) for index, gray in enumerate(images[1:])):
        step, last_key = None, key_frames.advance(frame)
        if previous:
            step = measure_step(previous.gray, frame.gray, detect_corners(previous.gray), main_only=True)
        track.add(frame.t_s, step, track_key_step(last_key, frame) if last_key else None)
    t_s, steps = track.fitted().arrays
    to_frame = np.repeat([max(track.size) / LONG_SIDE, 1], 2)  # A region's long side need not be the frame's.
    return measure_speeds(t_s, steps * to_frame, [replace(key, step=key.step * to_frame) for key in track.key_steps])


def acceleration_of(tracks: Iterable[Float]) -> Acceleration:
    """Measure the result of `three_frame_tracks`."""
    rows = np.array([UNKNOWN, *map(_medians, tracks), UNKNOWN])
    return Acceleration(rows[:, 0], rows[:, 1:])


def _medians(tracks: Float) -> Float:
    """Length of the second difference, and step (x, y)."""
    if tracks.shape[1] < MIN_INLIERS:
        return UNKNOWN
    lengths = np.linalg.norm(tracks[0] - 2 * tracks[1] + tracks[2], axis=1)
    return np.asarray(np.median(np.column_stack([lengths, tracks[2] - tracks[1]]), axis=0))


def cropped(frame: Gray, region: Region) -> Gray:
    """The part of a frame inside a region."""
    left, top, right, bottom = np.rint(np.array(region) * np.tile(frame.shape[::-1], 2)).astype(int)
    return np.ascontiguousarray(frame[top:bottom, left:right])


def three_frame_tracks(images: Iterable[Gray]) -> Iterator[Float]:
    """For each inner frame, the positions (3, k, 2) of its corners in the previous, the same and the next frame."""
    window: deque[Gray] = deque(maxlen=3)
    for image in images:
        window.append(image)
        if len(window) == 3:
            previous, middle, following = window
            yield track_both_ways(previous, middle, following, spread_corners(middle, CORNERS_PER_CELL))


def track_both_ways(previous: Gray, middle: Gray, following: Gray, corners: Any) -> Float:
    """Return the positions (3, m, 2) of those corners (k, 1, 2) of the middle frame that are found in both others."""
    if not len(corners):
        return np.zeros((3, 0, 2))
    before, after = (track_corners(middle, other, corners) for other in (previous, following))
    tracks = np.array([before, corners[:, 0], after], np.float64)
    return tracks[:, np.isfinite(tracks).all(axis=(0, 2))]


def track_corners(source: Gray, target: Gray, corners: Any) -> Float:
    """Positions (k, 2) of corners in another frame; NaN where they fail the forward-backward check."""
    there, found, _ = cv2.calcOpticalFlowPyrLK(source, target, corners, np.empty_like(corners), **LUCAS_KANADE)
    back, returned, _ = cv2.calcOpticalFlowPyrLK(target, source, there, np.empty_like(corners), **LUCAS_KANADE)
    good = (found > 0) & (returned > 0) & (np.linalg.norm(back - corners, axis=2) < FORWARD_BACKWARD_PX)
    return np.where(good, there[:, 0], np.nan)
