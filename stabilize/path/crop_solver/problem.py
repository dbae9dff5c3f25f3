"""The convex problem for some frames of one shot: the best poses of the crop and of its smooth path.

The objective is that of `crop_solver.terms` and `prepare.framing`, less a reward for the retained width. The
constraints are hard: the corners of the crop stay within its room, and its scale above the limit.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import IDENTITY, corner_rows, output_span
from stabilize.path.crop_solver.balance import Balance
from stabilize.path.crop_solver.interior_point import Problem, Term
from stabilize.path.crop_solver.shrink import LESS_WOBBLE
from stabilize.path.crop_solver.terms import SolverInput, objective_terms
from stabilize.path.prepare.framing import framing_terms

SAFETY_UNITS = 4e-4  # kept free at each side (0.13 px of 640): the field between the points that are checked
SCALE_MIN = 0.3  # of a crop: where the margins leave less, there is no solution
SCALE_ROOM = 2e-4  # between the bounds of a given scale, and for a start strictly inside


def crop_problem(  # noqa: PLR0917
    data: SolverInput,
    frames: slice,
    room: Float,
    balance: Balance,
    real_scale: Float | None = None,
    further: tuple[Term, ...] = (),
) -> Problem:
    """Return the problem of n frames whose crop may reach `room` (n, 4) from the centre to each of `crop.SIDES`.

    The scale is bounded by the crop limit, or fixed. A fixed scale is not a linear constraint, so `real_scale` (n,)
    gives its real part at the previous solution's roll. `further` terms are added to the objective. Raises SolveError
    if a crop of SCALE_MIN does not fit.
    """
    span = output_span(data.camera.geometry, data.window)
    rows, sides = corner_rows(span)
    given = (1 - data.max_crop(frames)) * np.cos(balance.roll) if real_scale is None else real_scale
    scale_min = _feasible_scale(given, room, span)
    limit = np.concatenate([room[:, sides], -scale_min[:, None]], axis=1)
    if real_scale is not None:
        rows = np.concatenate([rows, [[1.0, 0, 0, 0]]])
        limit = np.concatenate([limit, real_scale[:, None] * (1 + SCALE_ROOM)], axis=1)
    cost = np.zeros((len(room), 4))
    cost[:, 0] = -balance.view
    start = IDENTITY * scale_min[:, None] * (1 + SCALE_ROOM / 2)
    terms = objective_terms(data, frames, balance.shake, balance.zoom, balance.roll)
    if data.framing is not None:
        terms += framing_terms(
            data.framing, frames, data.camera.geometry, balance.view, parameters=data.parameters.framing
        )
    return Problem((*terms, *further), cost, rows, limit, start)


def within_max_crop(data: SolverInput, frames: slice, room: Float, pose: Float) -> Float:
    """Enlarge the solved poses (n, 4) that exceed the crop limit because they roll less than the previous solution.

    They move towards the largest upright crop in their `room` (n, 4), so they stay inside it.
    """
    largest = _feasible_scale(np.ones(len(pose)), room, output_span(data.camera.geometry, data.window))
    scale = np.hypot(pose[:, 0], pose[:, 1])
    lacking, gain = 1 - data.max_crop(frames) - scale, largest * pose[:, 0] / scale - scale
    fraction = np.divide(lacking, gain, out=np.zeros_like(gain), where=(lacking > 0) & (gain > lacking))
    return np.asarray(pose + fraction[:, None] * (largest[:, None] * IDENTITY - pose))


def _feasible_scale(scale_min: Float, room: Float, span: Float) -> Float:
    """Return the lower bound (n,) of each frame's scale, reduced where it would not fit the room."""
    largest = (room / np.tile(span, 2)).min(axis=1) * (1 - 5e-4)
    if largest.min() < SCALE_MIN:
        raise SolveError(f"the mesh correction leaves less than a third of the frame: {LESS_WOBBLE}")
    return np.asarray(np.minimum(scale_min, largest))
