"""Keep the slow motion of near things out of the steps, so that a hold is a hold of the background.

A step is the mean motion of the whole frame, including its mesh. For fast motion that is right, because the mesh
corrects the errors of the homography. But what the mesh adds slowly is the ground that runs past a side window, or
leaves and light that it has followed. Cancelling that would make the background slide.
"""

import numpy as np

from stabilize.core import Float, Motion, MotionModel
from stabilize.fusion.pair_motion import CHUNK_FRAMES, PairMeasurements, pairs_of_shot, split_motion
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.parameters import PX
from stabilize.geometry.smoothing import in_frames, mirrored_mean, running_maximum
from stabilize.geometry.visual_motion import mesh_nodes
from stabilize.runtime import spool

SHAKE_MIN = 0.05 * PX  # A shake per pair below this is tracking noise, which says nothing about the lens.
SHOT_SIGMAS = 1, 3  # lengths of a shot, in widths of the window, between which a drift comes to differ from shake


def mesh_drift(motion: Motion, measurements: PairMeasurements, sigma_s: float) -> Float:
    """Return the part (n-1, 4) of each step that the mesh adds on average over a Gaussian window of `sigma_s`.

    It is 0 for a still camera, and as far as a gyro log is trusted, whose step is blended in.
    """
    nodes = mesh_nodes(motion)
    by_mesh = np.zeros_like(measurements.step)
    for pairs in spool.chunks(len(by_mesh), motion.mesh, size=CHUNK_FRAMES):
        by_mesh[pairs], _ = split_motion(motion.mesh[pairs].reshape(-1, *nodes.shape).astype(np.float64), nodes)
    is_measured = (measurements.is_known & motion.measured)[:, None]
    by_mesh, whole = by_mesh * is_measured, (measurements.step - IDENTITY) * is_measured

    sigma = in_frames(sigma_s, motion.timeline.interval_s)
    drift = np.zeros_like(by_mesh)
    for pairs in map(pairs_of_shot, motion.shots):
        of_scene = by_mesh[pairs] - _lens_part(by_mesh[pairs], whole[pairs], sigma)
        drift[pairs] = np.interp(len(of_scene) / sigma, SHOT_SIGMAS, (0, 1)) * mirrored_mean(of_scene, sigma)
    drift[:, 0] = 0  # The homography's prior resists a zoom, and leaves the rest of a true one to the mesh.
    weight = (1 - measurements.trust) * (1 - _nearness_to_rest(motion, sigma))
    return drift * is_measured * weight[:, None]


def _nearness_to_rest(motion: Motion, sigma: float) -> Float:
    """Return 1 for the pairs (n-1,) of a still camera, and fall smoothly to 0 around them, since a step would jerk."""
    is_still = motion.model == MotionModel.STILL
    if motion.duplicate is not None:
        is_still &= motion.duplicate == 0
    widened = running_maximum(is_still.astype(np.float64), 2 * round(2 * sigma) + 1)
    return mirrored_mean(widened, sigma / 3).round(6)  # so that 1 stays exact


def _lens_part(by_mesh: Float, whole: Float, sigma: float) -> Float:
    """Return the part (m, 4) of the mesh's similarities (m, 4) that is proportional to the `whole` motion (m, 4).

    Through a wide lens, a turn moves the edges differently than the homography says, at any speed. The factors are
    fitted to the shake, since a pan and the ground that runs past are both steady.
    """
    shake = whole - mirrored_mean(whole, sigma)
    normal_matrix = shake.T @ shake + max(len(shake), 1) * SHAKE_MIN**2 * np.eye(4)
    return np.asarray(whole @ np.linalg.solve(normal_matrix, shake.T @ (by_mesh - mirrored_mean(by_mesh, sigma))))
