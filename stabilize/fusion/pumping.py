"""Estimate pumping: the image grows and shrinks from frame to frame. It is wobble, although it looks like a zoom.

A rolling shutter stretches a shaking image along one axis, which in part changes its scale, and a lens whose focus
vibrates changes the scale itself. The uneven forward speed of a walk adds to that. All of these are much faster than
a deliberate zoom, so a high-pass filter finds them. Slower changes that come back are left to `fusion.breathing`.

One filter cannot serve both: during a walk the scale keeps growing and never comes back.
"""

from dataclasses import dataclass, field

import numpy as np

from stabilize.core import Float
from stabilize.fusion.breathing import BreathingParameters, breathing, scale_swing
from stabilize.geometry.smoothing import KERNEL_SIGMAS, high_pass, in_frames, running_sum


@dataclass(frozen=True)
class PumpingParameters:
    """Which changes of the image's scale are removed. A change of 0.001 moves the edge of a 640 px frame by 0.3 px."""

    jitter_sigma_s: float = 0.09
    """Standard deviation of the high-pass filter. It removes changes above about 2 Hz, and 98 % of those at 5 Hz."""
    coverage_range: tuple[float, float] = (0.1, 0.25)
    """The coverage of a pair that is too low to measure breathing, and the coverage that is enough."""
    breathing: BreathingParameters = field(default_factory=BreathingParameters)
    """The slower changes that come back."""
    eased_zoom_max: float = 0.03
    """Largest correction beyond what comes back. The filter also eases a sudden zoom, which costs this much crop."""


def shot_scale_error(
    step: Float, coverage: Float, room: Float | None, interval_s: float, parameters: PumpingParameters
) -> Float:
    """Return the fraction (n,) by which pumping and breathing enlarge each frame of a shot.

    `coverage` (n-1,) is the fraction of the frame that supports each of the steps (n-1, 4). `room` (n,) is the
    largest correction of breathing in each frame; with None, breathing is left in.
    """
    log_scale = running_sum(np.log(np.hypot(step[:, 0], step[:, 1])))
    slow = np.zeros_like(log_scale)
    if room is not None:
        doubt = np.append(np.interp(coverage, parameters.coverage_range, (1, 0)), 0)
        slow = breathing(log_scale, doubt, room, interval_s, parameters.breathing)
    sigma = in_frames(parameters.jitter_sigma_s, interval_s)
    largest = parameters.eased_zoom_max + scale_swing(log_scale, 2 * round(KERNEL_SIGMAS * sigma / 2) + 1)
    return np.asarray(np.expm1(slow + high_pass(log_scale - slow, sigma).clip(-largest, largest)))
