"""The stage that removes the corners in the regions that the user excludes."""

from dataclasses import replace

import numpy as np

from stabilize.core import Float, Float32
from stabilize.geometry.coherence import block_values
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import CellHider, Mask, MaskReason, View


class RegionFilter:
    """Passes views on at once, without the corners and matches in the excluded blocks of either frame of a pair.

    Those are `View.excluded` if the view has it, and otherwise `excluded` (`regions.excluded_blocks`). A match in a
    block that is only partly excluded loses that part of its weight.
    """

    look_ahead = 0

    def __init__(self, excluded: Mask) -> None:
        self._excluded, self._hider = excluded.astype(np.float32), CellHider(MaskReason.REGION)
        self._at_corners: Float32 | None = None  # how far each corner of the previous view is excluded

    def push(self, view: View) -> list[View]:
        """Return the masked view."""
        if view.excluded is not None and view.matches is not None and self._at_corners is not None:
            # A region that moves may cover a point by the time of the second frame.
            excluded = np.maximum(self._at_corners, block_values(view.matches.points, view.excluded))
            view = replace(view, matches=replace(view.matches, weight=view.matches.weight * (1 - excluded)))
        in_cells = block_values(_cell_points(view.corners), self._excluded if view.excluded is None else view.excluded)
        self._at_corners = in_cells[view.corners.cell]
        return [self._hider.hide(view, in_cells == 1)]

    def finish(self) -> list[View]:
        """Return nothing, since no view waits."""
        return []


def _cell_points(corners: Corners) -> Float:
    """Return the position (rows * cols, 2) of each cell's corner, or else of its centre, in pixels."""
    rows, cols = corners.grid
    points_px = (np.indices((rows, cols))[::-1].reshape(2, -1).T + 0.5) * corners.size / (cols, rows)
    points_px[corners.cell] = corners.points
    return np.asarray(points_px)
