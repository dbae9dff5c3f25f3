"""The group of similarities of the plane, in complex numbers.

A similarity (a, b, x, y), p -> [[a, -b], [b, a]] p + (x, y), is a pair of complex numbers z = a + ib and w = x + iy,
acting on a point p as z p + w.
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32

type Complex = NDArray[np.complex128]
LOG_ZOOM_MAX = 3.0  # no crop follows more, and a long shot's product could overflow


def to_complex(poses: Float | Float32) -> Complex:
    """Convert real similarities (a, b, x, y) of shape (n, 4) to complex (z, w) of shape (n, 2), usually as a view."""
    return np.ascontiguousarray(poses, dtype=np.float64).view(np.complex128)


def complex_points(points: Float | Float32) -> Complex:
    """Convert points (..., 2) to complex numbers x + iy (...), usually as a view."""
    return to_complex(points)[..., 0]


def real_points(values: Complex) -> Float:
    """Convert complex numbers x + iy (...) to points (..., 2), usually as a view."""
    return np.ascontiguousarray(values, np.complex128)[..., None].view(np.float64)


def to_real(poses: Complex) -> Float:
    """Convert complex similarities (z, w) of shape (n, 2) to real (a, b, x, y) of shape (n, 4), usually as a view."""
    return np.ascontiguousarray(poses).view(np.float64)


def inverse(poses: Complex) -> Complex:
    """Return the inverses of similarities (..., 2)."""
    z = 1 / poses[..., 0]
    return np.stack([z, -z * poses[..., 1]], axis=-1)


def compose(outer: Complex, inner: Complex) -> Complex:
    """Return the similarities (..., 2) that apply `inner` first and `outer` second."""
    return np.stack([outer[..., 0] * inner[..., 0], outer[..., 0] * inner[..., 1] + outer[..., 1]], axis=-1)


def nearest_similarity(field: Float, nodes: Float) -> tuple[Complex, Complex]:
    """Fit a similarity to each of m motions of the same k points, by least squares.

    Args:
        field: (m, k, 2) positions of the points after each motion.
        nodes: (k, 2) their positions before it. Their mean must be the origin.

    Returns:
        The similarities (m, 2), and the residuals x + iy (m, k) of the points.
    """
    before, after = complex_points(nodes), complex_points(field)
    w = after.sum(axis=1, keepdims=True) / len(before)
    z = (after @ before.conj())[:, None] / np.vdot(before, before).real
    return np.concatenate([z, w], axis=1), np.asarray(after - z * before - w)


def poses_from_frame(steps: Complex, frame: int) -> Complex:
    """Return the similarities (n, 2) from one frame of a shot into each of its frames, given its steps (n-1, 2)."""
    log_turn = np.append(0, np.cumsum(np.log(steps[:, 0])))
    log_turn -= log_turn[frame]
    turn = np.exp(log_turn.real.clip(-LOG_ZOOM_MAX, LOG_ZOOM_MAX) + 1j * log_turn.imag)
    shift = np.append(0, np.cumsum(steps[:, 1] / turn[1:]))
    return np.column_stack([turn, turn * (shift - shift[frame])])
