"""Estimate pumping: the image grows and shrinks from frame to frame. It is wobble, although it looks like a zoom.

A rolling shutter stretches a shaking image along one axis, which in part changes its scale, and a lens whose focus
vibrates changes the scale itself. Both changes reverse within a few frames. Forward motion and measurement errors
accumulate instead, so they also have power at low frequencies, which tells them apart from pumping.

The remaining jitter of the scale is mostly the uneven forward speed of a walk. It is removed too, but only where it is
small and well measured, because correcting a measurement error would jerk the image. Slower changes that come back are
left to `fusion.breathing`.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.fusion.breathing import BreathingParameters, breathing
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, running_maximum
from stabilize.runtime.parameter_class import parameter_class

# Slow changes are measured by a band-pass filter: the difference of two Gaussians whose widths have this ratio.
SLOW_BAND_RATIO = 3.0
# That filter multiplies the power of white noise by SLOW_BAND_GAIN / sigma, for the smaller width sigma in frames.
SLOW_BAND_GAIN = 0.124


@parameter_class
class PumpingParameters:
    """Which changes of the image's scale are removed. A change of 0.001 moves the edge of a 640 px frame by 0.3 px."""

    fast_sigma_s: float = 0.08
    """Standard deviation of the high-pass filter. Changes above about 2.5 Hz may be pumping."""
    power_sigma_s: float = 1.0
    """Standard deviation of the window in which the powers of fast and slow changes are compared."""
    invisible_change: float = 1e-3
    """The RMS change of the scale per frame below which pumping is left in; above 30 fps, per 1/30 s."""
    jitter_sigma_s: float = 0.05
    """Standard deviation of the high-pass filter for the remaining jitter."""
    jitter_range: tuple[float, float] = (0.006, 0.012)
    """Jitter is removed up to the first size. From the second on, it counts as a zoom or an error."""
    coverage_range: tuple[float, float] = (0.1, 0.25)
    """The coverage of a pair that is too low to measure its scale, and the coverage that is enough."""
    breathing: BreathingParameters = BreathingParameters()
    """The slower changes that come back."""


DEFAULT_PUMPING = PumpingParameters()


def shot_scale_error(
    step: Float, coverage: Float, room: Float | None, interval_s: float, parameters: PumpingParameters
) -> Float:
    """Return the fraction (n,) by which pumping, jitter and breathing enlarge each frame of a shot.

    `coverage` (n-1,) is the fraction of the frame that supports each of the steps (n-1, 4). `room` (n,) is the
    largest correction of breathing in each frame; with None, breathing is left in.
    """
    slow = np.zeros(len(step) + 1)
    if room is not None:
        doubt = _poorly_measured(coverage, parameters)
        slow = breathing(_log_scale(step), doubt, room, interval_s, parameters.breathing)
    remaining_step = step * np.exp(-np.diff(slow))[:, None]
    pumped = pumping(remaining_step, interval_s, parameters)
    return np.expm1(slow) + pumped + scale_jitter(remaining_step, pumped, coverage, interval_s, parameters)


def pumping(step: Float, interval_s: float, parameters: PumpingParameters = DEFAULT_PUMPING) -> Float:
    """Return the fraction (n,) by which pumping enlarges each frame of a shot, from the shot's steps (n-1, 4)."""
    span_frames = rate_factor(interval_s)
    if len(step) < 2 * span_frames:
        return np.zeros(len(step) + 1)
    sigma_frames = in_frames(parameters.fast_sigma_s, interval_s)
    padding = int(KERNEL_SIGMAS * SLOW_BAND_RATIO * sigma_frames) + 1
    log_scale = np.pad(_log_scale(step), padding, mode="reflect", reflect_type="odd")
    low_pass = gaussian_mean(log_scale, sigma_frames)
    fast = (log_scale - low_pass)[padding:-padding]
    slow = (low_pass - gaussian_mean(log_scale, SLOW_BAND_RATIO * sigma_frames))[padding:-padding]

    window_frames = in_frames(parameters.power_sigma_s, interval_s)
    fast_power = _local_power(fast, window_frames, span_frames)
    # If all slow changes were measurement errors, those errors would have this power.
    error_power = _local_power(slow, window_frames, span_frames) * sigma_frames / span_frames / SLOW_BAND_GAIN
    noise_floor = error_power + parameters.invisible_change**2
    # Like a Wiener filter, but steeper: the gain is 0 up to the noise floor, and approaches 1 far above it.
    gain = 1 - (noise_floor / np.maximum(fast_power, noise_floor)) ** 2
    return np.asarray(fast * gain)


def scale_jitter(
    step: Float, pumped: Float, coverage: Float, interval_s: float, parameters: PumpingParameters = DEFAULT_PUMPING
) -> Float:
    """Return the jitter (n,) of a shot's scale that is safe to remove in addition to `pumped`, the result of `pumping`.

    `coverage` (n-1,) is the fraction of the frame that supports each of the steps (n-1, 4).
    """
    sigma_frames = in_frames(parameters.jitter_sigma_s, interval_s)
    padding = int(KERNEL_SIGMAS * sigma_frames) + 1
    log_scale = np.pad(_log_scale(step) - pumped, padding, mode="reflect", reflect_type="odd")
    jitter = (log_scale - gaussian_mean(log_scale, sigma_frames))[padding:-padding]

    poorly_measured = _poorly_measured(coverage, parameters)
    too_large = np.interp(np.abs(jitter), parameters.jitter_range, (0, 1))
    # The filter has spread each doubtful value to its neighbours, so those are suppressed too, with a smooth fade.
    suppression_radius = 2 * padding  # one filter radius for that spread, and one for the fade
    suppression = running_maximum(np.maximum(poorly_measured, too_large), 2 * suppression_radius + 1)
    return np.asarray(jitter * (1 - gaussian_mean(suppression, sigma_frames)))


def _poorly_measured(coverage: Float, parameters: PumpingParameters) -> Float:
    """Return 1 for the frames (n,) whose next pair has too little coverage (n-1,), and 0 where it has enough."""
    return np.append(np.interp(coverage, parameters.coverage_range, (1, 0)), 0)


def _log_scale(step: Float) -> Float:
    """Return the logarithm (n,) of each frame's scale relative to the first frame's."""
    step_scale = np.hypot(step[:, 0], step[:, 1])
    return np.append(0, np.cumsum(np.log(step_scale)))


def _local_power(signal: Float, sigma_frames: float, span_frames: float) -> Float:
    """Return the mean squared change of a signal (n,) across `span_frames`, in a Gaussian window around each frame."""
    lag = round(span_frames)
    change = (signal[lag:] - signal[:-lag]) * span_frames / lag
    # The column of ones measures how much of the window lies inside the shot.
    squares_and_ones = np.column_stack([change**2, np.ones(len(change))])
    at_pairs = gaussian_mean(np.pad(squares_and_ones, ((lag, lag), (0, 0))), sigma_frames)
    total, weight = (at_pairs[lag:] + at_pairs[:-lag]).T
    return np.asarray(total / weight)
