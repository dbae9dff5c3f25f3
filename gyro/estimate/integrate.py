"""Integration of angular rates to orientations, levelled by gravity where there is an accelerometer."""

import math
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation, Slerp

from stabilize.gyro.errors import LogError
from stabilize.gyro.estimate.accel_axes import has_other_axes
from stabilize.gyro.estimate.attitude import estimate_attitude
from stabilize.gyro.estimate.gravity import tilt_std
from stabilize.gyro.estimate.quaternions import CHUNK_SAMPLES, accumulate
from stabilize.gyro.log import Float, GyroLog
from stabilize.runtime.interpolation import interpolate_columns

ATTITUDE_RATE_HZ = 50.0  # at which the vertical and the bias are estimated
AXES_RATE_HZ = 10.0  # at which the accelerometer's axes are checked
GAP_MIN_S = 0.1  # within a longer gap a hand can turn around, so interpolation is not trusted


@dataclass(frozen=True, slots=True)
class OrientationTrack:
    """The orientation of the sensor over time.

    If `gravity` is true, the world's z axis points up and the heading is arbitrary. Otherwise the world's axes are the
    sensor's at the first sample.
    """

    time_s: Float
    """(n,) sample times, in seconds."""
    R_world_body: Rotation
    """n rotations from body vectors to world vectors."""
    rate_rad_s: Float
    """(n, 3) angular rates in rad/s, in body axes, with the bias removed."""
    gaps_s: Float
    """(k, 2) start and end times of the spans without data, in seconds."""
    bias_rad_s: Float
    """(3,) mean bias that was subtracted."""
    gravity: bool
    """Whether an accelerometer levelled the world."""
    step_rad: Float | None = None
    """(n-1, 3) rotation vectors from each sample to the next, where they are known; else they are computed."""
    tilt_std: Float | None = None
    """(k, 2) times in seconds and the standard error of the vertical in radians; None without gravity."""

    def evaluate(self, t_s: Float) -> Rotation:
        """Return R_world_body at log times `t_s` (m,), constant beyond both ends.

        Between samples the rotation vector from the left sample is a cubic that meets the right sample and the
        measured rates at both (Hermite). A 10 Hz shake in a 100 Hz log is interpolated to 1e-4 rad, by slerp to 1e-3.
        """
        t = np.clip(np.asarray(t_s, float), self.time_s[0], self.time_s[-1])
        left = np.clip(np.searchsorted(self.time_s, t, side="right") - 1, 0, len(self.time_s) - 2)
        dt = self.time_s[left + 1] - self.time_s[left]
        s = ((t - self.time_s[left]) / dt)[:, None]
        step = self._step_rotvecs(left)
        slope0, slope1 = self._slopes(left, dt, step)
        since_left = step * s**2 * (3 - 2 * s) + slope0 * s * (1 - s) ** 2 - slope1 * s**2 * (1 - s)
        return self.R_world_body[left] * Rotation.from_rotvec(since_left)

    def matrices(self, t_s: Float) -> Float:
        """Return the result of `evaluate` as (m, 3, 3) matrices."""
        return np.asarray(self.evaluate(t_s).as_matrix())

    def _step_rotvecs(self, left: NDArray[np.intp]) -> Float:
        """Return the rotation vectors (m, 3) from samples to the next ones, each computed only once."""
        if self.step_rad is not None:
            return self.step_rad[left]
        distinct, inverse = np.unique(left, return_inverse=True)
        step = (self.R_world_body[distinct].inv() * self.R_world_body[distinct + 1]).as_rotvec()
        return np.asarray(step[inverse])

    def rate(self, t_s: Float) -> Float:
        """Return the body rate (m, 3) in rad/s at log times, linear between samples, zero beyond the ends."""
        return interpolate_columns(t_s, self.time_s, self.rate_rad_s, outside=0, axis=1)

    def covers(self, t_s: Float) -> NDArray[np.bool_]:
        """Return which times (m,) lie inside the log and outside its gaps."""
        t = np.asarray(t_s, float)
        return np.asarray((t >= self.time_s[0]) & (t <= self.time_s[-1]) & ~in_gaps(self.gaps_s, t))

    def _slopes(self, left: NDArray[np.intp], dt: Float, step: Float) -> tuple[Float, Float]:
        """Return the derivatives of the rotation vector at both ends, per interval; across a gap the mean slope."""
        width = np.where(dt > GAP_MIN_S, 0.0, dt)[:, None]
        rate0, rate1 = self.rate_rad_s[left] * width, self.rate_rad_s[left + 1] * width
        # d(rotvec)/ds = J_r^-1(step) rate; to first order J_r^-1 = 1 + [step]x / 2 at the far end.
        slope1 = rate1 + np.cross(step, rate1) / 2
        wide = width == 0
        return np.where(wide, step, rate0), np.where(wide, step, slope1)


