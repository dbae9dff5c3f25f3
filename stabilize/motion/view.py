"""A frame as the analysis sees it: its corners, and the matches that lead into it."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import UInt8
from stabilize.motion.features import Corners
from stabilize.motion.hypotheses import POINTS_MIN, WEIGHT_MIN
from stabilize.motion.sources import Picture, PointMatches

TRACKED_MIN = 0.15  # fraction of the corners


@dataclass(frozen=True, slots=True)
class View:
    """What is computed of one frame before the motion of any is known."""

    pts: int
    picture: Picture
    corners: Corners
    sharpness: float
    thumbnail: UInt8
    matches: PointMatches | None = None
    """Where the corners of the view before are in this one, where that was looked for already."""
    overlay: float = 0.0
    """Fraction of the frame that detected overlays cover."""


def is_another_view(matches: PointMatches) -> bool:
    """Whether so few corners of the frame before were found that this one may show something else."""
    return bool(np.count_nonzero(matches.weight >= WEIGHT_MIN) < max(TRACKED_MIN * len(matches.weight), POINTS_MIN))


class CellHider:
    """Removes the corners of hidden cells from consecutive views, and their matches from the view after each."""

    def __init__(self) -> None:
        self._kept: NDArray[np.bool_] | None = None  # which corners of the last view were passed on; None: all

    def hide(self, view: View, cells: NDArray[np.bool_] | None) -> View:
        """The next view without the `cells` (rows * cols,); None hides nothing."""
        if self._kept is not None and view.matches is not None:
            view = replace(view, matches=PointMatches(view.matches.points[self._kept], view.matches.weight[self._kept]))
        if cells is None:
            self._kept = None
            return view
        at = view.corners
        kept = self._kept = ~cells[at.cell]
        hidden = np.union1d(at.hidden, np.flatnonzero(cells))
        at = replace(at, points=at.points[kept], cell=at.cell[kept], strength=at.strength[kept], hidden=hidden)
        return replace(view, corners=at)
