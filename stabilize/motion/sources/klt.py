"""The default motion source: the Lucas-Kanade tracker of `motion.tracking`, started from the global shift."""

from collections.abc import Sequence
from functools import lru_cache

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources.contract import MotionSource, PicturePair, PointMatches
from stabilize.motion.sources.picture import COARSE, Picture
from stabilize.motion.sources.rivals import PROBES, TrackFrom, resolve_rivals
from stabilize.motion.tracking.lucas_kanade import contrast_pyramid, track_points

ALIGNED_LEVELS = 3  # between aligned frames, coarser pyramid levels gain nothing
FINE_LEVELS = 2  # enough to correct the error of the global shift


def klt(pair: PicturePair, guesses: Float32 | None = None) -> PointMatches:
    """Track the points of a pair, from `guesses` (k, 2) if their positions are roughly known."""
    first, second = (picture.pyramid or contrast_pyramid(picture.gray) for picture in (pair.prev, pair.next))

    def track(points: Float32, starts: Float32, levels: int) -> tuple[Float32, Float32, Float32]:
        col, row = (points / COARSE).astype(np.intp).T
        brightness = pair.prev.coarse.take(row * pair.prev.coarse.shape[1] + col, mode="clip")
        return track_points(first[:levels], second[:levels], points, starts, brightness, parameters=pair.parameters)

    if pair.is_aligned:
        return PointMatches(*track(pair.points, pair.points if guesses is None else guesses, ALIGNED_LEVELS))
    if guesses is not None:
        return _track_coarse_to_fine(pair, guesses, len(first), track)
    guesses = pair.points + common_shift(pair.prev, pair.next, pair.parameters)
    return resolve_rivals(pair, _track_coarse_to_fine(pair, guesses, len(first), track), track)


def _track_coarse_to_fine(pair: PicturePair, guesses: Float32, levels: int, track: TrackFrom) -> PointMatches:
    """Track on all levels, and again without the coarse ones if a few points show that those have misled the search.

    Fine texture vanishes on the coarse levels, which then follow whatever remains, such as bands of flicker.
    """
    thresholds = pair.parameters.tracking
    points, weight, error_px = track(pair.points, guesses, levels)
    if weight.sum() < thresholds.retry_weight_max * len(points):
        probes = slice(None, None, len(points) // PROBES + 1)
        _, probe_weight, _ = track(pair.points[probes], guesses[probes], FINE_LEVELS)
        if np.mean(probe_weight - weight[probes]) > thresholds.retry_gain_min:
            fine_points, fine_weight, fine_error_px = track(pair.points, guesses, FINE_LEVELS)
            is_better = fine_weight > weight
            points = np.where(is_better[:, None], fine_points, points)
            weight, error_px = np.maximum(fine_weight, weight), np.where(is_better, fine_error_px, error_px)
    return PointMatches(points, weight, error_px)


def common_shift(prev: Picture, next_: Picture, parameters: MotionParameters = PARAMETERS) -> Float32:
    """Return the global shift (x, y) in pixels by phase correlation; zero if none stands out."""
    shift, response = cv2.phaseCorrelate(_taper(prev.coarse - prev.mean), _taper(next_.coarse - next_.mean))
    return np.array(shift, np.float32) * (COARSE if response > parameters.tracking.phase_response_min else 0)


def _taper(image: Float32) -> Float32:
    """Apply a Hann window, and pad with zeros to an even DFT size. With an odd one, OpenCV is off by half a sample."""
    rows, cols = image.shape
    padded = np.zeros([2 * cv2.getOptimalDFTSize((side + 1) // 2) for side in image.shape], np.float32)
    np.multiply(image, _hann_window(rows, cols), out=padded[:rows, :cols])
    return padded


@lru_cache(maxsize=4)
def _hann_window(rows: int, cols: int) -> Float32:
    return np.asarray(cv2.createHanningWindow((cols, rows), cv2.CV_32F), np.float32)


def _follow(pairs: Sequence[PicturePair]) -> list[PointMatches]:
    return [klt(pair) for pair in pairs]


KLT = MotionSource(lambda _: _follow)
