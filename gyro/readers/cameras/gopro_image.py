"""The motion of the image that HyperSmooth has stabilised, from the orientations that a GoPro records for each frame.

CORI is R_body_world and IORI is R_image_body, both in camera axes (x right, y down, z forward). GRAV points down, in
the axes of the body; a HERO8 writes zeros.

HyperSmooth also removes rolling shutter: its frames are not stretched by the body's rate of pitch. A HERO8 recording
gives a readout time of 0 ms that way, and one of a HERO5 14 ms (tests/gyro/estimate/test_real.py).
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from stabilize.gyro.arrays import is_increasing
from stabilize.gyro.log import Float, GyroLog
from stabilize.gyro.readers.clock import gap_limit_s
from stabilize.gyro.readers.options import G_M_S2
from stabilize.runtime.interpolation import interpolate_columns

if TYPE_CHECKING:
    from scipy.spatial.transform import Rotation

RATE_MIN_HZ = 150.0  # from which the synchronisation integrates rates as they are
HALF_FRAME_SAMPLES_MAX = 4
GRAVITY_LENGTH_TOLERANCE = 0.5  # GRAV is a unit vector


@dataclass(frozen=True, slots=True)
class CameraMotion:
    """The camera's own estimates, once per frame (HERO8 and later), as in the file."""

    time_s: Float
    """(m,) times."""
    cori: Rotation | None
    """m orientations of the camera since the start."""
    iori: Rotation | None
    """m orientations of the image in the body: the camera's stabilisation."""
    gravity: Float | None
    """(m, 3)."""


def image_log(body: GyroLog, motion: CameraMotion) -> GyroLog | None:
    """Return the log of a gyroscope that is fixed to the image; None if the camera does not record its orientation.

    The rates are those of a spline through the orientations, so they integrate to each frame's orientation. They reach
    half a frame beyond the first and the last frame, where those of the neighbouring chapters begin.
    """
    from scipy.interpolate import CubicSpline  # loaded on demand: it takes time

    frame_s, step_s = motion.time_s, np.diff(motion.time_s)
    if motion.cori is None or motion.iori is None or len(frame_s) < 3 or not np.all(step_s > 0):
        return None
    R_image_world = motion.iori * motion.cori
    turned = np.cumsum((R_image_world[:-1] * R_image_world[1:].inv()).as_rotvec(), axis=0)
    interval_s = float(np.median(step_s))
    half = int(np.clip(np.ceil(RATE_MIN_HZ * interval_s / 2), 1, HALF_FRAME_SAMPLES_MAX))
    place = np.arange(-half, 2 * half * len(frame_s) - half + 1) / (2 * half)
    padded_s = np.concatenate([frame_s[:1] - interval_s, frame_s, frame_s[-1:] + interval_s])
    time_s = np.interp(place, np.arange(-1, len(frame_s) + 1), padded_s)
    if not is_increasing(time_s):
        return None
    gaps = np.flatnonzero(step_s > gap_limit_s(step_s))
    nearest = np.rint(place).astype(np.intp).clip(0, len(frame_s) - 1)
    force = _specific_force(body, motion, time_s, nearest)
    return GyroLog(
        source=body.source,
        format=body.format,
        time_s=time_s,
        gyro_rad_s=CubicSpline(frame_s, np.vstack([np.zeros(3), turned]), bc_type="natural")(time_s, 1),
        accel_m_s2=None if force is None else motion.iori[nearest].apply(force),
        readout_s=0.0,
        gaps_s=np.column_stack([frame_s[gaps], frame_s[gaps + 1]]),
        R_cam_gyro=np.eye(3),
        camera_lens=body.camera_lens,
        first_frame_s=body.first_frame_s,
        video_frames=body.video_frames,
        camera=body.camera,
        from_orientations=True,
    )


def _specific_force(body: GyroLog, motion: CameraMotion, time_s: Float, frame: np.ndarray) -> Float | None:
    """Return what an accelerometer reads (n, 3) in the camera axes of the body: by GRAV, or else as it was measured."""
    down = np.zeros((1, 3)) if motion.gravity is None else motion.gravity
    if down.shape[1] == 3 and np.all(np.abs(np.linalg.norm(down, axis=1) - 1) < GRAVITY_LENGTH_TOLERANCE):
        return np.asarray(-G_M_S2 * down[frame])
    if body.accel_m_s2 is None or body.R_cam_gyro is None:
        return None
    return interpolate_columns(time_s, body.time_s, (body.R_cam_gyro @ body.accel_m_s2.T).T)
