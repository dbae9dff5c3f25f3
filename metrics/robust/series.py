"""Smoothing and resampling of time series. SciPy is imported on first use, because that takes about 0.3 s."""

from __future__ import annotations

from importlib import import_module
from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

Signal = NDArray[np.float64]
Real = TypeVar("Real", np.float32, np.float64)

TRUNCATE = 4.0  # standard deviations at which a Gaussian ends


def load_scipy() -> None:
    """Import what this module needs ahead of its use, in a thread that would otherwise wait."""
    import_module("scipy.interpolate")  # which imports scipy.linalg
    import_module("scipy.ndimage")


def usual_interval_s(t_s: Signal) -> float:
    """Return the median time between frames at t_s (N,)."""
    return float(np.median(np.diff(t_s)))


def gaussian(x: NDArray[Real], sigma: float, *, mirrored: bool = False) -> NDArray[Real]:
    """Return values (N, ...) smoothed over `sigma` rows. Beyond the ends they stay as they are, or are `mirrored`."""
    from scipy.ndimage import gaussian_filter1d

    smooth = gaussian_filter1d(x, sigma, axis=0, mode="reflect" if mirrored else "nearest", truncate=TRUNCATE)
    return np.asarray(smooth, x.dtype)


def resampled(t_s: Signal, x: Signal, at_s: Signal) -> Signal:
    """Return values (N, K) of rising times (N,) at others (...): (..., K). By a cubic spline if N is 4 or more."""
    from scipy.interpolate import make_interp_spline

    return np.asarray(make_interp_spline(t_s, x, k=3 if len(t_s) >= 4 else 1)(at_s), np.float64)


def true_runs(mask: NDArray[np.bool_]) -> NDArray[np.intp]:
    """Return the start and stop indices (k, 2) of each run of consecutive true values in a mask (N,)."""
    return np.flatnonzero(np.diff(mask, prepend=False, append=False)).reshape(-1, 2)
