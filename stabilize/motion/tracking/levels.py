"""Combine the measurements of a point on all pyramid levels into one match, with a weight and a standard error.

The most informative level gives the match. So a corner gets a precise one, and a point in noise, blur or a plain area
gets a coarse one with a larger error and a smaller weight.

The error model was fitted on real clips with added noise, blur and compression. Its variable is the *ratio* of the
residual to the weakest gradient of a window, in pixels of the level. See "Tracking" in docs/internals/method.md.

Still matches are distrusted only while the background moves, or a large object would be followed whenever the camera
stands still. A match has one standard error, since a covariance matrix gains little and couples x and y in every fit.
"""

from functools import lru_cache

import numpy as np

from stabilize.core import Float32
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.parameters import LucasKanadeParameters

# The side of a cell divided by that of a tracking window. On a level that is downscaled by more than this, the windows
# of neighbouring points overlap, so they share their weight.
FULL_WEIGHT_SCALE = 20 / 13
MAGNITUDE_MAX = 1e5  # beyond any position or usable ratio; it keeps fourth powers within the range of float32


def combine_levels(points: Float32, measured: Float32, parameters: MotionParameters = PARAMETERS) -> Float32:
    """Return x, y, weight and standard error (k, 4) of the matches of points (k, 2). Lengths are pixels of level 0.

    `measured` (levels, k, 5) holds each level's result: x, y, the squared ratio, the part of that square which is due
    to the noise floor, and the normalised correlation of the two windows.
    """
    thresholds = parameters.lucas_kanade
    level_count, count, _ = measured.shape
    if not count:
        return np.empty((0, 4), np.float32)
    error_scale, squared_mixed_error, full_weight, squared_copied_px = _level_constants(level_count, thresholds)
    # This runs twice for most frames, so it uses contiguous float32 arrays, and squared lengths instead of roots.
    start, planes = _bounded(points.T), _bounded(measured.transpose(2, 0, 1))
    position, (squared_ratio, squared_floor, correlation) = planes[:2], planes[2:]
    squared_shift = _squared_length(position - start[:, None])

    # An encoder may copy a faint block from the previous frame although the scene moves. So in a moving scene, a match
    # that stands still gets a higher noise floor. A corner is strong if that noise alone gives a ratio below 1 px.
    copy_noise = thresholds.copied_noise_ratio**2 * squared_floor
    still = _soft_below(squared_shift, squared_copied_px)
    is_strong = copy_noise[0] < 1
    moving = is_strong * (1 - _soft_below(squared_shift[0], thresholds.moving_px**2))
    squared_ratio += _scene_moves(start, still[level_count // 2], moving, parameters) * still * copy_noise

    # The mismatch is 0 for identical, noiseless windows, and 1 where the weight is halved.
    mismatch = np.minimum(squared_ratio, thresholds.ratio_max_px**2) / thresholds.half_weight_ratio_px**2
    variance = mismatch * (error_scale * (1 + mismatch)) ** 2 + squared_mixed_error
    is_found = (correlation > thresholds.correlation_min) & (squared_ratio < thresholds.ratio_max_px**2)
    weight = full_weight / (1 + mismatch**2) * is_found
    best_level = (weight / variance).argmax(axis=0)
    best = best_level * count + np.arange(count)  # as an index into flattened (levels, k)

    # Finer levels measure other spatial frequencies, so averaging them with the best level lowers its noise. A
    # Geman-McClure weight, with a scale of two standard errors, suppresses those that disagree with it.
    best_position, error = position.reshape(2, -1).take(best, axis=1), np.sqrt(variance)
    offset, is_finer = position - best_position[:, None], np.arange(level_count)[:, None] <= best_level
    level_weight = (is_found & is_finer) / error * (variance / (variance + _squared_length(offset) / 4)) ** 2
    x, y = best_position + (level_weight * offset).sum(axis=1) / (level_weight.sum(axis=0) + 1e-12)
    return np.array([x, y, weight.take(best), error.take(best)], np.float32).T


def _bounded(values: Float32) -> Float32:
    """Return a contiguous copy of the values, with NaN and infinity replaced by MAGNITUDE_MAX of some sign."""
    return np.asarray(np.fmax(np.fmin(values, MAGNITUDE_MAX, order="C"), -MAGNITUDE_MAX))


def _squared_length(vectors: Float32) -> Float32:
    """Return the squared lengths (...) of vectors (2, ...)."""
    squares = vectors * vectors
    return np.asarray(squares[0] + squares[1])


def _scene_moves(points: Float32, still: Float32, moving: Float32, parameters: MotionParameters) -> float:
    """Return how clearly the whole scene moves, from 0 to 1: few points are still, and moving ones are widespread.

    For each point (2, k), `still` (k,) says from 0 to 1 whether it stands still, and `moving` (k,) whether it is a
    strong corner that moves.
    """
    thresholds, count, moving_count = parameters.lucas_kanade, len(still), float(moving.sum())
    centred = points - points.sum(axis=1, keepdims=True) / count
    from_moving_centre = np.asarray(centred - (centred @ moving / (moving_count + 1e-9))[:, None], np.float32)
    # The variance of the moving points' positions relative to that of all. Adding 10 lowers it if only a few move.
    moving_variance = float(moving @ _squared_length(from_moving_centre)) / (moving_count + 10)
    spread = moving_variance / (float(np.vdot(centred, centred)) / count + 1)
    few_are_still = _soft_below((float(still.sum()) / count) ** 4, thresholds.still_fraction_max**4)
    is_widespread = 1 - _soft_below(spread**2, thresholds.moving_spread_min**2)
    return float(few_are_still * is_widespread)


def _soft_below(squares: float | Float32, squared_limit: float | Float32) -> Float32:
    """Return 1 for values well below a limit and 0 well above it, given the squares of both."""
    return np.asarray(1 / (1 + (squares / squared_limit) ** 2))


@lru_cache(maxsize=8)
def _level_constants(count: int, model: LucasKanadeParameters) -> Float32:
    """Return four constants (4, count, 1) of each pyramid level.

    They are the factor of its standard error, the variance due to several motions in one window, the weight of a
    perfect match, and the squared displacement below which a match may lie on a block that the encoder copied.
    """
    scale = 2.0 ** np.arange(count)
    error_px = model.error_per_ratio * model.half_weight_ratio_px * model.error_per_level ** np.arange(count)
    weight = np.minimum(FULL_WEIGHT_SCALE / scale, 1) ** 2
    mixed_error_px, copied_px = model.mixed_motion_error_px * (scale - 1), model.copied_block_px * scale
    return np.array([error_px, mixed_error_px**2, weight, copied_px**2], np.float32)[..., None]
