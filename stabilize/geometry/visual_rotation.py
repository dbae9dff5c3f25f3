"""Estimate the camera's rotation from the image motion and a lens, without a gyro log.

The lens converts the mesh nodes of each frame, and their positions in the next frame, to rays. The rotation that best
aligns the two sets of rays is found by singular value decomposition (Wahba's problem), with outliers weighted down. It
absorbs any part of a translation that looks like a rotation. The remaining *local motion* comes from rolling shutter,
parallax or an inexact lens, and its fast part becomes the wobble.
"""

from itertools import accumulate

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, Motion
from stabilize.geometry.parameters import VisualRotationParameters
from stabilize.geometry.rotation import BANDS, CameraRotation, UnitLens, nearest_rotations
from stabilize.geometry.smoothing import in_frames
from stabilize.geometry.visual_motion import bridge_gaps, mesh_nodes, nodes_in_next_frame
from stabilize.geometry.wobble import LOCAL_UNITS_MAX, accumulate_wobble, limit_wobble
from stabilize.runtime import spool
from stabilize.settings import FuseConfig

CHUNK_PAIRS = 256  # number of pairs whose rays are in memory at once


def fit_visual_rotation(
    motion: Motion,
    lens: UnitLens,
    config: FuseConfig,
    notes: tuple[str, ...] = (),
    parameters: VisualRotationParameters | None = None,
) -> CameraRotation:
    """Estimate the camera's orientation in every frame, relative to the first frame of its shot.

    Args:
        motion: The image motion. The rotation is interpolated across pairs without a measurement.
        lens: The mapping between image points and rays.
        config: Gives the smoothing time and the limit of the wobble.
        notes: Messages for the user, which are attached to the result.
        parameters: Thresholds; None selects the defaults.
    """
    parameters = parameters or VisualRotationParameters()
    frames = len(motion.timeline)
    wobble: Float16 = spool.zeros((frames, *motion.mesh.shape[1:]), np.float16)
    local_motion = wobble[1:]  # the local motion of each pair, which `accumulate_wobble` converts to wobble in place
    rotvec, known = _pair_rotations(motion, lens, local_motion, parameters)
    rotvec[~known] = local_motion[~known] = 0
    orientation = np.zeros((frames, 3))
    sigma = in_frames(config.wobble_s, motion.timeline.interval_s)
    for shot in motion.shots:
        pairs = slice(shot.start, shot.stop - 1)
        bridge_gaps(rotvec[pairs], known[pairs], motion.timeline.interval_s, parameters.gaps)
        orientation[shot] = chain_rotations(rotvec[pairs])
        accumulate_wobble(wobble[shot], sigma)
    limit_wobble(wobble, config.wobble_limit)
    # The wobble includes the rolling shutter, so the scan lines get no rotation or shift of their own.
    return CameraRotation(
        orientation=orientation,
        line_turn=spool.zeros((frames, BANDS, 3), np.float64),
        line_shift=spool.zeros((frames, BANDS, 2), np.float64),
        by_columns=False,
        known=np.ones(frames, bool),
        gravity=False,
        half_extent=motion.geometry.half_extent,
        lens=lens,
        wobble=wobble,
        notes=notes,
    )


def _pair_rotations(
    motion: Motion, lens: UnitLens, local_motion: Float16, parameters: VisualRotationParameters
) -> tuple[Float, NDArray[np.bool_]]:
    """Return the rotation vectors (n-1, 3) of R_next_prev, and which of them (n-1,) are valid measurements.

    The motion of each node that the rotation does not explain is written to `local_motion` (n-1, rows, cols, 2).
    """
    from scipy.spatial.transform import Rotation  # imported on demand, to save memory in runs that do not need it

    nodes = mesh_nodes(motion)
    rays = lens.rays(nodes)
    rotvec = np.zeros((len(motion.H_next_prev), 3))
    for chunk in spool.chunks(len(rotvec), size=CHUNK_PAIRS):
        next_nodes = nodes_in_next_frame(motion, chunk, nodes)
        R_next_prev = _align_rays(rays, lens.rays(next_nodes), parameters)
        rotvec[chunk] = Rotation.from_matrix(R_next_prev).as_rotvec()
        residual = np.nan_to_num(next_nodes - lens.points(rays @ R_next_prev.transpose(0, 2, 1)))
        local_motion[chunk] = residual.clip(-LOCAL_UNITS_MAX, LOCAL_UNITS_MAX).reshape(local_motion[chunk].shape)
    return rotvec, motion.measured & (np.linalg.norm(rotvec, axis=1) < parameters.rotation_rad_max)


def _align_rays(prev_rays: Float, next_rays: Float, parameters: VisualRotationParameters) -> Float:
    """Fit the rotations (m, 3, 3) from rays (k, 3) to m sets of rays (m, k, 3), with Cauchy weights. NaN is ignored."""
    valid = np.isfinite(prev_rays).all(axis=-1) & np.isfinite(next_rays).all(axis=-1)
    prev_rays, next_rays = np.nan_to_num(prev_rays), np.nan_to_num(next_rays)
    weight = valid.astype(np.float64)
    for _ in range(parameters.rounds):
        R_next_prev = nearest_rotations(np.einsum("mk,mki,kj->mij", weight, next_rays, prev_rays))
        residual = np.linalg.norm(next_rays - prev_rays @ R_next_prev.transpose(0, 2, 1), axis=2)
        median = np.maximum(np.median(residual, axis=1, keepdims=True), parameters.residual_rad_min)
        scale = parameters.outlier_medians * median
        weight = valid / (1 + (residual / scale) ** 2)
    return R_next_prev


def chain_rotations(turn: Float) -> Float:
    """Chain the rotations between frames to orientations, starting at the identity.

    `turn` (n-1, 3) holds the rotation vectors of R_next_prev, and the result (n, 3) those of R_world_cam.
    """
    from scipy.spatial.transform import Rotation

    R_prev_next = Rotation.from_rotvec(np.vstack([np.zeros(3), -turn])).as_matrix()
    R_world_cam = np.array(list(accumulate(R_prev_next, np.matmul)))
    return Rotation.from_matrix(R_world_cam).as_rotvec()
