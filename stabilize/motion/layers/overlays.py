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
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.stored_matches import CELL_WEIGHT

Mask = NDArray[np.bool_]
TEST_FRAMES = 6  # between two comparisons, at least
OVERLAY_LOOK_AHEAD_FRAMES = 4 * TEST_FRAMES  # two comparisons find an overlay; two more may be in vain
BASELINE_FRAMES_MAX = 60  # over which slow motion adds up; after that, tracking noise would pass for it
MOVED_PX = 2.5  # by which a corner must move to lose its coherence
COHERENCE_MIN = 0.25  # the moving scene stays below 0.15; text of 30 % opacity reaches 0.3 to 0.8
MOVED_CELLS_MIN = 0.08  # fraction of the cells
SPREAD_WIDTH, SPREAD_AREA = 0.8, 0.5  # of the frame: what moves spans one of them
STRAYS = 0.03  # fraction of the moving cells, at each end, that do not count for their spread
SMALL_AREA = 0.08  # of the frame; a smaller part is hardly the background
SIDE_CELLS, SIDE_CELLS_MIN = 2, 3  # width of a side of the frame; how many cells must move there
SHAKE_PX = 0.25  # RMS acceleration per frame that tracking noise does not reach
# What users are told of. The analysis also masks single blocks, and what is fixed only for a moment.
MASKS_MIN = 3  # in which a block must be
BLOCKS_MIN = 6
WORD_GAP_BLOCKS = 3


class OverlayDetector:
    """Finds overlays in a video, one frame after the other. `lies_on_its_side`: players show its rows as columns."""

    def __init__(self, lies_on_its_side: bool) -> None:
        self._lies_on_its_side = lies_on_its_side
        self._reference: Gradients | None = None
        self._steps: deque[Float32] = deque()  # (cells, 2) of each pair since the reference, px; NaN: not tracked
        self._candidates: Mask = np.zeros((0, 0), bool)  # fixed in the last comparison
        self._overlay: Mask = np.zeros((0, 0), bool)
        self._confirmed: Mask = np.zeros((0, 0), bool)  # by the scene's shake: they stay when the camera calms down

    def push(self, gray: UInt8, before: Corners | None, matches: PointMatches | None) -> Mask:
        """The blocks (rows, cols) of `fields.coherence` that are overlay, as far as this frame and earlier ones show.

        `matches` are where the corners of the frame `before` are in this one. Without either, a new shot begins. The
        result is the same object for as long as it does not change.
        """
        if before is None or matches is None or self._reference is None:
            self._reference = Gradients(gray)
            self._candidates = self._overlay = self._confirmed = np.zeros(block_grid(gray.shape), bool)
            self._steps.clear()
            return self._overlay
        self._steps.append(cell_steps(before, matches))
        if len(self._steps) % TEST_FRAMES:
            return self._overlay
        steps = np.array(self._steps).reshape(len(self._steps), *before.grid, 2)
        steps = steps.swapaxes(1, 2) if self._lies_on_its_side else steps
        moved, current = _moved(steps), Gradients(gray)
        is_spread = _is_spread(moved)
        if not is_spread and len(self._steps) < BASELINE_FRAMES_MAX:
            return self._overlay
        coherent = coherence(self._reference, current) > COHERENCE_MIN
        self._overlay, self._confirmed = self._overlay & coherent, self._confirmed & coherent
        if is_spread:
            self._update(coherent & ~_amid(moved.T if self._lies_on_its_side else moved, coherent.shape), steps, moved)
        self._reference = current
        self._steps.clear()
        return self._overlay

    def _update(self, coherent: Mask, steps: Float32, moved: Mask) -> None:
        fixed, self._candidates = coherent & self._candidates, coherent
        if (fixed & ~self._confirmed).mean() <= SMALL_AREA and not (fixed.any() and _travels_steadily(steps, moved)):
            self._overlay = fixed
        elif _reaches_both_sides(moved) and _shakes_as_one(_against_rest(steps, moved)):
            self._overlay = self._confirmed = fixed


