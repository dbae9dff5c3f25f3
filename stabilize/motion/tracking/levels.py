"""Combine the measurements of a point on all pyramid levels into one match, with a weight and a standard error.

The most informative level gives the match. So a corner gets a precise one, and a point in noise, blur or a plain area
gets a coarse one with a larger error and a smaller weight.

The error model was fitted on real clips with added noise, blur and compression. Its variable is the *ratio* of the
residual to the weakest gradient of a window, in pixels of the level. See "Tracking" in docs/internals/method.md.

Still matches are distrusted only while the background moves, or a large object would be followed whenever the camera
stands still. A match has one standard error, since a covariance matrix gains little and couples x and y in every fit.
"""

from __future__ import annotations

from functools import lru_cache

import numpy as np

from stabilize.core import Float, Float32
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.parameters import LucasKanadeParameters

# The side of a cell divided by that of a tracking window. On a level that is downscaled by more than this, the windows
# of neighbouring points overlap, so they share their weight.
FULL_WEIGHT_SCALE = 20 / 13


def combine_levels(points: Float32, measured: Float32, parameters: MotionParameters = PARAMETERS) -> Float32:
    """Return x, y, weight and standard error (k, 4) of the matches of points (k, 2). Lengths are pixels of level 0.

    `measured` (levels, k, 5) holds each level's result: x, y, the squared ratio, the part of that square which is due
    to the noise floor, and the normalised correlation of the two windows.
    """
    thresholds = parameters.lucas_kanade
    constants = _level_constants(len(measured), thresholds)
    matches = np.empty((len(points), 4), np.float32)
    if not len(points):
        return matches
    x, y, squared_ratio, squared_floor, correlation = np.nan_to_num(measured, posinf=0, neginf=0).transpose(2, 0, 1)
    error_scale, mixed_error, full_weight, copied_px = constants.T[..., None]
    position = x + 1j * y
    shift_px = np.abs(position - points @ (1, 1j))

    # An encoder may copy a faint block from the previous frame although the scene moves. So in a moving scene, a match
    # that stands still gets a higher noise floor. A corner is strong if that noise alone gives a ratio below 1 px.
    copy_noise = thresholds.copied_noise_ratio**2 * squared_floor
    still = _soft_below(shift_px, copied_px)
    is_strong = copy_noise[0] < 1
    moving = is_strong * (1 - _soft_below(shift_px[0], thresholds.moving_px))
    middle_level = len(still) // 2
    squared_ratio = squared_ratio + _scene_moves(points, still[middle_level], moving, parameters) * still * copy_noise

    # The mismatch is 0 for identical, noiseless windows, and 1 where the weight is halved.
    mismatch = np.minimum(squared_ratio, thresholds.ratio_max_px**2) / thresholds.half_weight_ratio_px**2
    error = np.hypot(error_scale * np.sqrt(mismatch) * (1 + mismatch), mixed_error)
    is_found = (correlation > thresholds.correlation_min) & (squared_ratio < thresholds.ratio_max_px**2)
    weight = full_weight / (1 + mismatch**2) * is_found
    best = (weight / error**2).argmax(axis=0), np.arange(len(points))

    # Finer levels measure other spatial frequencies, so averaging them with the best level lowers its noise. A
    # Geman-McClure weight, with a scale of two standard errors, suppresses those that disagree with it.
    offset, is_finer = position - position[best], np.arange(len(measured))[:, None] <= best[0]
    level_weight = ((weight > 0) & is_finer) / error / (1 + (np.abs(offset) / (2 * error)) ** 2) ** 2
    found = position[best] + (level_weight * offset).sum(axis=0) / (level_weight.sum(axis=0) + 1e-12)
    return np.stack([found.real, found.imag, weight[best], error[best]], axis=1, out=matches)


def _scene_moves(points: Float32, still: Float, moving: Float, parameters: MotionParameters) -> float:
    """Return how clearly the whole scene moves, from 0 to 1: few points are still, and moving ones are widespread.

    For each point (k, 2), `still` (k,) says from 0 to 1 whether it stands still, and `moving` (k,) whether it is a
    strong corner that moves.
    """
    thresholds = parameters.lucas_kanade
    position = points @ (1, 1j)
    centre = moving @ position / (moving.sum() + 1e-9)
    # The variance of the moving points' positions relative to that of all. Adding 10 lowers it if only a few move.
    spread = moving @ np.abs(position - centre) ** 2 / (moving.sum() + 10) / (position.var() + 1)
    few_are_still = _soft_below(still.mean() ** 2, thresholds.still_fraction_max**2)
    is_widespread = 1 - _soft_below(spread, thresholds.moving_spread_min)
    return float(few_are_still * is_widespread)


def _soft_below(values: Float, limit: float | Float32) -> Float:
    """Return 1 well below a limit and 0 well above it."""
    return np.asarray(1 / (1 + (values / limit) ** 4))


@lru_cache(maxsize=8)
def _level_constants(count: int, model: LucasKanadeParameters) -> Float32:
    """Return the constants (count, 4) of each pyramid level.

    They are the factor of its standard error, the error due to several motions in one window, the weight of a perfect
    match, and the displacement below which a match may lie on a block that the encoder copied.
    """
    scale = 2.0 ** np.arange(count)
    error_px = model.error_per_ratio * model.half_weight_ratio_px * model.error_per_level ** np.arange(count)
    weight = np.minimum(FULL_WEIGHT_SCALE / scale, 1) ** 2
    return np.stack(
        [error_px, model.mixed_motion_error_px * (scale - 1), weight, model.copied_block_px * scale],
        axis=1,
        dtype=np.float32,
    )
