"""Estimate the vertical and the gyroscope's bias from a whole recording of gyroscope and accelerometer.

The sensor model and its parameters are those of VQF (Laidig and Seel, Information Fusion 91, 2023). Integrating the
rates gives an almost inertial frame. In that frame the camera's own accelerations average out, so the low-passed
specific force points up. A bias makes the frame drift, which shows as a slow rotation of that vertical. While the
sensor rests, its rates measure the bias directly.

VQF tracks the bias with a Kalman filter, sample by sample. Here the same random walk is fitted to all measurements at
once, as a banded least-squares problem, which needs no compiled loop.
"""

import math

import numpy as np
from numpy.typing import NDArray
from scipy.linalg import solveh_banded
from scipy.spatial.transform import Rotation

from stabilize.gyro.arrays import Float
from stabilize.gyro.estimate.quaternions import accumulate
from stabilize.runtime.interpolation import interpolate_columns

GRAVITY_TIME_S = 3.0  # time constant of the low-pass filter that separates gravity from acceleration
BIAS_MAX_RAD_S = math.radians(2.0)  # faster rotation is never taken for bias
BIAS_STD_RAD_S = math.radians(0.5)  # prior standard deviation of the bias
BIAS_WALK = math.radians(0.01)  # random walk of the bias in rad/s per square root of a second: 0.1 deg/s in 100 s
# Noise densities of the measurements of the bias, in rad/s times the square root of a second.
DRIFT_NOISE = math.radians(1.0)
REST_NOISE = math.radians(0.09)
REST_FILTER_TIME_S = 0.5
REST_MIN_S = 1.5
# At rest, both signals stay within these distances of their low-passed values.
REST_RATE_DEVIATION_RAD_S = math.radians(2.0)
REST_FORCE_DEVIATION_M_S2 = 0.5
BIAS_INTERVAL_S = 1.0  # the bias has one unknown per axis in each such interval
ITERATIONS = 2  # Gauss-Newton steps; the drift is almost linear in the bias
UP = np.array([0.0, 0.0, 1.0])


def estimate_attitude(rate_rad_s: Float, force_m_s2: Float, interval_s: float) -> tuple[Rotation, Float]:
    """Fuse evenly spaced samples of a gyroscope and an accelerometer.

    Args:
        rate_rad_s: (n, 3) mean angular rate over the interval before each sample, in the sensor's axes; n >= 2.
        force_m_s2: (n, 3) specific force in the same axes.
        interval_s: Time between two samples.

    Returns:
        `R_world_body` (n,), where the world's z axis points up and the heading is arbitrary, and the bias (n, 3).
    """
    is_resting = _detect_rest(rate_rad_s, force_m_s2, interval_s)
    bias_rad_s = np.zeros_like(rate_rad_s)
    for _ in range(ITERATIONS):
        R_inertial_body, up = _track_vertical(rate_rad_s - bias_rad_s, force_m_s2, interval_s)
        jacobian, measured_rad_s = _measure_drift(R_inertial_body, up, bias_rad_s, interval_s)
        jacobian[is_resting] = np.eye(3)
        measured_rad_s[is_resting] = rate_rad_s[is_resting]
        weight = interval_s / np.where(is_resting, REST_NOISE, DRIFT_NOISE) ** 2
        bias_rad_s = _fit_bias(jacobian, measured_rad_s, weight, interval_s)
    R_inertial_body, up = _track_vertical(rate_rad_s - bias_rad_s, force_m_s2, interval_s)
    return _levelling_rotation(up) * R_inertial_body, bias_rad_s


def _low_pass(values: Float, time_constant_s: float, interval_s: float) -> Float:
    """Filter values (n, k) forwards and backwards with a second-order Butterworth filter, mirroring both ends."""
    margin = min(round(10 * time_constant_s / interval_s), 10 * len(values))  # the filter has settled by then
    length = 1 << (len(values) + 2 * margin).bit_length()  # a power of two, for the FFT
    padding = margin, length - len(values) - margin
    cutoff_hz = np.sqrt(2) / (2 * np.pi * time_constant_s)
    gain = 1 / (1 + (np.fft.rfftfreq(length, interval_s) / cutoff_hz) ** 4)
    filtered = np.empty_like(values)
    for axis, column in enumerate(values.T):
        spectrum = np.fft.rfft(np.pad(column, padding, "symmetric"))
        filtered[:, axis] = np.fft.irfft(gain * spectrum)[margin : margin + len(values)]
    return filtered


