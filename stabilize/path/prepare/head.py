"""Locate a subject's head without a network, as the top of its silhouette that is about as high as it is wide.

For a wide object, such as a car or an animal, that is the whole silhouette. A *silhouette* is an image (rows, cols) on
the grid of the mesh that says, from 0 to 1, how much of each cell the subject covers. A *box* is a centre (x, y)
followed by a half size (x, y).
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, FrameGeometry, Subject, UInt8
from stabilize.geometry.smoothing import interpolate_gaps
from stabilize.path.prepare.parameters import HeadParameters
from stabilize.runtime import spool

HEIGHT_ITERATIONS = 3  # enough to get from a whole body to its head


def head_boxes(
    subject: Subject,
    geometry: FrameGeometry,
    shot: slice,
    with_body: tuple[bool, bool] = (False, False),
    *,
    parameters: HeadParameters,
) -> tuple[Float, Float]:
    """Return the centre (n, 2) and half size (n, 2) of the head in each frame of a shot, in units of the stored frame.

    Along the axes x and y that `with_body` marks, the box includes the body, except on a side where the frame cuts it.
    In frames without a silhouette, its offset from the subject's centre is interpolated, or 0 if no frame has one.
    """
    subject_centre = subject.centre[shot]
    quarter_turns = (geometry.rotation or 0) // 90
    upright_boxes = _upright_boxes(subject, shot, quarter_turns, with_body[:: (-1) ** quarter_turns], parameters)
    has_box = np.isfinite(upright_boxes[:, 0])
    if not has_box.any():
        return subject_centre, np.full(subject_centre.shape, parameters.default_half_size)

    # Undo the display rotation: multiplying a vector x + iy by -i turns it by a quarter, counter-clockwise.
    upright_extent = geometry.half_extent[::-1] if quarter_turns % 2 else geometry.half_extent
    vectors = (upright_boxes[has_box] * np.tile(upright_extent, 2)).view(np.complex128)
    stored_boxes = (vectors * (-1j) ** quarter_turns).view(np.float64)

    stored_boxes[:, :2] -= subject_centre[has_box]
    offset, signed_half_size = np.hsplit(interpolate_gaps(stored_boxes, has_box), 2)
    return subject_centre + offset, np.abs(signed_half_size)


def touched_edges(subject: Subject, shot: slice, *, parameters: HeadParameters) -> Float:
    """Return 1 (2, n, 2) where the silhouette reaches the lower or the upper end of x or y in the stored frame."""
    touched = np.zeros((2, shot.stop - shot.start, 2))
    if subject.cover is None:
        return touched
    cover, is_present = subject.cover[shot], subject.share[shot] > 0
    for chunk in spool.chunks(len(cover), cover):
        level = np.maximum(parameters.silhouette_level * cover[chunk].max(axis=(1, 2)), 1)
        for axis in (0, 1):
            outermost = cover[chunk].max(axis=1 + axis)[:, [0, -1]].T
            touched[:, chunk, axis] = (outermost >= level) & is_present[chunk]
    return touched


def _upright_boxes(
    subject: Subject, shot: slice, quarter_turns: int, with_body: tuple[bool, ...], parameters: HeadParameters
) -> Float:
    """Return the head's box (n, 4) in each displayed frame, which spans -1 to 1; NaN without a silhouette."""
    boxes = np.full((shot.stop - shot.start, 4), np.nan)
    if subject.cover is None:
        return boxes
    cover, is_present = subject.cover[shot], subject.share[shot] > 0
    silhouette = np.rot90(np.zeros(cover.shape[1:]), -quarter_turns)
    for chunk in spool.chunks(len(boxes), cover):
        has_silhouette = is_present[chunk] & cover[chunk].any(axis=(1, 2))
        for frame in chunk.start + np.flatnonzero(has_silhouette):
            silhouette = _largest_silhouette(np.rot90(cover[frame], -quarter_turns), silhouette, parameters)
            boxes[frame] = _head_box(silhouette, parameters)
            for axis in np.flatnonzero(with_body).tolist():
                is_body = np.asarray(silhouette.max(axis=axis) >= parameters.silhouette_level)
                centre, half = boxes[frame, axis::2]
                boxes[frame, axis::2] = _with_body(centre, half, is_body, float(axis * parameters.crown_cells))
    return boxes


