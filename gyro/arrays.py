"""The array type that logs, lenses and estimates share, and the interpolation of sampled vectors."""

import numpy as np
from numpy.typing import NDArray

Float = NDArray[np.float64]


def interpolate_vectors(at_s: Float, time_s: Float, vectors: Float) -> Float:
    """Interpolate vectors (n, k), sampled at `time_s` (n,), linearly at `at_s` (m,); constant beyond the ends."""
    return np.stack([np.interp(at_s, time_s, column) for column in vectors.T], axis=1)
