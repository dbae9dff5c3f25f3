"""Convert the matches of a pair to units: all of them for the fit, and a selection that is stored with the motion.

To spread the selection evenly, the frame is divided into *parts*: a coarse grid of MATCH_PARTS rows and columns.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import MATCH_PARTS, Float, Float16, Float32
from stabilize.geometry.similarity import complex_points
from stabilize.motion.fitting.homography import WeightedMatches, squared
from stabilize.motion.fitting.models import transfer
from stabilize.motion.observation import PairMatches
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners

KEPT_MAX = 240  # largest number of matches that are stored for a pair
CELL_WEIGHT = PARAMETERS.tracking.cell_weight  # the default, for code that tracks outside the analysis


def weighted_matches(
    corners: Corners, matches: PointMatches, parameters: MotionParameters = PARAMETERS
) -> tuple[WeightedMatches, NDArray[np.intp]]:
    """Return the matches that were found, in units and with their variances, and the tracking cell of each."""
    assert matches.error_px is not None
    pixel = 2 / max(corners.size)
    found = np.flatnonzero(matches.weight > 0)
    prev, next_ = (complex_points(corners.to_unit(points))[found] for points in (corners.points, matches.points))
    tracking_variance = (matches.error_px[found].astype(np.float64) * pixel) ** 2
    variance = tracking_variance + parameters.tracking.error_per_motion**2 * squared(next_ - prev)
    return WeightedMatches(prev, next_, variance, matches.weight[found].astype(np.float64), pixel), corners.cell[found]


def kept_matches(
    corners: Corners, matches: PointMatches, half_extent: tuple[float, float], parameters: MotionParameters = PARAMETERS
) -> PairMatches:
    """Return the matches of the strongest corners in each part of the frame, in the unit frame with this extent."""
    thresholds = parameters.tracking
    (x, y), (width, height) = matches.points.T, corners.size
    inside = (x >= 0) & (x <= width - 1) & (y >= 0) & (y <= height - 1)
    usable = np.flatnonzero(inside & (matches.weight >= thresholds.cell_weight))
    # Matches of low weight come from large windows, which mix motions at an object's edge. A dark frame has no others.
    if len(usable) < KEPT_MAX / 4:
        usable = np.flatnonzero(inside & (matches.weight >= thresholds.weight_min))
    chosen = usable[_strongest(corners.points.take(usable, axis=0), corners.strength[usable], corners.size)]

    def unit(points_px: Float32) -> Float32:
        scale = 2 * np.array(half_extent) / corners.size  # per axis: the analysis size is rounded
        centred = complex_points(points_px)[chosen] - complex(width - 1, height - 1) / 2
        return np.stack([centred.real * scale[0], centred.imag * scale[1]], axis=1, dtype=np.float32)

    weight = np.minimum(matches.weight[chosen] / thresholds.cell_weight, 1)
    return PairMatches(unit(corners.points), unit(matches.points), weight)


def _strongest(points: Float32, strength: Float32, size: tuple[int, int]) -> NDArray[np.intp]:
    """Return the ascending indices of the strongest points in each part of a frame of this (width, height)."""
    part = _part(points[:, 0] / size[0], points[:, 1] / size[1])
    # Sort by part, and within it by descending strength, which is compressed to less than 1 for that purpose.
    order = np.argsort(part - strength / (1 + strength.astype(np.float64)), kind="stable")
    rank = np.arange(len(order)) - np.searchsorted(part[order], part[order])
    return np.sort(order[rank < KEPT_MAX // (MATCH_PARTS[0] * MATCH_PARTS[1])])


def median_residuals(matches: PairMatches, H_next_prev: Float, half_extent: tuple[float, float]) -> Float16:
    """Return the matches' median residual from a homography in each part (rows, cols, 2), in units; NaN if empty."""
    prev = matches.prev_unit.astype(np.float64)
    part = _part(*((axis / extent + 1) / 2 for axis, extent in zip(prev.T, half_extent, strict=True)))
    count = np.bincount(part, minlength=MATCH_PARTS[0] * MATCH_PARTS[1])
    middle = (np.cumsum(count) - (count + 1) // 2)[count > 0]
    medians = np.full((len(count), 2), np.nan, np.float16)
    for axis, residual in enumerate((matches.next_unit - transfer(H_next_prev, prev)).T):
        medians[count > 0, axis] = residual[np.lexsort((residual, part))[middle]]
    return medians.reshape(*MATCH_PARTS, 2)


def _part(across: NDArray[np.floating], down: NDArray[np.floating]) -> NDArray[np.intp]:
    """Return the index, row by row, of the part that each point is in; its coordinates (k,) run from 0 to 1."""
    rows, cols = MATCH_PARTS
    row = np.minimum((down * rows).astype(np.intp), rows - 1)
    col = np.minimum((across * cols).astype(np.intp), cols - 1)
    return np.asarray(row * cols + col)
