"""`numpy.interp` for several columns, for the stabiliser and the gyro package. The metrics must not share it."""

from typing import Any

import numpy as np
from numpy.typing import NDArray


def interpolate_columns(
    at: NDArray[Any], known_at: NDArray[Any], values: NDArray[Any], *, outside: float | None = None, axis: int = -1
) -> NDArray[Any]:
    """Interpolate each column of an array linearly.

    Args:
        at: The positions (...) to interpolate at.
        known_at: The ascending positions (n,) of the rows.
        values: Real or complex values (n, k).
        outside: The result beyond both ends. By default, the first and the last row are repeated.
        axis: The axis of the result along which the columns are stacked.

    Returns:
        The values (..., k), or (k, ...) with `axis=0`.
    """
    columns = [np.interp(at, known_at, column, left=outside, right=outside) for column in values.T]
    return np.stack(columns, axis=axis)
