"""Fuse the measured rotations of a 360-degree video with a gyro log: `Motion` to `SphereCamera`.

The image, the log and the mean of the neighbouring pairs each give a rotation with a standard error, and the result is
their inverse-variance mean. The log therefore counts where the image is dark or blurred, and its bias hardly does.
"""

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float, Motion
from stabilize.core.sphere_camera import SphereCamera
from stabilize.fusion.gyro.horizon import up_in_camera_axes
from stabilize.fusion.parameters import SphereFusionParameters
from stabilize.geometry.rotation import CameraRotation, nearest_rotations, pair_rotations, rotate_rays
from stabilize.geometry.smoothing import gaussian_mean, in_frames, interpolate_gaps, local_mean
from stabilize.geometry.visual_rotation import chain_rotations

ERROR_MIN_RAD = 1e-6  # of a pair that records none, such as a duplicate frame


def sphere_camera(motion: Motion, log: CameraRotation | None, parameters: SphereFusionParameters) -> SphereCamera:
    """Return the orientation of each frame, and the direction of gravity if the log has it."""
    orientation = chain_rotations(_fuse_turns(motion, log, parameters)) if len(motion.status) else np.zeros((1, 3))
    up = _vertical(motion, orientation, log, parameters) if log is not None and log.gravity else None
    return SphereCamera(motion.timeline, motion.geometry, tuple(motion.shots), orientation, up)


def _fuse_turns(motion: Motion, log: CameraRotation | None, parameters: SphereFusionParameters) -> Float:
    """Return the rotation vectors (n-1, 3) of R_next_prev; zero across a cut."""
    error_rad = np.maximum(0 if motion.error is None else motion.error.astype(float), ERROR_MIN_RAD)
    precision = (motion.measured / error_rad**2)[:, None]
    weighted_sum = precision * Rotation.from_matrix(nearest_rotations(motion.H_next_prev)).as_rotvec()
    if log is not None:
        log_precision = np.minimum(log.weight[1:], log.weight[:-1])[:, None] / parameters.log_error_rad**2
        weighted_sum += log_precision * pair_rotations(log.orientation).as_rotvec()
        precision += log_precision
    total_precision = precision + 1 / parameters.prior_error_rad**2
    known_part, confidence = weighted_sum / total_precision, precision / total_precision
    sigma = in_frames(parameters.prior_sigma_s, motion.timeline.interval_s)
    turns = np.zeros(known_part.shape)
    for pairs in (slice(shot.start, shot.stop - 1) for shot in motion.shots if shot.stop - shot.start > 1):
        support = np.maximum(gaussian_mean(confidence[pairs], sigma), parameters.prior_support_min)
        turns[pairs] = known_part[pairs] + (1 - confidence[pairs]) * gaussian_mean(known_part[pairs], sigma) / support
    return turns


def _vertical(motion: Motion, orientation: Float, log: CameraRotation, parameters: SphereFusionParameters) -> Float:
    """Return `SphereCamera.up`. It is smoothed, so that an error in the log's timing does not become shake."""
    measured = rotate_rays(orientation, up_in_camera_axes(log))
    sigma = in_frames(parameters.gravity_sigma_s, motion.timeline.interval_s)
    up = np.full_like(measured, np.nan)
    for shot in motion.shots:
        is_logged = log.in_use[shot]
        if is_logged.any():
            # `gaussian_mean` would repeat the first and the last frame, and so turn the mean towards them.
            up[shot] = local_mean(interpolate_gaps(measured[shot][is_logged], is_logged), sigma)
    return np.asarray(up / np.linalg.norm(up, axis=1, keepdims=True))
