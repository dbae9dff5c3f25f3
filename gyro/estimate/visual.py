"""Rotation between two frames from matches alone, for the initial offset, axes and focal length."""

import numpy as np

from stabilize.gyro.arrays import Float, cross

from .model import components_first, undistort
from .tracks import Int, Pairs
from .translation import UPPER
from .vectors import dot

IRLS_ITERATIONS = 8


def pair_rotations(ray: Float, n: Float, pairs: Pairs) -> Float:
    """Fit the camera's rotation vector (pairs, 3) in each frame pair to its matches.

    `ray` (3, m) holds the unit rays in the previous frame, and `n` (3, m) their cross products with those in the next.
    A small rotation theta moves a ray by -theta x ray, so n = -(I - ray ray^T) theta, which is linear in theta. The fit
    uses a Cauchy loss at twice the noise of the clip. Parallax biases the result.
    """
    row, column = UPPER
    terms = np.concatenate([(row == column)[:, None] - ray[row] * ray[column], n])
    weight = np.ones(ray.shape[1])
    A = np.empty((len(pairs), 3, 3))
    for _ in range(IRLS_ITERATIONS):
        sums = pairs.sum(weight * terms).T
        A[:, row, column] = A[:, column, row] = sums[:, :6]
        A += (1e-6 * np.trace(A, axis1=1, axis2=2)[:, None, None] + 1e-12) * np.eye(3)
        theta = np.asarray(-np.linalg.solve(A, sums[:, 6:, None])[..., 0], float)
        match_theta = pairs.spread(theta.T)
        residual = n + match_theta - ray * dot(ray, match_theta)
        square = dot(residual, residual)
        weight = 1 / (1 + square / max(2 * 0.85 * float(np.sqrt(np.median(square))), 1e-9) ** 2)
    return theta


def camera_rates(time_s: Float, pair: Int, normalized: Float) -> tuple[Float, Float]:
    """Estimate the camera's angular rate in each of the k frame pairs that have matches.

    Args:
        time_s: (n,) times of all frames.
        pair: (m,) index of each match's pair.
        normalized: (2, m, 2) previous and next position of each match, from the centre and divided by the focal length.

    Returns:
        The mean rates (k, 3) in rad/s, in camera axes, and the times (k,) halfway between the frames.
    """
    pair_index, matches = np.unique(pair, return_counts=True)
    rays = undistort(components_first(normalized), 0.0, 0.0)
    theta = pair_rotations(rays[:, 0], cross(rays[:, 0], rays[:, 1]), Pairs(matches))
    interval = time_s[pair_index + 1] - time_s[pair_index]
    return theta / interval[:, None], time_s[pair_index] + interval / 2
