"""Motion between two gray frames: Lucas-Kanade tracks and a robust homography."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.series import Signal
from stabilize.metrics.video import Gray

type Points = NDArray[np.float32]  # (N, 2) px
type Matrix = NDArray[np.float64]  # (3, 3)
type Mask = NDArray[np.bool_]
type Complex = NDArray[np.complex128]
TO_COMPLEX: Complex = np.array([1, 1j])

# OpenCV is fastest with a width of a multiple of 8 px or just above it. An even window drifts more, so it only checks.
LK_WINDOW_PX, BACK_PX, NEAR_WINDOW_PX = (17, 13), (16, 12), (9, 9)
LK_CRITERIA = (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 12, 0.02)
LK_PYRAMID_LEVELS = 3  # motion up to 60 px per frame at a long side of 640 px
FORWARD_BACKWARD_MAX_PX = 0.5
RANSAC_PX, RANSAC_ITERATIONS = 1.5, 300
MIN_INLIERS = 12
MIN_INLIER_SHARE = 0.3
CUT_WIDTH_PX = 96  # size at which two frames are compared for a cut: blur and shake hardly show there
CUT_SEARCH_SHARE = 0.15  # of width and height, how far the picture may have moved
CUT_LIKENESS_MAX = 0.5  # normalised correlation; between scenes at most .4, within one seldom below .6


@dataclass(frozen=True)
class PairMotion:
    """Motion of one frame pair."""

    H_next_prev: Matrix
    """Homography, (3, 3) px."""
    prev: Points
    """Tracked points in the first frame."""
    following: Points
    """The same points in the second frame."""
    inlier: Mask
    """Which tracks agree with the homography."""


def lucas_kanade(
    prev: Gray, following: Gray, points: Points, near: bool = False, *, guesses: Signal | None = None
) -> tuple[Points, Signal]:
    """Track points (N, 2) of `prev` into `following`. `near`: the frames are aligned, so fine levels suffice.

    With `guesses` (N, 2) of their new positions, only the finest level is used.
    Returns their new positions, and the mean differences between their windows in grey levels: infinite if lost.
    """
    if not len(points):
        return points, np.empty(0)
    window, levels = (NEAR_WINDOW_PX, 1) if near else (LK_WINDOW_PX, LK_PYRAMID_LEVELS)
    start, flags = None, 0
    if guesses is not None:
        start, flags, levels = guesses.astype(np.float32), cv2.OPTFLOW_USE_INITIAL_FLOW, 0
    moved, status, difference = cv2.calcOpticalFlowPyrLK(
        prev, following, points, start, winSize=window, maxLevel=levels, criteria=LK_CRITERIA, flags=flags
    )
    is_found = (status.ravel() == 1) & ((moved >= 0) & (moved < following.shape[::-1])).all(axis=1)
    return moved, np.where(is_found, difference.ravel(), np.inf).astype(float)


def forward_backward_px(prev: Gray, following: Gray, start: Points, end: Points) -> Signal:
    """Return how far from its start each track arrives if it is tracked back; infinite if it is lost."""
    if not len(start):
        return np.empty(0)
    # Starting at the expected point, the finest level suffices to detect a wrong track.
    options = {"winSize": BACK_PX, "maxLevel": 0, "criteria": LK_CRITERIA}
    flags = cv2.OPTFLOW_USE_INITIAL_FLOW | cv2.OPTFLOW_LK_GET_MIN_EIGENVALS  # the latter skips the windows' difference
    back, status, _ = cv2.calcOpticalFlowPyrLK(following, prev, end, start.copy(), flags=flags, **options)
    return np.asarray(np.where(status.ravel() == 1, np.linalg.norm(back - start, axis=1), np.inf), float)


def track(prev: Gray, following: Gray, points: Points, near: bool = False) -> tuple[Points, Points]:
    """Return the points that are found in both frames, (N, 2) each. Unless `near`, they must also track back."""
    moved, difference = lucas_kanade(prev, following, points, near)
    is_found = np.isfinite(difference)
    if not near:
        is_found &= forward_backward_px(prev, following, points, moved) < FORWARD_BACKWARD_MAX_PX
    return points[is_found], moved[is_found]


def fit(prev: Points, following: Points) -> PairMotion | None:
    """Fit the homography that most tracks agree with within 1.5 px (RANSAC); None if too few do."""
    if len(prev) < MIN_INLIERS:
        return None
    H, mask = cv2.findHomography(prev, following, cv2.USAC_FAST, RANSAC_PX, maxIters=RANSAC_ITERATIONS)
    if H is None or not np.isfinite(H).all():
        return None
    inlier = mask.ravel().astype(bool)
    if inlier.sum() < MIN_INLIERS or inlier.mean() < MIN_INLIER_SHARE or abs(np.linalg.det(H[:2, :2])) < 1e-3:
        return None
    return PairMotion(np.asarray(H, np.float64), prev, following, inlier)


def is_cut(prev: Gray, following: Gray) -> bool:
    """Return whether two frames show different scenes.

    They do if the middle of the first is like no part of the second near the same place.
    """
    h, w = prev.shape
    size = (CUT_WIDTH_PX, max(8, round(CUT_WIDTH_PX * h / w)))
    first, second = (cv2.resize(gray, size, interpolation=cv2.INTER_AREA) for gray in (prev, following))
    x, y = (int(CUT_SEARCH_SHARE * side) for side in size)
    middle = first[y : size[1] - y, x : size[0] - x]
    return float(cv2.matchTemplate(second, middle, cv2.TM_CCOEFF_NORMED).max()) < CUT_LIKENESS_MAX


def between(prev: Gray, following: Gray, points: Points, near: bool = False) -> PairMotion | None:
    """Return the motion of `points` from one frame to the next; None if it could not be estimated."""
    return fit(*track(prev, following, points, near))


def similarity(motion: PairMotion, size: tuple[int, int]) -> NDArray[np.float64]:
    """Return (dx, dy, roll, log scale): px at the frame's centre, radians, natural log. Least squares over inliers.

    A camera path needs these four parameters only; they have a fraction of the noise of a homography.
    """
    centre = (np.array(size) - 1) / 2
    start, end = ((points[motion.inlier] - centre) @ TO_COMPLEX for points in (motion.prev, motion.following))
    lever = start - start.mean()
    scaled_rotation = 1 + np.vdot(lever, end - start) / (np.vdot(lever, lever).real + 1e-9)  # scale * exp(i roll)
    shift = end.mean() - scaled_rotation * start.mean()
    return np.array([shift.real, shift.imag, np.angle(scaled_rotation), np.log(abs(scaled_rotation))])
