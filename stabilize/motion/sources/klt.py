"""Pyramidal Lucas-Kanade tracking (Bouguet 2000) with a forward-backward check, started from the global shift.

Lucas-Kanade assumes constant brightness. Where that loses many points, as under flicker or stage light, they are
tracked again on local contrast, which a smooth change of the light leaves alone. Brightness is tried first, because its
low frequencies carry fast motion and rise above the noise of dark frames.
"""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import Float32, UInt8
from stabilize.motion.faint import from_reduced, reduced, to_reduced
from stabilize.motion.sources.contract import MotionSource, PicturePair, PointMatches
from stabilize.motion.sources.picture import COARSE, Picture, prepare

WINDOW_PX = 13
FAINT_WINDOW_PX = 31  # of the reduced image
WIDE_WINDOW_PX = 31  # for blurred images
PYRAMID_LEVELS, WIDE_PYRAMID_LEVELS = 4, 5
ITERATIONS, STEP_MIN_PX = 8, 0.02  # where an iteration ends: the robust fit takes out far more than what is left
CRITERIA = (cv2.TERM_CRITERIA_EPS | cv2.TERM_CRITERIA_COUNT, ITERATIONS, STEP_MIN_PX)
ROUND_TRIP_MAX_PX = 0.5  # forward-backward error (Kalal et al. 2010)
COMMON_SHIFT_MIN_PX = 8.0  # less, and the pyramid finds it by itself
COMMON_SHIFT_MIN_RESPONSE = 0.1  # of phase correlation: no shift stands out below
SAME_GAIN, SAME_LEVELS = (0.97, 1.03), 3.0  # change of contrast and of mean gray level that tracking does not notice
GAIN_LIMITS = (0.4, 2.5)  # of contrast: beyond, the image shows something else
FOUND_MIN = 0.6  # fraction of the points; most real clips have 0.7 to 1, and flicker leaves 0.1 to 0.25
MORE_FOUND_MIN = 1.25  # ratio; without it, a clip with strong vibration had 1.3 times the acceleration
LIGHT_PX = 9  # side of the neighbourhood whose mean is the light, on every level; with 25, flicker bands remain
CORRELATION_MIN = 0.5  # of a match on local contrast: it removes chance matches at cuts, and hardly any real ones
REMAP_ROWS_MAX = 1 << 14  # OpenCV takes fewer than 2^15
Pyramid = list[UInt8]
Tracked = tuple[Float32, NDArray[np.bool_]]  # where points (k, 2) are, and whether each was found (k,)


def klt(pair: PicturePair, found_min: float = FOUND_MIN) -> PointMatches:
    """Track the points of a pair. The weight is 1 where the forward and backward tracks agree, else 0.

    Faint images are tracked at a quarter of their size. Local contrast is tried if less than the fraction `found_min`
    of the points is found.
    """
    if not len(pair.points):
        return PointMatches(pair.points, np.zeros(0, np.float32))
    if pair.prev.faint:
        small = prepare(reduced(pair.prev.gray)), prepare(reduced(pair.next.gray))
        matches = _track_in_any_light(*small, to_reduced(pair.points), FAINT_WINDOW_PX, found_min)
        return PointMatches(from_reduced(matches.points), matches.weight)
    return _track_in_any_light(pair.prev, pair.next, pair.points, WINDOW_PX, found_min)


def follow_wide(pair: PicturePair) -> PointMatches:
    """Track in wide windows and from one pyramid level higher than `klt`: slower, and for what that does not find."""
    if not len(pair.points):
        return PointMatches(pair.points, np.zeros(0, np.float32))
    images = pair.prev.gray, _same_exposure(pair.prev, pair.next)
    first, second = (_pyramid(image, WIDE_PYRAMID_LEVELS, WIDE_WINDOW_PX) for image in images)
    there, found = _track_both_ways(first, second, pair.points, common_shift(pair.prev, pair.next), WIDE_WINDOW_PX)
    return PointMatches(there, found.astype(np.float32))


def _track_in_any_light(
    prev: Picture, next_: Picture, points: Float32, window_px: int, found_min: float
) -> PointMatches:
    shift = common_shift(prev, next_)
    first, second = (_pyramid(image, PYRAMID_LEVELS, window_px) for image in (prev.gray, _same_exposure(prev, next_)))
    there, found = _track_both_ways(first, second, points, shift, window_px)
    if found.mean() < found_min:
        second = _pyramid(next_.gray, PYRAMID_LEVELS, window_px)  # an offset would change its contrast
        first, second = ([_local_contrast(level) for level in pyramid] for pyramid in (first, second))
        again, found_again = _track_both_ways(first, second, points, shift, window_px)
        found_again[found_again] = _are_alike(first[0], second[0], points[found_again], again[found_again])
        if found_again.sum() > MORE_FOUND_MIN * found.sum():  # otherwise blur or occlusion lost them
            there, found = again, found_again
    return PointMatches(there, found.astype(np.float32))


def _local_contrast(gray: UInt8) -> UInt8:
    """Return the Michelson contrast of each pixel against its neighbourhood, around a gray level of 128."""
    level = np.add(gray, 0.5, dtype=np.float32)
    # 128 + 255 (level - light) / (level + light), in fewer passes
    fraction = cv2.divide(level, level + cv2.blur(level, (LIGHT_PX, LIGHT_PX)))
    return np.asarray(cv2.addWeighted(fraction, 510, fraction, 0, -127, dtype=cv2.CV_8U), np.uint8)


