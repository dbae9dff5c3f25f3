"""Pyramidal Lucas-Kanade tracking (Bouguet 2000) on local contrast, with an error estimate for each match.

Each pyramid level is the logarithm of the brightness less its local mean, which exposure, flicker and stage light leave
alone. A point is measured on every level, and `tracking.levels` combines the results.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import Float32, UInt8
from stabilize.motion.fitting.models import as_complex
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.levels import combine_levels

Level = NDArray[np.int16]
Pyramid = tuple[Level, ...]
_Tracked = tuple[Float32, Float32, Float32]  # points (k, 2), the contrast (k,) of one gray level there, guesses (k, 2)
WINDOW_PX, BORDER_PX = 13, 20  # as in kernels.h
LIGHT_PX = 9, 9, 9, 9, 31  # side of the neighbourhood whose mean is the light, by level; flicker bands need 9
EDGE_PX = 3, 3, 3, 3, 0  # in which that mean depends on mirrored pixels; on the top level it is nearly global
LOG_SCALE, LOG_OFFSET = 8192, 16  # the offset, in gray levels, limits the gain of the noise in black
LOGARITHM = np.rint(LOG_SCALE * np.log1p(np.arange(256) / LOG_OFFSET)).astype(np.int16)
RETRY_LEVEL = 2  # pyramid level on which a point that has moved far is searched for a second time


def contrast_pyramid(gray: UInt8) -> Pyramid:
    """Return the local contrast of an image and of its halves, each with a border of BORDER_PX."""
    levels = [cv2.LUT(gray, LOGARITHM)]
    while len(levels) < len(LIGHT_PX) and min(levels[-1].shape) > 2 * WINDOW_PX:
        levels.append(cv2.pyrDown(levels[-1]))
    return tuple(_contrast(np.asarray(level, np.int16), side) for level, side in zip(levels, LIGHT_PX, strict=False))


def _contrast(level: Level, side: int) -> Level:
    if kernels.USED and min(level.shape) > BORDER_PX:
        out = np.empty([length + 2 * BORDER_PX for length in level.shape], np.int16)
        kernels.compiled.local_contrast(level, out, side // 2)
        return out
    contrast = level - cv2.blur(level, (side, side))
    return np.asarray(cv2.copyMakeBorder(contrast, *(BORDER_PX,) * 4, cv2.BORDER_REFLECT_101), np.int16)


def track_points(
    first: Pyramid,
    second: Pyramid,
    points: Float32,
    guesses: Float32,
    brightness: Float32,
    *,
    parameters: MotionParameters = PARAMETERS,
) -> tuple[Float32, Float32, Float32]:
    """Find points (k, 2) of one image in another, starting from `guesses` (k, 2).

    `brightness` (k,) is the gray level around each point. Returns the positions (k, 2), their weights (k,) from 0 (not
    found) to 1, and their standard errors (k,) in pixels.
    """
    points, start = np.ascontiguousarray(points, np.float32), np.asarray(guesses, np.float32)
    guesses = start.copy()
    gain = np.asarray(LOG_SCALE / (brightness + LOG_OFFSET), np.float32)
    measured = np.empty((len(first), len(points), 5), np.float32)
    for level in reversed(range(len(first) if len(points) else 0)):
        _measure(first[level], second[level], level, (points, gain, guesses), measured[level], parameters=parameters)
        if level == RETRY_LEVEL:
            _retry(first[level], second[level], (points, gain, guesses), start, measured[level:], parameters=parameters)
    matches = combine_levels(points, measured, parameters)
    found, (x, y, weight, error) = matches[:, :2], matches.T
    height, width = (side - 2 * BORDER_PX for side in first[0].shape)
    return found, weight * ((x >= 0) & (x <= width - 1) & (y >= 0) & (y <= height - 1)), error


def _retry(
    prev: Level, next_: Level, tracked: _Tracked, start: Float32, measured: Float32, *, parameters: MotionParameters
) -> None:
    """Search again from the `start` (k, 2) where coarser levels have led far away, and keep the better results.

    Large windows follow light bands and nearby objects. `measured` holds RETRY_LEVEL and those above it.
    """
    thresholds = parameters.lucas_kanade
    points, gain, guesses = tracked
    far = np.flatnonzero(np.abs(as_complex(guesses - start)) > WINDOW_PX // 2)
    if len(far):
        again, other = start[far], np.empty((len(far), 5), np.float32)
        _measure(prev, next_, RETRY_LEVEL, (points[far], gain[far], again), other, parameters=parameters)
        is_better = other[:, 4] > np.maximum(measured[0, far, 4] + thresholds.retry_gain, thresholds.correlation_min)
        is_better &= other[:, 2] < thresholds.ratio_max_px**2
        measured[0, far[is_better]], guesses[far[is_better]] = other[is_better], again[is_better]
        measured[1:, far[is_better], 4] = 0


def _measure(
    prev: Level, next_: Level, level: int, tracked: _Tracked, out: Float32, *, parameters: MotionParameters
) -> None:
    """Fill `out` (k, 5) for `combine_levels`, and replace the guesses by the results that may guide the next level."""
    thresholds = parameters.lucas_kanade
    (points, gain, guesses), scale = tracked, 2**level
    correlation_min, ratio2_max = thresholds.correlation_min / 2, 2 * thresholds.ratio_max_px**2
    if kernels.USED and max(prev.shape) <= kernels.compiled.SIDE_MAX:
        search = (
            thresholds.iterations_max,
            EDGE_PX[level],
            thresholds.step_min_px * (1 + level),
            scale,
            thresholds.pixel_locking_px,
        )
        limits = thresholds.noise_levels[level], correlation_min, ratio2_max
        kernels.compiled.refine_matches(prev, next_, points, gain[None], guesses, out, *search, *limits)
        return
    images, here, there = (prev.astype(np.float32), next_.astype(np.float32)), points / scale, guesses / scale
    parts = [slice(start, start + 1024) for start in range(0, len(points), 1024)]  # OpenCV's maps have under 2^15 rows
    own, product, other, gradient2 = np.vstack(
        [_refine(*images, here[part], there[part], level, parameters=parameters) for part in parts]
    ).T
    there -= thresholds.pixel_locking_px * (np.sin(2 * np.pi * there) - np.sin(2 * np.pi * here))
    power, gradient2 = np.sqrt(own * other) + 1, np.maximum(gradient2, 1)
    floor2, correlation = (gain * thresholds.noise_levels[level]) ** 2 / gradient2, product / power
    ratio2 = 2 * (power - product) / gradient2 + floor2
    out[:] = np.column_stack([there * scale, ratio2, floor2, correlation])
    np.copyto(guesses, out[:, :2], where=((correlation > correlation_min) & (ratio2 < ratio2_max))[:, None])


def _refine(
    prev: Float32, next_: Float32, points: Float32, there: Float32, level: int, *, parameters: MotionParameters
) -> Float32:
    """Move `there` (k, 2) to the matches on one level.

    Returns the means (k, 4) over each window of the first image squared, of the product of both, of the second squared,
    and of the squared gradient in its weakest direction; zeros for a point that leaves the image.
    """
    thresholds = parameters.lucas_kanade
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
    for _ in range(thresholds.iterations_max):
        other[active] = _windows(next_, there[active], WINDOW_PX)
        step = (to_step[active] @ (own[active] - other[active]).reshape(len(active), -1, 1))[..., 0]
        there[active] += step
        if not len(active := active[np.hypot(*step.T) > thresholds.step_min_px * (1 + level)]):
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
