"""Least-squares fits of global motion models, and the mapping of points by them.

All fits map `prev` (k, 2) to `next` (k, 2) and return 3x3 matrices. The points should lie near the origin with an
extent of about 1, as in the unit frame. Inside, coordinates are rows of k numbers, with which NumPy is faster.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import ArrayLike

from stabilize import kernels
from stabilize.core import Float, Float32
from stabilize.geometry.similarity import Complex

RIDGE = 1e-9  # keeps the equations of points on a line solvable


def similarity(prev: Float, next_: Float, weight: Float) -> Float:
    """Rotation, uniform scale and shift (Umeyama 1991, in complex numbers)."""
    p, q = as_complex(prev), as_complex(next_)
    total = weight.sum()
    p0, q0 = weight @ p / total, weight @ q / total
    p = p - p0
    weighted = weight * p
    z = np.vdot(weighted, q) / max(np.vdot(weighted, p).real, 1e-12)
    w = q0 - z * p0
    return np.array([[z.real, -z.imag, w.real], [z.imag, z.real, w.imag], [0, 0, 1.0]])


def affine(prev: Float, next_: Float, weight: Float) -> Float:
    """Six parameters."""
    design, H = _homogeneous(prev), np.eye(3)
    weighted = design * weight
    H[:2] = np.linalg.solve(weighted @ design.T + RIDGE * H, weighted @ next_).T
    return H


def homography(prev: Float, next_: Float, weight: Float) -> Float:
    """Eight parameters, minimising the transfer error by Gauss-Newton from the affine fit (Hartley & Zisserman 4.5)."""
    return _refined(_refined(affine(prev, next_, weight), prev, next_, weight), prev, next_, weight)


def _refined(H: Float, prev: Float, next_: Float, weight: Float) -> Float:
    """A homography after one step of Gauss-Newton."""
    points, root = _homogeneous(prev), np.sqrt(weight)
    image = H @ points
    scaled, mapped = points * (root / image[2]), image[:2] / image[2]
    rows = np.zeros((9, 2, len(prev)))  # derivatives by the eight parameters, and the residual; of x and of y
    rows[:3, 0] = rows[3:6, 1] = scaled
    rows[6:8] = scaled[:2, None] * -mapped
    rows[8] = (next_.T - mapped) * root
    flat = rows.reshape(9, -1)
    normal, step = flat[:8] @ flat.T, np.zeros(9)
    step[:8] = np.linalg.solve(normal[:, :8] + RIDGE * np.eye(8), normal[:, 8])
    return H + step.reshape(3, 3)


def _homogeneous(points: Float) -> Float:
    """(k, 2) -> (3, k)."""
    lifted = np.empty((3, len(points)))
    lifted[:2], lifted[2] = points.T, 1
    return lifted


def transfer(H: Float, points: Float) -> Float:
    """Points (..., 2) mapped by H (3, 3)."""
    if kernels.USED:
        out = np.empty(points.shape)
        kernels.compiled.transfer_points(packed(H).reshape(1, 9), packed(points).reshape(-1, 2), out.reshape(-1, 2))
        return out
    return _mapped(H, points.reshape(-1, 2)).T.reshape(points.shape)


def packed(values: ArrayLike) -> Float:
    """The values as the kernels take them: contiguous and aligned float64. A field of a record may be unaligned."""
    array = np.ascontiguousarray(values, np.float64)
    return array if array.flags.aligned else array.copy()


def _mapped(H: Float, points: Float) -> Float:
    """(k, 2) -> (2, k)."""
    image = H @ _homogeneous(points)
    depth = image[2]
    depth[np.abs(depth) < 1e-9] = 1e-9
    return np.asarray(image[:2] / depth)


def errors(H: Float, prev: Float, next_: Float) -> Float:
    """Transfer distance (k,)."""
    if kernels.USED:
        out = np.empty(len(prev))
        kernels.compiled.transfer_errors(packed(H).reshape(1, 9), packed(prev), packed(next_), out[None])
        return out
    off = _mapped(H, prev)
    off -= next_.T
    off *= off
    return np.asarray(np.sqrt(off[0] + off[1]))


def robust_weight(distance: Float, scale: float) -> Float:
    """Geman-McClure weight of a distance."""
    return np.asarray(1 / (1 + (distance / scale) ** 2) ** 2)


def as_points(values: Complex) -> Float:
    """Return complex numbers (k,) as points (k, 2)."""
    return np.ascontiguousarray(values).view(np.float64).reshape(-1, 2)


def as_complex(points: Float | Float32) -> Complex:
    """Return points (k, 2) as complex numbers (k,)."""
    return np.ascontiguousarray(points, np.float64).view(np.complex128)[:, 0]


def median(values: ArrayLike) -> float:
    """Of values (k,), at least one: as numpy's, and quicker."""
    ordered = np.sort(values)
    return float(ordered[len(ordered) // 2] + ordered[(len(ordered) - 1) // 2]) / 2
