"""Model-predictive control of one axis of the output: the smoothest path that is likely to stay within its room.

The cost sums the squares of the output's acceleration, its departure from the intended velocity, its distance from a
resting place, and its distance beyond the room. The first three make a damped low-pass filter of the known motion.
Only the last term sees the forecast, and it is zero while the crop is free, so a wrong forecast cannot amplify a sway.
It sets in over a band that is as wide as the forecast is uncertain, so the output meets the limit softly.

The speed costs far more than the acceleration, because an output that only minimises acceleration keeps moving after
the camera has turned back.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float
from stabilize.geometry import banded

ITERATIONS_MAX = 25
TOLERANCE = 0.01  # of a Newton step, as a fraction of the narrowest band


@dataclass(frozen=True, slots=True)
class AxisProblem:
    """The path of the output along one axis, in the next n frames. Its last position is 0; times are in frames."""

    velocity: float
    """Of the output into that last position."""
    intervals: Float
    """(n,) time from the previous frame."""
    rest: Float
    """(n,) position at which the crop would be in its resting place."""
    low: Float
    """(n,) lowest position that the room allows."""
    high: Float
    """(n,) highest one."""
    softness: Float
    """(n,) half the width of the band around both in which the penalty sets in; above 0."""
    acceleration_weight: Float
    """(n,) of the change of velocity into each frame."""
    speed_weight: Float
    """(n,) of the velocity into each frame."""
    rest_weight: float
    """Of the distance from `rest`."""
    limit_weight: float
    """Of the distance beyond `low` or `high`."""
    intended_velocity: float = 0.0
    """The velocity that `speed_weight` does not penalise."""


def plan_axis(problem: AxisProblem) -> Float:
    """Return the positions (n,) of least cost, by Newton's method on a banded system. The room is a soft limit."""
    band, right = _linear_part(problem)
    position = banded.solve(banded.factorise(band.copy(order="F")), right)
    for iteration in range(ITERATIONS_MAX):
        beyond = np.array([position - problem.high, problem.low - position]) / problem.softness
        if iteration == 0 and beyond.max() <= -1:
            break
        slope = (beyond.clip(-1, 1) + 1) / 2
        push = slope**2 + np.maximum(beyond - 1, 0)
        stiffness = problem.limit_weight * slope.sum(axis=0)
        force = problem.limit_weight * problem.softness * (push[1] - push[0])
        stiffer = band.copy(order="F")
        stiffer[0] += stiffness
        previous, position = position, banded.solve(banded.factorise(stiffer), right + force + stiffness * position)
        if np.abs(position - previous).max() < TOLERANCE * problem.softness.min():
            break
    return position


def _linear_part(problem: AxisProblem) -> tuple[Float, Float]:
    """Return the lower band (3, n) and the right side (n,) of the normal equations without the limit."""
    rate = 1 / problem.intervals
    earlier = np.append(0, rate[:-1])
    # The acceleration into frame k is rate p[k] + middle p[k-1] + earlier p[k-2].
    middle, of_acceleration, of_speed = -rate - earlier, problem.acceleration_weight, problem.speed_weight * rate**2
    band = np.zeros((3, len(rate)), order="F")
    band[0] = of_acceleration * rate**2 + of_speed + problem.rest_weight
    band[0, :-1] += (of_acceleration * middle**2 + of_speed)[1:]
    band[0, :-2] += (of_acceleration * earlier**2)[2:]
    band[1, :-1] = (of_acceleration * rate * middle - of_speed)[1:]
    band[1, :-2] += (of_acceleration * middle * earlier)[2:]
    band[2, :-2] = (of_acceleration * rate * earlier)[2:]
    right = problem.rest_weight * problem.rest
    right[0] += of_acceleration[0] * rate[0] * problem.velocity
    pull = problem.speed_weight * rate * problem.intended_velocity
    right += pull - np.append(pull[1:], 0)
    return band, right
