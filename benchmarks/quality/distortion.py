"""Geometric distortion of one frame: the distance from a true camera's view, and the bending of straight lines.

The distortion score of `metrics` is the anisotropy of one homography per frame, so it cannot see a smooth local bend.
"""

from collections.abc import Sequence

import cv2
import numpy as np
from scipy.optimize import least_squares
from scipy.spatial.transform import Rotation

from ..judge import Float, Gray
from .depth_warps import Warps

LINE_POINTS_MIN = 9
LENGTH_MIN_PX, SEGMENTS_MAX = 50, 60  # of the edges of a real frame; the longest are taken
DETECT_EVERY = 5  # frames
ALONG = np.linspace(-1, 1, 17)  # the points of an edge


def camera_residuals_px(local_m: Float, seen_px: Float) -> tuple[Float, Float]:
    """Return the distances (k,) of image points from the best pinhole camera, and from the best projective camera.

    The pinhole camera has a free pose, focal length and principal point (a crop moves it), and square pixels. The
    projective camera is any 3x4 matrix, so it also accepts any homography of a true view, including shear.

    Args:
        local_m: (k, 3) world points, in the axes of a camera near the one that is sought.
        seen_px: (k, 2) their positions in the image.
    """
    # Direction and inverse depth keep points at infinity well conditioned.
    rays, nearness = local_m / local_m[:, 2:], 1 / local_m[:, 2:]
    spread_px = seen_px.std(axis=0).mean()
    seen = (seen_px - seen_px.mean(axis=0)) / spread_px
    pinhole, projective = _pinhole_errors(rays, nearness, seen), _projective_errors(rays, nearness, seen)
    return spread_px * np.hypot(*pinhole.reshape(-1, 2).T), spread_px * np.hypot(*projective.reshape(-1, 2).T)


def _pinhole_errors(rays: Float, nearness: Float, seen: Float) -> Float:
    """For a given pose, the best focal length and principal point follow linearly."""

    def errors(pose: Float) -> Float:
        moved = rays @ Rotation.from_rotvec(pose[:3]).as_matrix() + nearness * pose[3:]
        image = moved[:, :2] / moved[:, 2:]
        image -= image.mean(axis=0)
        return np.asarray(image * np.vdot(image, seen) / np.vdot(image, image) - seen).ravel()

    return np.asarray(least_squares(errors, np.zeros(6), method="lm", x_scale=1.0, ftol=1e-4).fun)


def _projective_errors(rays: Float, nearness: Float, seen: Float) -> Float:
    """The direct linear transform. Its algebraic error is the geometric one times a denominator close to 1."""
    # Relative to the scene's mean plane: otherwise a denominator of zero fits a flat scene exactly.
    points = np.column_stack([rays, nearness - rays @ np.linalg.lstsq(rays, nearness, rcond=None)[0]])
    rows = np.zeros((len(seen), 2, 11))
    rows[:, 0, :4] = rows[:, 1, 4:8] = points
    rows[:, :, 8:] = -seen[:, :, None] * points[:, None, [0, 1, 3]]
    camera = np.insert(np.linalg.lstsq(rows.reshape(-1, 11), seen.ravel(), rcond=1e-9)[0], 10, 1.0).reshape(3, 4)
    image = points @ camera.T
    return np.asarray(image[:, :2] / image[:, 2:] - seen).ravel()


def line_bends_px(lines_px: Float) -> Float:
    """Return the RMS distance of each line's points (lines, points, 2) from their best straight line.

    Points may be NaN; a line with fewer than 9 others is left out.
    """
    lines_px = lines_px[np.isfinite(lines_px[..., 0]).sum(axis=1) >= LINE_POINTS_MIN]
    centred = np.nan_to_num(lines_px - np.nanmean(lines_px, axis=1, keepdims=True))
    across = np.linalg.eigvalsh(centred.swapaxes(1, 2) @ centred)[:, 0].clip(0)
    return np.asarray(np.sqrt(across / np.isfinite(lines_px[..., 0]).sum(axis=1)))


def rms(values: Float) -> float:
    """Return the root mean square; NaN if there are no values."""
    return float(np.sqrt(np.mean(values**2))) if len(values) else np.nan


def percentile_95(values: Float) -> float:
    """Return the 95th percentile; NaN if there are no values."""
    return float(np.percentile(values, 95)) if len(values) else np.nan


def long_segments(image: Gray) -> Float:
    """Return points (segments, stations, 2) along the longest straight edges, without their last 5 % at each end."""
    found = cv2.createLineSegmentDetector().detect(image)[0]
    ends = np.zeros((0, 2, 2)) if found is None else found.reshape(-1, 2, 2).astype(np.float64)
    length = np.linalg.norm(ends[:, 1] - ends[:, 0], axis=1)
    longest = np.argsort(-length)[:SEGMENTS_MAX]
    ends = ends[longest[length[longest] >= LENGTH_MIN_PX]]
    return np.asarray(ends.mean(axis=1, keepdims=True) + 0.45 * ALONG[:, None] * np.diff(ends, axis=1))


def warped_line_bends_px(inputs: Sequence[Gray], warps: Warps, input_width: int) -> Float:
    """Return the RMS distance from a straight line of each long segment of the input, after the warp.

    `inputs` may be scaled; `input_width` is the width that the warp fields refer to.
    """
    bends = []
    for frame in range(0, len(warps.source_px), DETECT_EVERY):
        lines_px = (long_segments(inputs[frame]) + 0.5) * input_width / inputs[frame].shape[1] - 0.5
        bends.append(line_bends_px(warps.to_output(frame, lines_px)))
    return np.asarray(np.concatenate(bends) * warps.scale)