def integrate(log: GyroLog, bias_rad_s: Float | None = None, use_accel: bool = True) -> OrientationTrack:
    """Integrate the angular rates of a log into orientations.

    With an accelerometer, the remaining bias is estimated and removed, and the world's z axis is aligned with gravity.
    The sensor model is that of VQF (Laidig and Seel 2023).

    Args:
        log: The gyroscope log.
        bias_rad_s: (3,) known bias in rad/s, which is subtracted first.
        use_accel: Whether to use the accelerometer if the log has one.

    Returns:
        The orientation in the log's axes, on the log's clock.

    Raises:
        LogError: The log has fewer than two samples.

    Example:
        ```python
        import numpy as np
        from stabilize.gyro.estimate import integrate
        from stabilize.gyro.readers import read_log

        track = integrate(read_log("walk.csv"))
        print(track.evaluate(np.array([1.0, 2.0])).as_quat())
        ```
    """
    if len(log.time_s) < 2:
        raise LogError(f"{log.source}: {len(log.time_s)} gyro samples; at least two are needed to integrate")
    bias = np.zeros(3) if bias_rad_s is None else np.asarray(bias_rad_s, float)
    rate = log.gyro_rad_s - bias
    gaps = find_gaps(log)
    step = increments(log.time_s, rate)
    integrated = OrientationTrack(log.time_s, accumulate(step), rate, gaps, bias, gravity=False, step_rad=step)
    return integrated if log.accel_m_s2 is None or not use_accel else _level_by_gravity(integrated, log.accel_m_s2)


def level_if_consistent(integrated: OrientationTrack, accel_m_s2: Float) -> OrientationTrack:
    """Level a track whose bias is already small, in place, unless the accelerometer has other axes than the gyro."""
    knots = _knots(integrated.time_s, AXES_RATE_HZ)
    force = _knot_means(integrated.time_s, accel_m_s2, knots)
    if has_other_axes(integrated.matrices(knots), force, float(knots[1] - knots[0])):
        return integrated
    return _level_by_gravity(integrated, accel_m_s2)


def find_gaps(log: GyroLog) -> Float:
    """Return the spans (k, 2) without data: those of the reader, and steps longer than 0.1 s and five median steps."""
    dt = np.diff(log.time_s)
    holes = np.flatnonzero(dt > max(GAP_MIN_S, 5 * float(np.median(dt))))
    spans = np.stack([log.time_s[holes], log.time_s[holes + 1]], axis=1)
    both = np.concatenate([log.gaps_s, spans])
    return both[np.argsort(both[:, 0], kind="stable")]


def in_gaps(gaps_s: Float, t_s: Float, margin_s: float = 0.0) -> NDArray[np.bool_]:
    """Return which times (m,) lie strictly inside one of the spans (k, 2), widened by `margin_s`. The spans ascend by
    their start and may overlap. A damaged log can have as many gaps as samples, so there is no loop over them.
    """
    furthest = np.maximum.accumulate(np.append(-np.inf, gaps_s[:, 1]))  # the latest end of the first 0, 1, ... gaps
    before = np.searchsorted(gaps_s[:, 0], t_s + margin_s, side="left")  # gaps that have started by then
    return np.asarray(t_s - margin_s < furthest[before])


def increments(time_s: Float, rate_rad_s: Float) -> Float:
    """Return the rotation vectors (n-1, 3) from each sample to the next, body frame: R[i+1] = R[i] exp(step[i]).

    Fourth order in the step: corrected trapezoid for the integral (Euler-Maclaurin, end slopes by differences) and
    the first non-commutative Magnus term, dt^2/12 w0 x w1 (Iserles & Norsett 1999).
    """
    step = np.empty((len(time_s) - 1, 3))
    for first in range(0, len(step), CHUNK_SAMPLES):
        last = min(first + CHUNK_SAMPLES, len(step))
        low, high = max(first - 1, 0), last + 2  # the slopes need a sample beyond each end
        part = _increments(time_s[low:high], rate_rad_s[low:high])
        step[first:last] = part[first - low : last - low]
    return step


