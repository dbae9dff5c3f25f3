"""Move the tracks and the flow of a 360-degree video from the tracker's `Atlas` onto the equirectangular frame."""

from dataclasses import replace
from functools import lru_cache

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, FrameGeometry
from stabilize.geometry.sphere import angles_of, equirect_points, equirect_rays, rays_at
from stabilize.inspection.viewport import Size
from stabilize.motion.observer import TrackedPoints
from stabilize.motion.sources import DenseField
from stabilize.motion.sphere.atlas import R_CAMERA_LOWER, Atlas

VIEW_HALF_ANGLES_RAD = np.radians([135, 45])


def equirect_tracks(tracked: TrackedPoints, geometry: FrameGeometry, R_next_prev: Float | None = None) -> TrackedPoints:
    """Return the tracks in pixels of an equirectangular image. With a rotation, they end where it takes them."""
    (atlas, size), corners, matches = _layout(tracked, geometry), tracked.corners, tracked.matches
    start = atlas.rays(corners.points)
    end = atlas.rays(matches.points) if R_next_prev is None else start @ R_next_prev.T
    start_px = equirect_points(start, size).astype(np.float32)
    weight = matches.weight * atlas.stays_in_view(corners.points, matches.points)
    matches = replace(matches, points=start_px + _displacement(start, end, size), weight=weight)
    return replace(tracked, corners=replace(corners, points=start_px, size=size), matches=matches)


def equirect_flow(tracked: TrackedPoints, dense: DenseField, geometry: FrameGeometry) -> DenseField:
    """Return the dense flow of a pair in the same image."""
    atlas, size = _layout(tracked, geometry)
    rays, angles, is_lower = _view_angles(size)
    atlas_px = angles * atlas.px_per_rad + atlas.centres_px(is_lower)
    values = cv2.resize(np.dstack([dense.flow, dense.confidence]).astype(np.float32), tracked.corners.size)
    x, y = cv2.split(atlas_px.astype(np.float32))
    sampled = np.asarray(cv2.remap(values, x, y, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE), np.float32)
    end = rays_at(angles + sampled[..., :2] / atlas.px_per_rad)
    return DenseField(_displacement(rays, np.where(is_lower, end @ R_CAMERA_LOWER, end), size), sampled[..., 2])


def _layout(tracked: TrackedPoints, geometry: FrameGeometry) -> tuple[Atlas, Size]:
    """Return the atlas of some tracks, and the size at which the frame has the same resolution."""
    width = 2 * tracked.corners.size[1]  # the atlas is 180 degrees high
    size = width, round(width * geometry.half_extent[1] / geometry.half_extent[0])
    return Atlas(size), size


def _displacement(start: Float, end: Float, size: Size) -> Float32:
    """Return the vectors (..., 2) in px between directions (..., 3), the short way across the seam."""
    vectors = equirect_points(end, size) - equirect_points(start, size)
    vectors[..., 0] -= size[0] * np.rint(vectors[..., 0] / size[0])
    return vectors.astype(np.float32)


@lru_cache(maxsize=1)
def _view_angles(size: Size) -> tuple[Float, Float, NDArray[np.bool_]]:
    """Return each pixel's direction, its angles in the view whose edge is further away, and if that is the lower."""
    rays = equirect_rays(np.indices(size, float).T, size)
    upper, lower = angles_of(rays), angles_of(rays @ R_CAMERA_LOWER)
    margins = (VIEW_HALF_ANGLES_RAD - np.abs([upper, lower])).min(axis=-1, keepdims=True)
    is_lower = margins[1] > margins[0]
    return rays, np.where(is_lower, lower, upper), is_lower
