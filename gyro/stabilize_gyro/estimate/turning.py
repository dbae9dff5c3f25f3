"""The log's orientation at the times of very many matches: quaternions that are cubic between its samples."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize_gyro.log import Float

from .integrate import increments
from .quaternions import running_quaternions

BLUR_S = 1 / 30  # exposure time at which `Camera.blur` is 1
BLUR_REACH_S = 0.274 * BLUR_S


@dataclass(frozen=True, slots=True)
class Place:
    """Times (...) among the samples of a log."""

    left: NDArray[np.intp]
    """The sample before each."""
    share: Float
    """How far it is to the next sample, 0 to 1."""


@dataclass(frozen=True, slots=True)
class Turning:
    """How the body of a log turns, by its rates as they are. The world is the body at the first sample."""

    time_s: Float
    """(n,) log clock."""
    cubic: Float
    """(4, 4, n - 1) quaternion from each sample to the next: by power of the share, by component x, y, z, w."""
    linear: Float
    """(2, 9, n - 1) start and rise, from each sample to the next, of the rates, of their integrals and of `blur`."""

    def place(self, t_s: Float) -> Place:
        """Return where log times (...) are; beyond the ends, at the ends."""
        index = np.interp(t_s, self.time_s, np.arange(len(self.time_s)))
        left = np.minimum(index.astype(np.intp), len(self.time_s) - 2)
        return Place(left, index - left)

    def quaternions(self, place: Place) -> Float:
        """Return R_world_body (4, ...)."""
        c0, c1, c2, c3 = np.take(self.cubic, place.left, axis=2, mode="clip")  # its default mode is slow
        return np.asarray(c0 + place.share * (c1 + place.share * (c2 + place.share * c3)))

    def rates(self, place: Place) -> tuple[Float, Float, Float]:
        """Return the body rates (3, ...), their integrals since the first sample, and the rotation vectors from the
        orientation at a time to its mean over BLUR_S around it."""
        start, rise = np.take(self.linear, place.left, axis=2, mode="clip")
        rate, integral, blur = np.split(start + rise * place.share, 3)
        return rate, integral, blur


def turning(time_s: Float, rate_rad_s: Float) -> Turning:
    """Integrate body rates (n, 3). Between two samples the quaternion meets the rates at both (Hermite): a 10 Hz shake
    in a 100 Hz log is interpolated to 1e-4 rad."""
    step_rad = increments(time_s, rate_rad_s)
    quat = running_quaternions(step_rad).T
    slope = multiply(quat, np.vstack([rate_rad_s.T / 2, np.zeros(len(time_s))]))
    step_s, step = np.diff(time_s), np.diff(quat)
    first, last = slope[:, :-1] * step_s, slope[:, 1:] * step_s
    cubic = np.array([quat[:, :-1], first, 3 * step - 2 * first - last, first + last - 2 * step])
    integral = np.vstack([np.zeros(3), np.cumsum(step_rad, axis=0)])
    samples = np.hstack([rate_rad_s, integral, _blur(time_s, rate_rad_s)]).T
    return Turning(time_s, cubic, np.array([samples[:, :-1], np.diff(samples)]))


def multiply(a: Float, b: Float) -> Float:
    """Return the products (4, ...) of quaternions x, y, z, w."""
    ax, ay, az, aw = a
    bx, by, bz, bw = b
    return np.array(
        [
            aw * bx + ax * bw + ay * bz - az * by,
            aw * by - ax * bz + ay * bw + az * bx,
            aw * bz + ax * by - ay * bx + az * bw,
            aw * bw - ax * bx - ay * by - az * bz,
        ]
    )


def matrices(quat: Float) -> Float:
    """Return the rotation matrices (3, 3, ...) of unit quaternions (4, ...)."""
    x, y, z, w = quat
    xx, yy, zz, xy, yz, xz = x * x, y * y, z * z, x * y, y * z, x * z
    wx, wy, wz = w * x, w * y, w * z
    half = ((0.5 - yy - zz, xy - wz, xz + wy), (xy + wz, 0.5 - xx - zz, yz - wx), (xz - wy, yz + wx, 0.5 - xx - yy))
    return 2 * np.array(half)


def _blur(time_s: Float, rate_rad_s: Float) -> Float:
    """Return the rotation vectors (n, 3), body axes, from the orientation at a time to its mean over BLUR_S around it.

    A feature in a blurred frame lies where it was in the mean of its exposure. For an exposure of T that is T^2 / 24
    times the angular acceleration away; it is taken over so long a time that faster motion is weakened as by the mean.
    """
    gain = _rates_at(time_s + BLUR_REACH_S, time_s, rate_rad_s) - _rates_at(time_s - BLUR_REACH_S, time_s, rate_rad_s)
    return np.asarray(BLUR_S**2 / 24 * gain / (2 * BLUR_REACH_S))


def blurred_rates(time_s: Float, rate_rad_s: Float, blur_s2: float) -> Float:
    """Return the rates (n, 3) of the mean orientation over the exposure: the derivative of `_blur`."""
    if not blur_s2:
        return rate_rad_s
    reach_s = np.sqrt(2) * BLUR_REACH_S
    later, earlier = (_rates_at(time_s + shift_s, time_s, rate_rad_s) for shift_s in (reach_s, -reach_s))
    return np.asarray(rate_rad_s + blur_s2 / 24 * (later - 2 * rate_rad_s + earlier) / reach_s**2)


def _rates_at(t_s: Float, time_s: Float, rate_rad_s: Float) -> Float:
    return np.stack([np.interp(t_s, time_s, column) for column in rate_rad_s.T], axis=1)
