"""The camera's rotation where no log gives it: from the picture's own motion, and a lens that is known or estimated."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.core import Float, FrameGeometry, Motion, MotionModel, PairStatus
from stabilize.fusion.gyro.find import stated_in
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.self_calibration import FocalEstimate, estimate_focal
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.smoothing import gaussian_mean, in_frames
from stabilize.geometry.visual_rotation import accumulated, picture_rotation
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.runtime import spool
from stabilize.settings import FuseConfig, GyroConfig
from stabilize_gyro.lens import refocus_lens, resize_lens, simple_lens
from stabilize_gyro.lens.library import LensChoice, choose_lens, video_mode

UP = np.array([0.0, 0.0, 1.0])
VERTICAL_SIGMA_S = 2.0  # over which a wrong rotation of the log is eased into the vertical


def rotation_from_picture(
    motion: Motion, known: GyroConfig, config: FuseConfig, video: Path | None = None
) -> CameraRotation:
    """The camera's rotation, with notes that tell where the focal length comes from.

    Raises GyroError if the lens profile of the settings cannot be read.
    """
    lens, chosen = lens_of_settings(known, motion, video)
    notes = (gyro_notes.rotation_from_video(), *chosen)
    if lens is None:
        estimate = estimate_focal(motion.H_next_prev, _trust(motion))
        lens, notes = pinhole(motion.geometry, estimate.focal), (_focal_note(estimate, motion.geometry), *chosen)
    return picture_rotation(motion, lens, config, notes)


def with_picture(motion: Motion, log: CameraRotation, config: FuseConfig) -> CameraRotation:
    """Return the log's rotation, blended with that of the image where the log is missing or contradicted.

    If a whole shot has no log, nothing tells the vertical there, and the horizon is left as filmed everywhere.
    """
    from scipy.spatial.transform import Rotation  # loaded on demand: it takes memory

    if (log.weight == 1).all():
        return log
    picture, fields = picture_rotation(motion, log.lens, config), rotation_fields(log, motion.mesh_shape)
    trust, orientation = fields.trust[:, None], np.empty_like(log.orientation)
    R_world_cam = [Rotation.from_rotvec(one.orientation) for one in (log, picture)]
    logged, shown = ((R[1:].inv() * R[:-1]).as_rotvec() for R in R_world_cam)
    turn = trust * logged + (1 - trust) * shown
    gravity = log.gravity and all(log.in_use[shot].any() for shot in motion.shots)
    for shot in motion.shots:
        orientation[shot] = accumulated(turn[shot.start : shot.stop - 1])
        if gravity:
            orientation[shot] = _upright(orientation[shot], log.part(shot), motion.timeline.interval_s)
    assert fields.shutter_weight is not None and picture.wobble is not None
    weight = fields.shutter_weight[:, None, None]
    line_turn, line_shift = (spool.resized(values, len(values)) for values in (log.line_turn, log.line_shift))
    for part in spool.chunks(len(weight), line_turn, line_shift, picture.wobble):
        line_turn[part] *= weight[part]
        line_shift[part] *= weight[part]
        picture.wobble[part] *= (1 - weight[part, None]).astype(np.float16)
    changed = replace(log, orientation=orientation, line_turn=line_turn, line_shift=line_shift, wobble=picture.wobble)
    return replace(changed, known=picture.known, agreement=None, gravity=gravity)


def _upright(orientation: Float, log: CameraRotation, interval_s: float) -> Float:
    """Return the orientations (n, 3) of a shot in a world whose z axis slowly follows the log's vertical."""
    from scipy.spatial.transform import Rotation

    R_world_cam, used = Rotation.from_rotvec(orientation), np.flatnonzero(log.in_use)
    up = (R_world_cam * Rotation.from_rotvec(log.orientation).inv()).apply(UP)[used]
    first = Rotation.align_vectors([UP], up[:1])[0]
    up = np.column_stack([np.interp(np.arange(len(orientation)), used, axis) for axis in first.apply(up).T])
    up = gaussian_mean(up, in_frames(VERTICAL_SIGMA_S, interval_s))
    axis = np.cross(up, UP)
    sine = np.maximum(np.linalg.norm(axis, axis=1, keepdims=True), 1e-12)
    return (Rotation.from_rotvec(axis / sine * np.arctan2(sine, up[:, 2:])) * first * R_world_cam).as_rotvec()


def lens_of_settings(
    config: GyroConfig, motion: Motion, video: Path | None
) -> tuple[UnitFrameLens | None, tuple[Note, ...]]:
    """The lens of the settings, at the frame's size in square pixels, or None; and a note if a folder was searched.

    The metadata of `video` helps to select the profile, and gives the lens if a folder has no suitable one.
    Raises GyroError if the profile cannot be read.
    """
    geometry, choice = motion.geometry, LensChoice()
    size = _square_size(geometry)
    if config.lens is not None:
        log = None if video is None else stated_in(video)
        choice = choose_lens(config.lens, video_mode(size, 1 / motion.timeline.interval_s, log))
        if choice.lens is None and log is not None:
            choice = LensChoice(log.camera_lens, choice.note)
    notes = () if choice.note is None else (gyro_notes.lens_selected(choice.note),)
    if choice.lens is None:
        return None if config.focal_px is None else pinhole(geometry, config.focal_px / geometry.half_long_px), notes
    lens = resize_lens(choice.lens, *size)
    lens = lens if config.focal_px is None else refocus_lens(lens, config.focal_px)
    return UnitFrameLens(lens, geometry.half_long_px), notes


def pinhole(geometry: FrameGeometry, focal_units: float) -> UnitFrameLens:
    """A lens without distortion, at the size of the frame in square pixels."""
    lens = simple_lens(*_square_size(geometry), focal_units * geometry.half_long_px)
    return UnitFrameLens(lens, geometry.half_long_px)


def _square_size(geometry: FrameGeometry) -> tuple[int, int]:
    return max(round(geometry.width * geometry.pixel_aspect), 1), geometry.height


def _trust(motion: Motion) -> Float:
    """Weight of each pair (n-1,) for the focal length: perspective is measured by its support's width and height."""
    clear = (motion.status == PairStatus.OK) & (motion.model > MotionModel.STILL)
    return np.where(clear, motion.coverage.astype(np.float64) ** 2, 0.0)


def _focal_note(estimate: FocalEstimate, geometry: FrameGeometry) -> Note:
    focal_px = estimate.focal * geometry.half_long_px
    if estimate.basis == "measured":
        return gyro_notes.focal_estimated(focal_px, estimate.error * geometry.half_long_px)
    if estimate.basis == "no perspective":
        return gyro_notes.long_focal_assumed(focal_px)
    return gyro_notes.typical_focal_assumed(focal_px)
