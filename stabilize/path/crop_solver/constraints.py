"""The constraints of one round, as linear inequalities for the change of a placement (see `crop_solver.objective`).

The limits of the window's room (`crop_solver.room`) are hard. Leaving the frame within them has a price. A level
horizon, a framed subject and a network's target are soft too, so that there is a solution even where they do not fit.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import half_span, output_span
from stabilize.notes.messages import Message
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.interior_point import Constraints
from stabilize.path.crop_solver.objective import COMPONENTS, ROLL, SCALE, X, Y
from stabilize.path.crop_solver.room import CORNERS, SAFETY_UNITS
from stabilize.path.crop_solver.shrink import LESS_WOBBLE
from stabilize.path.strips import ENDS, MIDDLE
from stabilize.settings.keyframes import values_at

# Smallest usable scale of the crop. If the wobble's margins leave less, the shot has no solution.
SCALE_MIN = 0.3
DERIVATIVE_STEP = 1e-7  # of the finite differences of the corners
# The `CORNERS` at the ends of the right, bottom, left and top side, and the axis across each side.
END_CORNERS, ACROSS = np.array([[1, 2], [3, 2], [0, 3], [0, 1]]), np.array([[0], [1], [0], [1]])


@dataclass(frozen=True, slots=True)
class SoftRange:
    """The range that one component of a placement should keep in n frames."""

    component: int
    middle: Float
    """(n,) middle of the range."""
    slack: Float | float
    """Half its width."""
    weight: Float | float
    """Cost of the distance beyond the range, as a multiple of the crop's price."""
    softness: float = SAFETY_UNITS
    """Distance below which that cost is quadratic instead of linear (the pseudo-Huber loss)."""
    slack_per_scale: float = 0.0
    """What the crop's scale adds to the slack, if the range is that of a window around a box."""

    def excess(self, placement: Float) -> Float:
        """Return how far (n,) a placement lies beyond the range."""
        return np.asarray(np.maximum(np.abs(placement[:, self.component] - self.middle) - self._slack(placement), 0))

    def linearised(self, placement: Float, price: Float) -> Constraints:
        """Return the two bounds, with the compliance that gives the cost's slope at the present distance."""
        offset, slack = placement[:, self.component] - self.middle, self._slack(placement)
        compliance = np.hypot(self.excess(placement), self.softness) / np.maximum(self.weight * price, SAFETY_UNITS)
        rows = np.zeros((len(placement), 2, len(COMPONENTS)))
        rows[..., self.component], rows[..., SCALE] = (1, -1), -self.slack_per_scale
        return Constraints(rows, np.column_stack([slack - offset, slack + offset]), compliance[:, None])

    def _slack(self, placement: Float) -> Float:
        return self.slack + self.slack_per_scale * placement[:, SCALE]


def soft_ranges(data: SolverInput, frames: slice) -> Iterator[SoftRange]:
    """Yield the ranges that the settings ask for."""
    objective, span = data.parameters.objective, half_span(data.camera.geometry)
    if data.config.horizon_deg is not None and data.camera.level is not None:
        level = data.camera.level[frames]
        tilt_limit = np.radians(values_at(data.config.horizon_deg, data.time_s[frames]))
        yield SoftRange(ROLL, np.nan_to_num(level), tilt_limit, objective.horizon * np.isfinite(level))
    if data.target is not None:
        a, b, x, y = data.target[frames].T
        for component, goal in ((ROLL, np.arctan2(b, a)), (X, x), (Y, y)):
            yield SoftRange(component, goal, 0, objective.target / span.min())
    if data.framing is None:
        return
    framing, parameters = data.framing, data.parameters.framing
    output = output_span(data.camera.geometry, data.output_margin)
    softness = parameters.reframed_box_softness if any(data.output_margin) else parameters.box_softness
    for axis, component in enumerate((X, Y)):
        middle, slack = framing.middle[frames, axis], -framing.half[frames, axis]
        yield SoftRange(component, middle, slack, parameters.box_weight, softness, output[axis])
        if any(data.output_margin):
            yield SoftRange(component, middle, framing.slack_max[frames, axis], parameters.corridor_weight)
            yield SoftRange(component, middle, 0, parameters.corridor_middle_weight / span[axis], span[axis])
        if framing.centred is not None:
            weight = parameters.center_weight / span.min() * framing.presence[frames]
            yield SoftRange(component, framing.centred[frames, axis], 0, weight)


