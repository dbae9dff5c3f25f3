"""Filters for signals along time.

They use OpenCV and NumPy, so that a run without a gyro log loads none of SciPy's algorithms. Importing `scipy.ndimage`
would add about 0.3 s to such a run, and would replace only a few lines.
"""

from functools import lru_cache
from typing import Literal

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import complex_points
from stabilize.runtime import spool
from stabilize.runtime.interpolation import interpolate_columns

type Padding = Literal["edge", "symmetric", "reflect"]  # modes of numpy.pad
NARROW_COLUMNS_MAX = 3  # OpenCV filters so few columns faster when they are transposed
KERNEL_SIGMAS = 3.0  # radius of a Gaussian kernel, in standard deviations
SIGMA_FRAMES_MAX = 2000.0  # largest standard deviation; it limits a filter's memory and time


def in_frames(seconds: float, interval_s: float) -> float:
    """Convert a filter's standard deviation from seconds to frames that are `interval_s` apart.

    The result is limited, because damaged timestamps can put any number of frames into a second.
    """
    return min(seconds / interval_s, SIGMA_FRAMES_MAX)


def frame_count(seconds: float, interval_s: float) -> int:
    """Return `in_frames` as a whole number, and at least 1."""
    return max(round(in_frames(seconds, interval_s)), 1)


@lru_cache(maxsize=64)
def _gaussian_kernel(sigma: float) -> Float:
    """Return the weights of a Gaussian filter. OpenCV takes longer to compute them than to filter a short signal."""
    length = 2 * round(KERNEL_SIGMAS * sigma) + 1
    return np.asarray(cv2.getGaussianKernel(length, max(sigma, 1e-3), cv2.CV_64F), np.float64)


def gaussian_mean(signal: Float, sigma: float, border: int = cv2.BORDER_REPLICATE) -> Float:
    """Smooth `signal` (n, ...) along its first axis with a Gaussian of `sigma` samples.

    `border` is OpenCV's mode of extending the ends. By default the end values are repeated.
    """
    if not signal.size:
        return signal
    flat = np.ascontiguousarray(signal, np.float64).reshape(len(signal), -1)
    kernel, unfiltered = _gaussian_kernel(float(sigma) if len(signal) > 1 else 0.0), _gaussian_kernel(0.0)
    if flat.shape[1] <= NARROW_COLUMNS_MAX:
        rows = np.ascontiguousarray(flat.T)
        mean = cv2.sepFilter2D(rows, -1, kernel, unfiltered, borderType=border).T.copy()
    else:
        mean = cv2.sepFilter2D(flat, -1, unfiltered, kernel, borderType=border)
    return np.asarray(mean, np.float64).reshape(signal.shape)


def mirrored_mean(signal: Float, sigma: float) -> Float:
    """Like `gaussian_mean`, but mirror both ends. This filter is its own adjoint."""
    return gaussian_mean(signal, sigma, cv2.BORDER_REFLECT)


def local_line(signal: Float, sigma: float) -> Float:
    """Like `gaussian_mean`, but by local linear regression, which keeps a steady slope up to both ends."""
    kernel = _gaussian_kernel(max(float(sigma), 0.2))  # To fit a line, the neighbours need some weight.
    if len(signal) < 2:
        return signal
    distance = np.arange(len(kernel))[:, None] - len(kernel) // 2

    def moment(values: Float, power: int) -> Float:
        taps = kernel * distance**power
        return np.asarray(cv2.sepFilter2D(values, -1, np.ones(1), taps, borderType=cv2.BORDER_CONSTANT), np.float64)

    flat = np.ascontiguousarray(signal, np.float64).reshape(len(signal), -1)
    weight, first, second = (moment(np.ones((len(flat), 1)), power) for power in range(3))
    line = (second * moment(flat, 0) - first * moment(flat, 1)) / (weight * second - first**2)
    return line.reshape(signal.shape)


