"""The measure of shake that the solvers, the diagnosis and the reports share.

*Shake* is the distance of a path from its Gaussian mean, so a steady pan has none. *Acceleration* is the second
difference of the path, and a *jerk* is a peak of it. `path.residual` applies both to the tracked motion.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import Complex, compose, inverse, to_complex
from stabilize.geometry.smoothing import high_pass, in_frames, running_sum

SHAKE_SIGMA_S = 0.5  # standard deviation of that Gaussian, as in the package `metrics`
PERCENT_PER_UNIT = 50  # of the long side
ROLL_RADIUS_UNITS = 0.65  # RMS distance of a frame's points from its centre


@dataclass(frozen=True, slots=True)
class FrameShake:
    """The shake at each of n frames."""

    shift: Complex
    """(n,) offset x + iy of the frame's centre from the smoothed path, in units."""
    roll: Float
    """(n,) the same for the rotation, in radians."""

    @property
    def distance(self) -> Float:
        """(n,) RMS displacement of the frame's points by shift and roll together, in units."""
        return np.asarray(np.hypot(np.abs(self.shift), ROLL_RADIUS_UNITS * self.roll))


def frame_shake(steps: Complex, interval_s: float, intervals: Float | None = None) -> FrameShake:
    """Measure the shake of a path from its steps (n-1, 2).

    `intervals` (n-1,) are the times between the captures, relative to the median `interval_s`. Without them, a
    dropped frame in a pan counts as shake.
    """
    intervals = np.ones(len(steps)) if intervals is None else intervals
    time, sigma = running_sum(intervals), in_frames(SHAKE_SIGMA_S, interval_s)
    even = np.linspace(0, time[-1], max(round(time[-1]), 1) + 1)

    def deviation[Signal: (Float, NDArray[np.complex128])](changes: Signal) -> Signal:
        resampled = np.interp(even, time, running_sum(changes)).astype(changes.dtype)
        return np.asarray(np.interp(time, even, high_pass(resampled, sigma)), changes.dtype)

    return FrameShake(deviation(steps[:, 1]), deviation(np.angle(steps[:, 0])))


def output_steps(step: Float, pose: Float) -> Complex:
    """Return the steps (n-1, 2) of the output, from those of the camera (n-1, 4) and the crop poses (n, 4)."""
    crop = to_complex(pose)
    return compose(compose(inverse(crop[1:]), to_complex(step)), crop[:-1])


def rms(values: Float | Complex) -> float:
    """Return the RMS of some values, or 0 if there are none."""
    return float(np.sqrt(np.mean(np.abs(values) ** 2))) if len(values) else 0.0
