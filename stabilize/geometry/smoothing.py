"""Filters of signals along time. Those of scipy would add a quarter of a second to the start of every run."""

from __future__ import annotations

from typing import Literal, TypeVar

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.runtime import spool

Signal = TypeVar("Signal", Float, NDArray[np.complex128])
KERNEL_SIGMAS = 3.0  # standard deviations from the middle of the kernel to its end
SIGMA_FRAMES_MAX = 2000.0  # memory and time grow with it


def in_frames(seconds: float, interval_s: float) -> float:
    """A standard deviation in frames, bounded: with a damaged clock any number of frames may fit in a second."""
    return min(seconds / interval_s, SIGMA_FRAMES_MAX)


def gaussian_mean(signal: Float, sigma: float) -> Float:
    """Gaussian mean of `signal` (n, ...) along its first axis, `sigma` in samples; the end values are repeated."""
    if not signal.size:
        return signal
    flat = np.ascontiguousarray(signal, np.float64).reshape(len(signal), -1)
    length = 2 * round(KERNEL_SIGMAS * sigma) + 1
    mean = cv2.GaussianBlur(flat, (1, length), sigmaX=1, sigmaY=max(sigma, 1e-3), borderType=cv2.BORDER_REPLICATE)
    return np.asarray(mean, np.float64).reshape(signal.shape)


def local_mean(signal: Float, sigma: float, known: NDArray[np.bool_] | None = None) -> Float:
    """Return the Gaussian mean of the `known` samples (n,) of `signal` (n, k), at each of them; by default all.

    Unlike in `gaussian_mean`, nothing beyond the ends has any weight.
    """
    known = np.ones(len(signal), bool) if known is None else known
    weighted = np.column_stack([np.where(known[:, None], signal, 0), known])
    sums = gaussian_mean(np.pad(weighted, ((1, 1), (0, 0))), sigma)[1:-1][known]
    return np.asarray(sums[:, :-1] / sums[:, -1:])


def from_smooth(path: Signal, sigma: float) -> Signal:
    """Return a path (n,) less its Gaussian mean over `sigma` samples. A straight line gives 0, also at its ends."""
    pad = int(KERNEL_SIGMAS * sigma) + 1 if len(path) > 1 else 0
    longer = np.pad(path, pad, mode="reflect", reflect_type="odd")
    columns = gaussian_mean(np.stack([longer.real, longer.imag], axis=1), sigma)
    smooth = columns[:, 0] + 1j * columns[:, 1] if np.iscomplexobj(path) else columns[:, 0]
    return np.asarray((longer - smooth)[pad : pad + len(path)], path.dtype)


def smoothstep(value: Float, start: float, stop: float) -> Float:
    """Rise from 0 at `start` to 1 at `stop`, with zero slope at both."""
    t = ((value - start) / (stop - start)).clip(0, 1)
    return np.asarray(t * t * (3 - 2 * t))


def running_sum(steps: Signal) -> Signal:
    """Return the path (n,) of steps (n-1,), starting at 0."""
    return np.concatenate([np.zeros(1, steps.dtype), np.cumsum(steps)])


def running_maximum(signal: Float, length: int, before: int | None = None) -> Float:
    """The largest of `length` samples of `signal` (n, ...), `before` of which precede each; by default half."""
    if not signal.size:
        return signal
    flat = np.ascontiguousarray(signal, np.float64).reshape(len(signal), -1)
    anchor = 0, length // 2 if before is None else before
    most = cv2.dilate(flat, np.ones((length, 1), np.uint8), anchor=anchor, borderType=cv2.BORDER_REPLICATE)
    return np.asarray(most, np.float64).reshape(signal.shape)


def running_median(signal: Float, length: int, ends: Literal["edge", "symmetric"]) -> Float:
    """The median of an odd number of samples around each of `signal` (n,), padded as by numpy."""
    half = length // 2
    windows, median = sliding_window_view(np.pad(signal, half, ends), length), np.empty(len(signal))
    for part in spool.chunks(len(signal)):
        median[part] = np.partition(windows[part], half)[:, half]
    return median


def stretch_maximum(signal: Float, within: NDArray[np.bool_]) -> Float:
    """For each sample (n,) the largest of its unbroken stretch of `within`; 0 outside."""
    begins = np.diff(within, prepend=~within[:1])
    return np.asarray(np.maximum.reduceat(signal, np.flatnonzero(begins))[np.cumsum(begins) - 1] * within)


def stretches(values: NDArray[np.bool_]) -> list[slice]:
    """Return the ranges in which values (n,) are true without a break."""
    edges = np.flatnonzero(np.diff(np.concatenate([[False], values, [False]])))
    return [slice(int(start), int(stop)) for start, stop in edges.reshape(-1, 2)]
