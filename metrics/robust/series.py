"""Smoothing and resampling of time series."""

from collections.abc import Callable
from typing import Literal

import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import gaussian_filter1d

type Signal = NDArray[np.float64]

TRUNCATE = 4.0  # standard deviations at which a Gaussian ends


def usual_interval_s(t_s: Signal) -> float:
    """Return the median time between frames at t_s (N,)."""
    return float(np.median(np.diff(t_s)))


def gaussian[Real: (np.float32, np.float64)](
    x: NDArray[Real], sigma: float, *, mirrored: bool = False
) -> NDArray[Real]:
    """Return values (N, ...) smoothed over `sigma` rows. Beyond the ends they stay as they are, or are `mirrored`."""
    radius = int(TRUNCATE * sigma + 0.5)
    if not radius:  # SciPy would divide by a sigma of 0
        return x.copy()
    mode: Literal["reflect", "nearest"] = "reflect" if mirrored else "nearest"
    return gaussian_filter1d(x, sigma, axis=0, mode=mode, radius=radius)


def resampled(t_s: Signal, x: Signal, at_s: Signal) -> Signal:
    """Return values (N, K) of rising times (N,) at others (...): (..., K). By a cubic spline if N is 4 or more."""
    from scipy.interpolate import make_interp_spline  # imported late: workers that only track do not need it

    degree = 3 if len(t_s) >= 4 else 1
    spline = make_interp_spline(t_s, x, k=degree, check_finite=False)
    return spline(at_s)


def resample_linearly(t_s: Signal, x: Signal, at_s: Signal) -> Signal:
    """Interpolate values (N, K) from rising times (N,) to others (M,), repeating the first and the last row."""
    return np.column_stack([np.interp(at_s, t_s, column) for column in x.T])


def true_runs(mask: NDArray[np.bool_]) -> NDArray[np.intp]:
    """Return the start and stop indices (k, 2) of each run of consecutive true values in a mask (N,)."""
    return np.flatnonzero(np.diff(mask, prepend=False, append=False)).reshape(-1, 2)


def reduce_finite(values: list[float] | Signal, reduce: Callable[[Signal], np.float64]) -> float | None:
    """Reduce the finite values to one number; None if there are none."""
    finite = np.asarray(values, float)
    finite = finite[np.isfinite(finite)]
    return float(reduce(finite)) if finite.size else None


def finite_mean(values: list[float] | Signal) -> float | None:
    """Return the mean of the finite values; None if there are none."""
    return reduce_finite(values, np.mean)
