"""Apply the motion that was measured in the images to points, and interpolate it where it was not measured.

A background point p of one frame appears at `H_next_prev(p) + mesh(p)` in the next. Coordinates are in the unit frame.

Across a gap, a pan continues while the shake fades out. Repeating the last motion would turn a fade to black into a
fast pan.
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion
from stabilize.geometry.grid import node_points, sample
from stabilize.geometry.parameters import GapParameters
from stabilize.geometry.smoothing import in_frames, interpolate_gaps, local_mean


def mesh_nodes(motion: Motion) -> Float:
    """Return the positions (k, 2) of the mesh nodes, in the unit frame."""
    return node_points(motion.mesh_shape, motion.geometry.half_extent)


def nodes_in_next_frame(motion: Motion, part: slice, nodes: Float) -> Float:
    """Return the positions (m, k, 2) of all k mesh nodes (k, 2) in the next frame, for the m pairs in `part`."""
    return apply_homographies(motion.H_next_prev[part], nodes) + motion.mesh[part].reshape(-1, len(nodes), 2)


def moved_points(motion: Motion, pairs: slice, points: Float) -> Float:
    """Return the positions in the next frame of k arbitrary background points (m, k, 2) for each of m pairs."""
    local = sample(motion.mesh[pairs], points, motion.geometry.half_extent)
    return apply_homographies(motion.H_next_prev[pairs], points) + local


def apply_homographies(H_next_prev: Float, points: Float) -> Float:
    """Map each of m sets of points (m, k, 2) by its homography (m, 3, 3). Points (k, 2) are mapped by all."""
    homogeneous = points @ H_next_prev[:, :, :2].transpose(0, 2, 1) + H_next_prev[:, None, :, 2]
    return np.asarray(homogeneous[..., :2] / homogeneous[..., 2:])


def bridge_gaps(
    values: Float, known: NDArray[np.bool_], interval_s: float = 1 / 30, parameters: GapParameters | None = None
) -> None:
    """Fill the unmeasured steps of one shot with their expected values.

    The steps beside a gap are interpolated linearly. Far from them, the result fades to the mean motion nearby, so that
    shake does not run on as a pan.

    Args:
        values: (n, c) steps, that is, c components of the motion of each pair. They are changed in place.
        known: (n,) whether each step was measured. If none was, nothing changes.
        interval_s: Time between frames.
        parameters: Thresholds; None selects the defaults.
    """
    if known.all() or not known.any():
        return
    measured, missing = np.flatnonzero(known), np.flatnonzero(~known)
    parameters = parameters or GapParameters()
    mean_motion = local_mean(values, in_frames(parameters.pan_sigma_s, interval_s), known)
    linear, pan = (interpolate_gaps(steps, known)[missing] for steps in (values[known], mean_motion))
    nearest = measured[np.rint(np.interp(missing, measured, np.arange(len(measured)))).astype(int)]
    memory = np.exp(-(((missing - nearest) * interval_s / parameters.memory_s) ** 2))
    values[missing] = pan + memory[:, None] * (linear - pan)
