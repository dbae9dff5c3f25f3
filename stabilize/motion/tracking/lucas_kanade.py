"""Pyramidal Lucas-Kanade tracking (Bouguet 2000) on local contrast, with an error estimate for each match.

Each pyramid level is the logarithm of the brightness less its local mean, which exposure, flicker and stage light leave
alone. A point is measured on every level, and the most informative level gives its match. So a corner gets a precise
one, and a point in noise, blur or a plain area gets a coarse one with a larger error and a smaller weight.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import Float32, UInt8

Level = NDArray[np.int16]
Pyramid = tuple[Level, ...]
WINDOW_PX, BORDER_PX = 13, 20  # as in kernels.h
LIGHT_PX = 9, 9, 9, 9, 31  # side of the neighbourhood whose mean is the light, by level; flicker bands need 9
EDGE_PX = 3, 3, 3, 3, 0  # in which that mean depends on mirrored pixels; on the top level it is nearly global
LOG_SCALE, LOG_OFFSET = 8192, 16  # the offset, in gray levels, limits the gain of the noise in black
LOGARITHM = np.rint(LOG_SCALE * np.log1p(np.arange(256) / LOG_OFFSET)).astype(np.int16)
ITERATIONS, STEP_MIN_PX = 8, 0.01
LOCKING_PX = 0.02  # by which bilinear interpolation draws a match to the middle between two pixels, at most
CORRELATION_MIN = 0.5  # of a match; with half of it, a level still guides the next one
# The error model, fitted on real clips with added noise, blur and compression. Its variable is the ratio of the
# residual to the weakest gradient of a window, in pixels of the level.
NOISE_LEVELS = 0.8, 0.55, 0.35, 0.2, 0.1  # least residual: an encoder copies fainter detail, which then stands still
COPIED_PX, COPIED_NOISE = 0.12, 3.0  # a match that moves less, on its level, has so many times that residual
WITNESSES = 25  # strong corners that stand still, from which the faint ones are believed
ERROR_PER_RATIO, ERROR_PER_LEVEL = 0.1, 1.5
MIXED_ERROR_PX = 0.03  # of a level: a larger window holds more than one motion
RATIO_DOUBTFUL_PX, RATIO_MAX_PX = 1.5, 3.0
FULL_WEIGHT_PX = 20  # the spacing of the points; larger windows overlap, so their matches share their weight


def contrast_pyramid(gray: UInt8) -> Pyramid:
    """Return the local contrast of an image and of its halves, each with a border of BORDER_PX."""
    levels = [cv2.LUT(gray, LOGARITHM)]
    while len(levels) < len(LIGHT_PX) and min(levels[-1].shape) > 2 * WINDOW_PX:
        levels.append(cv2.pyrDown(levels[-1]))
    for level, side in zip(levels, LIGHT_PX, strict=False):
        np.subtract(level, cv2.blur(level, (side, side)), out=level)
    bordered = (cv2.copyMakeBorder(level, *(BORDER_PX,) * 4, cv2.BORDER_REFLECT_101) for level in levels)
    return tuple(np.asarray(level, np.int16) for level in bordered)


def track_points(
    first: Pyramid, second: Pyramid, points: Float32, guesses: Float32, brightness: Float32
) -> tuple[Float32, Float32, Float32]:
    """Find points (k, 2) of one image in another, starting from `guesses` (k, 2).

    `brightness` (k,) is the gray level around each point. Returns the positions (k, 2), their weights (k,) from 0 (not
    found) to 1, and their standard errors (k,) in pixels.
    """
    count = len(points)
    places = np.empty((len(first), count, 2), np.float32)
    ratio2, floor2, correlation = np.empty((3, len(first), count), np.float32)
    points, guesses = np.asarray(points, np.float32), np.array(guesses, np.float32)
    gain2 = (LOG_SCALE / (brightness + LOG_OFFSET)) ** 2
    for level in reversed(range(len(first))):
        scale, here, there = 2**level, points / 2**level, places[level]
        np.divide(guesses, scale, out=there)
        own, product, other, gradient2 = _refine(first[level], second[level], here, there, level).T
        there -= LOCKING_PX * (np.sin(2 * np.pi * there) - np.sin(2 * np.pi * here))
        there *= scale
        power = np.sqrt(own * other) + 1
        correlation[level] = product / power
        gradient2 = np.maximum(gradient2, 1)
        floor2[level] = gain2 * NOISE_LEVELS[level] ** 2 / gradient2
        ratio2[level] = 2 * (power - product) / gradient2 + floor2[level]
        guides = (correlation[level] > CORRELATION_MIN / 2) & (ratio2[level] < 2 * RATIO_MAX_PX**2)
        np.copyto(guesses, there, where=guides[:, None])
    levels = np.arange(len(first), dtype=np.float32)[:, None]
    shift = (places - points).view(np.complex64)[..., 0]
    ratio2 += _copied(np.abs(shift) / 2**levels, floor2)
    doubt = np.minimum(ratio2, RATIO_MAX_PX**2) / RATIO_DOUBTFUL_PX**2
    error = ERROR_PER_RATIO * RATIO_DOUBTFUL_PX * ERROR_PER_LEVEL**levels * np.sqrt(doubt) * (1 + doubt)
    error = np.hypot(error, MIXED_ERROR_PX * (2**levels - 1))
    weight = np.minimum((FULL_WEIGHT_PX / WINDOW_PX / 2**levels) ** 2, 1) / (1 + doubt**2)
    weight *= (correlation > CORRELATION_MIN) & (ratio2 < RATIO_MAX_PX**2)
    best = (weight / error**2).argmax(axis=0), np.arange(count)
    # The finer levels hold other frequencies, so those that agree with the best one lower its noise.
    offset = places.view(np.complex64)[..., 0] - places[best].view(np.complex64)[:, 0]
    pull = ((weight > 0) & (levels <= best[0])) / error / (1 + (np.abs(offset) / (2 * error)) ** 2) ** 2 + 1e-12
    found = places[best] + ((pull * offset).sum(axis=0) / pull.sum(axis=0))[:, None].view(np.float32)
    height, width = np.array(first[0].shape) - 2 * BORDER_PX
    inside = (found[:, 0] >= 0) & (found[:, 0] <= width - 1) & (found[:, 1] >= 0) & (found[:, 1] <= height - 1)
    return found, weight[best] * inside, error[best]


def _copied(shift_px: Float32, floor2: Float32) -> Float32:
    """Return what adds to the squared ratios (levels, k) of matches that may stand still only because of the encoder.

    It leaves a faint block in place although the scene moves. Strong corners that stand still too speak against that.
    """
    still, raised2 = 1 / (1 + (shift_px / COPIED_PX) ** 4), COPIED_NOISE**2 * floor2
    witnesses = float(still[0] @ (raised2[0] < 1))
    return np.asarray(still * raised2 / (1 + (witnesses / WITNESSES) ** 4), np.float32)


def _refine(prev: Level, next_: Level, points: Float32, there: Float32, level: int) -> Float32:
    """Move `there` (k, 2) to the matches on one level, and return the moments (k, 4) of `kernels.refine_matches`."""
    moments = np.zeros((len(points), 4), np.float32)
    if not len(points):
        return moments
    if kernels.USED and max(prev.shape) <= kernels.compiled.SIDE_MAX:
        limits = ITERATIONS, STEP_MIN_PX * (1 + level), EDGE_PX[level]
        kernels.compiled.refine_matches(prev, next_, np.ascontiguousarray(points), there, moments, *limits)
        return moments
    images = prev.astype(np.float32), next_.astype(np.float32)
    for start in range(0, len(points), 1024):  # OpenCV's maps have fewer than 2^15 rows
        part = slice(start, start + 1024)
        moments[part] = _refine_by_numpy(*images, points[part], there[part], level)
    return moments


def _refine_by_numpy(prev: Float32, next_: Float32, points: Float32, there: Float32, level: int) -> Float32:
    size = np.array(prev.shape[::-1]) - 2 * BORDER_PX
    wide = _windows(prev, points, WINDOW_PX + 2)
    across, down = (
        np.minimum(np.minimum(one, other) + 1, side - np.maximum(one, other)) - EDGE_PX[level]
        for one, other, side in zip(_coordinates(points, WINDOW_PX), _coordinates(there, WINDOW_PX), size, strict=True)
    )
    inside, own = (across.clip(0, 1) * down.clip(0, 1)).astype(np.float32), wide[:, 1:-1, 1:-1]
    scharr = (cv2.Scharr(wide.reshape(-1, WINDOW_PX + 2), -1, axis, 1 - axis, scale=1 / 32) for axis in (1, 0))
    gradient = np.stack([(one.reshape(wide.shape)[:, 1:-1, 1:-1] * inside).reshape(len(own), -1) for one in scharr], 1)
    tensor = gradient @ gradient.transpose(0, 2, 1)
    to_step = np.linalg.inv(tensor + (4 * WINDOW_PX) ** 2 * np.eye(2, dtype=np.float32)) @ gradient
    other, active = np.zeros_like(own), np.arange(len(own))
    for _ in range(ITERATIONS):
        other[active] = _windows(next_, there[active], WINDOW_PX)
        step = (to_step[active] @ (own[active] - other[active]).reshape(len(active), -1, 1))[..., 0]
        there[active] += step
        if not len(active := active[np.hypot(*step.T) > STEP_MIN_PX * (1 + level)]):
            break
    own, other = own * inside, other * inside
    sums = [np.einsum("kij,kij->k", a, b) for a, b in ((own, own), (own, other), (other, other))]
    touches = np.abs(np.hstack([points, there]) - np.tile(size / 2, 2)) < np.tile(size + WINDOW_PX, 2) / 2
    moments = np.column_stack([*sums, np.linalg.eigvalsh(tensor)[:, 0]]) / WINDOW_PX**2
    return np.asarray(moments * touches.all(axis=1, keepdims=True), np.float32)


def _coordinates(points: Float32, side: int) -> tuple[Float32, Float32]:
    """Return x (k, 1, side) and y (k, side, 1) of the pixels around points (k, 2)."""
    offsets = np.arange(side, dtype=np.float32) - side // 2
    return points[:, None, :1] + offsets, points[:, 1:, None] + offsets[:, None]


def _windows(level: Float32, points: Float32, side: int) -> Float32:
    x, y = (np.broadcast_to(axis + BORDER_PX, (len(points), side, side)) for axis in _coordinates(points, side))
    windows = cv2.remap(level, x.reshape(-1, side), y.reshape(-1, side), cv2.INTER_LINEAR)
    return np.asarray(windows, np.float32).reshape(-1, side, side)
