"""Estimate the standard error of a vertical that is measured by averaging an accelerometer over some seconds.

That average is gravity plus the camera's mean acceleration, which is the linear trend of its velocity. The sensor
cannot tell the two apart, but it does measure the variation of the velocity about that trend.

The velocity of a travelling camera rotates with its heading, so regressing it on the heading gives the speed, and with
it the centripetal part of the trend. The rest of the trend is assumed to be proportional to the variation that remains.
Horizontal vectors are complex numbers x + iy.
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.log import Float

WINDOW_S = 6.0  # effective averaging time of the low-pass filter in attitude.py
STRIDE_S = 1.0  # time between the starts of two windows
SPEED_STD_M_S = 1.5  # prior of the travelling speed: a walk, unless the log shows otherwise
CORRELATION_S = 1.0  # correlation time of the velocity about its trend: one stride of a walker
TREND_RATIO = 1.5  # change of velocity over a window along one axis, over its RMS about the trend, in hand-held logs
TILT_STD_MAX_RAD = np.pi / 2
type Complex = NDArray[np.complex128]


def tilt_std(time_s: Float, force_world_m_s2: Float, yaw_rate_rad_s: Float) -> Float:
    """Return times and the standard error of the vertical about them in radians, (k, 2).

    `time_s` (n,) is evenly spaced; the specific force (n, 3) and the rate about z (n,) are in the levelled world.
    """
    step_s = float(time_s[1] - time_s[0])
    length = min(max(round(WINDOW_S / step_s), 2), len(time_s))
    starts = np.linspace(0, len(time_s) - length, int((len(time_s) - length) * step_s / STRIDE_S) + 2).astype(np.intp)
    windows, span_s = np.unique(starts)[:, None] + np.arange(length), length * step_s
    velocity, _ = _detrended(np.cumsum(force_world_m_s2[:, 0] + 1j * force_world_m_s2[:, 1])[windows] * step_s, step_s)
    heading, turn_per_s = _detrended(np.exp(1j * np.cumsum(yaw_rate_rad_s) * step_s)[windows], step_s)
    power, product = _power(heading), np.mean(heading.conj() * velocity, axis=1)
    unexplained = _power(velocity - heading * (product / np.maximum(power, 1e-12))[:, None])
    noise = unexplained / max(span_s / CORRELATION_S, 1.0) + 1e-12
    information = power + noise / SPEED_STD_M_S**2
    speed_squared = np.abs(product / information) ** 2 + noise / information
    acceleration = np.sqrt(speed_squared * np.abs(turn_per_s) ** 2 + unexplained * (TREND_RATIO / span_s) ** 2)
    # Dividing by the measured force makes the vertical unknown in free fall, and for a sensor that subtracts gravity.
    std_rad = acceleration / np.maximum(force_world_m_s2[:, 2][windows].mean(axis=1), 1e-9)
    return np.column_stack([time_s[windows].mean(axis=1), np.minimum(std_rad, TILT_STD_MAX_RAD)])


def _detrended(values: Complex, step_s: float) -> tuple[Complex, Complex]:
    """Return windows (k, m) without their straight lines, and the slopes (k,) of those, per second."""
    t_s = (np.arange(values.shape[1]) - (values.shape[1] - 1) / 2) * step_s
    slope = values @ t_s / (t_s @ t_s)
    return values - values.mean(axis=1, keepdims=True) - slope[:, None] * t_s, slope


def _power(values: Complex) -> Float:
    """Return the mean squared magnitude (k,) of each window (k, m)."""
    return np.asarray(np.mean(np.abs(values) ** 2, axis=1))
