"""Angular rates that describe the motion of the image, for programs that accept nothing but a gyroscope log.

A gyroscope measures the camera body. Sensor-shift (IBIS) and optical (OIS) stabilisation cancel part of that motion in
the image, so a program that removes the body's rotation would add shake. The rates here are those of a virtual camera
without such stabilisation that records nearly the same frames. They use the video's clock and the camera's axes.
"""

from dataclasses import replace

import numpy as np
from scipy.spatial.transform import Rotation, RotationSpline

from stabilize.core import Float, Motion, Timeline
from stabilize.fusion.gyro.lens import lens_from_json
from stabilize.fusion.rotation_from_motion import estimate_visual_rotation
from stabilize.fusion.sync.match import SyncedGyro, synced_gyro
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.visual_rotation import fit_visual_rotation
from stabilize.gyro.estimate import Match
from stabilize.gyro.lens import Lens, project, unproject
from stabilize.gyro.log import GyroLog
from stabilize.handover.footage import Footage
from stabilize.pipeline.stated_lens import read_stated_lens
from stabilize.runtime.interpolation import interpolate_columns

# Gyroflow integrates the rates sample by sample, which delays them by half a sample, so slow logs are upsampled.
SAMPLES_PER_FRAME_MIN = 16
SAMPLES_PER_FRAME_MAX = 256
FIT_POINTS_PER_SIDE = 9  # size of the grid on which a rotation is fitted to an image shift
DIFFERENCE_STEP_RAD = 1e-4  # for the numerical derivative of the projection


def image_motion_log(footage: Footage) -> tuple[GyroLog, Lens]:
    """Return a gyroscope log of the image's motion, and the lens for which it is valid.

    As in a render, the visual motion replaces the recorded log wherever that is missing or contradicts the image.
    Warnings about this are added to `footage.notes`. The video must have at least two frames.
    """
    motion = footage.analyse()
    gyro = footage.synchronise()
    config, rotation = footage.config, gyro.rotation
    if rotation is None or gyro.comparison is None:
        return _log_from_visual_motion(footage)
    match = gyro.comparison.match
    synced = synced_gyro(gyro.comparison, config.gyro.nudge_ms)
    if match is None or synced is None:
        return _log_from_visual_motion(footage)
    log = _resample_log(match, synced, motion.timeline)
    if (rotation.weight < 1).any():
        visual_rates = _angular_rates(fit_visual_rotation(motion, rotation.lens, config.fuse), motion, log.time_s)
        log_weight = np.interp(log.time_s, motion.timeline.time_s, rotation.weight)[:, None]
        log = replace(log, gyro_rad_s=log_weight * log.gyro_rad_s + (1 - log_weight) * visual_rates)
    return log, synced.lens


def _resample_log(match: Match, synced: SyncedGyro, timeline: Timeline) -> GyroLog:
    """Convert a synchronised log to the camera's axes and the video's timestamps, without bias and with lens shift."""
    log, sync = match.log, synced.sync
    logged_s = sync.video_time(log.time_s)
    time_s = _sample_times(timeline, round(match.tracks.interval_s / np.median(np.diff(logged_s))))
    # Timestamps differ from capture times in slow motion and after dropped frames.
    speed = float(match.capture_s[-1] / timeline.time_s[-1])
    capture_s = speed * time_s + np.interp(time_s, timeline.time_s, match.capture_s - speed * timeline.time_s)

    def resample(vectors: Float, fill_value: float | None) -> Float:
        vectors_cam = sync.R_cam_gyro.apply(-vectors if sync.improper else vectors)
        return interpolate_columns(capture_s, logged_s, vectors_cam, outside=fill_value)

    rates = resample(log.gyro_rad_s - sync.bias_rad_s, 0.0) * np.gradient(capture_s, time_s)[:, None]
    accel = None if log.accel_m_s2 is None else resample(log.accel_m_s2, None)
    if synced.shift is not None:
        # R_world_virtual = R_world_cam R_cam_virtual. The second rotation is small, so its angular rate is the
        # derivative of its rotation vector.
        shift_rotvec = synced.shift.at(capture_s) @ _rotation_per_shift(synced.lens).T
        R_virtual_cam = Rotation.from_rotvec(-shift_rotvec)
        rates = R_virtual_cam.apply(rates) + np.gradient(shift_rotvec, time_s, axis=0)
        accel = None if accel is None else R_virtual_cam.apply(accel)
    readout_s = sync.readout_s / speed if sync.readout_axis == "rows" and sync.readout_s else None
    return GyroLog(log.source, log.format, time_s, rates, accel, readout_s=readout_s, R_cam_gyro=np.eye(3))


