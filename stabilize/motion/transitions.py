"""Find dissolves and wipes, in which one lasting view is replaced by another although the tracks lead nowhere new.

A pan, a walk and a passing vehicle also replace the view, but the tracks explain that. In the middle of a transition
no motion suits both shots, so its matches are dropped. Beside a still camera the shot ends there too; between two
moving ones the path goes on, which leaves less shake than a cut.
"""

from __future__ import annotations

import logging
from collections import deque
from dataclasses import dataclass, replace
from itertools import pairwise

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, RateMeter
from stabilize.motion.layers.overlays import cell_steps
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.shots import likeness
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.lucas_kanade import LOGARITHM
from stabilize.motion.tracking.tracks import found_fraction
from stabilize.motion.tracking.view import View

logger = logging.getLogger(__name__)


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
    is_lost: bool
    """Whether no tracks lead into it."""


class TransitionFilter:
    """Marks the middle of each transition, `look_ahead` frames late; that number grows with the frame rate.

    `tick_s` is the time base, in seconds per unit of the timestamps.
    """

    def __init__(self, parameters: MotionParameters = PARAMETERS, *, tick_s: float = REFERENCE_INTERVAL_S) -> None:
        self._parameters = parameters
        self._rate = RateMeter(tick_s)
        self._scale_lengths(1.0)
        self._frames: deque[_Frame] = deque()
        self._before: View | None = None
        self._frames_since_search = 0

    def push(self, view: View) -> list[View]:
        """Add a view, and return those that are decided now."""
        before, self._before = self._before, view
        travel_px = np.zeros((view.corners.grid[0] * view.corners.grid[1], 2), np.float32)
        is_lost = False
        if before is not None and view.matches is not None:
            found = found_fraction(before.corners, view.matches, self._parameters)
            is_lost = found < self._parameters.tracking.found_fraction_min
            steps_px = cell_steps(before.corners, view.matches, self._parameters)
            travel_px = self._frames[-1].travel_px + _filled(steps_px, view.corners)
        self._frames.append(_Frame(view, _contrast(view.thumbnail), travel_px, not view.is_cut, is_lost))
        self._scale_lengths(self._rate.push(view.pts))
        self._frames_since_search += 1
        if self._frames_since_search >= self._stable_frames:
            self._frames_since_search = 0
            self._search(view.corners)
        decided = self._take(len(self._frames) - self.look_ahead)
        while len(self._frames) > self.look_ahead + self._stable_frames:
            self._frames.popleft()
        return decided

    def finish(self) -> list[View]:
        """Return the views that are waiting."""
        return self._take(len(self._frames))

    def _scale_lengths(self, rate_factor: float) -> None:
        """Convert the parameters' numbers of frames to the current frame rate."""
        thresholds = self._parameters.transitions
        self._span_frames: list[int] = [round(span * rate_factor) for span in thresholds.span_frames]
        self._stable_frames: int = round(thresholds.stable_frames * rate_factor)
        self.look_ahead: int = self._span_frames[-1] + self._stable_frames

    def _take(self, count: int) -> list[View]:
        views = []
        for frame in list(self._frames)[: max(count, 0)]:
            views += [] if frame.view is None else [frame.view]
            frame.view = None
        return views

    def _search(self, corners: Corners) -> None:
        """Test the spans that end `stable_frames` before the newest frame."""
        thresholds = self._parameters.transitions
        for span in self._span_frames:
            frames = list(self._frames)[-span - 2 * self._stable_frames - 1 :]
            if len(frames) <= 3 * self._stable_frames or not all(frame.is_free for frame in frames[1:]):
                return
            before, after = frames[: self._stable_frames + 1], frames[-1 - self._stable_frames :]
            between = frames[self._stable_frames : -self._stable_frames]
            if (
                _travel_px(between, 0.75) < thresholds.travel_max * max(corners.size)
                and likeness(between[0].contrast, between[-1].contrast) < self._parameters.shots.other_scene_correlation
                and _explained(between, corners) < thresholds.changed_correlation * self._span_frames[0] / span
                and _explained(before, corners) + _explained(after, corners) > 2 * thresholds.stable_correlation
            ):
                has_still_end = min(_travel_px(end, 0.5) for end in (before, after)) < thresholds.still_px
                _mark(between, ends_shot=has_still_end, stable_frames=self._stable_frames)
                return


