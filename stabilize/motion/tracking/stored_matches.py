"""Convert the matches of a pair to units: all of them for the fit, and a selection that is stored with the motion."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import MATCH_PARTS, Float, Float16, Float32
from stabilize.motion.fitting.homography import WeightedMatches
from stabilize.motion.fitting.models import as_complex, transfer
from stabilize.motion.observation import PairMatches
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.tracks import WEIGHT_MIN

KEPT_MAX = 240  # matches of a pair
ERROR_PER_MOTION = 0.01  # from motion blur, and from the lens, which a homography ignores
CELL_WEIGHT = 0.3  # from which a match fully describes its own cell


def weighted_matches(corners: Corners, matches: PointMatches) -> tuple[WeightedMatches, NDArray[np.intp]]:
    """Return the matches that were found, and their cells."""
    assert matches.error_px is not None
    found, pixel = np.flatnonzero(matches.weight > 0), 2 / max(corners.size)
    prev, next_ = (as_complex(corners.to_unit(points[found])) for points in (corners.points, matches.points))
    variance = (matches.error_px[found].astype(np.float64) * pixel) ** 2 + (
        ERROR_PER_MOTION * np.abs(next_ - prev)
    ) ** 2
    return WeightedMatches(prev, next_, variance, matches.weight[found].astype(np.float64), pixel), corners.cell[found]


def kept_matches(corners: Corners, matches: PointMatches, half_extent: tuple[float, float]) -> PairMatches:
    """Return the matches of the strongest corners in each part of the frame, in the unit frame with this extent."""
    inside = ((matches.points >= 0) & (matches.points <= np.array(corners.size) - 1)).all(axis=1)
    usable = np.flatnonzero(inside & (matches.weight >= CELL_WEIGHT))
    if len(usable) < KEPT_MAX / 4:  # coarse matches blur outlines, but a dark frame has no others
        usable = np.flatnonzero(inside & (matches.weight >= WEIGHT_MIN))
    chosen = usable[_strongest(corners.points[usable], corners.strength[usable], corners.size)]

    def unit(points_px: Float32) -> Float32:
        fraction = (points_px + 0.5) / np.array(corners.size)  # per axis: the analysis size is rounded
        return np.asarray((2 * fraction - 1) * np.array(half_extent), np.float32)

    weight = np.minimum(matches.weight[chosen] / CELL_WEIGHT, 1)
    return PairMatches(unit(corners.points[chosen]), unit(matches.points[chosen]), weight)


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
