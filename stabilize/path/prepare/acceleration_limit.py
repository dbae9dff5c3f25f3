"""Limit the acceleration that following a subject may add to the background.

A subject's bounce, or a jump of its tracker, must not become a jerk of the background. The motion to follow is replaced
by the nearest one whose acceleration stays below the input's around the same time.
"""

import numpy as np

from stabilize.core import Float
from stabilize.geometry import banded
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import in_frames, running_maximum
from stabilize.path.prepare.parameters import AccelerationLimitParameters

ITERATIONS_MAX, TOLERANCE = 80, 1e-4  # of the mean complementarity, in squares of the limit
CENTRING, STEP_FRACTION = 0.15, 0.95  # fractions of the gap that a step aims at, and of its way to the nearest bound


def allowed_acceleration(background: Complex, interval_s: float, *, parameters: AccelerationLimitParameters) -> Float:
    """Return the limit (m-1,) in units per frame squared, from the background's shifts (m,) in the input."""
    around = 2 * round(in_frames(parameters.search_radius_s, interval_s)) + 1
    own = np.abs(np.diff(background))  # all of it is needed to follow what stands still in the frame
    invisible = parameters.invisible_acceleration / rate_factor(interval_s) ** 2
    return np.asarray(np.maximum(own, parameters.input_fraction * running_maximum(own, around)) + invisible)


def limit_acceleration(shift: Complex, limit: Float, *, parameters: AccelerationLimitParameters) -> Complex:
    """Return the shifts (m,) nearest to `shift`, in least squares, that change by at most `limit` (m-1,) per pair.

    Their sum is unchanged, so the path ends where it did. The axes divide the limit by their demand.
    """
    change = np.diff(shift)
    if (np.abs(change) <= limit).all():
        return shift
    demand = running_maximum(np.abs(np.array([change.real, change.imag])).T, parameters.demand_window_pairs).T
    demand += parameters.demand_min * limit
    limit_x, limit_y = limit * demand / np.hypot(*demand)
    return np.asarray(_nearest(shift.real, limit_x) + 1j * _nearest(shift.imag, limit_y))


def _nearest(wanted: Float, limit: Float) -> Float:
    """Solve one axis by a primal-dual interior-point method, in which every iterate keeps the limit and the sum."""
    values = np.full(len(wanted), wanted.mean())
    sign = np.array([[1.0], [-1.0]])  # of the upper and the lower bound
    multiplier = np.full((2, len(limit)), np.abs(np.cumsum(wanted - values)).max() + limit.max())
    for _ in range(ITERATIONS_MAX):
        slack = limit - sign * np.diff(values)
        gap = float(np.mean(slack * multiplier))
        if gap < TOLERANCE * limit.min() ** 2:
            break
        aim, barrier = CENTRING * gap / slack, multiplier / slack
        stiffness = barrier.sum(axis=0)
        after = np.append(stiffness, 0)
        factor = banded.factorise(np.array([1 + np.append(0, stiffness) + after, -after]))
        step = banded.solve(factor, wanted - values + np.diff(aim[0] - aim[1], prepend=0, append=0))
        used = sign * np.diff(step)
        raised = aim - multiplier + barrier * used
        length = STEP_FRACTION / max(float((used / slack).max()), float((-raised / multiplier).max()), STEP_FRACTION)
        values, multiplier = values + length * step, multiplier + length * raised
    return values
