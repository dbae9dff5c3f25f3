"""The roll that levels the horizon, from gravity in the camera's axes, as far as its uncertainty supports it."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import Float
from stabilize.geometry.rotation import CameraRotation, HorizonError
from stabilize.geometry.smoothing import gaussian_mean, in_frames
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.settings import PathConfig

UP_MIN = 0.3  # length of the vertical unit vector within the image plane: looking straight down there is no horizon
ERROR_SIGMA_S = 2.0  # errors of gravity are slow; the gyroscope measures quicker roll whatever they are
ORDINARY_STD_RAD = np.radians(1.0)  # as good as an accelerometer's own calibration: such a vertical is taken as exact
SIGNIFICANT = 2.0  # standard errors, within which a tilt is not corrected
NOTED_RAD = np.radians(0.5)  # of tilt that is left, from which the user is told


def level_roll(camera: CameraRotation) -> Float | None:
    """Roll (n,) that makes each frame upright, NaN where it is not known; None where it never is.

    Relative to the nearest quarter turn of how the camera was held, because portrait videos are rotated by the player.
    """
    if not camera.gravity:
        return None
    up = _up(camera)
    known = camera.in_use & (np.hypot(up[:, 0], up[:, 1]) > UP_MIN)
    if not known.any():
        return None
    tilt = np.where(known, -up[:, 1] + 1j * up[:, 0], np.nan)
    quarter_turns = np.round(np.angle(np.nanmean(tilt)) / (np.pi / 2))
    roll = np.angle(tilt * np.exp(-0.5j * np.pi * quarter_turns))
    return np.asarray(roll if camera.horizon_error is None else roll - camera.horizon_error.roll_rad)


def with_horizon_error(
    camera: CameraRotation, tilt_std_rad: Float, mount_std_rad: Float, interval_s: float
) -> CameraRotation:
    """The rotation with the part of its tilt that may be an error of the vertical.

    `tilt_std_rad` (n,) is the standard error of the vertical in the sensor's axes, `mount_std_rad` (3,) that of the
    sensor's rotation about the camera's axes. Most cameras are held about level, so the slow part of the tilt is shrunk
    by the non-negative garrote (Breiman 1995): to zero where it is not significant, and hardly at all far above that.
    """
    roll = level_roll(camera)
    if roll is None:
        return camera
    up, known = _up(camera), np.isfinite(roll)
    in_plane = np.maximum(up[:, 0] ** 2 + up[:, 1] ** 2, UP_MIN**2)
    by_mount = np.column_stack([up[:, :2] * up[:, 2:] / in_plane[:, None], np.ones(len(up))]) * mount_std_rad
    variance = tilt_std_rad**2 / in_plane + np.sum(by_mount**2, axis=1)
    index = np.arange(len(roll))
    both = np.column_stack([np.interp(index, index[known], one[known]) for one in (roll, variance)])
    slow, variance = _mean_within(both, in_frames(ERROR_SIGMA_S, interval_s)).T
    doubt = SIGNIFICANT**2 * np.maximum(variance - ORDINARY_STD_RAD**2, 0)
    error = slow * np.minimum(doubt / np.maximum(slow**2, 1e-12), 1)
    error = gaussian_mean(error, in_frames(ERROR_SIGMA_S / 2, interval_s))  # its corners would show as roll
    return replace(camera, horizon_error=HorizonError(error, np.sqrt(variance.clip(0))))


def horizon_notes(config: PathConfig, rotation: CameraRotation | None) -> tuple[Note, ...]:
    """For the user, where a level horizon is asked for: why it is not levelled, or not fully."""
    if config.horizon_deg is None:
        return ()
    if rotation is None or not rotation.in_use.any():
        return (gyro_notes.horizon_without_log(),)
    if not rotation.gravity:
        return (gyro_notes.horizon_without_accelerometer(),)
    if level_roll(rotation) is None:
        return (gyro_notes.horizon_out_of_view(),)
    error = rotation.horizon_error
    if error is None or np.abs(error.roll_rad).max() < NOTED_RAD:
        return ()
    worst = np.abs(error.roll_rad).argmax()
    std_deg, left_deg = np.degrees([error.std_rad[worst], abs(error.roll_rad[worst])])
    return (gyro_notes.horizon_uncertain(std_deg, left_deg),)


def _mean_within(values: Float, sigma: float) -> Float:
    """Gaussian mean of values (n, k) over the frames that exist: repeating the ends would stress their shake."""
    weighted = np.pad(np.column_stack([values, np.ones(len(values))]), ((1, 1), (0, 0)))
    sums = gaussian_mean(weighted, sigma)[1:-1]
    return np.asarray(sums[:, :-1] / sums[:, -1:])


def _up(camera: CameraRotation) -> Float:
    """The vertical (n, 3) in the camera's axes."""
    from scipy.spatial.transform import Rotation  # loaded on demand: it takes memory

    return np.asarray(Rotation.from_rotvec(camera.orientation).inv().apply([0.0, 0.0, 1.0]))
