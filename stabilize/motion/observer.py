"""What the estimator shows of its work on request. Observing an analysis does not change its result."""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.motion.sources.contract import DenseField, PointMatches
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import Assignment, CellMasks


@dataclass(frozen=True, slots=True)
class TrackedPoints:
    """The result of tracking from one frame into the next, before anything is masked."""

    pts: int
    """Timestamp of the earlier frame."""
    corners: Corners
    """The points in the earlier frame."""
    matches: PointMatches
    """Their positions in the later frame."""


@dataclass(frozen=True, slots=True)
class FitDetail:
    """How the camera fit treated the k tracks that reached it."""

    cell: NDArray[np.intp]
    """(k,) the cell of the tracking grid in which each track starts."""
    background: Float
    """(k,) the probability of background with which each track entered the fit."""
    agreement: Float
    """(k,) how well each agrees with the motion of the background, from 0 to 1; 0 if that was not found."""
    masks: CellMasks
    """The cells of the earlier frame whose tracks were withheld from the fit."""
    assignment: Assignment | None = None
    """The layers of its tracks, if they were classified."""


type FlowCallback = Callable[[TrackedPoints, DenseField | None], None]
"""Called in the tracking thread for each pair in turn, with the dense flow if the method gave one."""
