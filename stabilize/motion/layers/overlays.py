"""Detect what is fixed to the frame while the scene moves: a timestamp, a logo, subtitles, a dashboard, dirt.

Whenever the scene has moved by a few pixels, the frame is compared with the one before that movement. Blocks that keep
their structure in two such comparisons in a row are fixed to the frame.

A tripod shot with a large moving object looks much the same, and there the fixed part is the background. So a fixed
part counts as an overlay only if what moves is spread over the frame. If it is large enough to be a background, what
moves must also reach both sides of the frame and shake as one, which clouds, water and traffic do not. While a
steady camera travels forwards, the horizon stands still too, so then even a small part needs that shake.
"""

from __future__ import annotations

from collections import deque

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8
from stabilize.geometry.coherence import Gradients, block_grid, coherence
from stabilize.motion.fitting.models import as_complex
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners

Mask = NDArray[np.bool_]
NEIGHBOURS = np.ones((3, 3), np.uint8)


class ComparisonSchedule:
    """Counts the frame pairs of a shot. It needs no matches, so the frames to compare are known in advance."""

    def __init__(self, parameters: MotionParameters) -> None:
        self._steps_per_comparison = parameters.overlays.comparison_frames
        self._steps = self._pairs_of_step = 0

    def advance(self, stride: int) -> None:
        """Count a pair; `stride` pairs form a step."""
        self._pairs_of_step += 1
        if self._pairs_of_step >= stride:
            self._steps, self._pairs_of_step = self._steps + 1, 0

    @property
    def ends_step(self) -> bool:
        """Whether the latest frame completes a step."""
        return self._pairs_of_step == 0

    @property
    def is_compared(self) -> bool:
        """Whether the detector may read the pixels of the latest frame, as it does those of a shot's first."""
        return self.ends_step and self._steps % self._steps_per_comparison == 0


class OverlayDetector:
    """Finds overlays in a video, one frame after the other. `lies_on_its_side`: players show its rows as columns."""

    def __init__(self, lies_on_its_side: bool, parameters: MotionParameters = PARAMETERS) -> None:
        self._parameters = parameters
        self._lies_on_its_side = lies_on_its_side
        self._schedule = ComparisonSchedule(parameters)
        self._reference: Gradients | None = None
        self._steps: deque[Float32] = deque()  # (cells, 2) of each step since the reference, px; NaN: not tracked
        self._pairs: list[Float32] = []  # the same for the pairs of an incomplete step
        self._candidates: Mask = np.zeros((0, 0), bool)  # fixed in the last comparison
        self._overlay: Mask = np.zeros((0, 0), bool)
        self._confirmed: Mask = np.zeros((0, 0), bool)  # by the scene's shake: they stay when the camera calms down

    def push(self, gray: UInt8, before: Corners | None, matches: PointMatches | None, stride: int = 1) -> Mask:
        """The blocks (rows, cols) of `geometry.coherence` that are overlay, as far as this frame and earlier ones show.

        `matches` are where the corners of the frame `before` are in this one. Without either, a new shot begins. The
        result is the same object for as long as it does not change. `stride` pairs are summed to one step, so that
        the thresholds mean the same at a high frame rate.
        """
        thresholds = self._parameters.overlays
        if before is None or matches is None or self._reference is None:
            self._schedule = ComparisonSchedule(self._parameters)
            self._reference = Gradients(gray)
            self._candidates = self._overlay = self._confirmed = np.zeros(block_grid(gray.shape), bool)
            self._steps.clear()
            self._pairs.clear()
            return self._overlay
        self._pairs.append(cell_steps(before, matches, self._parameters))
        self._schedule.advance(stride)
        if not self._schedule.ends_step:
            return self._overlay
        self._steps.append(np.sum(self._pairs, axis=0))
        self._pairs.clear()
        if not self._schedule.is_compared:
            return self._overlay
        steps = np.array(self._steps).reshape(len(self._steps), *before.grid, 2)
        steps = steps.swapaxes(1, 2) if self._lies_on_its_side else steps
        moved, current = _moved(steps, self._parameters), Gradients(gray)
        is_spread = _is_spread(moved, self._parameters)
        if not is_spread and len(self._steps) < thresholds.baseline_frames_max:
            return self._overlay
        coherent = coherence(self._reference, current) > thresholds.coherence_min
        self._overlay, self._confirmed = self._overlay & coherent, self._confirmed & coherent
        if is_spread:
            # Soft structure keeps its coherence for several pixels, so a track has to confirm it.
            is_soft = current.cornerness < thresholds.sharp_cornerness
            is_scene = self._blocks(_amid(moved)) | (is_soft & self._blocks(_none_stayed(steps, self._parameters)))
            self._update(coherent & ~is_scene, steps, moved)
        self._reference = current
        self._steps.clear()
        return self._overlay

    def _blocks(self, cells: Mask) -> Mask:
        """Convert a mask of the displayed frame's cells to one of the stored frame's blocks."""
        stored = (cells.T if self._lies_on_its_side else cells).astype(np.uint8)
        return np.asarray(cv2.resize(stored, self._overlay.shape[::-1], interpolation=cv2.INTER_NEAREST_EXACT) > 0)

    def _update(self, coherent: Mask, steps: Float32, moved: Mask) -> None:
        fixed, self._candidates = coherent & self._candidates, coherent
        if (fixed & ~self._confirmed).mean() <= self._parameters.overlays.small_area and not (
            fixed.any() and _travels_steadily(steps, moved, self._parameters)
        ):
            self._overlay = fixed
        elif _reaches_both_sides(moved, self._parameters) and _shakes_as_one(
            _against_rest(steps, moved, self._parameters), self._parameters
        ):
            self._overlay = self._confirmed = fixed


