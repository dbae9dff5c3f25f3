"""Motions that part of the matches agree on: robust fits in pixels, one after the other.

Which of them is the camera's is told by `choice.py`.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32
from stabilize.motion.features import Corners
from stabilize.motion.models import errors, median, transfer
from stabilize.motion.sources import PointMatches

THRESHOLD_PX = 0.8  # looser, and one motion is fitted through two that differ little
UNDISPUTED = 0.85  # share of the points from which on no other motion is looked for
POINTS_MIN = 8  # that can carry a motion
WEIGHT_MIN = 0.1  # of a match: what a source doubts more is as good as not found
AREA_RATIO_MIN = 0.1  # of a motion: a picture is not crushed within a frame
Mask = NDArray[np.bool_]
Index = NDArray[np.intp]


@dataclass(frozen=True, slots=True)
class Found:
    """The corners of a picture that were found in the next one, k of them."""

    prev: Float32
    """(k, 2) pixels."""
    next: Float32
    """(k, 2) pixels."""
    weight: Float32
    """(k,) up to 1, as the motion source says."""
    cell: Index
    """(k,) where each lies, as in `Corners`."""
    coarseness: int
    """By how much errors are larger than in a clear picture."""
    blurred: bool = False
    """Nothing beyond an affine motion can be told from them."""


@dataclass(frozen=True, slots=True)
class Hypothesis:
    """One motion that part of the matches agrees on."""

    H_px: Float
    """(3, 3), previous to next."""
    support: Mask
    """(k,) the matches that agree."""
    shades: Index = field(default_factory=lambda: np.zeros(0, np.intp))
    """The cells without a match that agree, where these were looked at."""
    contrary: Index = field(default_factory=lambda: np.zeros(0, np.intp))
    """Those that agree with another motion only."""

    @property
    def cells(self) -> int:
        """How many cells agree."""
        return int(self.support.sum()) + len(self.shades)


def found_of(corners: Corners, matches: PointMatches) -> Found:
    """The matches that may be used at all."""
    ok = matches.weight >= WEIGHT_MIN
    return Found(corners.points[ok], matches.points[ok], matches.weight[ok], corners.cell[ok], corners.coarseness)


def hypotheses(found: Found, likely: Mask) -> list[Hypothesis]:
    """Homographies, or no more than affine motions of blurred pictures, that part of the matches agree on.

    They are no motion, the background so far (`likely`, (k,)), the largest group, and the largest of the rest.
    """
    still = np.linalg.norm(found.next - found.prev, axis=1) < THRESHOLD_PX * found.coarseness / 2
    motions = [Hypothesis(np.eye(3), still)]
    everything = np.ones(len(found.prev), bool)
    for pick in (likely, everything, None):
        if pick is not likely and any(undisputed(h, likely) for h in motions):
            break
        motion = _agreed(found, ~motions[-1].support if pick is None else pick)
        motions += [] if motion is None else [motion]
    return motions


def undisputed(hypothesis: Hypothesis, likely: Mask) -> bool:
    """Whether nearly all points agree, the likely background among them."""
    return bool(hypothesis.support.mean() > UNDISPUTED and 2 * hypothesis.support[likely].sum() >= likely.sum())


def largest_similarity(found: Found) -> Hypothesis | None:
    """The largest group of matches that one similarity moves."""
    threshold_px = THRESHOLD_PX * found.coarseness
    A, _ = cv2.estimateAffinePartial2D(
        found.prev, found.next, method=cv2.RANSAC, ransacReprojThreshold=threshold_px, maxIters=2000, confidence=0.995
    )
    return None if A is None or not np.isfinite(A).all() else _supported(found, np.vstack([A, [0, 0, 1.0]]))


def _agreed(found: Found, pick: Mask) -> Hypothesis | None:
    """What most of the picked matches (k,) agree on, and all that do."""
    if pick.sum() < POINTS_MIN:
        return None
    fit = _ransac_affine if found.blurred else _magsac
    H_px = fit(found.prev[pick], found.next[pick], THRESHOLD_PX * found.coarseness)
    if H_px is None or np.linalg.det(H_px[:2, :2]) <= AREA_RATIO_MIN:
        return None
    return _supported(found, H_px)


def _supported(found: Found, H_px: Float) -> Hypothesis:
    return Hypothesis(H_px, distances_px(found, H_px) < THRESHOLD_PX * found.coarseness)


def _magsac(prev: Float32, next_: Float32, threshold_px: float) -> Float | None:
    H, _ = cv2.findHomography(prev, next_, cv2.USAC_MAGSAC, threshold_px, maxIters=1000, confidence=0.995)
    return None if H is None or not np.isfinite(H).all() else np.asarray(H)


def _ransac_affine(prev: Float32, next_: Float32, threshold_px: float) -> Float | None:
    A, _ = cv2.estimateAffine2D(
        prev, next_, method=cv2.RANSAC, ransacReprojThreshold=threshold_px, maxIters=2000, confidence=0.995
    )
    return None if A is None or not np.isfinite(A).all() else np.vstack([A, [0, 0, 1.0]])


def distances_px(found: Found, H_px: Float) -> Float:
    """How far each match (k,) is from where a motion leads."""
    return errors(H_px, found.prev.astype(np.float64), found.next.astype(np.float64))


def shift_px(H_px: Float, points: Float32) -> float:
    """How far a motion moves points (k, 2), in the median."""
    at = points.astype(np.float64)
    return median(errors(H_px, at, at))


def apart_px(one: Hypothesis, other: Hypothesis, points: Float32) -> float:
    """Median distance of where two motions take points (k, 2)."""
    at = points.astype(np.float64)
    return median(errors(one.H_px, at, transfer(other.H_px, at)))