def to_pose(placement: Float) -> Float:
    """Convert a placement to crop poses (a, b, x, y)."""
    scale, roll = placement[:, SCALE], placement[:, ROLL]
    return np.column_stack([scale * np.cos(roll), scale * np.sin(roll), placement[:, X:]])


def smallest_scale(data: SolverInput, frames: slice, bound: Float) -> Float:
    """Return the lower bound (n,) of the scale: the user's limit, but low enough for a centred window to fit.

    `bound` (n, 4) is how far its corners may reach.

    Raises:
        SolveError: Not even a crop of SCALE_MIN fits.
    """
    fitting = (bound / np.tile(output_span(data.camera.geometry, data.output_margin), 2)).min(axis=1) - SAFETY_UNITS
    if fitting.min() < SCALE_MIN:
        raise SolveError(Message("the mesh correction leaves less than a third of the frame: ", LESS_WOBBLE))
    return np.asarray(np.minimum(data.room.scale_min[frames], fitting))


@dataclass(frozen=True, slots=True)
class Corners:
    """The corners of the window in n frames, linearised at a placement."""

    scale: Float
    """(n,) scale of that placement."""
    outward: Float
    """(n, 4, 2) distance from the frame's centre, across each side, of its left or upper end and of the other."""
    rows: Float
    """(n, 4, 2, 4) their derivatives."""

    @classmethod
    def at(cls, data: SolverInput, frames: slice, placement: Float) -> Corners:
        """Return the corners at a placement (n, 4)."""

        def outward(trial: Float) -> Float:
            return (CORNERS * data.room.corners(data.camera, to_pose(trial), frames))[:, END_CORNERS, ACROSS]

        present, changes = outward(placement), DERIVATIVE_STEP * np.eye(len(COMPONENTS))
        rows = np.stack([(outward(placement + change) - present) / DERIVATIVE_STEP for change in changes], axis=-1)
        return cls(placement[:, SCALE], present, rows)

    def reached(self, flare: Float) -> Float:
        """Return the reach (n, 4) of the straight sides between them, less a flare (n, 4, 3)."""
        at_ends, at_middle = self.outward - flare[..., ENDS], self.outward.mean(axis=2) - flare[..., MIDDLE]
        return np.asarray(np.maximum(at_ends.max(axis=2), at_middle))

    def within(self, bound: Float, flare: Float, scale_min: Float) -> Iterator[Constraints]:
        """Keep the sides within a bound (n, 4) with a flare (n, 4, 3), and the scale above its own (n,)."""
        yield self._per_end(bound[..., None] + flare[..., ENDS] - self.outward)
        if flare.any():  # Otherwise, the ends keep the middle within the bound.
            yield Constraints(self.rows.mean(axis=2), bound + flare[..., MIDDLE] - self.outward.mean(axis=2))
        shrinking = np.broadcast_to(-np.eye(len(COMPONENTS))[SCALE], (len(bound), 1, len(COMPONENTS)))
        yield Constraints(shrinking, (self.scale - scale_min)[:, None])

    def priced(self, edge: Float, price: Float, least_excess: Float) -> Constraints:
        """Charge a price (n, 4) per unit by which a side passes an edge (n, 4); each of its ends pays half.

        The cost has its true slope at the present excess, or at `least_excess` (n, 4, 2) if that is larger.
        """
        free = edge[..., None] - self.outward
        excess = np.maximum(-free, least_excess.clip(min=0))
        compliance = np.hypot(excess, SAFETY_UNITS) / (price[..., None] / 2)
        return replace(self._per_end(free), compliance=compliance.reshape(len(free), -1))

    def _per_end(self, free: Float) -> Constraints:
        """Let each end move outwards by at most a distance (n, 4, 2)."""
        return Constraints(self.rows.reshape(len(free), -1, len(COMPONENTS)), free.reshape(len(free), -1))
