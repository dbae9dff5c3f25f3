"""Which matches of a pair are kept for synchronisation: the strongest of each part of the picture."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import MATCH_PARTS, Float, Float16, Float32
from stabilize.motion.features import Corners
from stabilize.motion.hypotheses import WEIGHT_MIN
from stabilize.motion.models import transfer
from stabilize.motion.observation import PairMatches
from stabilize.motion.sources import Picture, PointMatches

KEPT_MAX = 240  # matches of a pair


def kept_matches(
    picture: Picture, corners: Corners, matches: PointMatches, half_extent: tuple[float, float]
) -> PairMatches:
    """At most KEPT_MAX matches of the corners of a picture, in the unit frame of a video with this `half_extent`."""
    height, width = picture.gray.shape
    inside = ((matches.points >= 0) & (matches.points <= (width - 1, height - 1))).all(axis=1)
    usable = np.flatnonzero(inside & (matches.weight >= WEIGHT_MIN))
    chosen = usable[_strongest(corners.points[usable], corners.strength[usable], (width, height))]

    def unit(points_px: Float32) -> Float32:
        share = (points_px + 0.5) / np.array([width, height])  # per axis: the analysis size is rounded
        return np.asarray((2 * share - 1) * np.array(half_extent), np.float32)

    return PairMatches(unit(corners.points[chosen]), unit(matches.points[chosen]), matches.weight[chosen])


def _strongest(points: Float32, strength: Float32, size: tuple[int, int]) -> NDArray[np.intp]:
    """Indices, ascending, of the strongest points of every part of a picture of this (width, height)."""
    part = _part(np.asarray(points * MATCH_PARTS[::-1] / size, np.float64))
    order = np.lexsort((-strength, part))
    rank = np.arange(len(order)) - np.searchsorted(part[order], part[order])
    return np.sort(order[rank < KEPT_MAX // (MATCH_PARTS[0] * MATCH_PARTS[1])])


def median_residuals(matches: PairMatches, H_next_prev: Float, half_extent: tuple[float, float]) -> Float16:
    """`Motion.match_residual` of one pair."""
    prev = matches.prev_unit.astype(np.float64)
    part = _part((prev / half_extent + 1) / 2 * MATCH_PARTS[::-1])
    count = np.bincount(part, minlength=MATCH_PARTS[0] * MATCH_PARTS[1])
    middle = (np.cumsum(count) - (count + 1) // 2)[count > 0]
    medians = np.full((len(count), 2), np.nan, np.float16)
    for axis, residual in enumerate((matches.next_unit - transfer(H_next_prev, prev)).T):
        medians[count > 0, axis] = residual[np.lexsort((residual, part))[middle]]
    return medians.reshape(*MATCH_PARTS, 2)


def _part(points: Float) -> NDArray[np.intp]:
    """The index, row by row, of the part that each point (k, 2) is in; the points are in units of parts."""
    col, row = np.minimum(points.astype(np.intp), (MATCH_PARTS[1] - 1, MATCH_PARTS[0] - 1)).T
    return np.asarray(row * MATCH_PARTS[1] + col)
