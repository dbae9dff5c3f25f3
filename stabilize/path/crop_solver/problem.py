"""Assemble the convex problem of one round: the objective, the constraints and a feasible starting point.

The objective is the sum of the penalties of `crop_solver.terms` and `prepare.framing`, minus a reward for the retained
width. The constraints are hard: the crop's corners stay within the room, and its scale stays above the crop limit.

The *room* (n, 4) is how far the crop may extend from the frame's centre to the right, bottom, left and top, in units of
half the long side. The scale hypot(a, b) of a crop pose (a, b, x, y) is not linear, so the reward and the bounds apply
to a = scale * cos(roll) instead, with the roll of the previous solution.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import IDENTITY, corner_rows, output_span
from stabilize.path.crop_solver.balance import ObjectiveWeights
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.interior_point import Problem, Term
from stabilize.path.crop_solver.shrink import LESS_WOBBLE
from stabilize.path.crop_solver.terms import objective_terms
from stabilize.path.prepare.framing import framing_terms
from stabilize.text.messages import Message

# Space kept free at each side of the frame (0.13 px of 640), because the warp is checked only at sample points.
SAFETY_UNITS = 4e-4
# Smallest usable scale of the crop. If the wobble's margins leave less, the shot has no solution.
SCALE_MIN = 0.3
# Relative gap between the lower and upper bound of a fixed scale. An interior-point method must start between them.
SCALE_TOLERANCE = 2e-4
# Fraction by which the lower bound of the scale stays below the largest crop that fits. It exceeds SCALE_TOLERANCE.
FEASIBILITY_GAP = 5e-4


def crop_problem(  # noqa: PLR0917
    data: SolverInput,
    frames: slice,
    room: Float,
    weights: ObjectiveWeights,
    fixed_a: Float | None = None,
    extra_terms: tuple[Term, ...] = (),
) -> Problem:
    """Build the optimisation problem for the poses of the crop and of the smooth path.

    Args:
        data: The camera path and the settings of the whole video.
        frames: n consecutive frames of one shot.
        room: (n, 4) bounds on the crop's corners.
        weights: The per-frame weights, and the roll of the previous solution.
        fixed_a: (n,) required value of each pose's component a, to fix the scale. With None, the scale is free within
            the crop limit.
        extra_terms: Penalties to add to the objective.

    Raises:
        SolveError: Not even a crop of SCALE_MIN fits into the room.
    """
    output_half_size = output_span(data.camera.geometry, data.output_margin)
    requested_a_min = (1 - data.max_crop(frames)) * np.cos(weights.roll) if fixed_a is None else fixed_a
    a_min = np.minimum(requested_a_min, _largest_centred_scale(room, output_half_size))

    # The constraints are rows @ pose <= limit: eight for the corners' coordinates, then -a <= -a_min.
    rows, side_of_row = corner_rows(output_half_size)  # all nine rows, and the sides that limit the first eight
    limit = np.concatenate([room[:, side_of_row], -a_min[:, None]], axis=1)
    if fixed_a is not None:  # Bound a from above as well.
        rows = np.concatenate([rows, [[1.0, 0, 0, 0]]])
        limit = np.concatenate([limit, fixed_a[:, None] * (1 + SCALE_TOLERANCE)], axis=1)
    feasible_start = IDENTITY * a_min[:, None] * (1 + SCALE_TOLERANCE / 2)

    linear_cost = np.zeros((len(room), 4))
    linear_cost[:, 0] = -weights.view
    terms = objective_terms(data, frames, weights.shake, weights.zoom, weights.roll)
    if data.framing is not None:
        terms += framing_terms(
            data.framing, frames, data.camera.geometry, weights.view, parameters=data.parameters.framing
        )
    return Problem((*terms, *extra_terms), linear_cost, rows, limit, feasible_start)


def enlarge_to_crop_limit(data: SolverInput, frames: slice, room: Float, pose: Float) -> Float:
    """Enlarge those of the solved crops (n, 4) that are smaller than the crop limit allows.

    That happens where a crop rolls less than in the previous solution, at which the bound was linearised. It is blended
    with the largest centred crop without roll. Both lie inside the room (n, 4), so the blend does too.
    """
    output_half_size = output_span(data.camera.geometry, data.output_margin)
    largest_scale = np.minimum(1.0, _largest_centred_scale(room, output_half_size))
    scale = np.hypot(pose[:, 0], pose[:, 1])
    deficit = 1 - data.max_crop(frames) - scale
    scale_slope = largest_scale * pose[:, 0] / scale - scale  # derivative of the scale by the blend fraction
    is_correctable = (deficit > 0) & (scale_slope > deficit)
    blend = np.divide(deficit, scale_slope, out=np.zeros_like(scale_slope), where=is_correctable)
    return np.asarray(pose + blend[:, None] * (largest_scale[:, None] * IDENTITY - pose))


def _largest_centred_scale(room: Float, output_half_size: Float) -> Float:
    """Return the largest scale (n,) at which a centred crop without roll lies strictly inside the room (n, 4)."""
    largest = (room / np.tile(output_half_size, 2)).min(axis=1) * (1 - FEASIBILITY_GAP)
    if largest.min() < SCALE_MIN:
        raise SolveError(Message("the mesh correction leaves less than a third of the frame: ", LESS_WOBBLE))
    return np.asarray(largest)
