"""Track a repetitive pattern, such as tiles or a fence, on which coarse pyramid levels jump by whole periods.

Of the shifts that match equally well, the smallest is taken. If another is nearly as small, the motion is unknown.
"""

import numpy as np

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.motion import MIN_INLIERS, RANSAC_PX, Points, lucas_kanade
from stabilize.metrics.robust.series import Signal
from stabilize.metrics.video import Gray

PATCH_PX, SEARCH_PX = 33, 36  # side of a compared patch, and its largest shift
SCALES = 1, 2  # by which both are multiplied, for fine and for coarse patterns
QUADRANTS = (0.25, 0.25), (0.75, 0.75), (0.25, 0.75), (0.75, 0.25)  # their centres, as fractions of the frame
CORRELATION_MIN, CORRELATION_LOSS_MAX = 0.8, 0.1  # of an equally good match: absolute, and against the best one
JUMP_MIN_PX = 3.0  # half of the finest period; frames with only shorter tracks are not searched, which saves time
MATCHES_MIN = 4  # number of equally good matches that make a patch repetitive
AMBIGUOUS_RATIO = 0.8  # length of the smallest shift over that of the next, above which either may be true
DIFFERENCE_RATIO_MAX = 1.2  # of the windows' differences under two motions that fit equally well
DIFFERENCE_FLOOR = 1.0  # grey levels that are added to those differences, which may be zero


def track_unambiguously(prev: Gray, following: Gray, points: Points) -> tuple[Points, Signal]:
    """Return what `lucas_kanade` does, but without jumps of whole periods if a pattern fills the frame."""
    moved, difference = lucas_kanade(prev, following, points)
    may_have_jumped = np.count_nonzero(np.linalg.norm(moved - points, axis=1) > JUMP_MIN_PX) >= MIN_INLIERS
    shifts = pattern_shifts(prev, following) if may_have_jumped else None
    if shifts is None:
        return moved, difference
    (nearest, nearest_difference), (_, rival_difference) = (
        _track_from_shift(prev, following, points, shift) for shift in shifts[:2]
    )
    # Whatever does not repeat, such as dirt, can decide for a motion.
    typical = np.median([difference, nearest_difference, rival_difference], axis=1) + DIFFERENCE_FLOOR
    fits, nearest_fits, rival_fits = typical <= DIFFERENCE_RATIO_MAX * typical.min()
    smallest_px, rival_px = np.linalg.norm(shifts[:2], axis=1)
    if nearest_fits and not (rival_fits and smallest_px > AMBIGUOUS_RATIO * rival_px):
        return nearest, nearest_difference
    return moved, difference if fits and not nearest_fits else np.full(len(points), np.inf)


def pattern_shifts(prev: Gray, following: Gray) -> Signal | None:
    """Return equally good shifts (N, 2), smallest first; None unless all quadrants of the frame are repetitive."""
    for scale in SCALES:
        if all(len(_matching_shifts(prev, following, place, scale)) >= MATCHES_MIN for place in QUADRANTS):
            central = _matching_shifts(prev, following, (0.5, 0.5), scale)
            return central if len(central) >= MATCHES_MIN else _matching_shifts(prev, following, QUADRANTS[0], scale)
    return None


def _matching_shifts(prev: Gray, following: Gray, place: tuple[float, float], scale: int) -> Signal:
    """Return the shifts (N, 2) at which the patch around a place correlates about best, smallest first."""
    centre = round(place[0] * prev.shape[1]), round(place[1] * prev.shape[0])
    # The blur makes the height of a peak independent of its subpixel position.
    patch, region = (
        cv2.GaussianBlur(cv2.resize(cv2.getRectSubPix(gray, (scale * side,) * 2, centre), (side, side)), (5, 5), 0)
        for gray, side in ((prev, PATCH_PX), (following, PATCH_PX + 2 * SEARCH_PX))
    )
    correlation = cv2.matchTemplate(region, patch, cv2.TM_CCOEFF_NORMED)
    is_match = correlation > max(CORRELATION_MIN, correlation.max() - CORRELATION_LOSS_MAX)
    centroids = cv2.connectedComponentsWithStats(is_match.astype(np.uint8))[3][1:]
    shifts = scale * (centroids - SEARCH_PX)
    return np.asarray(shifts[np.argsort(np.linalg.norm(shifts, axis=1))])


def _track_from_shift(prev: Gray, following: Gray, points: Points, shift: Signal) -> tuple[Points, Signal]:
    """Track the central points from a shift (2,), and all from their motion: roll can move outer ones by a period."""
    distance_px = np.linalg.norm(points - np.divide(prev.shape[::-1], 2), axis=1)
    central = points[np.argsort(distance_px)[: 3 * MIN_INLIERS]]
    moved, _ = lucas_kanade(prev, following, central, guesses=central + shift)
    affine, _ = cv2.estimateAffinePartial2D(central, moved, ransacReprojThreshold=RANSAC_PX)
    guesses = points + shift if affine is None else points @ affine[:, :2].T + affine[:, 2]
    return lucas_kanade(prev, following, points, guesses=guesses)
