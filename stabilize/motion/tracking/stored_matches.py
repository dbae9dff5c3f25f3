"""Convert the matches of a pair to units: all of them for the fit, and a selection that is stored with the motion.

To spread the selection evenly, the frame is divided into *parts*: a coarse grid of MATCH_PARTS rows and columns.
"""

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
    (found,) = (matches.weight > 0).nonzero()
    prev, next_ = complex_points(corners.to_unit(np.array([corners.points, matches.points]).take(found, axis=1)))
    tracking_variance = (matches.error_px[found].astype(np.float64) * pixel) ** 2
    variance = tracking_variance + parameters.tracking.error_per_motion**2 * squared(next_ - prev)
    return WeightedMatches(prev, next_, variance, matches.weight[found].astype(np.float64), pixel), corners.cell[found]


def kept_matches(
    corners: Corners, matches: PointMatches, half_extent: tuple[float, float], parameters: MotionParameters = PARAMETERS
) -> PairMatches:
    """Return the matches of the strongest corners in each part of the frame, in the unit frame with this extent."""
    thresholds = parameters.tracking
    (x, y), (width, height) = np.ascontiguousarray(matches.points.T), corners.size
    inside = (x >= 0) & (x <= width - 1) & (y >= 0) & (y <= height - 1)
    (usable,) = (inside & (matches.weight >= thresholds.cell_weight)).nonzero()
    # Matches of low weight come from large windows, which mix motions at an object's edge. A dark frame has no others.
    if len(usable) < KEPT_MAX / 4:
        (usable,) = (inside & (matches.weight >= thresholds.weight_min)).nonzero()
    chosen = usable[_strongest(corners.points.take(usable, axis=0), corners.strength[usable], corners.size)]

    points_px = np.array([corners.points.take(chosen, axis=0), matches.points.take(chosen, axis=0)], np.float64)
    for axis, (side_px, extent) in enumerate(zip(corners.size, half_extent, strict=True)):
        # Each axis has its own scale, because the analysis size is rounded.
        points_px[..., axis] = (points_px[..., axis] - (side_px - 1) / 2) * (2 * extent / side_px)
    prev_unit, next_unit = points_px.astype(np.float32)
    return PairMatches(prev_unit, next_unit, np.minimum(matches.weight[chosen] / thresholds.cell_weight, 1))


def _strongest(points: Float32, strength: Float32, size: tuple[int, int]) -> NDArray[np.intp]:
    """Return the ascending indices of the strongest points in each part of a frame of this (width, height)."""
    part = _part(points[:, 0] / size[0], points[:, 1] / size[1])
    # Sort by part, and within it by descending strength, which is compressed to less than 1 for that purpose.
    order = (part - strength / (1 + strength.astype(np.float64))).argsort(kind="stable")
    count = np.bincount(part)
    rank = np.arange(len(order)) - (count.cumsum() - count).repeat(count)
    return np.sort(order[rank < KEPT_MAX // (MATCH_PARTS[0] * MATCH_PARTS[1])])


def median_residuals(matches: PairMatches, H_next_prev: Float, half_extent: tuple[float, float]) -> Float16:
    """Return the matches' median residual from a homography in each part (rows, cols, 2), in units; NaN if empty."""
    prev = matches.prev_unit.astype(np.float64)
    part = _part((prev[:, 0] / half_extent[0] + 1) / 2, (prev[:, 1] / half_extent[1] + 1) / 2)
    count = np.bincount(part, minlength=MATCH_PARTS[0] * MATCH_PARTS[1])
    (filled,) = count.nonzero()
    middle = (count.cumsum() - (count + 1) // 2)[filled]
    residual = (matches.next_unit - transfer(H_next_prev, prev)).T
    # Sort by part, and within it by the residual, which is compressed to less than 0.5 for that purpose.
    order = (part + np.arctan(residual, order="C") / 4).argsort()
    medians = np.full((len(count), 2), np.nan, np.float16)
    medians[filled] = residual[[[0], [1]], order[:, middle]].T
    return medians.reshape(*MATCH_PARTS, 2)


def _part(across: NDArray[np.floating], down: NDArray[np.floating]) -> NDArray[np.intp]:
    """Return the index, row by row, of the part that each point is in; its coordinates (k,) run from 0 to 1."""
    rows, cols = MATCH_PARTS
    row = np.minimum((down * rows).astype(np.intp), rows - 1)
    col = np.minimum((across * cols).astype(np.intp), cols - 1)
    return np.asarray(row * cols + col)
