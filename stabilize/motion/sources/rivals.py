"""Among equally good matches, take the expected one.

On tiles, a fence or a chessboard, a window has *rivals*: other matches that are as good, whole periods away. Phase
correlation picks any of them, and so do the pyramid levels on which the pattern is aliased. So a few points are tracked
again from other starts. If they find rivals, each nearby one is extended to a motion of the whole frame. Anything that
does not repeat, such as dirt or an edge, decides between those motions, and otherwise the expected shift does.

Positions are pixels of the analysed frames. See "Tracking" in docs/internals/method.md.
"""

from collections.abc import Callable, Sequence
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, UInt8
from stabilize.motion.fitting.models import transfer
from stabilize.motion.sources.contract import PicturePair, PointMatches
from stabilize.motion.tracking.corners import CELL_PX
from stabilize.motion.tracking.lucas_kanade import WINDOW_PX

type TrackFrom = Callable[[Float32, Float32, int], tuple[Float32, Float32, Float32]]
"""Tracks points (k, 2) from guesses (k, 2) on so many pyramid levels, and returns what `track_points` does."""

PROBES, PROBE_LEVELS = 16, 4  # number of points that look for rivals, and of the pyramid levels that they use
_GOLDEN_ANGLES = np.pi * (3 - np.sqrt(5)) * np.arange(PROBES)
# The starts of the probes: a spiral in the unit disc, which is densest at its centre.
_SPIRAL = np.column_stack([np.cos(_GOLDEN_ANGLES), np.sin(_GOLDEN_ANGLES)]) * np.linspace(0, 1, PROBES)[:, None]
GROWTH_POINTS = 64  # about so many points are tracked in each step that extends a motion
PERIOD_SAMPLES_MIN = 6  # a pyramid level with fewer pixels per period may be aliased
SHADING_SIGMA_PX = 6  # blur under which frames are compared; at sharp edges, their subpixel position would decide


def resolve_rivals(pair: PicturePair, matches: PointMatches, track: TrackFrom) -> PointMatches:
    """Return the matches, with rivals in their place where those belong to a more probable motion."""
    seed = _point_with_rival(pair, matches, track)
    if seed is None:
        return matches
    shifts = _equally_good_shifts(pair, seed)
    fitted = [_extend_shift(pair, seed, shift, track) for shift in shifts]
    fitted.append(_fit_similarity(pair, pair.points, matches.points, matches.weight))
    motions = [H_next_prev for H_next_prev in fitted if H_next_prev is not None]
    if not motions:
        return matches
    H_next_prev, ambiguity_px = _choose_motion(pair, motions)

    period_px = _length(shifts[1:] - shifts[0]).min(initial=pair.parameters.rivals.search_px)
    levels = 1 + max(int(np.log2(period_px / PERIOD_SAMPLES_MIN)), 0)
    points, weight, error_px = track(pair.points, _predict(H_next_prev, pair.points), levels)
    assert matches.error_px is not None
    is_rival = _is_rival(pair, PointMatches(points, weight, error_px), matches)
    return PointMatches(
        np.where(is_rival[:, None], points, matches.points),
        np.where(is_rival, weight, matches.weight),
        np.where(is_rival, error_px, matches.error_px),
        ambiguity_px=ambiguity_px,
    )


def _is_rival(pair: PicturePair, other: PointMatches, matches: PointMatches) -> NDArray[np.bool_]:
    """Return which of the `other` matches (k,) lie elsewhere than the `matches`, and are about as good or better."""
    assert other.error_px is not None
    assert matches.error_px is not None
    thresholds = pair.parameters.rivals
    error_px = np.maximum(matches.error_px, thresholds.error_floor_px)
    is_as_good = (other.error_px < thresholds.error_ratio_max * error_px) | (matches.weight == 0)
    is_elsewhere = _length(other.points - matches.points) > thresholds.distinct_px
    return np.asarray(is_as_good & is_elsewhere & (other.weight > 0))