def _are_alike(first: UInt8, second: UInt8, points: Float32, there: Float32) -> NDArray[np.bool_]:
    """Return whether the windows around matches (k, 2) correlate, in two images of local contrast."""
    one, other = _windows(first, points) - 128, _windows(second, there) - 128
    product, *powers = (np.einsum("ij,ij->i", a, b) for a, b in ((one, other), (one, one), (other, other)))
    return np.asarray(product > CORRELATION_MIN * np.sqrt(powers[0] * powers[1]))


def _windows(gray: UInt8, points: Float32) -> Float32:
    """Return the pixels (k, WINDOW_PX ** 2) around points (k, 2)."""
    offsets = np.indices((WINDOW_PX, WINDOW_PX), np.float32).reshape(2, 1, -1) - WINDOW_PX // 2
    x, y = points.T.astype(np.float32)[..., None] + offsets
    windows = np.empty(x.shape, np.float32)
    for start in range(0, len(points), REMAP_ROWS_MAX):
        rows = slice(start, start + REMAP_ROWS_MAX)
        windows[rows] = cv2.remap(gray, x[rows], y[rows], cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return windows


def _pyramid(gray: UInt8, levels: int, window_px: int) -> Pyramid:
    """Return the image and its halves, as long as they are larger than a window."""
    pyramid = [gray]
    while len(pyramid) < levels and min(pyramid[-1].shape) > 2 * window_px:
        pyramid.append(np.asarray(cv2.pyrDown(pyramid[-1])))
    return pyramid


def _track_both_ways(first: Pyramid, second: Pyramid, points: Float32, shift: Float32, window_px: int) -> Tracked:
    by_kernel = kernels.takes(first[0], second[0]) and window_px == kernels.compiled.WINDOW
    if by_kernel:
        border = (kernels.compiled.BORDER,) * 4
        first, second = (
            [np.asarray(cv2.copyMakeBorder(level, *border, cv2.BORDER_REFLECT_101), np.uint8) for level in pyramid]
            for pyramid in (first, second)
        )

    def track(source: Pyramid, target: Pyramid, start: Float32, guesses: Float32) -> Tracked:
        there, found = np.ascontiguousarray(guesses / 2 ** len(source), np.float32), np.empty((1, len(start)), np.uint8)
        for level in reversed(range(len(source))):
            there *= 2
            at = np.ascontiguousarray(start / 2**level, np.float32)
            if by_kernel:
                kernels.compiled.refine_matches(source[level], target[level], at, there, found, ITERATIONS, STEP_MIN_PX)
            else:
                there, found = _refine_by_opencv(source[level], target[level], at, there, window_px)
        return there, found.ravel() > 0

    there, found = track(first, second, points, points + shift)
    # The way back does not start at the origin, so a gross error cannot hide behind its own start.
    back, returned = track(second, first, there, there - shift)
    return there, found & returned & (np.hypot(*(back - points).T) < ROUND_TRIP_MAX_PX)


def _refine_by_opencv(
    prev: UInt8, next_: UInt8, points: Float32, guesses: Float32, window_px: int
) -> tuple[Float32, UInt8]:
    window, flags = (window_px, window_px), cv2.OPTFLOW_USE_INITIAL_FLOW
    there, found, _ = cv2.calcOpticalFlowPyrLK(
        prev, next_, points, guesses, winSize=window, maxLevel=0, criteria=CRITERIA, flags=flags
    )
    return np.asarray(there.reshape(-1, 2), np.float32), np.asarray(found, np.uint8)


def common_shift(prev: Picture, next_: Picture) -> Float32:
    """A large common shift in pixels (x, y) by phase correlation; zero where none stands out."""
    window = cv2.createHanningWindow((prev.coarse.shape[1], prev.coarse.shape[0]), cv2.CV_32F)
    (x, y), response = cv2.phaseCorrelate(prev.coarse - prev.mean, next_.coarse - next_.mean, window)
    shift = np.array([x, y], np.float32) * COARSE
    clear = response > COMMON_SHIFT_MIN_RESPONSE and np.hypot(*shift) > COMMON_SHIFT_MIN_PX
    return shift if clear else np.zeros(2, np.float32)


def _same_exposure(prev: Picture, next_: Picture) -> UInt8:
    """The next picture in the brightness of the previous frame: Lucas-Kanade compares gray levels as they stand."""
    gain = prev.deviation / max(next_.deviation, 1e-3)
    if SAME_GAIN[0] < gain < SAME_GAIN[1] and abs(prev.mean - next_.mean) < SAME_LEVELS:
        return next_.gray
    gain = float(np.clip(gain, *GAIN_LIMITS))
    levels = np.clip((np.arange(256) - next_.mean) * gain + prev.mean, 0, 255).astype(np.uint8)
    return np.asarray(cv2.LUT(next_.gray, levels))


def _follow(pairs: Sequence[PicturePair]) -> list[PointMatches]:
    return [klt(pair) for pair in pairs]


KLT = MotionSource(lambda _: _follow)
