"""How uncertain the image motion of each frame pair is, by the evidence that its measurement left.

The constants were chosen on real recordings, intact and blurred. In blur a tracker reports too little motion with a
small residual, so the standard error of the fit does not reveal it.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import MATCH_PARTS, Float, Motion, MotionModel, PairStatus
from stabilize.geometry.grid import node_positions
from stabilize.geometry.smoothing import in_frames, running_maximum

PX = 1 / 320  # units, at a long side of 640
ERROR_UNITS = 0.03 * PX  # of the best pairs
LOCAL = 0.5  # error along one axis and near the matches, over `Motion.error`, which is that of the whole frame
COVERAGE_FULL, COVERAGE_POWER, FAINT_FACTOR = 0.5, 1.2, 12.0
SHARP_S = 2.0  # before and after a frame, in which the sharpest one is the reference
BLUR_POWER, BLUR_MAX = 1.3, 2.2
SUPPORT_SIGMA_UNITS = 0.2  # distance over which matches determine the motion
SUPPORT_MIN = 0.03


def image_error(motion: Motion) -> Float:
    """Return the standard error (n-1,) of each pair's motion where it has matches, units; infinite if unmeasured."""
    error = _error_from_support(motion)
    if motion.error is not None:
        error = np.where(motion.error > 0, np.hypot(ERROR_UNITS, LOCAL * motion.error), error)
    return np.where(motion.measured, error * _blur(motion) ** BLUR_POWER, np.inf)


def _error_from_support(motion: Motion) -> Float:
    """Return a guess for pairs without an error, as in old motion files and imported motion."""
    error = ERROR_UNITS * np.maximum(COVERAGE_FULL / np.maximum(motion.coverage, 1e-3), 1.0) ** COVERAGE_POWER
    return np.where(motion.status == PairStatus.FAINT, FAINT_FACTOR, 1.0) * error


def misleading_pairs(motion: Motion) -> NDArray[np.bool_]:
    """Return the pairs (n-1,) in which the tracker followed noise or blur, which seem to stand still."""
    is_blurred = (motion.model <= MotionModel.STILL) & (_blur(motion) > BLUR_MAX)
    is_faint = (motion.model == MotionModel.STILL) & (motion.status == PairStatus.FAINT)  # only within a large error
    return np.asarray(is_blurred | is_faint | (motion.status == PairStatus.DARK))


def _blur(motion: Motion) -> Float:
    """Return how many times sharper than each pair (n-1,) the sharpest frame around it is."""
    if not len(motion.sharpness):
        return np.ones(len(motion.status))
    sharpness = np.maximum(motion.sharpness.astype(np.float64), 1e-3)
    around = 2 * round(in_frames(SHARP_S, motion.timeline.interval_s)) + 1
    blur = running_maximum(sharpness, around) / sharpness
    return np.asarray(np.maximum(blur[1:], blur[:-1]))


def node_support(motion: Motion, pairs: slice) -> Float:
    """Return how closely matches surround each mesh node (m, k) of some pairs, SUPPORT_MIN to 1.

    Far from them the motion is extrapolated, and its error is larger by the inverse of this.
    """
    extent = motion.geometry.half_extent
    nodes = node_positions(*motion.mesh_shape, extent).reshape(-1, 2)
    if motion.match_residual is None:
        return np.ones((pairs.stop - pairs.start, len(nodes)))
    inner = extent[0] * (1 - 1 / MATCH_PARTS[1]), extent[1] * (1 - 1 / MATCH_PARTS[0])
    parts = node_positions(*MATCH_PARTS, inner).reshape(-1, 1, 2)
    near = np.exp(-0.5 * np.sum((parts - nodes) ** 2, axis=-1) / SUPPORT_SIGMA_UNITS**2)
    matched = np.isfinite(motion.match_residual[pairs][..., 0]).reshape(-1, len(parts))
    return np.asarray((matched @ near).clip(SUPPORT_MIN, 1))