def _point_with_rival(pair: PicturePair, matches: PointMatches, track: TrackFrom) -> Float32 | None:
    """Track a few points from starts around their expected positions. If several find a rival, return a central one."""
    assert matches.error_px is not None
    thresholds = pair.parameters.rivals
    precise = np.flatnonzero(matches.weight > thresholds.weight_min)
    if len(precise) < PROBES:
        return None
    probes = precise[(2 * np.arange(PROBES) + 1) * len(precise) // (2 * PROBES)]
    points, found = pair.points.take(probes, axis=0), matches.points.take(probes, axis=0)
    expected = points + np.array(pair.expected_shift, np.float32)
    surprise_px = _length(found - expected)
    if np.count_nonzero(surprise_px > thresholds.distinct_px) < thresholds.probes_min:
        return None
    radius_px = np.minimum(surprise_px / thresholds.ambiguous_ratio, thresholds.search_px)
    starts = (expected + radius_px[:, None] * _SPIRAL).astype(np.float32)
    first = PointMatches(found, matches.weight[probes], matches.error_px[probes])
    second = PointMatches(*track(points, starts, PROBE_LEVELS))
    points = points[_is_rival(pair, second, first) & (second.weight > thresholds.weight_min)]
    return points[_length(points - _centre(pair)).argmin()] if len(points) >= thresholds.probes_min else None


def _equally_good_shifts(pair: PicturePair, point: Float32) -> Float32:
    """Return the shifts (m, 2) at which the patch around a point correlates about best, the most expected first."""
    thresholds, side = pair.parameters.rivals, 2 * WINDOW_PX + 1
    patch = cv2.getRectSubPix(pair.prev.gray, (side, side), point.tolist())
    searched = (side + 2 * thresholds.search_px,) * 2
    region = cv2.getRectSubPix(pair.next.gray, searched, (point + pair.expected_shift).tolist())
    # The blur makes the height of a peak independent of its subpixel position.
    region, patch = (cv2.GaussianBlur(image, (5, 5), 0) for image in (region, patch))
    correlation = cv2.matchTemplate(region, patch, cv2.TM_CCOEFF_NORMED)
    is_peak = correlation == cv2.dilate(correlation, np.ones((5, 5), np.uint8))
    is_high = correlation >= correlation.max() - thresholds.correlation_loss_max
    offsets = np.argwhere(is_peak & is_high)[:, ::-1] - thresholds.search_px
    nearest = np.argsort(_length(offsets), kind="stable")[: thresholds.candidates]
    return np.asarray(offsets[nearest] + pair.expected_shift, np.float32)


def _extend_shift(pair: PicturePair, seed: Float32, shift: Float32, track: TrackFrom) -> Float | None:
    """Return the similarity (3, 3) of the points that move on from a shift (2,) at a seed (2,); None if few do.

    The region grows in steps, because roll can move a distant point by more than a period.
    """
    H_next_prev, fitted = np.eye(3), None
    H_next_prev[:2, 2] = shift
    distance_px = _length(pair.points - seed)
    for radius_px in 3 * CELL_PX, 8 * CELL_PX, np.inf:
        points = pair.points[distance_px < radius_px]
        points = points[:: len(points) // GROWTH_POINTS + 1]
        found, weight, _ = track(points, _predict(H_next_prev, points), 1)
        if (fitted := _fit_similarity(pair, points, found, weight)) is not None:
            H_next_prev = fitted
    return fitted


def _fit_similarity(pair: PicturePair, points: Float32, found: Float32, weight: Float32) -> Float | None:
    """Return the similarity (3, 3) that most precise matches (k, 2) follow; None if there are too few."""
    is_precise = weight > pair.parameters.rivals.weight_min
    if np.count_nonzero(is_precise) < pair.parameters.support_min / 2:
        return None
    affine, _ = cv2.estimateAffinePartial2D(
        points[is_precise], found[is_precise], ransacReprojThreshold=pair.parameters.inlier_px, maxIters=100
    )
    return None if affine is None or not np.isfinite(affine).all() else np.vstack([affine, (0, 0, 1)])


def _choose_motion(pair: PicturePair, motions: Sequence[Float]) -> tuple[Float, float]:
    """Return the most expected of the motions (3, 3) that fit about best, and the RMS error due to that choice."""
    thresholds, centre = pair.parameters.rivals, _centre(pair)
    residual = _shading_residuals(pair, motions)
    fitting = np.flatnonzero(residual <= thresholds.residual_ratio_max * residual.min())
    shifts = np.vstack([transfer(motions[int(index)], centre) - centre for index in fitting])
    surprise_px = _length(shifts - pair.expected_shift)
    best = surprise_px.argmin()
    apart_px = _length(shifts - shifts[best])
    # A rival that is as near to the expected shift is the true motion in half of the cases.
    probability = np.interp(surprise_px[best] / (surprise_px + 1e-9), (thresholds.ambiguous_ratio, 1), (0, 0.5))
    variance = probability * apart_px**2 * (apart_px > thresholds.distinct_px)
    return motions[int(fitting[best])], float(np.sqrt(variance.max()))


def _shading_residuals(pair: PicturePair, motions: Sequence[Float]) -> Float:
    """Return the standard deviation (m,) of the blurred difference between the frames under each motion (3, 3).

    It is in gray levels, includes a noise floor, and is taken where the frames overlap under all motions.
    """
    prev, next_ = _shading(pair.prev.gray), _shading(pair.next.gray)
    differences = []
    for H_next_prev in motions:
        at_half_size, flags = H_next_prev[:2] * (1, 1, 0.5), cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        aligned = cv2.warpAffine(next_, at_half_size, prev.shape[::-1], flags=flags, borderValue=(np.nan,))
        differences.append((aligned - prev)[::2, ::2].ravel())
    stacked = np.array(differences)
    shared = stacked[:, np.isfinite(stacked).all(axis=0)]
    deviation = shared.std(axis=1) if shared.size else np.zeros(len(motions))
    return np.asarray(np.hypot(deviation, pair.parameters.rivals.noise_levels))


def _shading(gray: UInt8) -> Float32:
    """Return a blurred frame at half its size, with NaN where the blur reaches outside the frame."""
    half = cv2.pyrDown(gray.astype(np.float32))
    shading = np.asarray(cv2.GaussianBlur(half, (0, 0), SHADING_SIGMA_PX / 2), np.float32)
    border = 3 * SHADING_SIGMA_PX // 2
    shading[:border] = shading[-border:] = shading[:, :border] = shading[:, -border:] = np.nan
    return shading


def _predict(H_next_prev: Float, points: Float32) -> Float32:
    return transfer(H_next_prev, points.astype(np.float64)).astype(np.float32)


def _centre(pair: PicturePair) -> Float:
    """Return the centre (1, 2) of the frame."""
    return np.asarray((np.array([pair.prev.gray.shape[::-1]]) - 1) / 2)


def _length(vectors: NDArray[Any]) -> Float:
    return np.asarray(np.hypot(vectors[:, 0], vectors[:, 1]))
