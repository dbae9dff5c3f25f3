"""Smoothing and resampling of time series, with scipy's results: to load its own delays a judgement by about 0.3 s."""

from __future__ import annotations

from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

Signal = NDArray[np.float64]
Real = TypeVar("Real", np.float32, np.float64)

TRUNCATE = 4.0  # standard deviations at which a Gaussian ends


def gaussian(x: NDArray[Real], sigma: float, *, mirrored: bool = False) -> NDArray[Real]:
    """Return values (N, ...) smoothed over `sigma` rows. Beyond the ends they stay as they are, or are `mirrored`."""
    reach = int(TRUNCATE * sigma + 0.5)
    kernel = np.exp(-0.5 * (np.arange(-reach, reach + 1) / sigma) ** 2)
    kernel /= kernel.sum()
    columns = np.pad(x.reshape(len(x), -1).T, ((0, 0), (reach, reach)), "symmetric" if mirrored else "edge")
    # Not OpenCV's filter: it takes gigabytes for the wide kernels of a damaged clock.
    return np.array([np.convolve(column, kernel, "valid") for column in columns], x.dtype).T.reshape(x.shape)


def resampled(t_s: Signal, x: Signal, at_s: Signal) -> Signal:
    """Return values (N, K) of rising times (N,) at others (...): (..., K). By a cubic spline if N is 4 or more."""
    step = np.diff(t_s)[:, None]
    bend = _second_derivatives(step, x) if len(t_s) >= 4 else np.zeros_like(x)
    i = np.clip(np.searchsorted(t_s, at_s) - 1, 0, len(step) - 1)
    u = (at_s - t_s[i])[..., None] / step[i]
    sag = step[i] ** 2 / 6 * u * (1 - u) * ((2 - u) * bend[i] + (1 + u) * bend[i + 1])
    return np.asarray((1 - u) * x[i] + u * x[i + 1] - sag)


def _second_derivatives(step: Signal, x: Signal) -> Signal:
    """Of the spline whose first two and last two pieces are one cubic each ("not a knot", de Boor 1978)."""
    below, middle, above = step[:-1].copy(), 2 * (step[:-1] + step[1:]), step[1:].copy()
    first, last = step[0] / step[1], step[-1] / step[-2]
    for end, outer, inner, ratio in ((0, below, above, first), (-1, above, below, last)):
        middle[end] += outer[end] * (1 + ratio)
        inner[end] -= outer[end] * ratio
        outer[end] = 0
    bend = _solve_tridiagonal(below, middle, above, 6 * np.diff(np.diff(x, axis=0) / step, axis=0))
    return np.vstack([bend[0] + first * (bend[0] - bend[1]), bend, bend[-1] + last * (bend[-1] - bend[-2])])


def _solve_tridiagonal(below: Signal, middle: Signal, above: Signal, right: Signal) -> Signal:
    """By cyclic reduction (Hockney 1965): each round ties a row to those twice as far away, until there are none."""
    rows = np.arange(len(middle))
    for away in 2 ** np.arange(len(rows).bit_length()):
        up, down = (rows - away) % len(rows), (rows + away) % len(rows)
        of_up, of_down = -below / middle[up], -above / middle[down]
        middle = middle + of_up * above[up] + of_down * below[down]
        right = right + of_up * right[up] + of_down * right[down]
        below, above = of_up * below[up], of_down * above[down]
    return np.asarray(right / middle)
