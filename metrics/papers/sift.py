"""The matching of all published programs: SIFT, brute-force kNN, ratio test 0.7, homography by RANSAC at 5 px."""

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.video import Gray

type Matrix = NDArray[np.float64]

RATIO_MAX = 0.7
MATCHES_MIN = 10  # a homography needs more than this
RANSAC_PX = 5.0
# Descriptors in one matrix product. For a larger one, OpenBLAS would start threads, which compete with ours.
SOURCE_BLOCK, TARGET_BLOCK = 64, 32
BYTES_PER_PIXEL = 240  # of the pyramids: 11 float images in each octave, from twice the size


@dataclass(frozen=True)
class Features:
    """SIFT features of an image."""

    points: NDArray[np.float32]
    """Key points (N, 2), px."""
    descriptors: NDArray[np.float32]
    """Descriptors (N, 128)."""

    def __reduce__(self) -> tuple[Any, ...]:
        # Descriptors are integers up to 255, so a quarter of the bytes hold them exactly.
        return _from_bytes, (self.points, self.descriptors.astype(np.uint8))


def _from_bytes(points: NDArray[np.float32], descriptors: NDArray[np.uint8]) -> Features:
    return Features(points, descriptors.astype(np.float32))


def detect(gray: Gray, sift: Any | None = None) -> Features:
    """SIFT features of a gray image, with OpenCV's default settings unless a detector is given."""
    key_points, descriptors = (sift or cv2.SIFT_create()).detectAndCompute(gray, None)
    if not key_points:  # the descriptors are None then, or of shape (0, 0): OpenCV's versions differ
        return Features(np.empty((0, 2), np.float32), np.empty((0, 128), np.float32))
    return Features(np.asarray(cv2.KeyPoint_convert(key_points), np.float32).reshape(-1, 2), descriptors)


def ratio_matches(
    source: NDArray[np.float32], target: NDArray[np.float32]
) -> tuple[NDArray[np.intp], NDArray[np.bool_]]:
    """For each source descriptor, the index of the nearest target and whether it passes the ratio test.

    The result is that of OpenCV's BFMatcher, by a faster matrix product. SIFT descriptors are integers with a norm of
    about 512, so all sums are exact in float32.
    """
    nearest, distance = np.empty(len(source), np.intp), np.empty((2, len(source)), np.float32)
    padding = -len(target) % TARGET_BLOCK
    doubled = np.pad(-2 * target, ((0, padding), (0, 0)))
    blocks = np.ascontiguousarray(doubled.reshape(-1, TARGET_BLOCK, target.shape[1]).transpose(0, 2, 1))
    target_norms = np.pad(np.square(target).sum(axis=1), (0, padding), constant_values=np.inf)
    for start in range(0, len(source), SOURCE_BLOCK):
        part = slice(start, start + SOURCE_BLOCK)
        products = np.empty((len(source[part]), len(blocks), TARGET_BLOCK), np.float32)
        np.matmul(source[part], blocks, out=products.transpose(1, 0, 2))
        squares = products.reshape(len(products), -1)
        squares += target_norms
        nearest[part] = squares.argmin(axis=1)
        best = np.arange(len(squares)), nearest[part]
        distance[0, part], squares[best] = squares[best], np.inf
        distance[1, part] = squares.min(axis=1)
    first, second = np.sqrt(distance + np.square(source).sum(axis=1)).astype(np.float64)
    return nearest, first < RATIO_MAX * second


def homography(source: Features, target: Features) -> Matrix | None:
    """H_target_source (3, 3). None if ten or fewer matches pass the ratio test, or RANSAC fails."""
    if len(source.points) < 1 or len(target.points) < 2:
        return None
    nearest, good = ratio_matches(source.descriptors, target.descriptors)
    if good.sum() <= MATCHES_MIN:
        return None
    p_source = source.points[good]
    p_target = target.points[nearest[good]]
    H, _ = cv2.findHomography(p_source, p_target, method=cv2.RANSAC, ransacReprojThreshold=RANSAC_PX)
    return None if H is None else np.asarray(H, np.float64)