def _increments(time_s: Float, rate_rad_s: Float) -> Float:
    dt = np.diff(time_s)[:, None]
    mean = (rate_rad_s[:-1] + rate_rad_s[1:]) / 2 * dt
    if len(time_s) < 3:
        return mean
    smooth = np.where(dt > GAP_MIN_S, 0.0, dt)
    # The chord between a sample's neighbours spans the step that its slope corrects, so the correction is at most a
    # twelfth of that step times the change of the rate. A parabola, as of `np.gradient(rate, time)`, has no such bound.
    slope = np.gradient(rate_rad_s, axis=0) / np.gradient(time_s)[:, None]
    coning = np.cross(rate_rad_s[:-1], rate_rad_s[1:])
    return np.asarray(mean + smooth**2 / 12 * (slope[:-1] - slope[1:] + coning))


def integrals(time_s: Float, values: Float, start_s: Float, end_s: Float) -> Float:
    """Return the integrals (m, 3) of samples (n, 3) at `time_s` (n,) from `start_s` (m,) to `end_s` (m,), by the
    trapezoidal rule; values beyond the samples count as zero."""
    out = np.empty((len(start_s), values.shape[1]))
    for axis, column in enumerate(values.T):  # one at a time, to save memory on long logs
        integral = np.append(0, np.cumsum((column[1:] + column[:-1]) / 2 * np.diff(time_s)))
        out[:, axis] = np.interp(end_s, time_s, integral) - np.interp(start_s, time_s, integral)
    return out


def _level_by_gravity(integrated: OrientationTrack, accel_m_s2: Float) -> OrientationTrack:
    """Level a track and remove its bias, in place: an hour fills a hundred MB.

    The attitude is estimated at evenly spaced knots. The correction that follows from it is slow, and is interpolated
    at every sample. Fast motion stays as it was integrated.
    """
    knots = _knots(integrated.time_s, ATTITUDE_RATE_HZ)
    at_knots = integrated.evaluate(knots)
    force = _knot_means(integrated.time_s, accel_m_s2, knots)
    interval_s = float(knots[1] - knots[0])
    step_rad = (at_knots[:-1].inv() * at_knots[1:]).as_rotvec()
    levelled, bias = estimate_attitude(np.vstack([step_rad[:1], step_rad]) / interval_s, force, interval_s)
    yaw_rate = levelled.apply(_knot_means(integrated.time_s, integrated.rate_rad_s, knots) - bias)[:, 2]
    std = tilt_std(knots, levelled.apply(force), yaw_rate)
    correction = Slerp(knots, levelled * at_knots.inv())
    R_world_body, rate = integrated.R_world_body, integrated.rate_rad_s
    for first in range(0, len(rate), CHUNK_SAMPLES):
        part = slice(first, first + CHUNK_SAMPLES)
        R_world_body[part] = correction(integrated.time_s[part]) * R_world_body[part]
        rate[part] -= interpolate_columns(integrated.time_s[part], knots, bias)
    bias_rad_s = integrated.bias_rad_s + bias.mean(axis=0)
    return replace(integrated, bias_rad_s=bias_rad_s, gravity=True, step_rad=None, tilt_std=std)


def _knots(time_s: Float, rate_max_hz: float) -> Float:
    rate_hz = min(1 / float(np.median(np.diff(time_s))), rate_max_hz)
    return np.linspace(time_s[0], time_s[-1], max(math.ceil((time_s[-1] - time_s[0]) * rate_hz), 1) + 1)


def _knot_means(time_s: Float, values: Float, knots: Float) -> Float:
    """Return the mean of each column over one knot interval around every knot, against aliasing of vibration."""
    half = (knots[1] - knots[0]) / 2
    low, high = np.maximum(knots - half, time_s[0]), np.minimum(knots + half, time_s[-1])
    return np.asarray(integrals(time_s, values, low, high) / (high - low)[:, None])
