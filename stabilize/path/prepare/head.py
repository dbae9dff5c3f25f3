"""Locate a subject's head without a network, as the top of its silhouette that is about as high as it is wide.

For a wide object, such as a car or an animal, that is the whole silhouette.
"""

from __future__ import annotations

import cv2
import numpy as np

from stabilize.core import Float, FrameGeometry, Subject, UInt8
from stabilize.geometry.smoothing import interpolate_gaps
from stabilize.path.prepare.parameters import HeadParameters
from stabilize.runtime import spool


def head_boxes(
    subject: Subject, geometry: FrameGeometry, shot: slice, *, parameters: HeadParameters
) -> tuple[Float, Float]:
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
                chosen = _one_silhouette(np.rot90(cover[frame], -turns), chosen, parameters)
                boxes[frame] = _upright_head(chosen, parameters)
    known = np.isfinite(boxes[:, 0])
    if not known.any():
        return subject.centre[shot], np.full((frames, 2), parameters.default_half_size)
    extent = geometry.half_extent[::-1] if turns % 2 else geometry.half_extent
    stored = ((boxes[known] * np.tile(extent, 2)).view(np.complex128) * (-1j) ** turns).view(np.float64)
    stored[:, :2] -= subject.centre[shot][known]
    boxes = interpolate_gaps(stored, known)
    return subject.centre[shot] + boxes[:, :2], np.abs(boxes[:, 2:])


def _one_silhouette(cover: UInt8, before: Float, parameters: HeadParameters) -> Float:
    """Return the largest connected part (rows, cols), 0 to 1. A window between two people would show neither."""
    level = cover / cover.max()
    count, labels = cv2.connectedComponents((level >= parameters.silhouette_level).astype(np.uint8))
    if count > 2:
        mass = np.bincount(np.asarray(labels, np.intp).ravel(), (level * (1 + parameters.hysteresis * before)).ravel())
        chosen = (labels == 1 + mass[1:].argmax()).astype(np.uint8)
        level *= cv2.dilate(chosen, np.ones((3, 3), np.uint8))
    return np.asarray(level)


def _upright_head(level: Float, parameters: HeadParameters) -> tuple[float, float, float, float]:
    """Return the centre and half size of the top of a silhouette (rows, cols), in a frame that spans -1 to 1."""
    rows, cols = level.shape
    inside_level = parameters.silhouette_level
    # Faint cells count less.
    core = (((level - inside_level) / (1 - inside_level)).clip(0, 1) + level * (level >= inside_level / 2)) / 2
    widths, filled = core.sum(axis=1), core.max(axis=1)
    below_top = np.cumsum(filled)  # height of the silhouette down to the lower edge of each row
    height = below_top[-1]
    for _ in range(3):  # from the whole body to the part that is as high as its own width suggests
        inside = ((height - below_top + filled) / np.maximum(filled, 1e-9)).clip(0, 1)
        width = inside @ widths / (inside @ filled)
        height = min(parameters.height_in_widths * width, below_top[-1])
    weight = core * inside[:, None]
    x = weight.sum(axis=0) @ (np.arange(cols) + 0.5) / weight.sum()
    y = (inside * filled) @ (np.arange(rows) + 0.5) / (inside @ filled)
    half_width = max((inside * widths).max() - parameters.blur_cells, 1) / cols
    half_height = (max(height - parameters.blur_cells, 1) + parameters.neck_cells) / rows
    return 2 * x / cols - 1, (2 * y + parameters.neck_cells) / rows - 1, half_width, half_height
