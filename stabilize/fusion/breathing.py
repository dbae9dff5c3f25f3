"""Estimate focus breathing: the image's scale changes by a few percent, and comes back within a second or two.

A deliberate zoom is just as slow, so no linear filter separates the two. Their shapes differ instead. The morphological
closing and opening of the log scale are its upper and lower *envelopes*. They coincide wherever the scale is monotonic,
as in a zoom, in a walk or after a measurement error. Their distance, the *swing*, is what comes back. The scale is
smoothed only where it swings, so it takes the shortest way between the frames where it does not.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float
from stabilize.geometry import banded
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, running_maximum


@dataclass(frozen=True)
class BreathingParameters:
    """Which slow changes of the scale are removed. Sizes are fractions; 0.01 moves a 640 px frame's edge by 3 px."""

    return_s: float = 2.0
    """Time within which the scale must come back: one period at 0.5 Hz."""
    swing_min: float = 0.001
    """The part of a swing that is ignored, because it is invisible."""
    swing_range: tuple[float, float] = (0.04, 0.06)
    """A swing is breathing up to the first size. From the second on, it is a deliberate zoom in and out."""
    smoothing_s: float = 1.5
    """Smoothing time where the swing is as large as the lasting zoom within `return_s`."""
    smoothing_max_s: float = 4.0
    """Longest smoothing time. Under continuous breathing, the result follows the mean scale over this time."""
    lasting_zoom_min: float = 0.007
    """Added to the lasting zoom, so that a small swing is smoothed only briefly."""
    ease_s: float = 0.1
    """Time scale on which the correction starts and ends."""


def breathing(log_scale: Float, doubt: Float, room: Float, interval_s: float, parameters: BreathingParameters) -> Float:
    """Return the part (n,) of a shot's log scale (n,) that is breathing.

    `doubt` (n,) rises from 0 to 1 where the scale is too poorly measured to be corrected. The result fades
    smoothly where it would exceed `room` (n,), because limiting it frame by frame would jerk the image.
    """
    if len(log_scale) < 3:
        return np.zeros_like(log_scale)
    smoothing_frames = _smoothing_frames(log_scale, doubt, interval_s, parameters)
    residual = _spline_residual(log_scale, smoothing_frames, in_frames(parameters.ease_s, interval_s))
    excess = (1 - room / (np.abs(residual) + 1e-12)).clip(0, 1)
    radius = round(in_frames(parameters.return_s / 2, interval_s))
    return residual * (1 - gaussian_mean(running_maximum(excess, 2 * radius + 1), radius / KERNEL_SIGMAS))


def _smoothing_frames(log_scale: Float, doubt: Float, interval_s: float, parameters: BreathingParameters) -> Float:
    """Return the smoothing time (n,) in frames, which is long where the swing outweighs the zoom that lasts."""
    length = 2 * round(in_frames(parameters.return_s / 2, interval_s)) + 1
    upper, lower = _closing(log_scale, length), -_closing(-log_scale, length)
    # Breathing moves one envelope at a time, and a lasting zoom moves both.
    common_speed = np.abs(np.gradient([upper, lower], axis=1)).min(axis=0)
    lasting_zoom = length * gaussian_mean(common_speed, length / 4)
    # A wider window shows the whole of a zoom in and out, of which the swing is only the tip.
    whole_swing = scale_swing(log_scale, 2 * length - 1)
    too_large = np.interp(whole_swing, parameters.swing_range, (0, 1))
    is_safe = 1 - running_maximum(np.maximum(too_large, doubt), length)

    # The swing is widened to include its own gentle start and end.
    swing = (running_maximum(upper - lower, length // 4 * 2 + 1) - parameters.swing_min).clip(0)
    ratio = is_safe * swing / (lasting_zoom + parameters.lasting_zoom_min)
    ratio = gaussian_mean(ratio, in_frames(parameters.ease_s, interval_s))
    longest = in_frames(parameters.smoothing_max_s, interval_s)
    return np.minimum(in_frames(parameters.smoothing_s, interval_s) * ratio**2, longest)


def scale_swing(log_scale: Float, length: int) -> Float:
    """Return the size (n,) of the changes that come back within an odd `length` of frames; 0 in a lasting zoom."""
    return _closing(log_scale, length) + _closing(-log_scale, length)


def _closing(signal: Float, length: int) -> Float:
    """Fill the valleys of a signal (n,) that are narrower than an odd `length`. It rests beyond both ends."""
    dilated = running_maximum(np.pad(signal, length, mode="edge"), length)
    return -running_maximum(-dilated, length)[length:-length]


def _spline_residual(signal: Float, smoothing: Float, ease: float) -> Float:
    """Return z (n,) that minimises the sum of (z / smoothing)² + q'² + (ease q'')², where q = signal - z.

    This q is a smoothing spline under tension. The unknown is z / smoothing, so z is exactly 0 where `smoothing` is.
    """
    count = len(signal)
    band, right_side = np.zeros((3, count)), np.zeros(count)
    for taps in ((-1, 1), (ease, -2 * ease, ease)):
        differences = np.correlate(signal, taps)
        banded.add_penalty(band, right_side, taps, np.ones(len(differences)), -differences)
    for offset, diagonal in enumerate(band):
        diagonal[: count - offset] *= smoothing[offset:] * smoothing[: count - offset]
    band[0] += 1
    return smoothing * banded.solve(banded.factorise(band), smoothing * right_side)
