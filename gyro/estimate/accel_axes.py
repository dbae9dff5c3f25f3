"""Check that an accelerometer has the same axes as its gyroscope. Some loggers write them in different orders.

Gravity is constant in the world. If the gyro's rotation is applied to the specific force, its mean over a few seconds
therefore hardly changes. With wrong axes it changes whenever the camera rotates, and some other signed permutation of
the axes does much better.
"""

import numpy as np

from stabilize.gyro.log import Float

from .axes import signed_permutations

WINDOW_S = 2.0  # long enough to average out the strides of a walker, and too short for the gyro to drift
EXCESS_RATIO_MIN = 2.0  # by which the change with the logged axes must exceed that with the best ones
EXCESS_MIN_M_S2 = 1.0  # A gyro bias of 0.05 rad/s causes a change of this size.


def has_other_axes(R_world_body: Float, force_m_s2: Float, interval_s: float) -> bool:
    """Return whether the specific force (n, 3) clearly has other axes than the gyro's rotations (n, 3, 3).

    Both are sampled every `interval_s`. Without enough rotation, wrong axes cannot be detected.
    """
    window = max(round(WINDOW_S / interval_s), 1)
    if len(force_m_s2) <= 2 * window:
        return False
    # The world's force R P f is linear in the nine elements of a permutation P, so one pass serves all permutations.
    sums = np.cumsum(np.einsum("nij,nk->nijk", R_world_body, force_m_s2), axis=0).reshape(-1, 3, 9)
    means = (sums[window:] - sums[:-window]) / window
    changes = means[window:] - means[:-window]
    scatter = np.einsum("nia,nib->ab", changes, changes) / len(changes)
    permutations = np.reshape([np.eye(3), *signed_permutations()], (-1, 9))
    rms_change = np.sqrt(np.einsum("pa,ab,pb->p", permutations, scatter, permutations).clip(0))
    logged, best = rms_change[0], rms_change.min()
    return bool(logged > max(EXCESS_RATIO_MIN * best, best + EXCESS_MIN_M_S2))
