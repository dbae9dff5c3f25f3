"""The motion that a perfect estimator would find in a disturbed clip."""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import PAIR_FRACTIONS, Motion, MotionModel, PairStatus, Timeline
from stabilize.core.matches import no_matches
from stabilize.geometry.frame_selection import select_subject
from stabilize.geometry.grid import node_positions
from stabilize.geometry.visual_motion import apply_homographies, moved_points

from ..judge import Float, Gray
from .disturbances import Footage

REGISTRATION_SIGMA_PX = 1.5  # This blur makes the gradients valid over the pixel or so that an encoder shifts a frame.


def true_motion(clean: Motion, clip: Footage, timeline: Timeline) -> Motion:
    """Compose the motion of the clean clip with the known warps and duplicate frames of the disturbed one.

    `timeline` is that of the disturbed video. The scene's motion is also given where the scene is hidden.
    """
    motion = _add_warps(clean, clip) if clip.warps else clean
    return motion if len(timeline) == len(clip.frame) else _add_duplicates(motion, clip, timeline)


def with_encoder_motion(clip: Footage, decoded: Sequence[Gray]) -> Footage:
    """Return the clip with one more warp: the motion of each decoded frame against the frame that was encoded.

    To save bits, an encoder copies blocks with the wrong motion or none. Only the affine motion of the whole frame is
    counted, with most weight on strong edges, which the encoder keeps best.
    """
    flows = [_affine_flow(clip.images[index], decoded[index]) for index in clip.frame]
    return replace(clip, warps=(*clip.warps, lambda points, index: points @ flows[index][:2] + flows[index][2]))


def _affine_flow(original: Gray, decoded: Gray) -> Float:
    """Return the factors (3, 2) of x, y and 1 in the flow, from one Lucas-Kanade step over the whole frame."""
    before, after = (
        cv2.GaussianBlur(one.astype(np.float32), (0, 0), REGISTRATION_SIGMA_PX) for one in (original, decoded)
    )
    gradient = np.array(np.gradient((before + after) / 2)[::-1])[:, ::2, ::2]
    y, x = 2.0 * np.indices(gradient.shape[1:])
    jacobian = np.reshape([x * gradient, y * gradient, gradient], (6, -1))
    difference = (before - after)[::2, ::2].ravel()
    return np.reshape(np.linalg.pinv(jacobian @ jacobian.T) @ (jacobian @ difference), (3, 2))


def _add_warps(clean: Motion, clip: Footage) -> Motion:
    geometry, pairs = clean.geometry, range(len(clean.status))
    centre_px = -geometry.displayed_to_unit(np.zeros(2)) * geometry.half_long_px

    def displacement(points: Float, first_frame: int) -> Float:
        """Return how far the warps move points (n-1, k, 2) of consecutive clean frames, in units."""
        moved_px = points * geometry.half_long_px + centre_px
        for warp in clip.warps:
            for pair in pairs:
                moved_px[pair] += warp(moved_px[pair], first_frame + pair)
        return np.asarray((moved_px - centre_px) / geometry.half_long_px - points)

    nodes = np.tile(node_positions(*clean.mesh_shape, geometry.half_extent).reshape(-1, 2), (len(pairs), 1, 1))
    start = nodes - displacement(nodes - displacement(nodes, 0), 0)  # two fixed-point steps invert the warps
    end = moved_points(clean, slice(None), start)
    end += displacement(end, 1)

    # The mean of the added motion goes into the homography, and the rest into the mesh.
    added = end - moved_points(clean, slice(None), nodes)
    shift = np.tile(np.eye(3), (len(pairs), 1, 1))
    shift[:, :2, 2] = added.mean(axis=1)
    H_next_prev = shift @ clean.H_next_prev
    mesh = (end - apply_homographies(H_next_prev, nodes)).reshape(clean.mesh.shape).astype(np.float16)
    is_moved = clean.measured & (np.abs(added).max(axis=(1, 2)) > 1e-9)
    model = np.where(is_moved, MotionModel.HOMOGRAPHY, clean.model).astype(np.uint8)
    subject = clean.subject and replace(clean.subject, step=clean.subject.step + added.mean(axis=1) @ np.eye(4)[2:])
    return replace(clean, H_next_prev=H_next_prev, mesh=mesh, model=model, subject=subject, match_residual=None)


def _add_duplicates(motion: Motion, clip: Footage, timeline: Timeline) -> Motion:
    original = np.searchsorted(clip.frame, np.arange(len(timeline)), "right") - 1
    is_duplicate = np.diff(original) == 0
    names = ("H_next_prev", "mesh", "status", "model", "coverage", "residual", "match_residual", "edge_change")
    of_pairs = {name: getattr(motion, name) for name in (*names, *PAIR_FRACTIONS)}
    arrays = {name: values[original[1:] - 1] for name, values in of_pairs.items() if values is not None}
    still = {"H_next_prev": np.eye(3), "mesh": 0, "status": PairStatus.OK, "model": MotionModel.STILL, "duplicate": 1}
    for name, value in still.items():
        arrays[name][is_duplicate] = value
    return replace(
        motion,
        timeline=timeline,
        sharpness=motion.sharpness[original],
        matches=no_matches(),
        subject=select_subject(motion.subject, original),
        **arrays,
    )
