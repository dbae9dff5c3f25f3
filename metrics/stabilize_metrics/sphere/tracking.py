"""Measure the camera's rotation between two equirectangular frames."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize_metrics.model import Series
from stabilize_metrics.opencv import cv2
from stabilize_metrics.sphere.faces import Faces
from stabilize_metrics.sphere.fit import consensus_rotation, small_rotation
from stabilize_metrics.video import Gray, GrayFrame

CORNER_SPACING_RAD = np.radians(6)  # so that an object counts by its area, and not by its contrast
CORNER_QUALITY = 0.001  # relative to the strongest corner, which may be on a logo
WINDOW_PX = 15
COARSE_CORNERS = 150
COARSE_LEVELS, FINE_LEVELS = 3, 1
ROUND_TRIP_MAX_PX = 0.5
TRACKS_MIN, TRACKED_FRACTION_MIN = 12, 0.4  # after a cut, only the mount and chance matches remain
MEDIAN_ERROR_MAX_RAD = np.radians(2)  # leaves room for parallax


@dataclass(frozen=True)
class SphereFrame:
    """A frame that is prepared for tracking."""

    frame: GrayFrame
    faces: Faces
    views: Gray
    corners: NDArray[np.float32]
    """In px of the views, (N, 2)."""


def prepare_frame(frame: GrayFrame) -> SphereFrame:
    """Render the views of a frame, and find their corners."""
    faces = Faces.for_width(frame.gray.shape[1])
    views, spacing_px = faces.render(frame.gray), CORNER_SPACING_RAD / faces.pixel_rad
    mask = faces.own_pixels.view(np.uint8)
    corners = cv2.goodFeaturesToTrack(views, 0, CORNER_QUALITY, spacing_px, mask=mask, blockSize=5)
    return SphereFrame(frame, faces, views, np.asarray(() if corners is None else corners, np.float32).reshape(-1, 2))


def measure_step(previous: SphereFrame, current: SphereFrame) -> Series:
    """Return the camera's rotation vector (3,) in its own axes; NaN if it cannot be measured.

    The corners are tracked a second time into views that follow the first estimate. Their windows then neither turn
    nor leave their view, so the accuracy does not depend on the size of the rotation.
    """
    failed, corners = np.full(3, np.nan), previous.corners
    if min(len(corners), len(current.corners)) < TRACKS_MIN:
        return failed
    subset = corners[:: max(len(corners) // COARSE_CORNERS, 1)].copy()
    before, after = _track(previous, current.views, subset, COARSE_LEVELS)
    if len(before) < TRACKS_MIN:
        return failed
    R_coarse, _ = consensus_rotation(before, after)
    before, after = _track(previous, current.faces.render(current.frame.gray, R_coarse), corners, FINE_LEVELS)
    if len(before) < max(TRACKS_MIN, TRACKED_FRACTION_MIN * len(corners)):
        return failed
    R_fine, errors = consensus_rotation(before, after)
    if np.median(errors) > MEDIAN_ERROR_MAX_RAD:
        return failed
    R_next_prev = R_coarse @ R_fine @ small_rotation(before, after @ R_fine)
    return np.asarray(Rotation.from_matrix(R_next_prev.T).as_rotvec())


def _track(source: SphereFrame, views: Gray, points: NDArray[np.float32], levels: int) -> tuple[Series, Series]:
    """Return the directions at both ends of the tracks that pass a forward-backward check."""
    options = {"winSize": (WINDOW_PX, WINDOW_PX), "maxLevel": levels}
    ends, found, _ = cv2.calcOpticalFlowPyrLK(source.views, views, points, None, **options)
    returns, found_back, _ = cv2.calcOpticalFlowPyrLK(views, source.views, ends, None, **options)
    is_good = ((found & found_back).ravel() > 0) & (np.linalg.norm(returns - points, axis=1) < ROUND_TRIP_MAX_PX)
    return source.faces.rays(points[is_good]), source.faces.rays(ends[is_good])