def overlay_regions(blocks: Mask) -> list[list[int]]:
    """Return left, top, width, height and area, in blocks, of each region that is large enough; the largest first."""
    gap = np.ones((WORD_GAP_BLOCKS, WORD_GAP_BLOCKS), np.uint8)
    joined = cv2.morphologyEx(blocks.astype(np.uint8), cv2.MORPH_CLOSE, gap)
    regions = cv2.connectedComponentsWithStats(joined)[2][1:].tolist()
    return sorted((region for region in regions if region[4] >= BLOCKS_MIN), key=lambda region: -region[4])


def cell_steps(before: Corners, matches: PointMatches) -> Float32:
    """Return how far the point of each cell (cells, 2) moved in a pair, in pixels; NaN where it was not found."""
    steps = np.full(before.grid[0] * before.grid[1], complex(np.nan, np.nan), np.complex64)
    found = matches.weight >= CELL_WEIGHT  # a coarser window may show an object beside its cell
    steps[before.cell[found]] = as_complex(matches.points - before.points)[found]
    return steps[:, None].view(np.float32)


def _moved(steps: Float32) -> Mask:
    """Which cells (rows, cols) were tracked in at least half of the pairs (m, rows, cols, 2), and have moved."""
    tracked = np.isfinite(steps[..., 0]).mean(axis=0) >= 0.5
    return np.asarray(tracked & (np.linalg.norm(np.nansum(steps, axis=0), axis=-1) > MOVED_PX))


def _amid(moved: Mask, blocks: tuple[int, ...]) -> Mask:
    """The blocks in and around which all cells have moved. Soft clouds keep their coherence for several pixels."""
    inner = cv2.erode(moved.astype(np.uint8), np.ones((3, 3), np.uint8))
    return np.asarray(cv2.resize(inner, blocks[::-1], interpolation=cv2.INTER_NEAREST_EXACT) > 0)


def _is_spread(moved: Mask) -> bool:
    """Whether the cells (rows, cols) of the displayed frame are spread over it like a scene, not like an object."""
    if moved.mean() < MOVED_CELLS_MIN:
        return False
    places = np.sort(np.argwhere(moved), axis=0)
    strays = int(STRAYS * len(places))
    low, high = places[strays], places[-1 - strays]
    height, width = (high - low + 1) / moved.shape
    return bool(width >= SPREAD_WIDTH or width * height >= SPREAD_AREA)


def _reaches_both_sides(moved: Mask) -> bool:
    return bool(min(moved[:, :SIDE_CELLS].sum(), moved[:, -SIDE_CELLS:].sum()) >= SIDE_CELLS_MIN)


def _travels_steadily(steps: Float32, moved: Mask) -> bool:
    """Whether the two halves of the frame move in opposite directions, without a common shake."""
    across, is_left = np.nansum(steps[..., 0], axis=0), np.arange(moved.shape[1]) < moved.shape[1] / 2
    halves = across[moved & is_left], across[moved & ~is_left]
    if min(map(len, halves)) < SIDE_CELLS_MIN:
        return False
    low, high = sorted(float(np.median(half)) for half in halves)
    return low < -MOVED_PX and high > MOVED_PX and not _shakes_as_one(_against_rest(steps, moved))


def _against_rest(steps: Float32, moved: Mask) -> Float32:
    """The steps (m, k, 2) of the cells that have moved, less the median step of the others.

    Under drifting clouds a camera may shake and return to its place. The ground shakes along; an overlay does not.
    """
    relative = steps[:, moved]
    for pair, of_rest in enumerate(steps[:, ~moved]):
        known = of_rest[np.isfinite(of_rest[:, 0])]
        if len(known) >= SMALL_AREA * moved.size:
            relative[pair] -= np.median(known, axis=0)
    return relative


def _shakes_as_one(steps: Float32) -> bool:
    """Whether the steps (m, k, 2) of some cells have a common acceleration that exceeds their differences."""
    common, apart = [], []
    for of_pair in np.diff(steps, axis=0):
        known = of_pair[np.isfinite(of_pair[:, 0])]
        if len(known):
            middle = np.median(known, axis=0)
            common.append(middle @ middle)
            apart.append(np.median(np.sum((known - middle) ** 2, axis=1)))
    return bool(common and np.mean(common) > max(SHAKE_PX**2, float(np.mean(apart))))