def _detect_rest(rate_rad_s: Float, force_m_s2: Float, interval_s: float) -> NDArray[np.bool_]:
    """Return which samples (n,) are in the middle of REST_MIN_S during which both signals are nearly constant."""
    from scipy.ndimage import minimum_filter1d  # loaded on demand: it takes time

    mean_rate = _low_pass(rate_rad_s, REST_FILTER_TIME_S, interval_s)
    mean_force = _low_pass(force_m_s2, REST_FILTER_TIME_S, interval_s)
    is_quiet = (
        (np.linalg.norm(rate_rad_s - mean_rate, axis=1) < REST_RATE_DEVIATION_RAD_S)
        & (np.linalg.norm(force_m_s2 - mean_force, axis=1) < REST_FORCE_DEVIATION_M_S2)
        & (np.abs(mean_rate).max(axis=1) < BIAS_MAX_RAD_S)
    )
    radius = min(max(round(REST_MIN_S / 2 / interval_s), 1), len(is_quiet))
    return minimum_filter1d(is_quiet, 2 * radius + 1, mode="constant", cval=False)


def _track_vertical(rate_rad_s: Float, force_m_s2: Float, interval_s: float) -> tuple[Rotation, Float]:
    """Integrate the rates to `R_inertial_body` (n,), and return it with the vertical unit vectors (n, 3) there."""
    R_inertial_body = accumulate(rate_rad_s[1:] * interval_s)
    gravity = _low_pass(R_inertial_body.apply(force_m_s2), GRAVITY_TIME_S, interval_s)
    magnitude = np.linalg.norm(gravity, axis=1, keepdims=True)
    # Without any force the vertical is arbitrary; `gravity.tilt_std` reports it as unknown.
    up = np.where(magnitude > 1e-9, gravity / np.maximum(magnitude, 1e-9), UP)
    return R_inertial_body, up


def _measure_drift(R_inertial_body: Rotation, up: Float, bias_rad_s: Float, interval_s: float) -> tuple[Float, Float]:
    """Return matrices J (n, 3, 3) and measurements y (n, 3) with y = J b + noise, for the true bias b.

    `bias_rad_s` is the estimate that was subtracted before the integration. The rest of the bias rotates the inertial
    frame, and the vertical shows the horizontal part of that rotation, after the low-pass filter.
    """
    jacobian = R_inertial_body.as_matrix()
    for axis in range(3):
        angle_per_bias = _low_pass(np.cumsum(jacobian[:, :, axis], axis=0) * interval_s, GRAVITY_TIME_S, interval_s)
        drift_per_bias = np.gradient(angle_per_bias, interval_s, axis=0)
        vertical_part = up * np.sum(up * drift_per_bias, axis=1, keepdims=True)
        jacobian[:, :, axis] = drift_per_bias - vertical_part
    drift_rad_s = np.cross(up, np.gradient(up, interval_s, axis=0))
    # A vehicle that brakes or turns tilts the apparent vertical faster than any bias can. Limit its influence.
    drift_rad_s /= np.maximum(np.linalg.norm(drift_rad_s, axis=1, keepdims=True) / BIAS_MAX_RAD_S, 1)
    return jacobian, drift_rad_s + np.einsum("nij,nj->ni", jacobian, bias_rad_s)


def _fit_bias(jacobian: Float, measured_rad_s: Float, weight: Float, interval_s: float) -> Float:
    """Return the most probable random walk b (n, 3), given measurements of `jacobian @ b` with inverse variances."""
    samples = np.arange(len(weight))
    block_length = min(max(round(BIAS_INTERVAL_S / interval_s), 1), len(samples))
    starts = samples[::block_length]
    information = np.add.reduceat(np.einsum("n,nki,nkj->nij", weight, jacobian, jacobian), starts)
    right_side = np.add.reduceat(np.einsum("n,nki,nk->ni", weight, jacobian, measured_rad_s), starts)

    # The lower band of the normal equations, with the three axes of each block next to each other.
    band = np.zeros((4, 3 * len(starts)))
    for row, column in zip(*np.tril_indices(3), strict=True):
        band[row - column, column::3] = information[:, row, column]
    walk_weight = 1 / (BIAS_WALK**2 * block_length * interval_s)
    band[0, :-3] += walk_weight
    band[0, 3:] += walk_weight
    band[3, :-3] -= walk_weight
    band[0, :3] += 1 / BIAS_STD_RAD_S**2
    band[0, -3:] += 1 / BIAS_STD_RAD_S**2

    block_bias = solveh_banded(band, right_side.ravel(), lower=True).reshape(-1, 3)
    centres = starts.astype(float) + (block_length - 1) / 2
    return interpolate_columns(samples.astype(float), centres, block_bias).clip(-BIAS_MAX_RAD_S, BIAS_MAX_RAD_S)


def _levelling_rotation(up: Float) -> Rotation:
    """Return `R_world_inertial` (n,), which maps each vertical (n, 3) to the z axis and never rotates about it."""
    first = Rotation.align_vectors(UP, up[0])[0]
    axis = np.cross(up[1:], up[:-1])
    sine = np.linalg.norm(axis, axis=1, keepdims=True)
    angle_rad = np.arctan2(sine, np.sum(up[1:] * up[:-1], axis=1, keepdims=True))
    return first * accumulate(axis / np.maximum(sine, 1e-15) * angle_rad)
