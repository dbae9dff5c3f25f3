"""Combine the measurements of a point on all pyramid levels into one match, with a weight and a standard error.

The most informative level gives the match. So a corner gets a precise one, and a point in noise, blur or a plain area
gets a coarse one with a larger error and a smaller weight.

The error model was fitted on real clips with added noise, blur and compression. Its variable is the *ratio* of the
residual to the weakest gradient of a window, in pixels of the level.
"""

from __future__ import annotations

from functools import lru_cache

import numpy as np

from stabilize import kernels
from stabilize.core import Float, Float32
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.parameters import LucasKanadeParameters

FULL_WEIGHT_SCALE = 20 / 13  # spacing of the points over the window: larger windows overlap, and share their weight


def combine_levels(points: Float32, measured: Float32, parameters: MotionParameters = PARAMETERS) -> Float32:
    """Return x, y, weight and standard error (k, 4) of the matches of points (k, 2). Lengths are pixels of level 0.

    `measured` (levels, k, 5) holds x, y, the squared ratio, the noise floor in it, and the correlation.
    """
    thresholds = parameters.lucas_kanade
    by_level = _by_level(len(measured), thresholds)
    matches = np.empty((len(points), 4), np.float32)
    if not len(points):
        return matches
    if kernels.USED:
        model = (
            thresholds.correlation_min,
            thresholds.half_weight_ratio_px,
            thresholds.ratio_max_px,
            thresholds.copied_noise_ratio,
            thresholds.still_fraction_max,
            thresholds.moving_px,
            thresholds.moving_spread_min,
        )
        kernels.compiled.combine_levels(points, measured.reshape(-1, 5), by_level, matches, *model)
        return matches
    x, y, ratio2, floor2, correlation = np.nan_to_num(measured, posinf=0, neginf=0).transpose(2, 0, 1)
    error_per_doubt, mixed_error, full_weight, copied_px = by_level.T[..., None]
    place = x + 1j * y
    shift_px, raised2 = np.abs(place - points @ (1, 1j)), thresholds.copied_noise_ratio**2 * floor2
    # An encoder leaves a faint block in place although the scene moves. So a match that stands still is held to a
    # higher noise floor, if little of the frame stands still and the strong corners that move are spread like a scene.
    still, moving = _below(shift_px, copied_px), (raised2[0] < 1) * (1 - _below(shift_px[0], thresholds.moving_px))
    ratio2 = ratio2 + _scene_moves(points, still[len(still) // 2], moving, parameters) * still * raised2
    doubt = np.minimum(ratio2, thresholds.ratio_max_px**2) / thresholds.half_weight_ratio_px**2
    error = np.hypot(error_per_doubt * np.sqrt(doubt) * (1 + doubt), mixed_error)
    is_found = (correlation > thresholds.correlation_min) & (ratio2 < thresholds.ratio_max_px**2)
    weight = full_weight / (1 + doubt**2) * is_found
    best = (weight / error**2).argmax(axis=0), np.arange(len(points))
    # The finer levels hold other frequencies, so those that agree with the best one lower its noise.
    offset, is_finer = place - place[best], np.arange(len(measured))[:, None] <= best[0]
    pull = ((weight > 0) & is_finer) / error / (1 + (np.abs(offset) / (2 * error)) ** 2) ** 2
    found = place[best] + (pull * offset).sum(axis=0) / (pull.sum(axis=0) + 1e-12)
    return np.stack([found.real, found.imag, weight[best], error[best]], axis=1, out=matches)


def _scene_moves(points: Float32, still: Float, moving: Float, parameters: MotionParameters) -> float:
    """Return how clearly the camera moves, 0 to 1, from which points (k, 2) are `still` and strong and `moving`."""
    thresholds = parameters.lucas_kanade
    place = points @ (1, 1j)
    centre = moving @ place / (moving.sum() + 1e-9)
    spread = moving @ np.abs(place - centre) ** 2 / (moving.sum() + 10) / (place.var() + 1)  # a few say little
    return float(
        _below(still.mean() ** 2, thresholds.still_fraction_max**2) * (1 - _below(spread, thresholds.moving_spread_min))
    )


def _below(values: Float, limit: float | Float32) -> Float:
    """Return 1 well below a limit and 0 well above it."""
    return np.asarray(1 / (1 + (values / limit) ** 4))


@lru_cache(maxsize=8)
def _by_level(count: int, model: LucasKanadeParameters) -> Float32:
    """Return the constants (count, 4) of each pyramid level.

    They are the scale of its error, its smallest error, its full weight, and the displacement of a copied block.
    """
    scale = 2.0 ** np.arange(count)
    error_px = model.error_per_ratio * model.half_weight_ratio_px * model.error_per_level ** np.arange(count)
    weight = np.minimum(FULL_WEIGHT_SCALE / scale, 1) ** 2
    return np.stack(
        [error_px, model.mixed_motion_error_px * (scale - 1), weight, model.copied_block_px * scale],
        axis=1,
        dtype=np.float32,
    )