def overlay_regions(blocks: Mask, parameters: MotionParameters = PARAMETERS) -> list[list[int]]:
    """Return left, top, width, height and area, in blocks, of each region that is large enough; the largest first."""
    thresholds = parameters.overlays
    gap = np.ones((thresholds.word_gap_blocks, thresholds.word_gap_blocks), np.uint8)
    joined = cv2.morphologyEx(blocks.astype(np.uint8), cv2.MORPH_CLOSE, gap)
    regions = cv2.connectedComponentsWithStats(joined)[2][1:].tolist()
    return sorted(
        (region for region in regions if region[4] >= thresholds.reported_blocks_min), key=lambda region: -region[4]
    )


def cell_steps(before: Corners, matches: PointMatches, parameters: MotionParameters = PARAMETERS) -> Float32:
    """Return how far the point of each cell (cells, 2) moved in a pair, in pixels; NaN where it was not found."""
    steps = np.full(before.grid[0] * before.grid[1], complex(np.nan, np.nan), np.complex64)
    found = matches.weight >= parameters.tracking.cell_weight  # a coarser window may show an object beside its cell
    steps[before.cell[found]] = as_complex(matches.points - before.points)[found]
    return steps[:, None].view(np.float32)


def _moved(steps: Float32, parameters: MotionParameters) -> Mask:
    """Which cells (rows, cols) were tracked in at least half of the pairs (m, rows, cols, 2), and have moved."""
    tracked = np.isfinite(steps[..., 0]).mean(axis=0) >= 0.5
    return np.asarray(tracked & (np.linalg.norm(np.nansum(steps, axis=0), axis=-1) > parameters.overlays.moved_px))


def _amid(moved: Mask) -> Mask:
    """Return the cells (rows, cols) in and around which all have moved."""
    return np.asarray(cv2.erode(moved.astype(np.uint8), NEIGHBOURS) > 0)


def _none_stayed(steps: Float32, parameters: MotionParameters) -> Mask:
    """Return the cells (rows, cols) in and around which there are tracks, but none that has stayed in place."""
    tracked = np.isfinite(steps[..., 0]).mean(axis=0) >= 0.5
    excursion_px = np.linalg.norm(np.nancumsum(steps, axis=0), axis=-1).max(axis=0)
    stayed = tracked & (excursion_px < parameters.overlays.stayed_px)
    has_tracks, has_stayed = (cv2.dilate(one.astype(np.uint8), NEIGHBOURS) for one in (tracked, stayed))
    return np.asarray(has_tracks > has_stayed)


def _is_spread(moved: Mask, parameters: MotionParameters) -> bool:
    """Whether the cells (rows, cols) of the displayed frame are spread over it like a scene, not like an object."""
    thresholds = parameters.overlays
    if moved.mean() < thresholds.moved_fraction_min:
        return False
    places = np.sort(np.argwhere(moved), axis=0)
    strays = int(thresholds.stray_fraction * len(places))
    low, high = places[strays], places[-1 - strays]
    height, width = (high - low + 1) / moved.shape
    return bool(width >= thresholds.spread_width or width * height >= thresholds.spread_area)


def _reaches_both_sides(moved: Mask, parameters: MotionParameters) -> bool:
    thresholds = parameters.overlays
    return bool(
        min(moved[:, : thresholds.side_width_cells].sum(), moved[:, -thresholds.side_width_cells :].sum())
        >= thresholds.side_cells_min
    )


def _travels_steadily(steps: Float32, moved: Mask, parameters: MotionParameters) -> bool:
    """Whether the two halves of the frame move in opposite directions, without a common shake."""
    thresholds = parameters.overlays
    across, is_left = np.nansum(steps[..., 0], axis=0), np.arange(moved.shape[1]) < moved.shape[1] / 2
    halves = across[moved & is_left], across[moved & ~is_left]
    if min(map(len, halves)) < thresholds.side_cells_min:
        return False
    low, high = sorted(float(np.median(half)) for half in halves)
    return (
        low < -thresholds.moved_px
        and high > thresholds.moved_px
        and not _shakes_as_one(_against_rest(steps, moved, parameters), parameters)
    )


def _against_rest(steps: Float32, moved: Mask, parameters: MotionParameters) -> Float32:
    """The steps (m, k, 2) of the cells that have moved, less the median step of the others.

    Under drifting clouds a camera may shake and return to its place. The ground shakes along; an overlay does not.
    """
    relative = steps[:, moved]
    for pair, of_rest in enumerate(steps[:, ~moved]):
        known = of_rest[np.isfinite(of_rest[:, 0])]
        if len(known) >= parameters.overlays.small_area * moved.size:
            relative[pair] -= np.median(known, axis=0)
    return relative


def _shakes_as_one(steps: Float32, parameters: MotionParameters) -> bool:
    """Whether the steps (m, k, 2) of some cells have a common acceleration that exceeds their differences.

    A change of speed along a lasting direction does not count, because unevenly timed frames cause it too.
    """
    distance = np.nansum(np.linalg.norm(steps, axis=-1, keepdims=True), axis=0)
    direction = np.nansum(steps, axis=0) / (distance + 1e-9)  # short for a cell that goes to and fro
    acceleration = np.diff(steps, axis=0)
    common, apart = [], []
    for of_pair in acceleration - direction * np.sum(acceleration * direction, axis=-1, keepdims=True):
        known = of_pair[np.isfinite(of_pair[:, 0])]
        if len(known):
            middle = np.median(known, axis=0)
            common.append(middle @ middle)
            apart.append(np.median(np.sum((known - middle) ** 2, axis=1)))
    return bool(common and np.mean(common) > max(parameters.overlays.shake_px**2, float(np.mean(apart))))
