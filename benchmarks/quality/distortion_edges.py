"""The bending of straight edges in real clips, which have no ground truth. Lengths are px at a long side of 640.

`warped_line_bends_px` assumes that the input is undistorted and is exact. `edge_flex_px` reads only the output's
pixels, so it credits a correction of rolling shutter, but it has noise and cannot see a constant bend.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Any

import cv2
import numpy as np
from scipy.ndimage import map_coordinates

from ..judge import MIN_INLIERS, Float, Gray
from .depth_warps import Warps
from .distortion import line_bends_px

LENGTH_MIN_PX = 50
SEGMENTS_MAX = 60  # the longest of a frame
CORNERS = 150
DETECT_EVERY = 5  # frames
STATIONS = 17  # points along a segment
FOLLOW_FRAMES, FOLLOW_FRAMES_MIN = 12, 6  # about one step of a walk, and half of that
SEARCH_PX = np.arange(-3, 3.01, 0.5)  # across the edge
AVERAGE_PX = np.array([-2.0, 0.0, 2.0])  # along it
GRADIENT_MIN = 2.0  # gray levels per px
FOUND_MIN = 0.85  # fraction of the stations
BEND_DEGREE = 4  # finer detail of an edge's outline is mostly noise
ALONG = np.linspace(-1, 1, STATIONS)
POLYNOMIALS = np.linalg.qr(np.vander(ALONG, BEND_DEGREE + 1, increasing=True))[0] * np.sqrt(STATIONS)
"""(stations, degree + 1), orthogonal and with an RMS of 1. The first two are a straight line."""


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


def edge_flex_px(images: Sequence[Gray]) -> Float:
    """Return, for each long edge that can be followed for 6 to 12 frames, the RMS change of its bend about its mean."""
    motions = [_motion(*pair) for pair in pairwise(images)]
    flex = []
    for first in range(0, len(images) - FOLLOW_FRAMES_MIN + 1, DETECT_EVERY):
        for bends in _follow_edges(images[first : first + FOLLOW_FRAMES], motions[first:]):
            known = bends[np.isfinite(bends[:, 0])]
            if len(known) >= FOLLOW_FRAMES_MIN:
                flex.append(np.sqrt(known.var(axis=0, ddof=1).sum()))
    return np.array(flex)


def _motion(previous: Gray, image: Gray) -> tuple[Any, Float]:
    """Return the dense optical flow, and the similarity (2, 3) that fits it at the corners."""
    estimator: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    flow, corners = estimator.calc(previous, image, None), cv2.goodFeaturesToTrack(previous, CORNERS, 0.01, 20)
    if corners is None or len(corners) < MIN_INLIERS:
        return flow, np.eye(2, 3)
    x, y = corners[:, 0].astype(int).T
    similarity = cv2.estimateAffinePartial2D(corners[:, 0], corners[:, 0] + flow[y, x])[0]
    return flow, np.eye(2, 3) if similarity is None else np.asarray(similarity, np.float64)


def _follow_edges(images: Sequence[Gray], motions: Sequence[tuple[Any, Float]]) -> Float:
    """Return the bend coefficients (edges, frames, degree - 1) of the first image's edges; NaN once one is lost."""
    stations = long_segments(images[0])
    bends = np.full((len(stations), len(images), BEND_DEGREE - 1), np.nan)
    alive = np.arange(len(stations))
    for index, image in enumerate(images):
        if not len(alive):
            break
        if index:
            stations = _predict(stations, *motions[index - 1])
        stations, bend, found = _locate(image, stations)
        alive, stations = alive[found], stations[found]
        bends[alive, index] = bend[found]
    return bends


def _predict(stations: Float, dense_flow: Any, S_next_prev: Float) -> Float:
    """Move the stations across their edge by a robust linear fit to the optical flow, and along it with the frame.

    The flow along an edge is arbitrary (the aperture problem), and would let the stations drift together.
    """
    x, y = np.moveaxis(np.clip(stations.round().astype(int), 0, np.array(dense_flow.shape[1::-1]) - 1), -1, 0)
    moved = stations @ S_next_prev[:, :2].T + S_next_prev[:, 2]
    normal, half = _directions(moved)[1], STATIONS // 2
    across = ((stations + dense_flow[y, x] - moved) * normal).sum(axis=2)
    slope = np.median((across[:, half:] - across[:, :-half]) / (ALONG[half:] - ALONG[:-half]), axis=1, keepdims=True)
    linear = np.median(across - slope * ALONG, axis=1, keepdims=True) + slope * ALONG
    return np.asarray(moved + linear[..., None] * normal)


def _directions(stations: Float) -> tuple[Float, Float]:
    """Return the unit tangent and normal (edges, 1, 2) of each edge."""
    tangent = stations[:, -1:] - stations[:, :1]
    tangent /= np.maximum(np.linalg.norm(tangent, axis=2, keepdims=True), 1e-6)
    return tangent, tangent[..., ::-1] * [1, -1]


def _locate(image: Gray, stations: Float) -> tuple[Float, Float, Any]:
    """Move the stations across their edges onto the gradient's peak.

    Returns the new stations, the bend coefficients (edges, degree - 1), and which edges were found. The detector
    directs a segment so that the same side is always the brighter one.
    """
    tangent, normal = _directions(stations)
    patch = SEARCH_PX[:, None, None] * normal[:, :, None, None] + AVERAGE_PX[:, None] * tangent[:, :, None, None]
    x, y = np.moveaxis(stations[:, :, None, None] + patch, -1, 0)
    smooth = cv2.GaussianBlur(image.astype(np.float32), (0, 0), 0.8)
    profile = map_coordinates(smooth, [y, x], order=1, cval=np.nan).mean(axis=3)
    gradient = np.nan_to_num(profile[..., 2:] - profile[..., :-2])
    peak = gradient.max(axis=2, keepdims=True)
    weight = np.maximum(gradient - 0.6 * peak, 0) + 1e-9
    offset = (weight * SEARCH_PX[1:-1]).sum(axis=2) / weight.sum(axis=2)
    strong = peak[..., 0] > np.maximum(GRADIENT_MIN, 0.3 * np.median(peak, axis=1))
    across = (stations * normal).sum(axis=2)
    design = POLYNOMIALS * (strong + 1e-3)[..., None]
    fitted = (np.linalg.pinv(design) @ ((across + offset) * (strong + 1e-3))[..., None])[..., 0]
    found = (strong.mean(axis=1) >= FOUND_MIN) & np.isfinite(profile).all(axis=(1, 2))
    return stations + (fitted @ POLYNOMIALS.T - across)[..., None] * normal, fitted[:, 2:], found
