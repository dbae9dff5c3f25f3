"""A fast spline of a gyro log's orientation, which the synchronisation evaluates at every feature match.

It also models motion blur: a tracked feature lies at its mean position during the exposure, so a frame shows the
orientation averaged over that time. Quaternions are plain arrays with the components x, y, z, w on the first axis.
"Body" axes are those of the sensor.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float
from stabilize.runtime.interpolation import interpolate_columns

from .integrate import increments
from .quaternions import multiply, running_quaternions

BLUR_S = 1 / 30  # exposure time at which `Camera.blur` is 1
# Half the span of the central difference for the angular acceleration. With the factor sqrt(3/40), the approximation in
# `_blur_rotation` agrees with a true mean over BLUR_S up to the fourth order in frequency.
BLUR_REACH_S = 0.274 * BLUR_S


@dataclass(frozen=True, slots=True)
class SplinePosition:
    """The positions of an array of times between the samples of a log."""

    left: NDArray[np.intp]
    """Index of the sample before each time."""
    fraction: Float
    """Elapsed fraction of the interval from that sample to the next, from 0 to 1."""


@dataclass(frozen=True, slots=True)
class GyroSpline:
    """The integral of a log's uncorrected angular rates. The world axes are the sensor's at the first sample."""

    time_s: Float
    """(n,) sample times on the log's clock."""
    cubic: Float
    """(4, 4, n - 1) polynomial coefficients of the quaternion, indexed by power, component and interval."""
    linear: Float
    """(2, 9, n - 1) start value and increase, in each interval, of the three vectors that `rates` returns."""

    def locate(self, t_s: Float) -> SplinePosition:
        """Find log times of any shape among the samples. Times outside the log are clamped to its ends."""
        index = np.interp(t_s, self.time_s, np.arange(len(self.time_s)))
        left = np.minimum(index.astype(np.intp), len(self.time_s) - 2)
        return SplinePosition(left, index - left)

    def quaternions(self, place: SplinePosition) -> Float:
        """Evaluate the orientation `R_world_body` as quaternions (4, ...)."""
        c0, c1, c2, c3 = np.take(self.cubic, place.left, axis=2, mode="clip")  # its default mode is slow
        return np.asarray(c0 + place.fraction * (c1 + place.fraction * (c2 + place.fraction * c3)))

    def rates(self, place: SplinePosition) -> tuple[Float, Float, Float]:
        """Interpolate the rates, their integrals since the first sample, and `_blur_rotation`; each (3, ...)."""
        start, rise = np.take(self.linear, place.left, axis=2, mode="clip")
        rate, integral, blur = np.split(start + rise * place.fraction, 3)
        return rate, integral, blur


def integrate_to_spline(time_s: Float, rate_rad_s: Float) -> GyroSpline:
    """Integrate angular rates (n, 3) to a cubic Hermite spline, whose slope at each sample is the measured rate.

    A 10 Hz shake in a 100 Hz log is interpolated to within 1e-4 rad.
    """
    step_rad = increments(time_s, rate_rad_s)
    quat = running_quaternions(step_rad).T
    slope = multiply(quat, np.vstack([rate_rad_s.T / 2, np.zeros(len(time_s))]))
    step_s, step = np.diff(time_s), np.diff(quat)
    start_slope, end_slope = slope[:, :-1] * step_s, slope[:, 1:] * step_s
    cubic = np.array(
        [quat[:, :-1], start_slope, 3 * step - 2 * start_slope - end_slope, start_slope + end_slope - 2 * step]
    )
    integral = np.vstack([np.zeros(3), np.cumsum(step_rad, axis=0)])
    samples = np.hstack([rate_rad_s, integral, _blur_rotation(time_s, rate_rad_s)]).T
    return GyroSpline(time_s, cubic, np.array([samples[:, :-1], np.diff(samples)]))


def matrices(quat: Float) -> Float:
    """Return the rotation matrices (3, 3, ...) of unit quaternions (4, ...)."""
    x, y, z, w = quat
    xx, yy, zz, xy, yz, xz = x * x, y * y, z * z, x * y, y * z, x * z
    wx, wy, wz = w * x, w * y, w * z
    half = ((0.5 - yy - zz, xy - wz, xz + wy), (xy + wz, 0.5 - xx - zz, yz - wx), (xz - wy, yz + wx, 0.5 - xx - yy))
    return np.asarray(2 * np.array(half))


def _blur_rotation(time_s: Float, rate_rad_s: Float) -> Float:
    """Return the rotation vectors (n, 3), in body axes, from each sample's orientation to its mean over `BLUR_S`.

    For an exposure time T, that rotation is T^2 / 24 times the angular acceleration.
    """
    later = interpolate_columns(time_s + BLUR_REACH_S, time_s, rate_rad_s)
    earlier = interpolate_columns(time_s - BLUR_REACH_S, time_s, rate_rad_s)
    return np.asarray(BLUR_S**2 / 24 * (later - earlier) / (2 * BLUR_REACH_S))


def blurred_rates(time_s: Float, rate_rad_s: Float, blur_s2: float) -> Float:
    """Return the angular rates (n, 3) of the orientation averaged over an exposure whose squared time is `blur_s2`."""
    if not blur_s2:
        return rate_rad_s
    reach_s = np.sqrt(2) * BLUR_REACH_S
    later, earlier = (interpolate_columns(time_s + shift_s, time_s, rate_rad_s) for shift_s in (reach_s, -reach_s))
    return np.asarray(rate_rad_s + blur_s2 / 24 * (later - 2 * rate_rad_s + earlier) / reach_s**2)
