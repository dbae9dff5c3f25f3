"""Fit a path of rests, even moves and eased changes of speed to a shaky one.

This is trend filtering (Kim, Koh, Boyd and Gorinevsky 2009) with the three derivatives that Grundmann, Kwatra and Essa
(2011) make sparse. With the local size s of the shake, the trend q of a position p minimises the sum over time of

    s * (fidelity((q - p) / s) + sum over k = 1, 2, 3 of sparsity(time_k**k * k-th derivative of q / s))

Every length is relative to s, so a path without shake is its own trend. The fidelity is a square that rises steeply
beyond a corridor, so even a violent move is followed to within a few s. The sparsity is a concave power, which unlike
an absolute value hardly shortens the moves that it keeps. It is minimised by iteratively reweighted least squares.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry import banded
from stabilize.path.prepare.parameters import IntentParameters

DIFFERENCE_TAPS = ((-1, 1), (1, -2, 1), (-1, 3, -3, 1))  # of velocity, acceleration and jerk
HELD_WEIGHT = 1e5  # on the velocity in a hold; the other weights are of the order of 1
# Newton's method approaches a sixth power slowly from afar, so it starts at most this many corridors away.
NEWTON_START_MAX = 3.0


def fit_trend(
    position: Float, shake: Float, is_held: NDArray[np.bool_], interval_s: float, parameters: IntentParameters
) -> Float:
    """Return the trend (n,) of one coordinate.

    Args:
        position: (n,) at least four samples, `interval_s` apart.
        shake: (n,) positive RMS size of the shake around each sample.
        is_held: (n-1,) where the trend must not move.
        interval_s: The time between samples.
        parameters: The weights of the objective.
    """
    # The offset from the position is the unknown, because it stays small however far the camera travels.
    offset = np.zeros(len(position))
    for iteration in range(parameters.iterations):
        band, right_side = _fidelity_system(offset, shake, parameters.corridor)
        for index, taps in enumerate(DIFFERENCE_TAPS):
            order = index + 1
            local_shake = shake[order // 2 :][: len(shake) - order]
            gain = (parameters.sparsity_times_s[index] / interval_s) ** order
            if iteration == 0:  # Start from a smoothing spline, in which speed is free.
                weight = np.full(len(local_shake), float(order > 1))
            else:
                derivative = gain * np.diff(position + offset, order) / local_shake
                magnitude = np.hypot(derivative, parameters.negligible_derivatives[index])
                weight = magnitude ** (parameters.sparsity_powers[index] - 2)
                if order == 1:
                    weight /= 1 + (derivative / parameters.pan_speed) ** 2
            if order == 1:
                weight[is_held] = HELD_WEIGHT
            banded.add_penalty(band, right_side, taps, weight * gain**2 / local_shake, np.diff(position, order))
        offset = banded.solve(banded.factorise(band), right_side)
    return position + offset


def _fidelity_system(offset: Float, shake: Float, corridor: float) -> tuple[Float, Float]:
    """Return the band (4, n) and right side (n,) of a Newton step for the fidelity r**2 / 2 + r**6 / 6 corridor**4."""
    relative = (offset / shake).clip(-NEWTON_START_MAX * corridor, NEWTON_START_MAX * corridor)
    excess = np.square(np.square(relative / corridor))
    band = np.zeros((len(DIFFERENCE_TAPS) + 1, len(offset)), order="F")
    band[0] = (1 + 5 * excess) / shake
    return band, 4 * excess * relative
