"""Tell a dark part of the scene from a black bar by how its content moves.

Stars and distant lights shake with the rest of the frame. A logo stands still, subtitles are replaced, and a ticker
moves evenly, so none of them shares the scene's acceleration. Pixels are those of the `tracking_copy`.
"""

from collections.abc import Sequence
from itertools import pairwise

import cv2
import numpy as np

from stabilize.core import Float, Float32, UInt8

LONG_SIDE_PX_MAX = 960
WINDOW_PX, PYRAMID_LEVELS = 15, 3  # of the tracker; a narrower band is not examined
CORNERS_MAX, CORNER_QUALITY = 40, 0.05
CONTRAST_MIN = 16  # levels above the median; a band without a brighter pixel shows only noise
ROUND_TRIP_PX_MAX = 0.5  # of the forward-backward check
SHAKE_PX_MIN = 0.5  # acceleration of the scene below which a logo would agree with it too
DIFFERENCE_RATIO_MAX = 0.5  # of that acceleration, by which the band's may differ through roll and parallax
SHAKING_CORNERS_MIN = 5  # that count although more corners stand still, as stars do beside a timestamp
AGREEMENTS_MIN = 2  # a change of subtitles can agree once by chance


def tracking_copy(luma: UInt8) -> UInt8:
    """Return a copy of a frame (height, width) that is small enough to keep."""
    factor = -(-max(luma.shape) // LONG_SIDE_PX_MAX)
    height, width = (max(side // factor, 1) for side in luma.shape)
    return np.asarray(cv2.resize(luma, (width, height), interpolation=cv2.INTER_AREA), np.uint8)


def moves_with_scene(frames: Sequence[UInt8], fraction: float) -> bool:
    """Return whether the content of the top `fraction` of some frames mostly accelerates like what lies below it."""
    edge = int(fraction * len(frames[0]))
    agrees = []
    for triple in zip(frames, frames[1:], frames[2:], strict=False):
        if (band := _acceleration([frame[:edge] for frame in triple])) is None:
            continue
        scene = _acceleration([frame[edge:] for frame in triple])
        if scene is not None and (shake_px := np.linalg.norm(scene)) >= SHAKE_PX_MIN:
            agrees.append(bool(np.linalg.norm(band - scene) < DIFFERENCE_RATIO_MAX * shake_px))
    return sum(agrees) >= max(AGREEMENTS_MIN, len(agrees) / 2)


def edge_moves_with_scene(frames: Sequence[UInt8], edges: Float) -> bool:
    """Return whether a horizontal edge mostly moves like the image below it, as that of a shaking photograph does.

    `edges` are its positions in the frames, as fractions of their height; NaN where it is not clear.
    """
    edges_px = edges * len(frames[0])
    # Corners on this edge or on the opposite one would follow it in any case.
    top = int(np.nanmax(edges_px)) + WINDOW_PX
    mask = np.zeros(frames[0].shape, np.uint8)
    mask[top : max(len(mask) - top, top + WINDOW_PX)] = 1
    agrees = []
    for (before, after), edge_shift in zip(pairwise(map(np.ascontiguousarray, frames)), np.diff(edges_px), strict=True):
        found = cv2.goodFeaturesToTrack(before, CORNERS_MAX, CORNER_QUALITY, WINDOW_PX, mask=mask)
        if found is None or np.isnan(edge_shift):
            continue
        shifts = _flow(before, after, np.asarray(found, np.float32).reshape(-1, 2))[:, 1]
        if np.isnan(shifts).all():
            continue
        scene_shift = np.nanmedian(shifts)
        if (shift_px := max(abs(scene_shift), abs(edge_shift))) >= SHAKE_PX_MIN:
            agrees.append(bool(abs(scene_shift - edge_shift) < DIFFERENCE_RATIO_MAX * shift_px))
    return sum(agrees) >= max(AGREEMENTS_MIN, len(agrees) / 2)


def _acceleration(images: Sequence[UInt8]) -> Float | None:
    """Return the median second difference (2,) of the corners in three images; None if none can be tracked."""
    before, middle, after = map(np.ascontiguousarray, images)
    if min(middle.shape) < WINDOW_PX:
        return None
    inner = np.s_[: -WINDOW_PX // 2]  # the scene leaks into the lines next to it
    if middle[inner].max() < np.median(middle[inner]) + CONTRAST_MIN:
        return None
    found = cv2.goodFeaturesToTrack(middle[inner], CORNERS_MAX, CORNER_QUALITY, WINDOW_PX)
    if found is None:
        return None
    corners = np.asarray(found, np.float32).reshape(-1, 2)
    acceleration = _flow(middle, before, corners) + _flow(middle, after, corners)
    tracked = acceleration[np.isfinite(acceleration[:, 0])]
    shaking = tracked[np.linalg.norm(tracked, axis=1) > SHAKE_PX_MIN / 2]
    if len(shaking) >= SHAKING_CORNERS_MIN:
        tracked = shaking
    return np.asarray(np.median(tracked, axis=0)) if len(tracked) else None


def _flow(image: UInt8, other: UInt8, corners: Float32) -> Float:
    """Return the displacement (k, 2) of an image's corners in another; NaN if the forward-backward check fails."""
    points, is_found = [corners], np.ones(len(corners), bool)
    for source, target in (image, other), (other, image):
        moved, status, _ = cv2.calcOpticalFlowPyrLK(
            source, target, points[-1], corners.copy(), winSize=(WINDOW_PX, WINDOW_PX), maxLevel=PYRAMID_LEVELS
        )
        points.append(np.asarray(moved, np.float32))
        is_found &= status.ravel() > 0
    is_found &= np.linalg.norm(points[2] - corners, axis=1) < ROUND_TRIP_PX_MAX
    return np.where(is_found[:, None], points[1] - corners, np.nan)