def _explained(frames: list[_Frame], corners: Corners) -> float:
    """Return the correlation of the first frame with the places in the last one to which the tracks lead."""

    def at_places(image: Float32 | UInt8) -> Float32:
        x, y = cv2.split(places * np.array(image.shape[1::-1], np.float32) - 0.5)
        return np.asarray(cv2.remap(image, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE), np.float32)

    first = frames[0].contrast
    pixels = np.dstack([*np.indices(first.shape)[::-1]])
    places = ((pixels + 0.5) / first.shape[::-1]).astype(np.float32)  # 0 to 1
    for one, other in pairwise(frames):
        places += at_places((other.travel_px - one.travel_px).reshape(*corners.grid, 2)) / corners.size
    inside = ((places > 0) & (places < 1)).all(axis=-1)
    if not inside.any():
        return 0.0
    a, b = (image[inside] - image[inside].mean() for image in (first, at_places(frames[-1].contrast)))
    return float(a @ b / (np.linalg.norm(a) * np.linalg.norm(b) + 1))


def _travel_px(frames: list[_Frame], quantile: float) -> float:
    lengths = np.sort(np.hypot(*(frames[-1].travel_px - frames[0].travel_px).T))
    return float(lengths[int(quantile * len(lengths))])


def _mark(frames: list[_Frame], *, ends_shot: bool, stable_frames: int) -> None:
    """Drop the matches where the frames turn from resembling the first one to resembling the last."""
    old, new = (np.array([likeness(one.contrast, end.contrast) for one in frames]) for end in (frames[0], frames[-1]))
    progress = np.clip((new - old) / (1 - new[0]) / 2 + 0.5, 0, 1)
    middle = min(max(round(float(np.sum(1 - progress))), 1), len(frames) - 1)
    lost = [index for index, frame in enumerate(frames) if frame.is_lost]
    if lost == [middle] and (view := frames[middle].view) is not None:  # a cut between shots that resemble each other
        frames[middle].view, frames[middle].is_free = replace(view, is_cut=True), False
        return
    reach = 2 * float(np.sum(progress * (1 - progress)))
    # Between moving shots, the resemblance also changes with the shake, and a long gap would leave that in.
    reach = max(reach, stable_frames) if ends_shot else np.clip(reach, stable_frames / 2, stable_frames)
    logger.debug("dissolve or wipe found: ignoring the matches within %d frames of its middle", reach)
    for index, frame in enumerate(frames):
        frame.is_free = False
        if frame.view is not None and frame.view.matches is not None and abs(index - middle) <= reach:
            matches = replace(frame.view.matches, weight=0 * frame.view.matches.weight)
            is_cut = ends_shot and index == middle
            frame.view = replace(frame.view, matches=matches, is_cut=is_cut, is_transition=is_cut, is_duplicate=False)


def _filled(steps: Float32, corners: Corners) -> Float32:
    """Give the cells without a match the similarity that fits the steps (cells, 2) of the others."""
    shift = steps.view(np.complex64)[:, 0]
    known = np.isfinite(shift)
    if not known.any():
        return np.zeros_like(steps)
    row, col = np.divmod(np.arange(len(shift)), corners.grid[1])
    lever = col - col[known].mean() + 1j * (row - row[known].mean())
    turn = np.vdot(lever[known], shift[known]) / (np.vdot(lever[known], lever[known]) + len(shift))
    return np.where(known, shift, shift[known].mean() + turn * lever).astype(np.complex64)[:, None].view(np.float32)


def _contrast(thumbnail: UInt8) -> UInt8:
    level = cv2.LUT(thumbnail, LOGARITHM).astype(np.float32)
    return np.asarray(
        cv2.addWeighted(level, 1 / 64, cv2.blur(level, (15, 15)), -1 / 64, 128, dtype=cv2.CV_8U), np.uint8
    )
