"""Angular rates and gravity from a stream of quaternions (w, x, y, z) that rotate the sensor's axes into the world.

The two formulas are written out because SciPy's `Rotation` takes longer for them than all the rest of reading a log.
"""

import numpy as np

from stabilize.gyro.arrays import Float, cross
from stabilize.gyro.readers.cameras.series import SampleStream, Series, derivative


def write_rates(orientation: SampleStream, time_s: Float, rate_rad_s: Float) -> None:
    """Fill `time_s` (n,) and `rate_rad_s` (n, 3) with the times of the orientations and the body rates there."""
    angle_rad = rate_rad_s  # the array first holds the sum of all rotation steps, whose derivative is the rate
    previous, total_rad = None, np.zeros(3)
    for rows, chunk in orientation.indexed_chunks():
        current = chunk.values.T
        before = np.hstack([current[:, :1] if previous is None else previous, current[:, :-1]])
        steps_rad = _relative_rotation_vectors(before, current)
        steps_rad[:, 0] += total_rad
        time_s[rows], angle_rad[rows] = chunk.time_s, np.cumsum(steps_rad, axis=1).T
        previous, total_rad = current[:, -1:], angle_rad[rows.stop - 1]
    derivative(Series(time_s, angle_rad), out=rate_rad_s)


def rotate_into_body(quaternions: Float, world_vector: Float) -> Float:
    """Return a world vector (3,) in the sensor's axes (n, 3), for quaternions (n, 4) of about unit length."""
    scalar, axis, vector = quaternions.T[0], quaternions.T[1:], world_vector[:, None]
    squared_length = np.sum(quaternions**2, axis=1)
    across = cross(axis, vector)
    return np.asarray(vector + 2 / squared_length * (cross(axis, across) - scalar * across)).T


def _relative_rotation_vectors(first: Float, second: Float) -> Float:
    """Return the rotation vectors (3, n) of conj(first) * second, for quaternions (4, n) of any length and sign."""
    scalar = np.sum(first * second, axis=0)
    axis = first[0] * second[1:] - second[0] * first[1:] - cross(first[1:], second[1:])
    axis_length = np.linalg.norm(axis, axis=0)
    angle_rad = np.copysign(2 * np.arctan2(axis_length, np.abs(scalar)), scalar)
    return np.asarray(axis * (angle_rad / np.where(axis_length > 0, axis_length, 1.0)))
