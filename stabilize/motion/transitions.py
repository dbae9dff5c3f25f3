"""End a shot in the middle of a dissolve or a wipe, if the camera is still on one side of it.

In a transition, one lasting view is replaced by an unrelated one although the tracks have gone nowhere. A pan and a
passing vehicle also replace the view, but they carry the tracks far. Between two moving shots the tracks pass the
motion on without a jerk, and a walk can look like a transition, so there is no cut.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.motion.layers.overlays import cell_steps
from stabilize.motion.shots import OTHER_CORRELATION, likeness
from stabilize.motion.tracking.lucas_kanade import LOGARITHM
from stabilize.motion.tracking.view import View

SPANS = 12, 24, 40  # frames that may contain a transition; the short ones suit a shot that pans
LASTING_FRAMES = 4  # before and after a span, in which the view must stay the same
TRANSITION_FRAMES = SPANS[-1] + LASTING_FRAMES
LASTING_CORRELATION = 0.85
STILL_PX = 0.3  # median travel of the tracks in those frames
TRAVEL_MAX = 0.2  # of the long side, for three quarters of the cells


@dataclass(slots=True)
class _Frame:
    view: View | None
    """None once it has been passed on."""
    contrast: UInt8
    """The thumbnail without its light."""
    travel_px: Float32
    """(cells, 2) sum of all steps in each cell so far."""
    is_free: bool
    """Whether it may be part of a new transition."""


class TransitionFilter:
    """Marks the cut in the middle of each transition, TRANSITION_FRAMES late."""

    look_ahead = TRANSITION_FRAMES

    def __init__(self) -> None:
        self._frames: deque[_Frame] = deque(maxlen=TRANSITION_FRAMES + LASTING_FRAMES + 1)
        self._before: View | None = None
        self._count = 0

    def push(self, view: View) -> list[View]:
        """Add a view, and return those that are decided now."""
        before, self._before = self._before, view
        travel_px = np.zeros((view.corners.grid[0] * view.corners.grid[1], 2), np.float32)
        if before is not None and view.matches is not None:
            travel_px = self._frames[-1].travel_px + _steps(cell_steps(before.corners, view.matches))
        self._frames.append(_Frame(view, _contrast(view.thumbnail), travel_px, not view.is_cut))
        self._count += 1
        if self._count % LASTING_FRAMES == 0:
            self._search(max(view.corners.size))
        return self._take(len(self._frames) - self.look_ahead)

    def finish(self) -> list[View]:
        """Return the views that are waiting."""
        return self._take(len(self._frames))

    def _take(self, count: int) -> list[View]:
        views = []
        for frame in list(self._frames)[: max(count, 0)]:
            views += [] if frame.view is None else [frame.view]
            frame.view = None
        return views

    def _search(self, long_side_px: int) -> None:
        """Test the spans that end LASTING_FRAMES before the newest frame."""
        for span in SPANS:
            frames = list(self._frames)[-span - 2 * LASTING_FRAMES - 1 :]
            if len(frames) <= 3 * LASTING_FRAMES or not all(frame.is_free for frame in frames[1:]):
                return
            first, last = frames[LASTING_FRAMES], frames[-1 - LASTING_FRAMES]
            ends = (frames[0], first), (last, frames[-1])
            if (
                min(_travel_px(*end, 0.5) for end in ends) < STILL_PX
                and _travel_px(first, last, 0.75) < TRAVEL_MAX * long_side_px
                and likeness(first.contrast, last.contrast) < OTHER_CORRELATION
                and all(likeness(one.contrast, other.contrast) > LASTING_CORRELATION for one, other in ends)
            ):
                _mark(frames[LASTING_FRAMES:-LASTING_FRAMES])
                return


def _travel_px(first: _Frame, last: _Frame, quantile: float) -> float:
    lengths = np.sort(np.hypot(*(last.travel_px - first.travel_px).T))
    return float(lengths[int(quantile * len(lengths))])


def _mark(frames: list[_Frame]) -> None:
    """Put the cut where the frames turn from resembling the first one to resembling the last.

    The matches around it mix the motion of both shots, and are dropped.
    """
    old, new = (np.array([likeness(one.contrast, end.contrast) for one in frames]) for end in (frames[0], frames[-1]))
    progress = np.clip((new - old) / (1 - new[0]) / 2 + 0.5, 0, 1)
    middle = min(max(round(float(np.sum(1 - progress))), 1), len(frames) - 1)
    reach = max(2 * float(np.sum(progress * (1 - progress))), LASTING_FRAMES)
    for index, frame in enumerate(frames):
        frame.is_free = False
        if frame.view is not None and frame.view.matches is not None and abs(index - middle) <= reach:
            matches, is_cut = replace(frame.view.matches, weight=0 * frame.view.matches.weight), index == middle
            frame.view = replace(frame.view, matches=matches, is_cut=is_cut, is_transition=is_cut, is_duplicate=False)


def _steps(steps: Float32) -> Float32:
    """A cell without a match moves like the others."""
    known = np.isfinite(steps[:, 0])
    return np.where(known[:, None], steps, steps[known].mean(axis=0) if known.any() else 0).astype(np.float32)


def _contrast(thumbnail: UInt8) -> UInt8:
    level = cv2.LUT(thumbnail, LOGARITHM).astype(np.float32)
    return np.asarray(
        cv2.addWeighted(level, 1 / 64, cv2.blur(level, (15, 15)), -1 / 64, 128, dtype=cv2.CV_8U), np.uint8
    )
