"""A running mean: to load that of scipy would take a tenth of a second."""

from __future__ import annotations

import numpy as np

from stabilize.gyro.log import Float


def running_mean(values: Float, length: int) -> Float:
    """Return the mean of `length` samples around each of (n, k); the first and the last are repeated."""
    sums = np.cumsum(np.pad(values, ((length // 2 + 1, (length - 1) // 2), (0, 0)), "edge"), axis=0)
    return np.asarray((sums[length:] - sums[:-length]) / length)
