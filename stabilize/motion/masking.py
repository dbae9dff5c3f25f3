"""Remove the corners that do not belong to the scene: those on overlays, and those that the user excludes."""

from __future__ import annotations

from collections import deque
from functools import reduce

import numpy as np

from stabilize.core import FrameGeometry
from stabilize.fields.coherence import BLOCK_PX
from stabilize.motion.features import Corners
from stabilize.motion.overlays import Mask, OverlayDetector
from stabilize.motion.regions import excluded_blocks
from stabilize.motion.view import CellHider, View
from stabilize.settings import MotionConfig


class SceneFilter:
    """Passes views on with only the scene's corners and matches, `look_ahead` frames late.

    The delay lets an overlay be masked from its first frame on. Raises like `regions.excluded_blocks`.
    """

    def __init__(self, geometry: FrameGeometry, size: tuple[int, int], config: MotionConfig, look_ahead: int) -> None:
        detects = config.overlays == "auto"
        self.look_ahead = look_ahead if detects else 0
        self._detector = OverlayDetector(geometry.lies_on_its_side, config.reference) if detects else None
        self._excluded = excluded_blocks(geometry, size, config)
        self._waiting: deque[tuple[View, Mask | None]] = deque()
        self._before: Corners | None = None
        self._hider = CellHider()

    def push(self, view: View) -> list[View]:
        """The views that are decided now. Each view but the first must have its matches."""
        overlay = None if self._detector is None else self._detector.push(view.picture.gray, self._before, view.matches)
        self._before = view.corners
        self._waiting.append((view, overlay))
        return [self._next()] if len(self._waiting) > self.look_ahead else []

    def finish(self) -> list[View]:
        """The rest, at the end of the video."""
        return [self._next() for _ in range(len(self._waiting))]

    def _next(self) -> View:
        masks = {id(mask): mask for mask in (self._excluded, *(mask for _, mask in self._waiting)) if mask is not None}
        view, _ = self._waiting.popleft()
        hidden = [mask for mask in masks.values() if mask.any()]
        return self._hider.hide(view, _cells_in(view.corners, reduce(np.logical_or, hidden)) if hidden else None)


def _cells_in(corners: Corners, blocks: Mask) -> Mask:
    """The cells (rows * cols,) whose corner, or else whose centre, lies in one of the blocks."""
    rows, cols = corners.grid
    points_px = (np.indices((rows, cols))[::-1].reshape(2, -1).T + 0.5) * corners.size / (cols, rows)
    points_px[corners.cell] = corners.points
    col, row = np.minimum(points_px.astype(np.intp) // BLOCK_PX, np.array(blocks.shape[::-1]) - 1).T
    return np.asarray(blocks[row, col])
