"""Running products of long sequences of rotations."""

from __future__ import annotations

import math

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize.gyro.log import Float

CHUNK_SAMPLES = 65536  # processed at once, so that an hour at 500 Hz fits in a few hundred MB


def accumulate(step_rad: Float) -> Rotation:
    """Return the running product of n rotation vectors (n, 3): n + 1 orientations, the first the identity."""
    return Rotation.from_quat(running_quaternions(step_rad))


def running_quaternions(step_rad: Float) -> Float:
    """As `accumulate`, as quaternions (n + 1, 4), x, y, z, w, without a change of sign."""
    out = np.empty((len(step_rad) + 1, 4))
    out[0] = 0, 0, 0, 1
    total = np.eye(2, dtype=complex)
    for first in range(0, len(step_rad), CHUNK_SAMPLES):
        products = _running_products(step_rad[first : first + CHUNK_SAMPLES], total)
        total = products[-1]
        a, b = products[:, 0, 0], products[:, 1, 0]
        out[first + 1 : first + 1 + len(products)] = np.stack([-b.imag, b.real, -a.imag, a.real], axis=1)
    return out


def _running_products(step_rad: Float, total: NDArray[np.complex128]) -> NDArray[np.complex128]:
    """Return `total` (2, 2) times the products of the first 1, 2, ... steps: within blocks of sqrt(n) in parallel, then
    block after block. Quaternions as complex matrices compose ten times faster than `Rotation`; over so few steps they
    keep their length to 1e-13."""
    n = len(step_rad)
    block = math.isqrt(n - 1) + 1
    within = np.zeros((block, block, 2, 2), complex)
    within.reshape(-1, 2, 2)[:n] = _unit_matrices(step_rad)
    for j in range(1, block):
        within[:, j] = within[:, j - 1] @ within[:, j]
    for i in range(block):
        ahead = total @ within[i, -1]
        within[i] = total @ within[i]
        total = ahead
    return within.reshape(-1, 2, 2)[:n]


def _unit_matrices(rotvec: Float) -> NDArray[np.complex128]:
    """Return w - i (x s_x + y s_y + z s_z) (n, 2, 2) of the quaternions of rotation vectors (n, 3), with the matrices
    of Pauli."""
    half = np.sqrt(np.sum(rotvec**2, axis=1)) / 2
    w, (x, y, z) = np.cos(half), np.sinc(half / np.pi) / 2 * rotvec.T
    return np.stack([w - 1j * z, -y - 1j * x, y - 1j * x, w + 1j * z], axis=1).reshape(-1, 2, 2)
