"""Locate a subject's head without a network, as the top of its silhouette that is about as high as it is wide.

For a wide object, such as a car or an animal, that is the whole silhouette.
"""

from __future__ import annotations

import cv2
import numpy as np

from stabilize.core import Float, FrameGeometry, Subject, UInt8
from stabilize.runtime import spool

INSIDE = 0.5  # of the best cell's cover, from which a cell is inside the silhouette
HEIGHT_IN_WIDTHS = 1.0  # of the part of a head that no shoulder reaches into
BLUR_CELLS = 0.5  # by which a silhouette is wider and higher than what it shows
NECK_CELLS = 1.75  # added below: a silhouette does not show where the chin is
HYSTERESIS = 3.0  # how much more a separate silhouette counts where it was the chosen one in the frame before
UNKNOWN_HALF_UNITS = 0.08  # half size of a subject without a silhouette


def head_boxes(subject: Subject, geometry: FrameGeometry, shot: slice) -> tuple[Float, Float]:
    """Return the centre (n, 2) and half size (n, 2) of the head in each frame of a shot, in units of the stored frame.

    In frames without a silhouette, its offset from the subject's centre is interpolated, or 0 if no frame has one.
    """
    frames = shot.stop - shot.start
    boxes = np.full((frames, 4), np.nan)
    turns = (geometry.rotation or 0) // 90
    if subject.cover is not None:
        cover, share = subject.cover[shot], subject.share[shot]
        chosen = np.rot90(np.zeros(cover.shape[1:]), -turns)
        for part in spool.chunks(frames, cover):
            for frame in part.start + np.flatnonzero((share[part] > 0) & cover[part].any(axis=(1, 2))):
                chosen = _one_silhouette(np.rot90(cover[frame], -turns), chosen)
                boxes[frame] = _upright_head(chosen)
    known = np.flatnonzero(np.isfinite(boxes[:, 0]))
    if not len(known):
        return subject.centre[shot], np.full((frames, 2), UNKNOWN_HALF_UNITS)
    extent = geometry.half_extent[::-1] if turns % 2 else geometry.half_extent
    stored = ((boxes[known] * np.tile(extent, 2)).view(np.complex128) * (-1j) ** turns).view(np.float64)
    stored[:, :2] -= subject.centre[shot][known]
    boxes = np.column_stack([np.interp(np.arange(frames), known, column) for column in stored.T])
    return subject.centre[shot] + boxes[:, :2], np.abs(boxes[:, 2:])


def _one_silhouette(cover: UInt8, before: Float) -> Float:
    """Return the largest connected part (rows, cols), 0 to 1. A window between two people would show neither."""
    level = cover / cover.max()
    count, labels = cv2.connectedComponents((level >= INSIDE).astype(np.uint8))
    if count > 2:
        mass = np.bincount(np.asarray(labels, np.intp).ravel(), (level * (1 + HYSTERESIS * before)).ravel())
        chosen = (labels == 1 + mass[1:].argmax()).astype(np.uint8)
        level *= cv2.dilate(chosen, np.ones((3, 3), np.uint8))
    return np.asarray(level)


def _upright_head(level: Float) -> tuple[float, float, float, float]:
    """Return the centre and half size of the top of a silhouette (rows, cols), in a frame that spans -1 to 1."""
    rows, cols = level.shape
    core = (((level - INSIDE) / (1 - INSIDE)).clip(0, 1) + level * (level >= INSIDE / 2)) / 2  # faint cells count less
    widths, filled = core.sum(axis=1), core.max(axis=1)
    below_top = np.cumsum(filled)  # height of the silhouette down to the lower edge of each row
    height = below_top[-1]
    for _ in range(3):  # from the whole body to the part that is as high as its own width suggests
        inside = ((height - below_top + filled) / np.maximum(filled, 1e-9)).clip(0, 1)
        width = inside @ widths / (inside @ filled)
        height = min(HEIGHT_IN_WIDTHS * width, below_top[-1])
    weight = core * inside[:, None]
    x = weight.sum(axis=0) @ (np.arange(cols) + 0.5) / weight.sum()
    y = (inside * filled) @ (np.arange(rows) + 0.5) / (inside @ filled)
    half_width = max((inside * widths).max() - BLUR_CELLS, 1) / cols
    half_height = (max(height - BLUR_CELLS, 1) + NECK_CELLS) / rows
    return 2 * x / cols - 1, (2 * y + NECK_CELLS) / rows - 1, half_width, half_height
