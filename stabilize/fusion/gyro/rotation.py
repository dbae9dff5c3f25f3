"""The camera's rotation and its lens by a synchronised log: SyncedGyro -> CameraRotation."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize.core import Float, Motion
from stabilize.fusion.gyro.horizon import with_horizon_error
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.fusion.gyro.match import SyncedGyro
from stabilize.geometry.rotation import BANDS, LENS_SHIFT_UNITS_MAX, CameraRotation
from stabilize.runtime import spool

SHIFT_GAP_MAX_S = 0.1  # from a frame to the nearest sample of the lens shift
CHUNK_FRAMES = 512  # whose lines are in memory at once


def camera_rotation(motion: Motion, gyro: SyncedGyro) -> CameraRotation:
    """Rotation of the camera in every frame of a motion, per band of lines. Time 0 is its first frame."""
    time_s, geometry = motion.timeline.time_s if gyro.capture_s is None else gyro.capture_s, motion.geometry
    line_turn, line_shift = (spool.zeros((len(time_s), BANDS, size), np.float64) for size in (3, 2))
    for part in spool.chunks(len(time_s), line_turn, line_shift, size=CHUNK_FRAMES):
        line_time_s = time_s[part, None] + gyro.sync.readout_s * (np.linspace(0, 1, BANDS) - 0.5)
        line_turn[part] = _line_rotvecs(gyro, time_s[part], line_time_s)
        if gyro.shift is not None:
            shift = gyro.shift.at(line_time_s.ravel()).reshape(*line_time_s.shape, 2) / geometry.half_long_px
            line_shift[part] = shift.clip(-LENS_SHIFT_UNITS_MAX, LENS_SHIFT_UNITS_MAX)
    camera = CameraRotation(
        orientation=gyro.track.evaluate(time_s).as_rotvec(),
        line_turn=line_turn,
        line_shift=line_shift,
        by_columns=gyro.sync.readout_axis == "columns",
        known=gyro.track.covers(time_s) & _has_shift(gyro, time_s),
        gravity=gyro.track.gravity,
        half_extent=geometry.half_extent,
        lens=UnitFrameLens(gyro.lens, geometry.half_long_px),
        capture_s=time_s,
    )
    if gyro.track.tilt_std is None:
        return camera
    mount_std_rad = np.array([gyro.sync.std[f"rotation_{axis}"] for axis in "xyz"])
    tilt_std_rad = np.interp(time_s, gyro.track.tilt_std[:, 0], gyro.track.tilt_std[:, 1])
    return with_horizon_error(camera, tilt_std_rad, mount_std_rad, motion.timeline.interval_s)


def _has_shift(gyro: SyncedGyro, time_s: Float) -> NDArray[np.bool_]:
    """Which frames (n,) have a lens shift, if there is one: the rotation alone would overcorrect the others."""
    if gyro.shift is None:
        return np.ones(len(time_s), bool)
    samples_s = gyro.shift.time_s
    nearest = np.rint(np.interp(time_s, samples_s, np.arange(len(samples_s)))).astype(np.intp)
    return np.asarray(np.abs(samples_s[nearest] - time_s) < SHIFT_GAP_MAX_S)


def _line_rotvecs(gyro: SyncedGyro, time_s: Float, line_time_s: Float) -> Float:
    """Rotation vectors (n, BANDS, 3) of R_line_middle, from the frame's middle line to each band."""
    R_middle = gyro.track.evaluate(np.repeat(time_s, BANDS))
    R_line_middle: Rotation = gyro.track.evaluate(line_time_s.ravel()).inv() * R_middle
    return R_line_middle.as_rotvec().reshape(len(time_s), BANDS, 3)
