"""Estimate the camera's 3-D rotation from the visual motion, for the solvers that smooth a rotation.

Without a gyro log, the whole rotation comes from the image, through a lens that is either given or self-calibrated.
With a log, the image fills in the frames in which the log is missing or contradicted.
"""

import logging
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np

from stabilize.core import Float, FrameGeometry, Motion
from stabilize.fusion.gyro.horizon import UP, up_in_camera_axes
from stabilize.fusion.gyro.lens import pinhole
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.lens_fit import fit_pinhole
from stabilize.fusion.pair_motion import measure_pairs
from stabilize.fusion.parameters import DEFAULT_FUSION, FusionParameters
from stabilize.geometry.rotation import CameraRotation, StatedLens, pair_rotations
from stabilize.geometry.smoothing import gaussian_mean, in_frames, interpolate_gaps
from stabilize.geometry.visual_rotation import chain_rotations, fit_visual_rotation
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.runtime import spool
from stabilize.settings import FuseConfig

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class FocalEstimate:
    """A focal length, and whether it was measured or assumed."""

    focal: float
    """Focal length in units of half the frame's long side."""
    error: float
    """Standard error of `focal`; 0 where it is assumed."""
    basis: Literal["measured", "no perspective", "unknown"]
    """The source of the value. With "no perspective" a telephoto lens is assumed, with "unknown" a typical one."""


def estimate_focal(motion: Motion, parameters: FusionParameters = DEFAULT_FUSION) -> FocalEstimate:
    """Return the focal length that the lens fit finds, or an assumed one where that is uncertain."""
    limits, local = parameters.log.self_calibration, spool.zeros(motion.mesh.shape, np.float16)
    pairs = measure_pairs(motion, None, local, parameters)
    curvature, error = fit_pinhole(motion, pairs.step, local, pairs.is_known, parameters.lens)
    logger.debug("self-calibration: 1/f^2 = %.4f +- %.4f in the unit frame", curvature, error)
    is_plausible = limits.focal_max_units**-2 < curvature < limits.focal_min_units**-2
    relative_error = error / (2 * curvature) if is_plausible else np.inf  # first-order error propagation
    if relative_error < limits.relative_error_max:
        return FocalEstimate(curvature**-0.5, relative_error * curvature**-0.5, "measured")
    if curvature + 2 * error < limits.telephoto_min_units**-2:
        return FocalEstimate(limits.focal_max_units, 0.0, "no perspective")
    return FocalEstimate(limits.focal_typical_units, 0.0, "unknown")


def estimate_visual_rotation(
    motion: Motion,
    stated: StatedLens,
    config: FuseConfig,
    *,
    parameters: FusionParameters = DEFAULT_FUSION,
) -> CameraRotation:
    """Estimate the rotation of every frame from the visual motion alone.

    Args:
        motion: The visual motion.
        stated: The lens of the settings. Without one, the focal length is estimated.
        config: The settings for the wobble, which is the motion that the rotation does not explain.
        parameters: The thresholds of the self-calibration and of the fit.

    Returns:
        The rotation, with notes that say where its focal length comes from.
    """
    lens = stated.lens
    source_note, focal_source = gyro_notes.rotation_from_video(), "settings"
    if lens is None:
        estimate = estimate_focal(motion, parameters)
        lens = pinhole(motion.geometry, estimate.focal)
        source_note, focal_source = _focal_note(estimate, motion.geometry), f"self-calibration: {estimate.basis}"
    logger.info(
        "rotation from the visual motion, with a focal length of %.0f px (%s)",
        lens.focal * motion.geometry.half_long_px,
        focal_source,
    )
    return fit_visual_rotation(
        motion, lens, config, (source_note, *stated.notes), parameters=parameters.visual_rotation
    )


