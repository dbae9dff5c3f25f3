"""Extend an image with copies of its own patches: a shift map (Pritch et al. 2009), grown outwards cell by cell.

Each cell gets the shift under which the image best matches the finished cells around it. As in PatchMatch (Barnes et
al. 2009), only the shifts of adjacent cells and some random ones are compared, so whole regions are copied together.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float32

Index = NDArray[np.intp]
Mask = NDArray[np.bool_]

CELL = 4  # side of a cell, in samples of the image
CONTEXT = 2  # width of the surroundings of a cell that are compared, in samples
PATCH = CELL + 2 * CONTEXT
RANDOM_SHIFTS = 16  # that each cell tries
SEARCH_SIGMA = 8.0  # their spread around the nearest usable patch, in samples: nearby texture has the right scale
COHERENT_COST = 0.7  # factor on the cost of an adjacent cell's shift, which leaves no seam
ADJACENT = np.array([(-1, -1), (-1, 0), (-1, 1), (0, -1), (0, 1), (1, -1), (1, 0), (1, 1)])


def grow_shift_map(features: Float32, usable: Mask) -> Index | None:
    """Return for each cell the shift (y, x) to the samples that it copies, or None if no whole patch is usable.

    `features` (rows, cols, channels) describes the image where it is `usable` (rows, cols). Both sides are multiples of
    CELL. The result is (rows / CELL, cols / CELL, 2), in samples, and is 0 in cells that are wholly usable.
    """
    rows, cols = (side // CELL for side in usable.shape)
    canvas, known = np.pad(features, ((CONTEXT,), (CONTEXT,), (0,))), np.pad(usable, CONTEXT).astype(np.float32)
    is_source = cv2.erode(known, np.ones((PATCH, PATCH), np.uint8), anchor=(0, 0)) > 0  # by a patch's first sample
    is_done = np.asarray(usable.reshape(rows, CELL, cols, CELL).all(axis=(1, 3)))
    if not is_source.any():
        return None
    nearest_source, random = _nearest(is_source), np.random.default_rng(0)
    patches = sliding_window_view(canvas, (PATCH, PATCH, canvas.shape[2]), writeable=True)[:, :, 0]
    weights = sliding_window_view(known, (PATCH, PATCH), writeable=True)
    shifts, inner = np.zeros((rows, cols, 2), np.intp), slice(CONTEXT, -CONTEXT)
    for cells in _growth_order(is_done):
        corners = CELL * cells
        y, x = corners.T
        inherited = corners[:, None] + _look_up(shifts, cells[:, None] + ADJACENT)
        scatter = random.normal(0, SEARCH_SIGMA, (len(cells), RANDOM_SHIFTS, 2)).astype(np.intp)
        wanted = np.concatenate([inherited, nearest_source[y, x, None] + scatter], axis=1)
        # Reflect at the edge of the usable area, because clamping would repeat the outermost patches.
        sources = _look_up(nearest_source, 2 * _look_up(nearest_source, wanted) - wanted)
        difference = patches[sources[..., 0], sources[..., 1]] - patches[y, x][:, None]
        squares = np.square(difference, out=difference).reshape(*sources.shape[:2], -1)
        cost = np.einsum("nks,ns->nk", squares, weights[y, x].repeat(canvas.shape[2]).reshape(len(cells), -1))
        is_coherent = (sources[:, : len(ADJACENT)] == inherited).all(axis=2)
        cost[:, : len(ADJACENT)][is_coherent] *= COHERENT_COST
        best = sources[np.arange(len(cells)), cost.argmin(axis=1)]
        shifts[cells[:, 0], cells[:, 1]] = best - corners
        patches[y, x, inner, inner], weights[y, x, inner, inner] = patches[best[:, 0], best[:, 1], inner, inner], 1
    return shifts


def _growth_order(is_done: Mask) -> list[Index]:
    """Group the other cells (k, 2) by their distance from those that are done. No two in a group share an edge."""
    distance = cv2.distanceTransform((~is_done).astype(np.uint8), cv2.DIST_C, 3).astype(np.intp)
    turn = 2 * distance + np.indices(is_done.shape).sum(axis=0) % 2
    return [np.argwhere(turn == one) for one in np.unique(turn[~is_done])]


def _nearest(mask: Mask) -> Index:
    """Return for each sample (rows, cols, 2) the position (y, x) of the nearest one in a mask."""
    outside = (~mask).astype(np.uint8)
    labels = cv2.distanceTransformWithLabels(outside, cv2.DIST_L2, 3, labelType=cv2.DIST_LABEL_PIXEL)[1]
    return np.argwhere(mask)[np.asarray(labels, np.intp) - 1]  # the labels count the mask's samples row by row


def _look_up(grid: Index, positions: Index) -> Index:
    """Return the values of a grid at positions (..., 2) of (y, x), clamped at its edges."""
    flat = np.ravel_multi_index((positions[..., 0], positions[..., 1]), grid.shape[:2], mode="clip")
    return grid.reshape(-1, 2).take(flat, axis=0)
