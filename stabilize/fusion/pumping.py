"""Pumping: the picture grows and shrinks from frame to frame. It is wobble, though it looks like the camera's zoom.

A rolling shutter stretches a shaking picture along one axis, and part of that stretch is a change of scale; a lens
whose focus vibrates changes the scale itself. Both take back at once what they did. Neither a camera that moves ahead
nor an error of the measurement does, which tells them apart.

What remains of the scale's jitter is mostly the surge of a walk. It is removed too, but only where it is small and well
measured: an error of the measurement would become a jerk of the image.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, running_maximum

QUICK_S = 0.08  # standard deviation of the smooth scale: what is quicker than some 2.5 Hz may be pumping
WINDOW_S = 1.0  # the same of the window in which quick and slow changes are compared
SLOW_RATIO = 3.0  # of the standard deviations between which changes are slow
SLOW_NOISE = 0.124  # share of the power of white noise that lies between them, times the smaller one in frames
UNSEEN = 1e-3  # RMS change of the scale from frame to frame: 0.3 px at the edge of 640
JITTER_S = 0.05  # standard deviation of the smooth scale for what remains
JITTER_RANGE = 0.006, 0.012  # up to 2 px at the edge of 640 it is removed; from 4 px on it is a zoom or an error
COVERAGE_RANGE = 0.1, 0.25  # fraction of the frame in support of a pair, from too little to tell a zoom to enough


def pumping(step: Float, interval_s: float) -> Float:
    """By how much (n,) each frame of a shot is too large, as a share of its size, by its steps (n-1, 4)."""
    zoom, sigma = np.log(np.hypot(step[:, 0], step[:, 1])), in_frames(QUICK_S, interval_s)
    if len(zoom) < 2:
        return np.zeros(len(zoom) + 1)
    pad = int(KERNEL_SIGMAS * SLOW_RATIO * sigma) + 1
    scale = np.pad(np.append(0, np.cumsum(zoom)), pad, mode="reflect", reflect_type="odd")
    smooth = gaussian_mean(scale, sigma)
    quick, slow = scale - smooth, smooth - gaussian_mean(scale, SLOW_RATIO * sigma)
    power, slow_power = (_power(part[pad:-pad], interval_s) for part in (quick, slow))
    noise = slow_power * sigma / SLOW_NOISE + UNSEEN**2  # if all that is slow were errors
    return np.asarray(quick[pad:-pad] * (1 - (noise / np.maximum(power, noise)) ** 2))


def scale_jitter(step: Float, pumped: Float, coverage: Float, interval_s: float) -> Float:
    """Return the jitter (n,) of a shot's scale that is left by `pumping`, from its steps and their coverage (n-1,)."""
    sigma = in_frames(JITTER_S, interval_s)
    pad = int(KERNEL_SIGMAS * sigma) + 1
    scale = np.append(0, np.cumsum(np.log(np.hypot(step[:, 0], step[:, 1])))) - pumped
    scale = np.pad(scale, pad, mode="reflect", reflect_type="odd")
    jitter = (scale - gaussian_mean(scale, sigma))[pad:-pad]
    unsure = np.append(np.interp(coverage, COVERAGE_RANGE, (1, 0)), 0)
    doubt = np.maximum(unsure, np.interp(np.abs(jitter), JITTER_RANGE, (0, 1)))
    return np.asarray(jitter * (1 - gaussian_mean(running_maximum(doubt, 4 * pad + 1), sigma)))


def _power(path: Float, interval_s: float) -> Float:
    """Mean square of the steps around each frame of a path (n,)."""
    window = in_frames(WINDOW_S, interval_s)
    squares = np.pad(np.column_stack([np.diff(path) ** 2, np.ones(len(path) - 1)]), ((1, 1), (0, 0)))
    around = gaussian_mean(squares, window)
    total, count = (around[1:] + around[:-1]).T
    return np.asarray(total / count)
