"""Fit the intended move between two holds: a straight line that is travelled from rest to rest.

Two kinds of timing compete. A polynomial of degree 5 includes the minimum-jerk move of a hand (Flash and Hogan 1985),
and a constant speed with rounded ends describes a long or motorised pan. Both have too few parameters to follow shake.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import running_sum, smoothstep
from stabilize.path.prepare.parameters import HoldParameters

PAIRS_MIN = 6  # Fewer pairs do not determine the parameters.


def fit_eased_move(shift: Float, duration_s: Float, parameters: HoldParameters) -> Float:
    """Return the intended part (m, 2) of the camera's shifts (m, 2) in pairs with the given durations (m,).

    The result fades to 0 where the fit is poor, because the camera then did something else.
    """
    time_s, position = running_sum(duration_s), np.cumsum(np.pad(shift, ((1, 0), (0, 0))), axis=0)
    length = float(np.linalg.norm(position[-1]))
    if len(shift) < PAIRS_MIN or length < parameters.noise:
        return np.zeros_like(shift)
    direction = position[-1] / length
    distance = position @ direction

    def misfit(advance: Float) -> float:
        return float(np.linalg.norm((position - np.outer(running_sum(advance), direction)).std(axis=0)))

    advance = min([_polynomial_advance(time_s, distance), *_even_advances(time_s, distance, parameters)], key=misfit)
    kept_fraction = np.interp(misfit(advance) / length, parameters.eased_misfit, (1, 0))
    return np.asarray(kept_fraction * np.outer(advance, direction))


def _polynomial_advance(time_s: Float, distance: Float) -> Float:
    """Return the advance in each pair (m,) of the polynomial that fits the distances (m+1,). It never reverses."""
    progress = time_s / time_s[-1]
    bulge = (progress * (1 - progress)) ** 2
    basis = np.column_stack([np.ones(len(progress)), smoothstep(progress, 0, 1), bulge, bulge * progress])
    return np.asarray(np.diff(basis @ np.linalg.lstsq(basis, distance)[0]).clip(min=0))


def _even_advances(time_s: Float, distance: Float, parameters: HoldParameters) -> Iterator[Float]:
    """Yield the advance in each pair (m,) at the speed of the move's middle half, for each duration of its ramps."""
    middle = slice(len(time_s) // 4, len(time_s) - len(time_s) // 4)
    speed, intercept = np.polyfit(time_s[middle], distance[middle], 1)
    if speed <= 0:
        return
    start_s, stop_s = -intercept / speed, (distance[-1] - intercept) / speed
    pair_s = (time_s[1:] + time_s[:-1]) / 2
    for ramp_s in parameters.ramps_s:
        speeding_up = smoothstep(pair_s - max(start_s - ramp_s / 2, 0), 0, ramp_s)
        slowing_down = smoothstep(min(stop_s + ramp_s / 2, time_s[-1]) - pair_s, 0, ramp_s)
        yield speed * speeding_up * slowing_down * np.diff(time_s)
