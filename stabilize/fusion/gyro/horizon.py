"""Compute the roll that levels the horizon from the direction of gravity in the camera's axes.

An accelerometer cannot tell gravity from a sustained acceleration, so the measured vertical has a slowly varying error.
Only the roll that is significant against that error is corrected. See "Horizon" in docs/internals/method.md.
"""

import logging
from dataclasses import replace

import numpy as np

from stabilize.core import Float
from stabilize.fusion.gyro.parameters import (
    DEFAULT_LOG_PARAMETERS,
    LogParameters,
)
from stabilize.geometry.rotation import CameraRotation, HorizonError, rotate_rays
from stabilize.geometry.smoothing import gaussian_mean, in_frames, interpolate_gaps, local_mean
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.settings import PathConfig

logger = logging.getLogger(__name__)

UP = np.array([0.0, 0.0, 1.0])  # the direction opposite to gravity, in world axes


def level_roll(camera: CameraRotation, *, parameters: LogParameters = DEFAULT_LOG_PARAMETERS) -> Float | None:
    """Return the roll (n,) in radians that levels each frame: NaN where it is unknown, None if it is unknown
    throughout.

    The roll is relative to the multiple of 90 degrees nearest to the clip's mean, because portrait video is stored
    sideways and rotated by the player.
    """
    if not camera.gravity:
        return None
    up = up_in_camera_axes(camera)
    has_horizon = camera.in_use & (np.hypot(up[:, 0], up[:, 1]) > parameters.horizon.up_length_min)
    if not has_horizon.any():
        return None
    # The vertical in the image plane, as a complex number whose angle is 0 if it points to the top of the frame.
    up_in_image = np.where(has_horizon, -up[:, 1] + 1j * up[:, 0], np.nan)
    quarter_turns = np.round(np.angle(np.nanmean(up_in_image)) / (np.pi / 2))
    roll = np.angle(up_in_image * np.exp(-0.5j * np.pi * quarter_turns))
    return np.asarray(roll if camera.horizon_error is None else roll - camera.horizon_error.roll_rad)


def with_horizon_error(
    camera: CameraRotation,
    tilt_std_rad: Float,
    mount_std_rad: Float,
    interval_s: float,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
) -> CameraRotation:
    """Return the rotation with `horizon_error` set to the part of its roll that may be an error of the vertical.

    Most cameras are held about level, so the slow part of the roll is shrunk by the non-negative garrote (Breiman
    1995): to zero where it is not significant, and hardly at all where it is far above its standard error.

    Args:
        camera: The rotation of n frames.
        tilt_std_rad: (n,) standard error of the vertical in the sensor's axes.
        mount_std_rad: (3,) standard error of the sensor-to-camera rotation about the camera's x, y and z axes.
        interval_s: Time between two frames.
        parameters: The thresholds.
    """
    roll = level_roll(camera, parameters=parameters)
    if roll is None:
        return camera
    horizon = parameters.horizon
    variance = _roll_variance(up_in_camera_axes(camera), tilt_std_rad, mount_std_rad, horizon.up_length_min)
    is_known = np.isfinite(roll)
    without_gaps = interpolate_gaps(np.column_stack([roll, variance])[is_known], is_known)
    # Unlike `gaussian_mean`, this does not repeat the first and last frame, which would overweight their shake.
    slow_roll, slow_variance = local_mean(without_gaps, in_frames(horizon.error_sigma_s, interval_s)).T

    threshold_squared = horizon.significance_sigmas**2 * np.maximum(slow_variance - horizon.negligible_std_rad**2, 0)
    uncorrected = slow_roll * np.minimum(threshold_squared / np.maximum(slow_roll**2, 1e-12), 1)
    # The shrinkage has kinks, which would be visible as sudden roll.
    uncorrected = gaussian_mean(uncorrected, in_frames(horizon.error_sigma_s / 2, interval_s))
    std_rad = np.sqrt(slow_variance.clip(0))
    if logger.isEnabledFor(logging.DEBUG):
        largest_deg = np.degrees(np.abs([slow_roll, std_rad, uncorrected]).max(axis=1))
        logger.debug(
            "horizon, largest values: slow roll %.2f deg, standard error %.2f deg, not significant %.2f deg",
            *largest_deg,
        )
    return replace(camera, horizon_error=HorizonError(uncorrected, std_rad))


def _roll_variance(up: Float, tilt_std_rad: Float, mount_std_rad: Float, up_length_min: float) -> Float:
    """Propagate the errors of the vertical `up` (n, 3) and of the sensor's mount to the variance (n,) of the roll."""
    projected_length_squared = np.maximum(up[:, 0] ** 2 + up[:, 1] ** 2, up_length_min**2)
    # A mount error about z is a roll itself. About x and y it matters only if the camera looks up or down.
    sensitivity_xy = up[:, :2] * up[:, 2:] / projected_length_squared[:, None]
    mount_error = np.column_stack([sensitivity_xy, np.ones(len(up))]) * mount_std_rad
    return np.asarray(tilt_std_rad**2 / projected_length_squared + np.sum(mount_error**2, axis=1))


def horizon_notes(
    config: PathConfig, rotation: CameraRotation | None, *, parameters: LogParameters = DEFAULT_LOG_PARAMETERS
) -> tuple[Note, ...]:
    """Return a note if the user asked for a level horizon and it cannot be levelled, or not fully."""
    if config.horizon_deg is None:
        return ()
    if rotation is None or not rotation.in_use.any():
        return (gyro_notes.horizon_without_log(),)
    if not rotation.gravity:
        has_other_axes = rotation.has_accelerometer
        return (gyro_notes.horizon_with_other_axes() if has_other_axes else gyro_notes.horizon_without_accelerometer(),)
    if level_roll(rotation, parameters=parameters) is None:
        return (gyro_notes.horizon_out_of_view(),)
    error = rotation.horizon_error
    if error is None or np.abs(error.roll_rad).max() < parameters.horizon.note_roll_min_rad:
        return ()
    worst = np.abs(error.roll_rad).argmax()
    std_deg, uncorrected_deg = np.degrees([error.std_rad[worst], abs(error.roll_rad[worst])])
    return (gyro_notes.horizon_uncertain(std_deg, uncorrected_deg),)


def up_in_camera_axes(camera: CameraRotation) -> Float:
    """Return the unit vector (n, 3) opposite to gravity, in camera axes: x right, y down, z forward."""
    return rotate_rays(-camera.orientation, UP)
