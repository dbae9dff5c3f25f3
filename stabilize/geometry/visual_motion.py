"""The motion of pairs of frames as a field, and pairs without a measurement bridged by those around them."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion
from stabilize.geometry.grid import sample
from stabilize.geometry.smoothing import in_frames, local_mean

PAN_S = 0.5  # standard deviation of the window that separates a pan from shake, as in the summary
SHAKE_MEDIANS = 3.0  # of the change from step to step, which a pan hardly affects; a larger deviation is a whip pan
CORRELATION_MAX = 0.99  # of neighbouring steps; at 1 the weights are undefined


def picture_motion(motion: Motion, part: slice, nodes: Float) -> Float:
    """Where the nodes (k, 2) of some pairs are in the next frame, by the picture's motion: (m, k, 2)."""
    image = np.column_stack([nodes, np.ones(len(nodes))]) @ motion.H_next_prev[part].transpose(0, 2, 1)
    return np.asarray(image[..., :2] / image[..., 2:] + motion.mesh[part].reshape(-1, len(nodes), 2))


def moved_points(motion: Motion, pairs: slice, points: Float) -> Float:
    """Where any points (m, k, 2) of the background are in the next frames."""
    local = sample(motion.mesh[pairs], points, motion.geometry.half_extent)
    return transferred(motion.H_next_prev[pairs], points) + local


def transferred(H_next_prev: Float, points: Float) -> Float:
    """Points (m, k, 2) mapped by homographies (m, 3, 3)."""
    image = points @ H_next_prev[:, :, :2].transpose(0, 2, 1) + H_next_prev[:, None, :, 2]
    return np.asarray(image[..., :2] / image[..., 2:])


def bridge_gaps(values: Float, known: NDArray[np.bool_], interval_s: float = 1 / 30) -> None:
    """Fill, in place, the unknown steps (n, c) of one shot with their expected values; if none is known, they stay.

    The prior is the camera's pan plus shake, a first-order autoregressive process with the shot's own correlation. The
    shake at the edge of a gap fades out. The pan, which includes any step far beyond the usual shake, is interpolated.
    """
    if known.all() or not known.any():
        return
    seen, lost = np.flatnonzero(known), np.flatnonzero(~known)
    deviation = values[seen] - local_mean(values, in_frames(PAN_S, interval_s), known)
    limit = SHAKE_MEDIANS * np.median(np.abs(np.diff(values[seen], axis=0)), axis=0) if len(seen) > 1 else 0.0
    shake = deviation * limit**4 / np.maximum(limit**4 + deviation**4, np.finfo(float).tiny)
    pan, adjacent = values[seen] - shake, np.diff(seen) == 1
    first, second = shake[:-1][adjacent], shake[1:][adjacent]
    power = np.maximum((first**2 + second**2).sum(axis=0) / 2, np.finfo(float).tiny)
    correlation = ((first * second).sum(axis=0) / power).clip(0, CORRELATION_MAX)
    after = np.searchsorted(seen, lost)
    before, after = after - 1, after % len(seen)
    # Without a known step on one side, its distance is negative, and it has no influence.
    left, right = (
        np.where(distance[:, None] > 0, correlation ** np.abs(distance)[:, None], 0)
        for distance in (lost - seen[before], seen[after] - lost)
    )
    faded = (left * (1 - right**2) * shake[before] + right * (1 - left**2) * shake[after]) / (1 - (left * right) ** 2)
    values[lost] = np.column_stack([np.interp(lost, seen, column) for column in pan.T]) + faded