def _rotation_per_shift(lens: Lens) -> Float:
    """Return the matrix (3, 2), in rad/px, from an image shift to the camera rotation that imitates it best.

    A shift moves all pixels equally, and a rotation does not. A least-squares fit over the frame leaves a smaller
    error than shift / focal length, which is exact only at the centre.
    """
    fractions = (np.arange(FIT_POINTS_PER_SIDE) + 0.5) / FIT_POINTS_PER_SIDE
    points_px = np.stack(np.meshgrid(fractions * lens.width, fractions * lens.height), axis=-1).reshape(-1, 2) - 0.5
    rays = unproject(lens, points_px)
    # When the camera rotates about an axis, the rays rotate the other way.
    rotated_px = [project(lens, rays - DIFFERENCE_STEP_RAD * np.cross(axis, rays)) for axis in np.eye(3)]
    flow_per_rad = (np.stack(rotated_px, axis=-1) - project(lens, rays)[..., None]) / DIFFERENCE_STEP_RAD
    flow_per_rad = flow_per_rad[np.isfinite(flow_per_rad).all(axis=(1, 2))]  # a fisheye may not cover the corners
    unit_shifts = np.tile(np.eye(2), (len(flow_per_rad), 1))
    return np.asarray(np.linalg.lstsq(flow_per_rad.reshape(-1, 3), unit_shifts, rcond=None)[0], np.float64)


def _log_from_visual_motion(footage: Footage) -> tuple[GyroLog, Lens]:
    """Derive the rates from the visual motion alone, with the lens of the settings or an estimated one."""
    motion = footage.analyse()
    lens = read_stated_lens(footage.config.gyro, motion, footage.info.path)
    rotation = estimate_visual_rotation(motion, lens, footage.config.fuse)
    footage.notes += rotation.notes
    time_s = _sample_times(motion.timeline, SAMPLES_PER_FRAME_MIN)
    rates = _angular_rates(rotation, motion, time_s)
    log = GyroLog(str(footage.info.path), "visual motion", time_s, rates, R_cam_gyro=np.eye(3))
    return log, lens_from_json(rotation.lens.facts(), motion.geometry).lens


def _angular_rates(rotation: CameraRotation, motion: Motion, time_s: Float) -> Float:
    """Return the rates (m, 3), in rad/s, of a spline through each shot's orientations; zero between shots."""
    rates = np.zeros((len(time_s), 3))
    for shot in motion.shots:
        frame_s = motion.timeline.time_s[shot]
        if len(frame_s) > 1:
            in_shot = (time_s >= frame_s[0]) & (time_s <= frame_s[-1])
            spline = RotationSpline(frame_s, Rotation.from_rotvec(rotation.orientation[shot]))
            rates[in_shot] = spline(time_s[in_shot], 1)
    return rates


def _sample_times(timeline: Timeline, samples_per_frame: int) -> Float:
    """Return evenly spaced times, in s, from the first frame to the end of the last."""
    count = len(timeline) * int(np.clip(samples_per_frame, SAMPLES_PER_FRAME_MIN, SAMPLES_PER_FRAME_MAX))
    return np.linspace(0, float(timeline.time_s[-1]) + timeline.interval_s, count + 1)
