"""Images that show what the metrics of `depth` may miss: slit scans, and the places where two warps differ most."""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np

from ..judge import Float, Gray
from .depth_warps import Warps

SLITS = (0.15, 0.5, 0.85)  # of the frame's width or height
SLIT_PX = 3  # per frame
PATCH_PX, MAGNIFICATION = 80, 3
PLACES, PATCH_FRAMES = 3, (-4, -2, 0, 2, 4)
GRID_PX = 8  # at a long side of 640
GAP_PX = 6


def slit_scans(videos: Sequence[Sequence[Gray]]) -> Gray:
    """Return one row per video: three columns of the frame, then its middle row, with time running to the right."""
    rows = []
    for video in videos:
        frames = np.array(video)
        _, height, width = frames.shape
        slits = [*(frames[:, :, round(x * width)] for x in SLITS), frames[:, height // 2]]
        size = SLIT_PX * len(frames), height
        rows.append([cv2.resize(np.ascontiguousarray(slit.T), size, interpolation=cv2.INTER_CUBIC) for slit in slits])
    return _tile(rows)


def depth_edges(videos: Sequence[Sequence[Gray]], warps: Sequence[Warps]) -> Gray:
    """Enlarge the three places where the last warp stretches the image most, relative to the first.

    Each place has one row per video, which shows the same part of the scene in every second frame around that moment.
    """
    grid_px = _grid_px(warps[-1])
    stretch = np.array([_stretch(warps[0], warps[-1], frame, grid_px) for frame in range(len(videos[-1]))])
    rows = []
    for _ in range(PLACES):
        frame, row, column = map(int, np.unravel_index(stretch.argmax(), stretch.shape))
        stretch[max(frame + 2 * PATCH_FRAMES[0], 0) : frame + 2 * PATCH_FRAMES[-1] + 1] = 0
        source_px = warps[-1].to_source(frame, grid_px[row, column][None])
        for video, warp in zip(videos, warps, strict=True):
            centre = np.nan_to_num(warp.to_output(frame, source_px)[0]) * warp.scale
            indices = np.clip(frame + np.array(PATCH_FRAMES), 0, len(video) - 1)
            rows.append([_patch(video[index], centre, f"frame {index}") for index in indices])
    return _tile(rows)


def _grid_px(warps: Warps) -> Float:
    x, y = (np.arange(0, side, GRID_PX / warps.scale) for side in warps.size)
    return np.stack(np.meshgrid(x, y), axis=-1)


def _stretch(first: Warps, last: Warps, frame: int, grid_px: Float) -> Float:
    """Return how far the Jacobian of the map between two outputs is from its median, at the points of a grid."""
    there = first.to_output(frame, last.to_source(frame, grid_px.reshape(-1, 2))).reshape(grid_px.shape)
    jacobian = np.concatenate(np.gradient(there, axis=(0, 1)), axis=2)
    return np.asarray(np.nan_to_num(np.linalg.norm(jacobian - np.nanmedian(jacobian, axis=(0, 1)), axis=2)))


def _patch(image: Gray, centre: Float, label: str) -> Gray:
    left, top = np.clip(centre - PATCH_PX / 2, 0, np.array(image.shape[::-1]) - PATCH_PX).astype(int)
    part = image[top : top + PATCH_PX, left : left + PATCH_PX]
    large = cv2.resize(part, None, fx=MAGNIFICATION, fy=MAGNIFICATION, interpolation=cv2.INTER_CUBIC)
    return np.asarray(cv2.putText(large, label, (4, 14), cv2.FONT_HERSHEY_PLAIN, 1, (255,)), np.uint8)


def _tile(rows: Sequence[Sequence[np.ndarray]]) -> Gray:
    return np.block([[np.pad(tile, (0, GAP_PX), constant_values=255) for tile in row] for row in rows])
