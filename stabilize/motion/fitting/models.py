"""Least-squares fits of global motion models, and the mapping of points by them.

Each fit returns the 3x3 matrix that best maps the points `prev` (k, 2) to `next_` (k, 2), given a `weight` (k,) for
each. The points should lie within about 1 of the origin, as in the unit frame. Internally they are transposed to the
shape (2, k) or (3, k), on which NumPy is faster.
"""

import numpy as np
from numpy.typing import ArrayLike, NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import complex_points

RIDGE = 1e-9  # added to the diagonal of the normal matrix, so that collinear points do not make it singular


def similarity(prev: Float, next_: Float, weight: Float) -> Float:
    """Fit a rotation, a uniform scale and a shift (Umeyama 1991, in complex numbers)."""
    p, q = complex_points(prev), complex_points(next_)
    total = weight.sum()
    p_mean, q_mean = weight.dot(p) / total, weight.dot(q) / total
    p = p - p_mean
    weighted = weight * p
    linear = np.vdot(weighted, q) / max(np.vdot(weighted, p).real, 1e-12)
    shift = q_mean - linear * p_mean
    return np.array([[linear.real, -linear.imag, shift.real], [linear.imag, linear.real, shift.imag], [0, 0, 1.0]])


def affine(prev: Float, next_: Float, weight: Float) -> Float:
    """Fit an affine transformation by linear least squares."""
    design, H = _homogeneous(prev), np.eye(3)
    weighted = design * weight
    H[:2] = np.linalg.solve(weighted @ design.T + RIDGE * H, weighted @ next_).T
    return H


def homography(prev: Float, next_: Float, weight: Float) -> Float:
    """Fit a homography by two Gauss-Newton steps from the affine fit (Hartley & Zisserman, section 4.5)."""
    H = affine(prev, next_, weight)
    for _ in range(2):
        H = _gauss_newton_step(H, prev, next_, weight)
    return H


def _gauss_newton_step(H: Float, prev: Float, next_: Float, weight: Float) -> Float:
    """Return the homography H after one Gauss-Newton step on the weighted squares of its `errors`."""
    points, sqrt_weight = _homogeneous(prev), np.sqrt(weight)
    projected = H @ points
    scaled, mapped = points * (sqrt_weight / projected[2]), projected[:2] / projected[2]
    equations = np.zeros((9, 2, len(prev)))  # for x and y: eight rows of the Jacobian, then the residual
    equations[:3, 0] = equations[3:6, 1] = scaled
    equations[6:8] = scaled[:2, None] * -mapped
    equations[8] = (next_.T - mapped) * sqrt_weight
    flat = equations.reshape(9, -1)
    normal, step = flat[:8] @ flat.T, np.zeros(9)
    step[:8] = np.linalg.solve(normal[:, :8] + RIDGE * np.eye(8), normal[:, 8])
    return H + step.reshape(3, 3)


def _homogeneous(points: Float) -> Float:
    """Return points (k, 2) in homogeneous coordinates (3, k)."""
    lifted = np.empty((3, len(points)))
    lifted[:2], lifted[2] = points.T, 1
    return lifted


def transfer(H: Float, points: Float) -> Float:
    """Map points (..., 2) by the homography H (3, 3)."""
    return _project(H, points.reshape(-1, 2)).T.reshape(points.shape)


def _project(H: Float, points: Float) -> Float:
    """Map points (k, 2) by the homography H, and return them transposed (2, k)."""
    projected = H.dot(_homogeneous(points))
    depth = projected[2]
    depth[np.abs(depth) < 1e-9] = 1e-9
    return np.asarray(projected[:2] / depth)


def errors(H: Float, prev: Float, next_: Float) -> Float:
    """Return the transfer error (k,) of each match: the distance between H(prev) and `next_`."""
    residual = _project(H, prev)
    residual -= next_.T
    residual *= residual
    return np.asarray(np.sqrt(residual[0] + residual[1]))


def robust_weight[Real: np.floating](distance: NDArray[Real], scale: float) -> NDArray[Real]:
    """Return the Geman-McClure weight of each distance: 1 at zero, and a quarter at `scale`."""
    return np.asarray(1 / (1 + (distance / scale) ** 2) ** 2)


def median(values: ArrayLike) -> float:
    """Return the median of one or more values (k,), with less overhead than `np.median`."""
    ordered = np.sort(values)
    return float(ordered[len(ordered) // 2] + ordered[(len(ordered) - 1) // 2]) / 2


def weighted_median(values: Float, weight: Float) -> float:
    """Return the smallest of the values (k,) at which their weights (k,) add up to half of the total."""
    order = values.argsort()
    cumulative_weight = weight[order].cumsum()
    return float(values[order[cumulative_weight.searchsorted(cumulative_weight[-1] / 2)]])
