"""The constraints of one round, as linear inequalities for the change of a placement (see `crop_solver.objective`).

The frame's edges and the crop limit are hard. A level horizon, a framed subject and a network's target are soft, so
that there is a solution even where they do not fit into the frame.

The *room* (n, 4) is how far the output may extend from the frame's centre to the right, bottom, left and top.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import border_points, half_span, output_span
from stabilize.geometry.turn import apply_turns
from stabilize.notes.messages import Message
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.interior_point import Constraints
from stabilize.path.crop_solver.objective import COMPONENTS, ROLL, SCALE, X, Y
from stabilize.path.crop_solver.shrink import LESS_WOBBLE
from stabilize.settings.keyframes import values_at

# Space kept free at each side of the frame (0.13 px of 640), because the warp is checked only at sample points.
SAFETY_UNITS = 4e-4
# Smallest usable scale of the crop. If the wobble's margins leave less, the shot has no solution.
SCALE_MIN = 0.3
DERIVATIVE_STEP = 1e-7  # of the finite differences of the corners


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
    for axis, component in enumerate((X, Y)):
        middle, per_scale = framing.middle[frames, axis], output[axis] * data.is_cropped
        slack = output[axis] - per_scale - framing.half[frames, axis]
        yield SoftRange(component, middle, slack, parameters.box_weight, parameters.box_softness, per_scale)
        if any(data.output_margin):
            yield SoftRange(component, middle, framing.slack_max[frames, axis], parameters.corridor_weight)
            yield SoftRange(component, middle, 0, parameters.corridor_middle_weight / span[axis], span[axis])
        if framing.centred is not None:
            weight = parameters.center_weight / span.min() * framing.presence[frames]
            yield SoftRange(component, framing.centred[frames, axis], 0, weight)


def to_pose(placement: Float, is_cropped: bool) -> Float:
    """Convert a placement to crop poses (a, b, x, y). An output that is not cropped has the scale 1."""
    scale, roll = placement[:, SCALE] if is_cropped else 1, placement[:, ROLL]
    return np.column_stack([scale * np.cos(roll), scale * np.sin(roll), placement[:, X:]])


def smallest_scale(data: SolverInput, frames: slice, room: Float) -> Float:
    """Return the lower bound (n,) of the scale: the user's limit, but low enough for a centred crop to fit the room.

    Raises:
        SolveError: Not even a crop of SCALE_MIN fits.
    """
    fitting = (room / np.tile(output_span(data.camera.geometry, data.output_margin), 2)).min(axis=1) - SAFETY_UNITS
    if fitting.min() < SCALE_MIN:
        raise SolveError(Message("the mesh correction leaves less than a third of the frame: ", LESS_WOBBLE))
    return np.asarray(np.minimum(1 - (data.max_crop(frames) if data.is_cropped else 2 * data.config.max_fill), fitting))


def frame_constraints(data: SolverInput, frames: slice, placement: Float, room: Float, scale_min: Float) -> Constraints:
    """Keep the output's corners within the room, and the scale above its bound (n,).

    An output that is not cropped keeps its size. A scale of 1 - s then widens the room by the fraction s instead, so a
    border is paid for and limited just as a crop is.
    """
    span = output_span(data.camera.geometry, data.output_margin)
    corners = border_points(span, 2)
    # A filled border is limited in the rectified frame, without any change of perspective.
    lens = data.camera.lens[frames] if data.is_cropped and data.camera.lens is not None else None

    def reach(trial: Float) -> Float:
        """Return the x and y (n, 8) of the corners, positive outwards."""
        return (np.sign(corners) * apply_turns(corners, to_pose(trial, data.is_cropped), lens)).reshape(len(trial), -1)

    reached, room, scale = reach(placement), room[:, (np.arange(2) + 2 * (corners < 0)).ravel()], placement[:, [SCALE]]
    rows = np.zeros((len(placement), corners.size + 1, len(COMPONENTS)))
    for component, change in enumerate(DERIVATIVE_STEP * np.eye(len(COMPONENTS))):
        rows[:, :-1, component] = (reach(placement + change) - reached) / DERIVATIVE_STEP
    rows[:, -1, SCALE] = -1
    if not data.is_cropped:
        rows[:, :-1, SCALE], room = room, room * (2 - scale)
    return Constraints(rows, np.column_stack([room - reached, scale[:, 0] - scale_min]))
