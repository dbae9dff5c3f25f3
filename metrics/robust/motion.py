"""Motion between two gray frames: Lucas-Kanade tracks with forward-backward check, robust homography."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.video import Gray

Points = NDArray[np.float32]  # (N, 2) px
Matrix = NDArray[np.float64]  # (3, 3)
Mask = NDArray[np.bool_]
Complex = NDArray[np.complex128]
TO_COMPLEX: Complex = np.array([1, 1j])

MAX_CORNERS = 250
MIN_CORNER_DISTANCE_PX = 12.0
LK_WINDOW_PX = (15, 15)
BACK_PX = (16, 16)  # window of the way back, which only checks: OpenCV is nearly twice as fast with it, but drifts more
LK_PYRAMID_LEVELS = 3  # motion up to 60 px per frame at a long side of 640 px
FORWARD_BACKWARD_MAX_PX = 0.5
RANSAC_PX = 1.5
MIN_INLIERS = 12
MIN_INLIER_SHARE = 0.3
STILL_MAX_PX, MOVING_MIN_PX = 0.15, 0.6  # per frame, at analysis size
STILL_MIN_COVERAGE, COVERAGE_CELL_PX = 1 / 3, 64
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
    is_still: bool = False
    """Whether the inliers are a still background, behind something that may have more tracks."""

    @property
    def camera_tracks(self) -> tuple[Points, Points]:
        """The tracks from which the camera's motion is fitted, in both frames."""
        used = self.inlier if self.is_still else slice(None)
        return self.prev[used], self.following[used]


def detect(gray: Gray, excluded: Mask | None = None) -> Points:
    """Detect up to 250 Shi-Tomasi corners with a minimum distance, outside the `excluded` pixels."""
    mask = None if excluded is None else np.logical_not(excluded).view(np.uint8)
    corners = cv2.goodFeaturesToTrack(gray, MAX_CORNERS, 0.004, MIN_CORNER_DISTANCE_PX, mask=mask, blockSize=5)
    return np.empty((0, 2), np.float32) if corners is None else np.asarray(corners, np.float32).reshape(-1, 2)


def track(prev: Gray, following: Gray, points: Points, near: bool = False) -> tuple[Points, Points]:
    """Track `points` of `prev` into `following`; return those that pass the forward-backward check, in both frames.

    `near`: the frames are already aligned, so fine levels suffice and the check is skipped. Both results are (N, 2).
    """
    if len(points) < MIN_INLIERS:
        return points[:0], points[:0]
    levels = 1 if near else LK_PYRAMID_LEVELS
    moved, forward_ok, _ = cv2.calcOpticalFlowPyrLK(
        prev, following, points, None, winSize=LK_WINDOW_PX, maxLevel=levels
    )
    inside = ((moved >= 0) & (moved < following.shape[::-1])).all(axis=1)
    valid = (forward_ok.ravel() == 1) & inside
    if not near:
        # Starting at the expected end point, the finest level suffices to detect a wrong track.
        back, backward_ok, _ = cv2.calcOpticalFlowPyrLK(
            following, prev, moved, points.copy(), winSize=BACK_PX, maxLevel=0, flags=cv2.OPTFLOW_USE_INITIAL_FLOW
        )
        valid &= (backward_ok.ravel() == 1) & (np.linalg.norm(back - points, axis=1) < FORWARD_BACKWARD_MAX_PX)
    return points[valid], moved[valid]


def fit(prev: Points, following: Points) -> PairMotion | None:
    """Fit the homography that most tracks agree with within 1.5 px (RANSAC); None if too few do."""
    if len(prev) < MIN_INLIERS:
        return None
    H, mask = cv2.findHomography(prev, following, cv2.RANSAC, RANSAC_PX)
    if H is None or not np.isfinite(H).all():
        return None
    inlier = mask.ravel().astype(bool)
    still = _still_background(prev, following)
    if still is not None:
        return PairMotion(np.eye(3), prev, following, still, is_still=True)
    if inlier.sum() < MIN_INLIERS or inlier.mean() < MIN_INLIER_SHARE or abs(np.linalg.det(H[:2, :2])) < 1e-3:
        return None
    return PairMotion(np.asarray(H, np.float64), prev, following, inlier)


def _still_background(prev: Points, following: Points) -> Mask | None:
    """Return the still tracks if they cover a third of the frame while the others move; else None.

    A moving camera leaves no such area still. In front of a tripod a moving object may have more tracks; where it is
    slow, its homography takes in the still ones too.
    """
    moved = np.linalg.norm(following - prev, axis=1)
    still: Mask = moved < STILL_MAX_PX
    if still.sum() < MIN_INLIERS or still.all() or np.median(moved[~still]) < MOVING_MIN_PX:
        return None
    cell = (prev // COVERAGE_CELL_PX).astype(np.int64) @ [1, 4096]
    covered = len(np.unique(cell[still])) / len(np.unique(cell))
    return still if covered >= STILL_MIN_COVERAGE else None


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
    shift, gradient = fit_line(start, end - start, np.ones(len(start)))
    scaled_rotation = 1 + gradient  # scale * exp(i roll)
    return np.array([shift.real, shift.imag, np.angle(scaled_rotation), np.log(abs(scaled_rotation))])


def fit_line(x: Complex, y: Complex, weight: NDArray[np.float64]) -> tuple[Complex, Complex]:
    """Return the least-squares intercept and slope of y over x (k,), for one set of weights (k,) or several (m, k)."""
    weight = weight / weight.sum(axis=-1, keepdims=True)
    mean_x, mean_y = weight @ x, weight @ y
    slope = (weight @ (x.conj() * y) - mean_x.conj() * mean_y) / (weight @ np.abs(x) ** 2 - np.abs(mean_x) ** 2 + 1e-9)
    return mean_y - slope * mean_x, slope
