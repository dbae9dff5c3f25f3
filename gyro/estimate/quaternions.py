"""Products of quaternions, and running products of long sequences of rotations."""

import numpy as np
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
    for first in range(0, len(step_rad), CHUNK_SAMPLES):
        steps = Rotation.from_rotvec(step_rad[first : first + CHUNK_SAMPLES]).as_quat().T
        out[first + 1 :][:CHUNK_SAMPLES] = multiply(out[first], _running_products(steps)).T
    return out


def _running_products(quat: Float) -> Float:
    """Replace quaternions (4, n) in place by the products of the first 1, 2, ... of them, and return those.

    The running products of neighbouring pairs give every second result, and one more factor gives the others. That
    takes 2 n multiplications, in a logarithmic number of array operations.
    """
    if quat.shape[1] > 1:
        quat[:, 1::2] = _running_products(multiply(quat[:, :-1:2], quat[:, 1::2]))
        quat[:, 2::2] = multiply(quat[:, 1:-1:2], quat[:, 2::2])
    return quat


def multiply(a: Float, b: Float) -> Float:
    """Return the products (4, ...) of quaternions x, y, z, w."""
    ax, ay, az, aw = a
    bx, by, bz, bw = b
    return np.array(
        [
            aw * bx + ax * bw + ay * bz - az * by,
            aw * by - ax * bz + ay * bw + az * bx,
            aw * bz + ax * by - ay * bx + az * bw,
            aw * bw - ax * bx - ay * by - az * bz,
        ]
    )