def _with_body(centre: float, half: float, is_body: NDArray[np.bool_], cells_before: float) -> tuple[float, float]:
    """Widen the head's box along one axis to the rows or columns (cells,) of the body, and some cells before them."""
    first, last = np.flatnonzero(is_body)[[0, -1]]
    low, high, cell = centre - half, centre + half, 2 / len(is_body)
    if first > 0:
        low = min(low, (first - cells_before) * cell - 1)
    if last < len(is_body) - 1:
        high = max(high, (last + 1) * cell - 1)
    return (low + high) / 2, (high - low) / 2


def _largest_silhouette(cover: UInt8, previous: Float, parameters: HeadParameters) -> Float:
    """Return the largest connected part of `Subject.cover`, because a window between two people would show neither.

    The `previous` frame's silhouette is preferred, so that the choice does not alternate.
    """
    silhouette = cover / cover.max()
    label_count, labels = cv2.connectedComponents((silhouette >= parameters.silhouette_level).astype(np.uint8))
    part_count = label_count - 1  # label 0 is the background
    if part_count > 1:
        cell_weight = silhouette * (1 + parameters.hysteresis * previous)
        part_weight = np.bincount(np.asarray(labels, np.intp).ravel(), cell_weight.ravel())[1:]
        is_chosen = (labels == 1 + part_weight.argmax()).astype(np.uint8)
        silhouette *= cv2.dilate(is_chosen, np.ones((3, 3), np.uint8))  # with its faint rim
    return np.asarray(silhouette)


def _head_box(silhouette: Float, parameters: HeadParameters) -> tuple[float, float, float, float]:
    """Return the box of the head of an upright silhouette, in a frame that spans -1 to 1."""
    rows, cols = silhouette.shape
    occupancy = _without_faint_cells(silhouette, parameters.silhouette_level)
    row_width = occupancy.sum(axis=1)  # in cells, like all lengths below
    row_height = occupancy.max(axis=1)  # less than 1 where the silhouette fills only a part of the row
    in_head, head_height = _head_rows(row_width, row_height, parameters.height_in_widths)

    head = occupancy * in_head[:, None]
    centre_x = head.sum(axis=0) @ (np.arange(cols) + 0.5) / head.sum()
    centre_y = (in_head * row_height) @ (np.arange(rows) + 0.5) / (in_head @ row_height)
    width = max((in_head * row_width).max() - parameters.blur_cells, 1)
    height = max(head_height - parameters.blur_cells, 1) + parameters.neck_cells
    centre_y += parameters.neck_cells / 2  # the neck is added below the head
    return 2 * centre_x / cols - 1, 2 * centre_y / rows - 1, width / cols, height / rows


def _without_faint_cells(silhouette: Float, inside_level: float) -> Float:
    """Return a silhouette in which cells below `inside_level` count less, and those below half of it not at all."""
    above_level = ((silhouette - inside_level) / (1 - inside_level)).clip(0, 1)
    above_half_level = silhouette * (silhouette >= inside_level / 2)
    return np.asarray((above_level + above_half_level) / 2)


def _head_rows(row_width: Float, row_height: Float, height_in_widths: float) -> tuple[Float, float]:
    """Return the fraction (rows,) of each row that belongs to the head, and the head's height.

    The search starts with the whole body. Each iteration keeps as much of the top as the mean width of the previous
    selection suggests, so it shrinks to a head on wider shoulders, and stays whole for a wide object.
    """
    row_bottom = np.cumsum(row_height)  # distance from the top of the silhouette
    body_height = head_height = row_bottom[-1]
    for _ in range(HEIGHT_ITERATIONS):
        in_head = ((head_height - row_bottom + row_height) / np.maximum(row_height, 1e-9)).clip(0, 1)
        mean_width = in_head @ row_width / (in_head @ row_height)
        head_height = min(height_in_widths * mean_width, body_height)
    return in_head, head_height
