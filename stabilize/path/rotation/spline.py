"""A cubic smoothing spline through orientations, which keeps a steady turn about any axis and of any length.

It minimises the squared angles to the given orientations plus the squared angular accelerations (Boumal and Absil, A
discrete regression method on manifolds, 2011). A chordal mean cannot replace it where no crop bounds the correction:
the mean over half a turn or more is undefined.
"""

from typing import Any

import numpy as np
from scipy import sparse
from scipy.linalg import solveh_banded
from scipy.spatial.transform import Rotation

from stabilize.core import Float

BANDWIDTH_PER_SIGMA = 0.85  # gives the spline the cut-off frequency of a Gaussian
BANDWIDTH_FRAMES = 0.1, 1000.0  # a wider spline makes the equations singular in double precision
WIDENING = 2.0  # factor on the bandwidth from one step to the next, which keeps the steps short enough to linearise
STEPS_MAX, STEP_MAX_RAD, CONVERGED_RAD = 40, 0.5, 1e-6
DIAGONALS = 9  # an acceleration couples three axes of three frames


def smooth_orientations(real: Rotation, time: Float, sigma: Float, weight: Float) -> Rotation:
    """Return the spline through n orientations, by Gauss-Newton steps.

    Args:
        real: The orientations.
        time: (n,) their ascending times, in typical frame intervals.
        sigma: (n,) the smoothing time around each, in the same unit.
        weight: (n,) how much each counts, above 0 and up to 1.
    """
    if len(time) < 3:
        return real
    bandwidth = (BANDWIDTH_PER_SIGMA * sigma).clip(*BANDWIDTH_FRAMES)
    per_interval = 1 / np.diff(time).repeat(3)
    shape = len(per_interval) - 3, len(per_interval)
    to_acceleration: Any = sparse.diags(np.array([-per_interval[:-3], per_interval[3:]]), [0, 3], shape=shape)
    smooth = real
    for step in range(1, STEPS_MAX):
        stiffness = (weight / np.minimum(bandwidth, WIDENING**step) ** 4).repeat(3)
        turns = (smooth[:-1].inv() * smooth[1:]).as_rotvec()
        jacobian = to_acceleration @ _turn_jacobian(turns)
        normal = jacobian.T @ jacobian + sparse.diags(stiffness)
        towards_real = (smooth.inv() * real).as_rotvec().ravel()
        descent = stiffness * towards_real - jacobian.T @ (to_acceleration @ turns.ravel())
        bands = [np.pad(normal.diagonal(offset), (0, offset)) for offset in range(DIAGONALS)]
        update = solveh_banded(bands, descent, lower=True).reshape(-1, 3)
        largest_rad = np.abs(update).max()
        smooth = smooth * Rotation.from_rotvec(update / max(1, largest_rad / STEP_MAX_RAD))
        if largest_rad < CONVERGED_RAD and WIDENING**step >= bandwidth.max():
            break
    return smooth


def _turn_jacobian(turns: Float) -> Any:
    """Return the sparse derivative of the turns (n-1, 3) between orientations by a small rotation of each."""
    half_cross = np.cross(np.eye(3), turns[:, None]) / 2
    blocks = np.stack([half_cross - np.eye(3), half_cross + np.eye(3)], axis=1).reshape(-1, 3, 3)
    frame_of_block = np.arange(1, len(blocks) + 1) // 2
    return sparse.bsr_matrix((blocks, frame_of_block, np.arange(0, len(blocks) + 1, 2)))
