"""Weigh uncertain measurements of the camera's steps against a prior: steps change about as much as those nearby.

Without the prior, the stabiliser would correct the noise of a poor measurement, and so add shake to the video.
"""

from __future__ import annotations

from dataclasses import field
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, Float32
from stabilize.geometry import banded
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.smoothing import in_frames, running_median, true_runs
from stabilize.geometry.wobble import overlapping_chunks
from stabilize.runtime.parameter_class import parameter_class

REACH_PAIRS = 30  # At 30 fps, pairs that are further apart have no noticeable effect on each other.
# The mean squared displacement of a frame's points, per squared change of each component (a, b, x, y) of a step.
# For a and b, it is the points' mean squared distance from the centre: about 0.4 units^2 in a 16:9 frame.
COMPONENT_WEIGHTS = (0.4, 0.4, 1, 1)
MEDIAN_OVER_MEAN = np.log(2)  # The squared length of a 2-D Gaussian vector has this ratio of median to mean.


@parameter_class
class PriorParameters:
    """How the variance of the prior is estimated from the shot itself."""

    window_s: float = 1.0
    """Length of the window whose median is the typical change between steps."""
    signal_fraction_min: float = 0.2
    """The fraction of the typical squared change that counts as real motion, however large the errors are."""
    jolt_sigmas: float = 2.0
    """A change between two steps beyond this many standard errors counts as a real, sudden movement (a jolt)."""
    gap_side_s: float = field(default=0.25, kw_only=True)
    """Time on each side of a gap in which the shake is measured."""
    gap_shake_ratios: tuple[float, float] = field(default=(2.0, 6.0), kw_only=True)
    """Ratios of the two sides' shake at which the calmer side begins to keep its velocity in a gap, and fully does."""


DEFAULT_PRIOR = PriorParameters()


def smooth_uncertain(
    step: Float, local: Float16 | Float32, error: Float, interval_s: float, parameters: PriorParameters = DEFAULT_PRIOR
) -> None:
    """Replace, in place, the steps (m, 4) and local motions (m, rows, cols, 2) of a shot by their posterior means.

    The prior is a random walk of the steps. `error` (m,) is the standard error of each pair, in units. A pair that is
    precise compared with the shake keeps its measurement.
    """
    if len(step) < 3 or not error.any():
        return
    precision = 1 / (error**2 + 1e-16)
    change_precision = 1 / (_random_walk_variance(step, error, interval_s, parameters) + 1e-12)
    reach_pairs = round(REACH_PAIRS * rate_factor(interval_s))
    for values in (step, local):
        # A long shot is solved in chunks, as tridiagonal systems. `window` holds a chunk's values and those nearby.
        for chunk, chunk_in_window, window in overlapping_chunks(values, reach_pairs):
            start = chunk.start - chunk_in_window.start
            stop = start + len(window)
            to_next = np.append(change_precision[start : stop - 1], 0)
            to_previous = np.append(0, change_precision[start : stop - 1])
            diagonal = precision[start:stop] + to_next + to_previous
            factor = banded.factorise(np.array([diagonal, -to_next]))
            right_side = window.reshape(len(window), -1).T * precision[start:stop]
            posterior = banded.solve(factor, np.ascontiguousarray(right_side))
            values[chunk] = posterior.T.reshape(window.shape)[chunk_in_window]


def extend_calm_sides(step: Float, is_known: NDArray[np.bool_], interval_s: float, parameters: PriorParameters) -> None:
    """Move the change of the interpolated steps (m, 4) of each gap into the half that has far more shake, in place.

    The path corrects that change as if it were measured. In a dissolve from a steady shot to a shaky one, an even
    interpolation would therefore make the steady shot jerk.
    """
    side_pairs = max(round(in_frames(parameters.gap_side_s, interval_s)), 3)
    for before, after in pairwise(true_runs(is_known)):
        sides = step[before][::-1][:side_pairs], step[after][:side_pairs]  # each starts at the gap
        if min(map(len, sides)) < side_pairs / 2:
            continue
        variances = [float(np.mean(np.diff(side, axis=0) ** 2 @ COMPONENT_WEIGHTS)) + 1e-12 for side in sides]
        weight = np.interp(np.sqrt(max(variances) / min(variances)), parameters.gap_shake_ratios, (0, 1))
        gap = step[before.stop : after.start]
        # A random walk between two known values changes in proportion to its variance.
        phase = np.arange(1, len(gap) + 1) / (len(gap) + 1)
        progress = np.interp(phase, (0, 0.5, 1), (0, variances[0] / sum(variances), 1))
        course = step[before.stop - 1 : after.start + 1].T
        retimed = np.column_stack([np.interp(progress, (0, *phase, 1), component) for component in course])
        gap += weight * (retimed - gap)


def _random_walk_variance(step: Float, error: Float, interval_s: float, parameters: PriorParameters) -> Float:
    """Return the variance (m-1,) of the true change between neighbouring steps, in units^2."""
    squared_change = np.diff(step, axis=0) ** 2 @ COMPONENT_WEIGHTS
    noise_variance = error[1:] ** 2 + error[:-1] ** 2
    window_pairs = 2 * round(in_frames(parameters.window_s, interval_s) / 2) + 1
    typical_change = running_median(squared_change / MEDIAN_OVER_MEAN, window_pairs, "symmetric")
    typical_noise = running_median(noise_variance, window_pairs, "symmetric")
    typical_signal = np.maximum(typical_change - typical_noise, parameters.signal_fraction_min * typical_change)
    jolt = squared_change - parameters.jolt_sigmas**2 * noise_variance
    return np.asarray(np.maximum(typical_signal, jolt))
