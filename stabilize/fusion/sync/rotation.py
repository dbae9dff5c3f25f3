"""Sample a synchronised gyro log at the exposure times of a video's frames and of their lines.

A rolling shutter exposes the lines of a frame one after another. Each frame therefore gets the orientation at its
middle line, and the relative rotation and the OIS shift at `BANDS` evenly spaced lines from the first to the last.
"""

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize.core import Float, Motion
from stabilize.fusion.gyro.horizon import with_horizon_error
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.fusion.gyro.parameters import (
    DEFAULT_LOG_PARAMETERS,
    LogParameters,
)
from stabilize.fusion.sync.match import SyncedGyro
from stabilize.geometry.rotation import BANDS, LENS_SHIFT_UNITS_MAX, CameraRotation
from stabilize.runtime import spool

CHUNK_FRAMES = 512  # number of frames whose per-line rotations are computed at once


def camera_rotation(
    motion: Motion, gyro: SyncedGyro, *, parameters: LogParameters = DEFAULT_LOG_PARAMETERS
) -> CameraRotation:
    """Return the logged rotation and OIS shift of every frame, with the horizon's uncertainty if gravity is known."""
    geometry = motion.geometry
    time_s = motion.timeline.time_s if gyro.capture_s is None else gyro.capture_s
    line_rotation = spool.zeros((len(time_s), BANDS, 3), np.float64)  # `spool` keeps large arrays on disk
    line_shift = spool.zeros((len(time_s), BANDS, 2), np.float64)
    for frames in spool.chunks(len(time_s), line_rotation, line_shift, size=CHUNK_FRAMES):
        line_time_s = time_s[frames, None] + gyro.sync.readout_s * (np.linspace(0, 1, BANDS) - 0.5)
        line_rotation[frames] = _line_rotvecs(gyro, time_s[frames], line_time_s)
        if gyro.shift is not None:
            shift = gyro.shift.at(line_time_s.ravel()).reshape(*line_time_s.shape, 2) / geometry.half_long_px
            line_shift[frames] = shift.clip(-LENS_SHIFT_UNITS_MAX, LENS_SHIFT_UNITS_MAX)
    camera = CameraRotation(
        orientation=gyro.track.evaluate(time_s).as_rotvec(),
        line_turn=line_rotation,
        line_shift=line_shift,
        by_columns=gyro.sync.readout_axis == "columns",
        known=gyro.track.covers(time_s) & _ois_coverage(gyro, time_s, parameters.matching.ois_gap_max_s),
        gravity=gyro.track.gravity,
        half_extent=geometry.half_extent,
        lens=UnitFrameLens(gyro.lens, geometry.half_long_px),
        capture_s=time_s,
        has_accelerometer=gyro.has_accelerometer,
    )
    if gyro.track.tilt_std is None:
        return camera
    mount_std_rad = np.array([gyro.sync.std[f"rotation_{axis}"] for axis in "xyz"])
    tilt_std_rad = np.interp(time_s, gyro.track.tilt_std[:, 0], gyro.track.tilt_std[:, 1])
    return with_horizon_error(camera, tilt_std_rad, mount_std_rad, motion.timeline.interval_s, parameters=parameters)


def _ois_coverage(gyro: SyncedGyro, time_s: Float, gap_max_s: float) -> NDArray[np.bool_]:
    """Return which frames (n,) have an OIS sample nearby; all of them if the camera has no OIS.

    The log must not be used in the other frames: it would remove shake that the lens has already removed.
    """
    if gyro.shift is None:
        return np.ones(len(time_s), bool)
    samples_s = gyro.shift.time_s
    nearest = np.rint(np.interp(time_s, samples_s, np.arange(len(samples_s)))).astype(np.intp)
    return np.asarray(np.abs(samples_s[nearest] - time_s) < gap_max_s)


def _line_rotvecs(gyro: SyncedGyro, time_s: Float, line_time_s: Float) -> Float:
    """Return the rotation vectors (n, BANDS, 3) from the camera's axes at the middle line to those at each band."""
    R_world_middle = gyro.track.evaluate(np.repeat(time_s, BANDS))
    R_line_middle: Rotation = gyro.track.evaluate(line_time_s.ravel()).inv() * R_world_middle
    return R_line_middle.as_rotvec().reshape(len(time_s), BANDS, 3)
