"""Combine the measurements of a point on all pyramid levels into one match, with a weight and a standard error.

The most informative level gives the match. So a corner gets a precise one, and a point in noise, blur or a plain area
gets a coarse one with a larger error and a smaller weight.

The error model was fitted on real clips with added noise, blur and compression. Its variable is the *ratio* of the
residual to the weakest gradient of a window, in pixels of the level.
"""

from __future__ import annotations

from functools import cache

import numpy as np

from stabilize import kernels
from stabilize.core import Float, Float32

CORRELATION_MIN = 0.5  # of a match
ERROR_PER_RATIO, ERROR_PER_LEVEL = 0.1, 1.5
MIXED_ERROR_PX = 0.035  # of a level: a larger window holds more than one motion
RATIO_DOUBTFUL_PX, RATIO_MAX_PX = 1.5, 3.0
FULL_WEIGHT_SCALE = 20 / 13  # spacing of the points over the window: larger windows overlap, and share their weight
# An encoder leaves a faint block in place although the scene moves. So a match that stands still is held to a higher
# noise floor, if little of the frame stands still and the strong corners that move are spread like a scene.
COPIED_PX, COPIED_NOISE = 0.12, 3.0
STILL_MAX = 0.33  # fraction of the points, on the middle level
MOVING_PX, SPREAD_MIN = 2.0, 0.3  # of such a corner; variance of their positions over that of all points


def combine_levels(points: Float32, measured: Float32) -> Float32:
    """Return x, y, weight and standard error (k, 4) of the matches of points (k, 2). Lengths are pixels of level 0.

    `measured` (levels, k, 5) holds x, y, the squared ratio, the noise floor in it, and the correlation.
    """
    by_level, matches = _by_level(len(measured)), np.empty((len(points), 4), np.float32)
    if not len(points):
        return matches
    if kernels.USED:
        model = CORRELATION_MIN, RATIO_DOUBTFUL_PX, RATIO_MAX_PX, COPIED_NOISE, STILL_MAX, MOVING_PX, SPREAD_MIN
        kernels.compiled.combine_levels(points, measured.reshape(-1, 5), by_level, matches, *model)
        return matches
    x, y, ratio2, floor2, correlation = np.nan_to_num(measured, posinf=0, neginf=0).transpose(2, 0, 1)
    error_per_doubt, mixed_error, full_weight, copied_px = by_level.T[..., None]
    place = x + 1j * y
    shift_px, raised2 = np.abs(place - points @ (1, 1j)), COPIED_NOISE**2 * floor2
    still, moving = _below(shift_px, copied_px), (raised2[0] < 1) * (1 - _below(shift_px[0], MOVING_PX))
    ratio2 = ratio2 + _scene_moves(points, still[len(still) // 2], moving) * still * raised2
    doubt = np.minimum(ratio2, RATIO_MAX_PX**2) / RATIO_DOUBTFUL_PX**2
    error = np.hypot(error_per_doubt * np.sqrt(doubt) * (1 + doubt), mixed_error)
    weight = full_weight / (1 + doubt**2) * ((correlation > CORRELATION_MIN) & (ratio2 < RATIO_MAX_PX**2))
    best = (weight / error**2).argmax(axis=0), np.arange(len(points))
    # The finer levels hold other frequencies, so those that agree with the best one lower its noise.
    offset, is_finer = place - place[best], np.arange(len(measured))[:, None] <= best[0]
    pull = ((weight > 0) & is_finer) / error / (1 + (np.abs(offset) / (2 * error)) ** 2) ** 2
    found = place[best] + (pull * offset).sum(axis=0) / (pull.sum(axis=0) + 1e-12)
    return np.stack([found.real, found.imag, weight[best], error[best]], axis=1, out=matches)


def _scene_moves(points: Float32, still: Float, moving: Float) -> float:
    """Return how clearly the camera moves, 0 to 1, from which points (k, 2) are `still` and strong and `moving`."""
    place = points @ (1, 1j)
    centre = moving @ place / (moving.sum() + 1e-9)
    spread = moving @ np.abs(place - centre) ** 2 / (moving.sum() + 10) / (place.var() + 1)  # a few say little
    return float(_below(still.mean() ** 2, STILL_MAX**2) * (1 - _below(spread, SPREAD_MIN)))


def _below(values: Float, limit: float | Float32) -> Float:
    """Return 1 well below a limit and 0 well above it."""
    return np.asarray(1 / (1 + (values / limit) ** 4))


@cache
def _by_level(count: int) -> Float32:
    """Return for each level (count, 4): the error of a doubtful ratio, the least error, the weight, and COPIED_PX."""
    scale = 2.0 ** np.arange(count)
    error_px = ERROR_PER_RATIO * RATIO_DOUBTFUL_PX * ERROR_PER_LEVEL ** np.arange(count)
    weight = np.minimum(FULL_WEIGHT_SCALE / scale, 1) ** 2
    return np.stack([error_px, MIXED_ERROR_PX * (scale - 1), weight, COPIED_PX * scale], axis=1, dtype=np.float32)
