"""Rotation between two frames from matches alone, for the initial offset, axes and focal length."""

from __future__ import annotations

import numpy as np

from stabilize_gyro.log import Float

from .model import components_first, undistort
from .tracks import Int, Pairs
from .translation import UPPER
from .vectors import cross, dot

IRLS_ITERATIONS = 8


def pair_rotations(ray: Float, n: Float, pairs: Pairs) -> Float:
    """Return the camera's rotation vectors (pairs, 3), a robust fit to the normals n = ray x ray_next (3, m) of each
    pair.

    A camera that rotates by theta moves a static ray by -theta x ray, so n = -(1 - ray ray') theta. The loss is
    Cauchy's at twice the noise of the clip. Parallax biases the rotation.
    """
    row, column = UPPER
    terms = np.concatenate([(row == column)[:, None] - ray[row] * ray[column], n])
    weight = np.ones(ray.shape[1])
    theta: Float = np.zeros((len(pairs), 3))
    A = np.empty((len(pairs), 3, 3))
    for _ in range(IRLS_ITERATIONS):
        sums = pairs.sum(weight * terms).T
        A[:, row, column] = A[:, column, row] = sums[:, :6]
        A += (1e-6 * np.trace(A, axis1=1, axis2=2)[:, None, None] + 1e-12) * np.eye(3)
        theta = np.asarray(-np.linalg.solve(A, sums[:, 6:, None])[..., 0], float)
        turned = pairs.spread(theta.T)
        left = n + turned - ray * dot(ray, turned)
        square = dot(left, left)
        weight = 1 / (1 + square / max(2 * 0.85 * float(np.sqrt(np.median(square))), 1e-9) ** 2)
    return theta


def camera_rates(time_s: Float, pair: Int, flat: Float) -> tuple[Float, Float]:
    """Return the mean rate of the camera (k, 3), rad/s in camera axes, over each of the k pairs with matches, and the
    middle time of each (k,). `time_s` of all frames, `pair` (m,) and normalised points `flat`
    (2, m, 2) of the matches."""
    number, matches = np.unique(pair, return_counts=True)
    rays = undistort(components_first(flat), 0.0, 0.0)
    theta = pair_rotations(rays[:, 0], cross(rays[:, 0], rays[:, 1]), Pairs(matches))
    interval = time_s[number + 1] - time_s[number]
    return theta / interval[:, None], time_s[number] + interval / 2