def local_mean(signal: Float, sigma: float, known: NDArray[np.bool_] | None = None) -> Float:
    """Smooth the `known` samples of `signal` (n, k) with a Gaussian of `sigma` samples, ignoring all others.

    `known` is a mask (n,), by default of all samples. The result has one row for each known sample. Unlike in
    `gaussian_mean`, the end values are not repeated; the weights are normalised instead.
    """
    known = np.ones(len(signal), bool) if known is None else known
    weighted = np.column_stack([np.where(known[:, None], signal, 0), known])
    # The filter repeats the end values, so a row of zeros at each end gives no weight to anything beyond the signal.
    sums = gaussian_mean(np.pad(weighted, ((1, 1), (0, 0))), sigma)[1:-1][known]
    return np.asarray(sums[:, :-1] / sums[:, -1:])


def interpolate_gaps(values: Float, known: NDArray[np.bool_]) -> Float:
    """Interpolate all n rows linearly from the `values` (m, k) of those that are `known` (n,), repeating the ends."""
    rows = np.arange(len(known))
    return interpolate_columns(rows, rows[known], values)


def high_pass[Signal: (Float, NDArray[np.complex128])](path: Signal, sigma: float) -> Signal:
    """High-pass filter a path (n, ...) by subtracting its Gaussian mean over `sigma` samples.

    The ends are extended by point reflection, so a straight line gives 0 everywhere.
    """
    pad = int(KERNEL_SIGMAS * sigma) + 1 if len(path) > 1 else 0
    padded = np.pad(path, [(pad, pad)] + [(0, 0)] * (path.ndim - 1), mode="reflect", reflect_type="odd")
    columns = gaussian_mean(np.stack([padded.real, padded.imag], axis=-1), sigma)
    smooth = complex_points(columns) if np.iscomplexobj(path) else columns[..., 0]
    return np.asarray((padded - smooth)[pad : pad + len(path)], path.dtype)


def smoothstep(value: Float, start: float, stop: float) -> Float:
    """Rise from 0 at `start` to 1 at `stop`, with zero slope at both."""
    t = ((value - start) / (stop - start)).clip(0, 1)
    return np.asarray(t * t * (3 - 2 * t))


def running_sum[Signal: (Float, NDArray[np.complex128])](steps: Signal) -> Signal:
    """Return the cumulative sum (n, ...) of steps (n-1, ...), starting at 0."""
    return np.concatenate([np.zeros((1, *steps.shape[1:]), steps.dtype), np.cumsum(steps, axis=0)])


def running_maximum(signal: Float, length: int, before: int | None = None) -> Float:
    """Return the maximum of `signal` (n, ...) in a sliding window of `length` samples along its first axis.

    The window starts `before` samples before the current one. By default it is centred.
    """
    if not signal.size:
        return signal
    flat = np.ascontiguousarray(signal, np.float64).reshape(len(signal), -1)
    anchor = 0, length // 2 if before is None else before
    maximum = cv2.dilate(flat, np.ones((length, 1), np.uint8), anchor=anchor, borderType=cv2.BORDER_REPLICATE)
    return np.asarray(maximum, np.float64).reshape(signal.shape)


def running_median(signal: Float, length: int, ends: Padding) -> Float:
    """Return the median of `signal` (n,) in a centred window of odd `length`. `ends` is the mode of `numpy.pad`.

    NumPy pads the signal, because shots can be shorter than the window. With a window of 31 samples, `median_filter`
    of SciPy 1.17 gives wrong values for a signal of 2 samples in the mode `reflect`, and of 15 in the mode `mirror`.
    """
    middle = length // 2
    windows, median = sliding_window_view(np.pad(signal, middle, ends), length), np.empty(len(signal))
    for part in spool.chunks(len(signal)):
        median[part] = np.partition(windows[part], middle)[:, middle]
    return median


def stretch_maximum(signal: Float, within: NDArray[np.bool_]) -> Float:
    """Replace each sample (n,) by the maximum over its run of consecutive true values in `within`; 0 elsewhere."""
    starts_run = np.diff(within, prepend=~within[:1])
    run_maximum = np.maximum.reduceat(signal, np.flatnonzero(starts_run))
    run_index = np.cumsum(starts_run) - 1
    return np.asarray(run_maximum[run_index] * within)


def true_runs(values: NDArray[np.bool_]) -> list[slice]:
    """Return a slice for each run of consecutive true values in an array (n,)."""
    edges = np.flatnonzero(np.diff(values, prepend=False, append=False))
    return [slice(int(start), int(stop)) for start, stop in edges.reshape(-1, 2)]
