"""How well two frames match, whatever the crop, size and brightness of either: by SIFT matches."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.inputs.scene import Mask
from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.sift import RANSAC_PX, Features, Matrix, detect, ratio_matches
from stabilize.metrics.video import Gray, working_size

CONTRAST, GAIN_MAX = 60.0, 12.0  # standard deviation to which frames are normalised; more gain would only raise noise
FEATURES_MAX = 800
INLIERS_MIN = 8  # at distinct positions
AREA_RATIO_MAX = 100.0  # a homography that scales areas by more has collapsed onto a few points
DESCRIPTOR_SIGMA = 100.0  # SIFT descriptors have a norm of 512
DISTINCTIVE_DISTANCE_MIN = 150.0  # to the most similar descriptor: typically 300 in real frames, and 20 on a pattern


@dataclass(frozen=True)
class Match:
    """Two frames that show the same scene."""

    H_second_first: Matrix
    """Homography (3, 3), in px of the frames."""
    similarity: float
    """Number of matches, weighted by how alike they look. It peaks where both frames show the same moment."""


def normalise_contrast(gray: Gray) -> Gray:
    """Return a frame with a mean of 128 and, unless it is nearly flat, the standard deviation `CONTRAST`."""
    mean, deviation = (value.item() for value in cv2.meanStdDev(gray))
    gain = min(CONTRAST / max(deviation, 1.0), GAIN_MAX)
    levels = np.clip((np.arange(256) - mean) * gain + 128, 0, 255).astype(np.uint8)
    return np.asarray(cv2.LUT(gray, levels))


def describe(gray: Gray, overlays: Mask, long_side: int) -> Features:
    """Return the features outside `overlays`, detected at a reduced size, with positions in px of `gray`."""
    height, width = gray.shape
    small = cv2.resize(gray, working_size((width, height), long_side), interpolation=cv2.INTER_AREA)
    found = detect(normalise_contrast(small), cv2.SIFT_create(FEATURES_MAX))
    points = ((found.points + 0.5) * (width / small.shape[1], height / small.shape[0]) - 0.5).astype(np.float32)
    x, y = np.clip(points.round().astype(np.intp), 0, (width - 1, height - 1)).T
    return Features(points[~overlays[y, x]], found.descriptors[~overlays[y, x]])


def match(first: Features, second: Features) -> Match | None:
    """Match two frames; None if they have no consistent matches."""
    if min(len(first.points), len(second.points)) < INLIERS_MIN:
        return None
    nearest, good = ratio_matches(first.descriptors, second.descriptors)
    if good.sum() < INLIERS_MIN:
        return None
    source, target = np.flatnonzero(good), nearest[good]
    H, mask = cv2.findHomography(first.points[source], second.points[target], cv2.RANSAC, RANSAC_PX, maxIters=300)
    if H is None or not 1 / AREA_RATIO_MAX < np.linalg.det(H[:2, :2]) < AREA_RATIO_MAX:
        return None
    if len(np.unique(second.points[target[mask.ravel() > 0]].round(), axis=0)) < INLIERS_MIN:
        return None
    # All matches count, not only the inliers: a mesh warp or parallax correction is not a homography.
    similarity = descriptor_similarity(first.descriptors[source], second.descriptors[target])
    return Match(np.asarray(H, np.float64), similarity)


def count_distinctive(features: Features) -> int:
    """Return the number of features that resemble no other one of their frame. Only those pass the ratio test."""
    if len(features.points) < 2:
        return len(features.points)
    # The nearest descriptor to each is its own.
    neighbours = cv2.BFMatcher().knnMatch(features.descriptors, features.descriptors, k=2)
    return sum(other.distance > DISTINCTIVE_DISTANCE_MIN for _, other in neighbours)


def look_alike(first: Features, second: Features) -> bool:
    """Return whether most features of one of two frames resemble a feature of the other, at any position."""
    matcher = cv2.BFMatcher()
    both_ways = (matcher.match(one.descriptors, other.descriptors) for one, other in ((first, second), (second, first)))
    return any(np.median([one.distance for one in nearest]) < DISTINCTIVE_DISTANCE_MIN for nearest in both_ways)


def descriptor_similarity(first: NDArray[np.float32], second: NDArray[np.float32]) -> float:
    """Return the number of matched descriptors (N, 128), weighted by how alike they are."""
    distance = np.linalg.norm(first - second, axis=1)
    return float(np.exp(-0.5 * (distance / DESCRIPTOR_SIGMA) ** 2).sum())
