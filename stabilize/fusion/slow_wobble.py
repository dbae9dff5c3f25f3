"""Decide how much of the slow wobble is corrected.

Slow wobble is seen only in a steady output, and correcting it distorts the frame. So where the camera travels, only the
fast wobble is corrected. Where it stays, the homography part, which keeps lines straight, is also smoothed for much
longer than the rest. For a locked view, that time is the whole shot.
"""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from stabilize.core import Float, Float16
from stabilize.fusion.rectification import InputMotion, rectified_motion
from stabilize.geometry.grid import node_points
from stabilize.geometry.similarity import nearest_similarity, real_points
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames, local_line, mirrored_mean, running_sum
from stabilize.geometry.wobble import overlapping_chunks
from stabilize.runtime import spool
from stabilize.settings import FuseConfig


@dataclass(frozen=True)
class SlowWobbleParameters:
    """Where slow wobble is worth the distortion that corrects it. The values were chosen on the tuning clips."""

    slow_fraction: float = 0.5
    """Standard deviation of the Gaussian that gives the slow part of the wobble, as a fraction of `fuse.wobble_s`."""
    straight_sigma_s: float = 1.0
    """Standard deviation of the Gaussian that smooths the homography part."""
    half_weight_travel: float = 0.2
    """Distance that the image travels in that time, at which half of the slow wobble is corrected, in units."""
    half_weight_size: float = 0.02
    """RMS size of the slow homography part at which half of it is corrected, in units."""
    locked_limit_ratio: float = 4.0
    """The limit of the homography part in a locked view, as a multiple of the wobble limit."""


def add_slow_wobble(
    wobble: Float16,
    motion: InputMotion,
    wobble_s: float,
    interval_s: float,
    parameters: SlowWobbleParameters,
) -> None:
    """Weigh the slow part of one shot's wobble (n, rows, cols, 2) in place, given the motion of its n-1 pairs."""
    sigma, long = in_frames(wobble_s, interval_s), in_frames(max(parameters.straight_sigma_s, wobble_s), interval_s)
    basis = _straight_basis(wobble.shape[1:3], motion.extent)
    profile = _straight_profile(motion.local, basis)
    straight = local_line(profile, sigma) - local_line(profile, long)

    velocity = np.column_stack([motion.step[:, 0] - 1, motion.step[:, 1:]])
    squared_travel = mirrored_mean(np.sum(mirrored_mean(long * velocity, long) ** 2, axis=1), long)
    squared_travel = np.append(squared_travel[0], squared_travel)
    squared_size = mirrored_mean(np.sum(straight**2, axis=1), long)
    steadiness = 1 / (1 + (squared_travel / parameters.half_weight_travel**2) ** 2)
    straight *= (steadiness / (1 + squared_size / parameters.half_weight_size**2))[:, None]

    slow_sigma = parameters.slow_fraction * sigma
    for chunk, inner, padded in overlapping_chunks(wobble, int(KERNEL_SIGMAS * slow_sigma) + 2):
        slow = gaussian_mean(padded.astype(np.float64), slow_sigma)[inner].reshape(-1, basis.shape[1])
        bending = slow - slow @ np.linalg.pinv(basis) @ basis
        change = straight[chunk] @ basis - (1 - steadiness[chunk, None]) * bending
        wobble[chunk] = padded[inner] + change.reshape(padded[inner].shape)


def add_locked_wobble(
    wobble: Float16, motion: InputMotion, config: FuseConfig, interval_s: float, parameters: SlowWobbleParameters
) -> None:
    """Add to one shot's wobble, in place, the homography by which each rectified frame differs from their mean."""
    if len(wobble) < 2:
        return
    basis = _straight_basis(wobble.shape[1:3], motion.extent)
    remaining: Float16 = spool.zeros(motion.local.shape, np.float16)
    for pairs in spool.chunks(len(remaining), remaining, wobble, motion.local):
        _, local = rectified_motion(motion.part(pairs), wobble[pairs.start : pairs.stop + 1].astype(np.float64))
        remaining[pairs] = local.reshape(remaining[pairs].shape)
    profile = _straight_profile(remaining, basis)
    straight = profile - profile.mean(axis=0)
    if (np.abs(straight).max(axis=0) @ np.abs(basis)).max() > parameters.locked_limit_ratio * config.wobble_limit:
        return  # The camera travels.
    for chunk in spool.chunks(len(wobble), wobble):
        wobble[chunk] += (straight[chunk] @ basis).reshape(wobble[chunk].shape).astype(np.float16)


def _straight_profile(local: Float16, basis: Float) -> Float:
    """Return the running sum (n, 4) of the homography part of the local motion (n-1, rows, cols, 2)."""
    projection = np.linalg.pinv(basis)
    parts = [local[pairs].reshape(-1, len(projection)) @ projection for pairs in spool.chunks(len(local), local)]
    return running_sum(np.concatenate(parts))


@lru_cache(maxsize=8)
def _straight_basis(mesh_shape: tuple[int, ...], extent: tuple[float, float]) -> Float:
    """Return the fields (4, 2k) by which a small homography differs from a similarity. Each has an RMS size of 1."""
    nodes = node_points(mesh_shape, extent)
    x, y = nodes.T
    shears, keystones = [x - 1j * y, y + 1j * x], [x * (x + 1j * y), y * (x + 1j * y)]
    _, fields = nearest_similarity(real_points(np.array([*shears, *keystones])), nodes)
    return real_points(fields / np.sqrt(np.mean(np.abs(fields) ** 2, axis=1, keepdims=True))).reshape(4, -1)
