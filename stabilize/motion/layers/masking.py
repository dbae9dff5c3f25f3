"""The stage that removes the corners in the regions that the user excludes."""

from __future__ import annotations

import numpy as np

from stabilize.geometry.coherence import is_in_blocks
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import CellHider, Mask, MaskReason, View


class RegionFilter:
    """Passes views on at once, without the corners and matches in the `regions.excluded_blocks`."""

    look_ahead = 0

    def __init__(self, excluded: Mask) -> None:
        self._excluded, self._hider = excluded, CellHider(MaskReason.REGION)

    def push(self, view: View) -> list[View]:
        """Return the masked view."""
        return [self._hider.hide(view, _cells_in(view.corners, self._excluded))]

    def finish(self) -> list[View]:
        """Return nothing, since no view waits."""
        return []


def _cells_in(corners: Corners, blocks: Mask) -> Mask:
    """The cells (rows * cols,) whose corner, or else whose centre, lies in one of the blocks."""
    rows, cols = corners.grid
    points_px = (np.indices((rows, cols))[::-1].reshape(2, -1).T + 0.5) * corners.size / (cols, rows)
    points_px[corners.cell] = corners.points
    return is_in_blocks(points_px, blocks)