def blend_with_visual_rotation(
    motion: Motion, log: CameraRotation, config: FuseConfig, *, parameters: FusionParameters = DEFAULT_FUSION
) -> CameraRotation:
    """Blend a logged rotation with the visual rotation where the log is missing or contradicted.

    If the log is unusable throughout a shot, the vertical is unknown there, and no shot's horizon is levelled.
    """
    if (log.weight == 1).all():
        return log
    visual = fit_visual_rotation(motion, log.lens, config, parameters=parameters.visual_rotation)
    fields = rotation_fields(log, motion.mesh_shape, parameters=parameters.log)
    log_weight = fields.trust[:, None]
    by_log, by_image = (pair_rotations(source.orientation).as_rotvec() for source in (log, visual))
    pair_rotation = log_weight * by_log + (1 - log_weight) * by_image

    has_gravity = log.gravity and all(log.in_use[shot].any() for shot in motion.shots)
    sigma_frames = in_frames(parameters.log.horizon.realignment_sigma_s, motion.timeline.interval_s)
    orientation = np.empty_like(log.orientation)
    for shot in motion.shots:
        orientation[shot] = chain_rotations(pair_rotation[shot.start : shot.stop - 1])
        if has_gravity:
            orientation[shot] = _align_with_gravity(orientation[shot], log.part(shot), sigma_frames)

    # Cross-fade the rolling-shutter correction from the log's per-line rotation and OIS shift to the visual wobble.
    assert fields.shutter_weight is not None and visual.wobble is not None
    shutter_weight = fields.shutter_weight[:, None, None]
    line_rotation = spool.resized(log.line_turn, len(log.line_turn))  # a copy, which is on disk if it is large
    line_shift = spool.resized(log.line_shift, len(log.line_shift))
    for frames in spool.chunks(len(shutter_weight), line_rotation, line_shift, visual.wobble):
        line_rotation[frames] *= shutter_weight[frames]
        line_shift[frames] *= shutter_weight[frames]
        visual.wobble[frames] *= (1 - shutter_weight[frames, None]).astype(np.float16)
    return replace(
        log,
        orientation=orientation,
        line_turn=line_rotation,
        line_shift=line_shift,
        wobble=visual.wobble,
        known=visual.known,
        agreement=None,
        gravity=has_gravity,
    )


def _align_with_gravity(orientation: Float, log: CameraRotation, sigma_frames: float) -> Float:
    """Rotate a shot's orientations, rotation vectors (n, 3), so that the world's z axis follows the log's vertical.

    Accumulated rotations start in arbitrary axes and then drift. The start is aligned exactly, and the drift is removed
    by a correction that is smoothed over `sigma_frames`.
    """
    from scipy.spatial.transform import Rotation

    R_world_cam = Rotation.from_rotvec(orientation)
    # The log's vertical, in the world axes of `orientation`. It equals UP where both agree.
    logged_up = R_world_cam.apply(up_in_camera_axes(log))[log.in_use]
    initial_alignment = Rotation.align_vectors([UP], logged_up[:1])[0]
    up = gaussian_mean(interpolate_gaps(initial_alignment.apply(logged_up), log.in_use), sigma_frames)
    axis = np.cross(up, UP)
    sine = np.maximum(np.linalg.norm(axis, axis=1, keepdims=True), 1e-12)
    drift_correction = Rotation.from_rotvec(axis / sine * np.arctan2(sine, up[:, 2:]))
    return (drift_correction * initial_alignment * R_world_cam).as_rotvec()


def _focal_note(estimate: FocalEstimate, geometry: FrameGeometry) -> Note:
    """Return the note that tells the user which focal length is used, and whether it was measured."""
    focal_px = estimate.focal * geometry.half_long_px
    if estimate.basis == "measured":
        return gyro_notes.focal_estimated(focal_px, estimate.error * geometry.half_long_px)
    if estimate.basis == "no perspective":
        return gyro_notes.long_focal_assumed(focal_px)
    return gyro_notes.typical_focal_assumed(focal_px)
