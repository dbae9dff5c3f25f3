"""Pyramidal Lucas-Kanade tracking (Bouguet 2000) on local contrast, with an error estimate for each match.

Each pyramid level is the logarithm of the brightness minus its local mean, which changes little with exposure, flicker
and stage lighting. Level 0 is the finest. A point is measured on every level, and `tracking.levels` combines the
results. The *ratio* of a window is its RMS residual divided by its weakest gradient.

Skipping the coarse levels of precise matches saves little, and makes the motion of dark footage less precise.
See "Tracking" in docs/internals/method.md.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import Float32, UInt8
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.levels import combine_levels
from stabilize.motion.tracking.parameters import LucasKanadeParameters

type Level = NDArray[np.int16]
type Pyramid = tuple[Level, ...]
# The points (k, 2) in the first image, the gain (k,) from gray levels to contrast at each, and the current guesses
# (k, 2) of their positions in the second image. Positions are pixels of level 0.
type _Tracked = tuple[Float32, Float32, Float32]
WINDOW_PX, BORDER_PX = 13, 20  # side of a tracking window, and padding around each level; both must match kernels.h
# Side of the box filter that estimates the illumination on each level. It must be small to remove bands of flicker.
LIGHT_PX = 9, 9, 9, 9, 31
_LIGHT_RADII = np.array(LIGHT_PX, np.intc) // 2
# Width of the strip that is ignored along the edges of each level, because that filter reads mirrored pixels there.
# The coarsest level needs none, as its filter covers nearly the whole image.
EDGE_PX = 3, 3, 3, 3, 0
# The scale makes the logarithm a 16-bit integer. The offset, in gray levels, limits the gain on noise in dark areas.
LOG_SCALE, LOG_OFFSET = 8192, 16
LOGARITHM = np.rint(LOG_SCALE * np.log1p(np.arange(256) / LOG_OFFSET)).astype(np.int16)
# The damping shortens the steps in a plain window. It equals a gradient of 4 units of contrast at every pixel.
DAMPING = (4 * WINDOW_PX) ** 2
SWING_PX = 0.01  # two steps that cancel to within this distance oscillate about the match, which lies halfway


def contrast_pyramid(gray: UInt8) -> Pyramid:
    """Return the local contrast of an image at successively halved sizes, each padded by BORDER_PX."""
    shapes = [gray.shape]
    while len(shapes) < len(LIGHT_PX) and min(shapes[-1]) > 2 * WINDOW_PX:
        shapes.append(tuple((side + 1) // 2 for side in shapes[-1]))
    if kernels.takes(gray) and len(gray) > 1:
        padded = tuple(np.empty((rows + 2 * BORDER_PX, cols + 2 * BORDER_PX), np.int16) for rows, cols in shapes)
        kernels.compiled.contrast_pyramid(gray, LOGARITHM, _LIGHT_RADII, *padded)
        return padded
    levels = [cv2.LUT(gray, LOGARITHM)]
    for _ in shapes[1:]:
        levels.append(cv2.pyrDown(levels[-1]))
    return tuple(_contrast(np.asarray(level, np.int16), side) for level, side in zip(levels, LIGHT_PX, strict=False))


def _contrast(level: Level, side: int) -> Level:
    """Subtract the mean over `side` x `side` pixels from a logarithmic image, and add a mirrored border."""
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
    points, guesses = np.ascontiguousarray(points, np.float32), np.array(guesses, np.float32, order="C")
    gain = np.asarray(LOG_SCALE / (brightness + LOG_OFFSET), np.float32)
    measured = np.empty((len(first), len(points), 5), np.float32)
    thresholds = parameters.lucas_kanade
    if kernels.USED and max(first[0].shape) <= kernels.compiled.SIDE_MAX:  # `_measure` on all levels, compiled
        by_level = np.array(list(zip(EDGE_PX, thresholds.noise_levels, strict=False)), np.float32)
        search = (
            thresholds.iterations_max,
            thresholds.step_min_px,
            SWING_PX,
            DAMPING,
            thresholds.pixel_locking_px,
            *_guess_limits(thresholds),
        )
        kernels.compiled.measure_levels(
            points, gain, by_level, guesses, measured.reshape(-1, 5), search, *first, *second
        )
    elif len(points):
        for level in reversed(range(len(first))):
            measured[level] = _measure(first[level], second[level], level, (points, gain, guesses), thresholds)
    matches = combine_levels(points, measured, parameters)
    found, (x, y, weight, error) = np.ascontiguousarray(matches[:, :2]), matches.T
    height, width = (side - 2 * BORDER_PX for side in first[0].shape)
    return found, weight * ((x >= 0) & (x <= width - 1) & (y >= 0) & (y <= height - 1)), error


def _guess_limits(thresholds: LucasKanadeParameters) -> tuple[float, float]:
    """Return the smallest correlation and the largest squared ratio of a result that serves as the next level's guess.

    They are looser than those of a final match.
    """
    return thresholds.correlation_min / 2, 2 * thresholds.ratio_max_px**2


def _measure(prev: Level, next_: Level, level: int, tracked: _Tracked, thresholds: LucasKanadeParameters) -> Float32:
    """Track the points on one level, and return its (k, 5) for `combine_levels`. Good results replace the guesses."""
    (points, gain, guesses), scale = tracked, 2**level
    correlation_min, squared_ratio_max = _guess_limits(thresholds)
    images = prev.astype(np.float32), next_.astype(np.float32)
    prev_xy, next_xy = points / scale, guesses / scale
    parts = [slice(start, start + 1024) for start in range(0, len(points), 1024)]  # OpenCV's maps have under 2^15 rows
    prev_energy, product, next_energy, squared_gradient = np.vstack(
        [_refine(*images, prev_xy[part], next_xy[part], level, thresholds=thresholds) for part in parts]
    ).T
    # Remove pixel locking: the bias of bilinear interpolation, which is periodic in the subpixel position.
    next_xy -= thresholds.pixel_locking_px * (np.sin(2 * np.pi * next_xy) - np.sin(2 * np.pi * prev_xy))
    energy = np.sqrt(prev_energy * next_energy) + 1
    squared_gradient = np.maximum(squared_gradient, 1)
    squared_floor = (gain * thresholds.noise_levels[level]) ** 2 / squared_gradient
    correlation = product / energy
    squared_ratio = 2 * (energy - product) / squared_gradient + squared_floor
    measured = np.column_stack([next_xy * scale, squared_ratio, squared_floor, correlation])
    is_good_guess = (correlation > correlation_min) & (squared_ratio < squared_ratio_max)
    np.copyto(guesses, measured[:, :2], where=is_good_guess[:, None])
    return measured


def _refine(
    prev: Float32, next_: Float32, points: Float32, next_xy: Float32, level: int, *, thresholds: LucasKanadeParameters
) -> Float32:
    """Run the Lucas-Kanade iterations on one level, updating the guesses `next_xy` (k, 2), in its pixels, in place.

    Returns the means (k, 4) over each window of the first image squared, of the product of both, of the second squared,
    and of the squared gradient in its weakest direction; zeros for a point that leaves the image.
    """
    size = np.array(prev.shape[::-1]) - 2 * BORDER_PX
    padded = _windows(prev, points, WINDOW_PX + 2)
    template = padded[:, 1:-1, 1:-1]
    # A pixel of a window counts only if it lies more than EDGE_PX inside both images.
    inset_x, inset_y = (
        np.minimum(np.minimum(start, end) + 1, side - np.maximum(start, end)) - EDGE_PX[level]
        for start, end, side in zip(
            _coordinates(points, WINDOW_PX), _coordinates(next_xy, WINDOW_PX), size, strict=True
        )
    )
    inside = (inset_x.clip(0, 1) * inset_y.clip(0, 1)).astype(np.float32)
    scharr = (cv2.Scharr(padded.reshape(-1, WINDOW_PX + 2), -1, axis, 1 - axis, scale=1 / 32) for axis in (1, 0))
    masked = (derivative.reshape(padded.shape)[:, 1:-1, 1:-1] * inside for derivative in scharr)
    gradient = np.stack([derivative.reshape(len(template), -1) for derivative in masked], 1)
    structure_tensor = gradient @ gradient.transpose(0, 2, 1)
    pseudo_inverse = np.linalg.inv(structure_tensor + DAMPING * np.eye(2, dtype=np.float32)) @ gradient

    warped, active, last_step = np.zeros_like(template), np.arange(len(template)), np.zeros_like(next_xy)
    for _ in range(thresholds.iterations_max):
        warped[active] = _windows(next_, next_xy[active], WINDOW_PX)
        step = (pseudo_inverse[active] @ (template[active] - warped[active]).reshape(len(active), -1, 1))[..., 0]
        is_long = np.hypot(*step.T) > thresholds.step_min_px * (1 + level)
        swings = is_long & (np.abs(step + last_step[active]) < SWING_PX).all(axis=1)
        next_xy[active] += np.where(swings[:, None], step / 2, step)
        last_step[active] = step
        if not len(active := active[is_long & ~swings]):
            break
    template, warped = template * inside, warped * inside
    sums = [np.einsum("kij,kij->k", a, b) for a, b in ((template, template), (template, warped), (warped, warped))]
    overlaps_image = np.abs(np.hstack([points, next_xy]) - np.tile(size / 2, 2)) < np.tile(size + WINDOW_PX, 2) / 2
    moments = np.column_stack([*sums, np.linalg.eigvalsh(structure_tensor)[:, 0]]) / WINDOW_PX**2
    return np.asarray(moments * overlaps_image.all(axis=1, keepdims=True), np.float32)


def _coordinates(points: Float32, side: int) -> tuple[Float32, Float32]:
    """Return x (k, 1, side) and y (k, side, 1) of the pixels around points (k, 2)."""
    offsets = np.arange(side, dtype=np.float32) - side // 2
    return points[:, None, :1] + offsets, points[:, 1:, None] + offsets[:, None]


def _windows(level: Float32, points: Float32, side: int) -> Float32:
    """Sample the windows (k, side, side) around points (k, 2) bilinearly from a padded level."""
    x, y = (np.broadcast_to(axis + BORDER_PX, (len(points), side, side)) for axis in _coordinates(points, side))
    windows = cv2.remap(level, x.reshape(-1, side), y.reshape(-1, side), cv2.INTER_LINEAR)
    return np.asarray(windows, np.float32).reshape(-1, side, side)
