"""The sample clock of a GoPro's sensor, from the sample number and the time at the start of each payload.

The sample rate changes as the camera warms up, by about 29 ppm per kelvin in a HERO9. One straight line can therefore
be tens of milliseconds off in a long recording, so the clock follows robust local lines.
"""

import numpy as np

from stabilize.gyro.log import Float

# Payloads, of about a second each, in one local line. The camera's timestamps are accurate to a millisecond or better,
# whereas the container's times jitter by tens of milliseconds.
TIMESTAMP_WINDOW, CONTAINER_WINDOW = 15, 121
KNOTS_PER_WINDOW = 3
DRIFT_SIGMAS_MIN = 4.0  # RMS drift, in standard errors of a window's mean, below which one line is more accurate
RATE_CHANGE_MAX = 0.01  # relative; a larger change is a jump of the timestamps, not thermal drift
STD_PER_MAD = 1.4826  # standard deviation of a normal distribution over its median absolute deviation


def sample_times(numbers: Float, payload_numbers: Float, payload_s: Float, window: int) -> Float:
    """Return the times (n,) of samples, on the clock of `payload_s`.

    Args:
        numbers: (n,) the camera's count at each sample.
        payload_numbers: (m,) increasing count at the first sample of each payload, with m >= 2.
        payload_s: (m,) time of each payload, with noise and outliers.
        window: Number of payloads over which the sample rate is taken to be constant.
    """
    period_s, start_s = _robust_line(payload_numbers, payload_s)
    linear_s = start_s + period_s * numbers
    if len(payload_s) <= window:
        return linear_s
    residual_s = payload_s - (start_s + period_s * payload_numbers)
    knots, drift_s = _local_lines(payload_numbers, residual_s, window)
    noise_s = STD_PER_MAD * np.median(np.abs(residual_s - np.interp(payload_numbers, knots, drift_s)))
    is_significant = np.std(drift_s) > DRIFT_SIGMAS_MIN * noise_s / np.sqrt(window)
    period_changes_s = np.diff(drift_s) / np.diff(knots)
    if not (is_significant and np.all(np.abs(period_changes_s) < RATE_CHANGE_MAX * period_s)):
        return linear_s
    last_payload_drift_s = period_changes_s[-1] * np.maximum(numbers - knots[-1], 0)
    return np.asarray(linear_s + np.interp(numbers, knots, drift_s) + last_payload_drift_s)


def _local_lines(x: Float, y: Float, window: int) -> tuple[Float, Float]:
    """Return evenly spaced values of x, including both ends, and the value of a local line at each of them."""
    centres = np.linspace(0, len(x) - 1, KNOTS_PER_WINDOW * len(x) // window + 1).astype(int)
    starts = np.clip(centres - window // 2, 0, len(x) - window)
    slopes, intercepts = np.array([_robust_line(x[i : i + window], y[i : i + window]) for i in starts]).T
    return x[centres], intercepts + slopes * x[centres]


def _robust_line(x: Float, y: Float) -> tuple[float, float]:
    """Return the median slope between points that are half the length apart, and the median intercept."""
    half = len(x) // 2
    slope = float(np.median((y[half:] - y[: len(y) - half]) / (x[half:] - x[: len(x) - half])))
    return slope, float(np.median(y - slope * x))
