"""Match decoded frames to the timeline of a path, and check that they belong to the analysed video.

Frames are matched by timestamp (PTS). Two decodes of a damaged file may differ by a frame or by a repaired timestamp.
Such a frame is warped like its nearest neighbour, so that a long run does not fail because of it.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import Any, cast

import cv2
import numpy as np

from stabilize.core import Float32, Timeline
from stabilize.errors import MotionError
from stabilize.notes import rendering as rendering_notes
from stabilize.notes.note import Note
from stabilize.runtime.parallel import Shared
from stabilize.video.analysed_video import BEYOND_S
from stabilize.video.decode.downscale import downscale_plane
from stabilize.video.frame import Frame

# If more frames than this number plus this fraction have no timestamp on the timeline, the video is another one.
UNMATCHED_FRAMES, UNMATCHED_FRACTION = 30, 0.1
OVERVIEW_PX = 241  # smallest long side of the downscaled copy on which frames are compared, unless a frame is smaller
DERIVED_MAX = 4  # kinds of data that a frame caches for composers
SMOOTH_WIDTH = 1 / 60  # of the box filter of the smooth overview, as a fraction of the long side


@dataclass(frozen=True)  # no slots: `cached_property` needs a __dict__
class SourceFrame:
    """A decoded frame with its position on the path's timeline."""

    index: int
    """The index of the frame on the timeline, or of the nearest frame there."""
    time_s: float
    """The time of that frame, in seconds since the first."""
    frame: Frame
    """Its pixels; only the active area, if it has black bars."""
    whole: Frame | None = None
    """The decoded frame with its bars; None if it has none."""
    path_times_s: tuple[float, float] | None = None
    """The times on the path at which a retimed output reaches and leaves this frame; None if both are `time_s`.

    They differ where the path stands still during the frame's duplicates (`rendering.retiming.duplicates`).
    """
    derived: Shared[Hashable, Any] = field(
        default_factory=lambda: Shared(DERIVED_MAX), init=False, repr=False, compare=False
    )
    """What composers have computed from this frame alone, by its type or function. It is freed with the frame."""

    def cached[T](self, compute: Callable[[SourceFrame], T]) -> T:
        """Return `compute(self)`, which is kept in `derived`."""
        return cast(T, self.derived.get(compute, partial(compute, self)))

    @cached_property
    def overview(self) -> Float32:
        """The luma (rows, cols) in 8-bit levels, downscaled by an integer factor and cached."""
        plane, factor = self.frame.planes[0], max(1, min(max(self.frame.size) // OVERVIEW_PX, *self.frame.size))
        rows, cols = plane.shape[0] // factor, plane.shape[1] // factor  # whole blocks are averaged much faster
        small = downscale_plane(plane[: rows * factor, : cols * factor], (cols, rows))
        return np.asarray(small * np.float32(255 / self.frame.layout.max_value), np.float32)

    @cached_property
    def smooth_overview(self) -> Float32:
        """The overview, blurred so that a coarse grid can sample it without aliasing."""
        side = round(SMOOTH_WIDTH * max(self.overview.shape)) | 1
        return np.asarray(cv2.blur(self.overview, (side, side)), np.float32)

    @property
    def px_per_sample(self) -> int:
        """The downscaling factor of the overview."""
        return int(self.frame.size[0] // self.overview.shape[1])

    @cached_property
    def masks(self) -> dict[object, Float32]:
        """Segmentation masks of the overview, cached for each network during the frame's lifetime."""
        return {}


class FrameMatcher:
    """Iterates over `frames` in order as SourceFrames; `warnings` is up to date at every step.

    Raises MotionError as soon as the frames clearly belong to another video. `name` names the video in that message.
    """

    def __init__(self, frames: Iterable[Frame], timeline: Timeline, name: str) -> None:
        self._frames = frames
        self._timeline = timeline
        self._name = name
        self._beyond_ticks = BEYOND_S / float(timeline.time_base)
        self.strays = 0  # number of unmatched frames: those whose timestamp is not on the timeline

    def __iter__(self) -> Iterator[SourceFrame]:
        pts = self._timeline.pts
        for count, frame in enumerate(self._frames, start=1):
            index = self._timeline.nearest(frame.pts)
            if pts[index] != frame.pts:
                self.strays += 1
                self._check_unmatched(frame.pts, count)
            yield SourceFrame(index, self._timeline.time_at(index), frame)

    def _check_unmatched(self, pts: int, count: int) -> None:
        """Raise MotionError if this frame lies far outside the timeline, or too many of `count` are unmatched."""
        first, last = (int(end) for end in self._timeline.pts[[0, -1]])
        beyond = max(first - pts, pts - last) > self._beyond_ticks
        if beyond or self.strays > UNMATCHED_FRAMES + UNMATCHED_FRACTION * count:
            raise MotionError(
                f"{self._name}: is not the video that was analysed (the motion has no frame at pts {pts}); "
                "analyse it again"
            )

    @property
    def warnings(self) -> tuple[Note, ...]:
        """A warning about the unmatched frames so far, if there are any."""
        return (rendering_notes.unmatched_frames(self.strays),) if self.strays else ()
