"""Measure the camera's rotation between two equirectangular frames.

Where the scene has parallax, one pair cannot tell it from a hand or a mount. Each pair is therefore fitted six times,
without one side of the sphere in turn, and the side whose absence keeps improving the fit most is left out.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize.metrics.model import Series
from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.path import in_frames
from stabilize.metrics.robust.series import gaussian
from stabilize.metrics.sphere.faces import AXES, Faces
from stabilize.metrics.sphere.fit import consensus_rotation, small_rotation
from stabilize.metrics.video import Gray, GrayFrame

CORNER_SPACING_RAD = np.radians(6)  # so that an object counts by its area, and not by its contrast
CORNER_QUALITY = 0.001  # relative to the strongest corner, which may be on a logo
WINDOW_PX = 15
COARSE_CORNERS = 150
COARSE_LEVELS, FINE_LEVELS = 3, 1
ROUND_TRIP_MAX_PX = 0.5
TRACKS_MIN, TRACKED_FRACTION_MIN = 12, 0.4  # after a cut, only the mount and chance matches remain
MEDIAN_ERROR_MAX_RAD = np.radians(2)  # leaves room for parallax
SIDE_COSINE = 1 / 3  # a side reaches 70 degrees from its axis, and is a third of the sphere
SIDE_SIGMA_S = 1.0  # of the window in which the misfits are compared
CANDIDATES_SHAPE = len(AXES), 4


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


def candidate_steps(previous: SphereFrame, current: SphereFrame) -> Series:
    """Return six rows of the camera's rotation vector in its own axes and the misfit; NaN if tracking fails.

    The corners are tracked a second time into views that follow the first estimate. Their windows then neither turn
    nor leave their view, so the accuracy does not depend on the size of the rotation.
    """
    failed, corners = np.full(CANDIDATES_SHAPE, np.nan), previous.corners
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
    rows = []
    for axis in AXES[:, 2]:
        is_used = before @ axis < SIDE_COSINE
        is_used |= is_used.mean() < 0.5  # a side with most of the tracks is the scene
        R_rest, misfit = small_rotation(before[is_used], after[is_used] @ R_fine)
        R_next_prev = R_coarse @ R_fine @ R_rest
        rows.append([*Rotation.from_matrix(R_next_prev.T).as_rotvec(), misfit])
    return np.array(rows)


def choose_steps(t_s: Series, candidates: Series) -> Series:
    """Return the rotation vectors (N-1, 3) between frames at t_s (N,), from their `candidate_steps`."""
    if not len(candidates):
        return np.empty((0, 3))
    misfits = gaussian(np.nan_to_num(candidates[..., 3]), in_frames(SIDE_SIGMA_S, t_s), mirrored=True)
    return np.asarray(candidates[np.arange(len(candidates)), misfits.argmin(axis=1), :3])


def _track(source: SphereFrame, views: Gray, points: NDArray[np.float32], levels: int) -> tuple[Series, Series]:
    """Return the directions at both ends of the tracks that pass a forward-backward check."""
    options = {"winSize": (WINDOW_PX, WINDOW_PX), "maxLevel": levels}
    ends, found, _ = cv2.calcOpticalFlowPyrLK(source.views, views, points, None, **options)
    returns, found_back, _ = cv2.calcOpticalFlowPyrLK(views, source.views, ends, None, **options)
    is_good = ((found & found_back).ravel() > 0) & (np.linalg.norm(returns - points, axis=1) < ROUND_TRIP_MAX_PX)
    return source.faces.rays(points[is_good]), source.faces.rays(ends[is_good])
