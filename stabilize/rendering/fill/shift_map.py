"""Extend an image with copies of its own patches: a shift map (Pritch et al. 2009), grown outwards cell by cell.

Each cell gets the shift under which the image best matches the finished cells around it. As in PatchMatch (Barnes et
al. 2009), only the shifts of adjacent cells and some random ones are compared, so whole regions are copied together.

A *patch* is a cell with a margin of context. Its *position* is the (y, x) of the cell's top left sample in the image.
A *target* is a patch whose cell has to be filled, and a *source* is a wholly usable patch, which may lie anywhere.
"""

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float32

type Index = NDArray[np.intp]
type Mask = NDArray[np.bool_]

CELL = 4  # side of a cell, in samples of the image
CONTEXT = 2  # width of the surroundings of a cell that are compared, in samples
PATCH = CELL + 2 * CONTEXT
RANDOM_SHIFTS = 16  # number of random sources that each cell tries
SEARCH_SIGMA = 8.0  # their spread around the nearest usable patch, in samples: nearby texture has the right scale
COHERENT_COST = 0.7  # factor on the cost of an adjacent cell's shift, which leaves no seam
ADJACENT = np.array([(-1, -1), (-1, 0), (-1, 1), (0, -1), (0, 1), (1, -1), (1, 0), (1, 1)])


def grow_shift_map(features: Float32, usable: Mask) -> Index | None:
    """Choose for each incomplete cell of an image the samples that it copies.

    Args:
        features: The image (height, width, channels) in which patches are compared. Both sides are multiples of CELL.
        usable: Where (height, width) the image is known and may be copied.

    Returns:
        The shift (y, x) from each cell to its source, in samples, as (height / CELL, width / CELL, 2). It is 0 in
        cells that are wholly usable. If no whole patch is usable, the result is None.
    """
    is_source = _source_mask(usable)
    if not is_source.any():
        return None
    nearest_source = _nearest_positions(is_source)
    is_complete = _complete_cells(usable)
    canvas = _Canvas(features, usable)
    rng = np.random.default_rng(0)

    shifts = np.zeros((*is_complete.shape, 2), np.intp)
    for cells in _growth_order(is_complete):
        targets = CELL * cells

        # These are the propagation and the random search of PatchMatch.
        adjacent_shifts = _look_up(shifts, cells[:, None] + ADJACENT)
        propagated = targets[:, None] + adjacent_shifts
        scattered = _scatter_around(_look_up(nearest_source, targets), rng)
        proposals = np.concatenate([propagated, scattered], axis=1)
        candidates = _reflect_into_sources(proposals, nearest_source)

        cost = canvas.matching_cost(targets, candidates)
        sources = _choose_sources(candidates, cost, propagated)
        canvas.copy_cells(sources, targets)
        shifts[cells[:, 0], cells[:, 1]] = sources - targets
    return shifts


class _Canvas:
    """A copy of the image that is filled cell by cell, and a record of which samples are known so far."""

    def __init__(self, features: Float32, usable: Mask) -> None:
        self._channels = features.shape[2]
        margin = (CONTEXT, CONTEXT)
        image = np.pad(features, (margin, margin, (0, 0)))
        known = np.pad(usable, CONTEXT).astype(np.float32)
        # Both views are indexed by a patch's position. Patches overlap, so a filled cell is its neighbours' context.
        self._patches = sliding_window_view(image, (PATCH, PATCH, self._channels), writeable=True)[:, :, 0]
        self._known = sliding_window_view(known, (PATCH, PATCH), writeable=True)

    def matching_cost(self, targets: Index, candidates: Index) -> Float32:
        """Sum the squared differences (n, k) between the known samples of targets (n, 2) and candidates (n, k, 2)."""
        target_count, candidate_count, _ = candidates.shape
        target_y, target_x = targets.T
        target_patches = self._patches[target_y, target_x]
        difference = self._patches[candidates[..., 0], candidates[..., 1]] - target_patches[:, None]
        squares = np.square(difference, out=difference).reshape(target_count, candidate_count, -1)
        known = self._known[target_y, target_x].repeat(self._channels).reshape(target_count, -1)
        return np.asarray(np.einsum("nks,ns->nk", squares, known))

    def copy_cells(self, sources: Index, targets: Index) -> None:
        """Copy the cells of sources (n, 2) to targets (n, 2), without their context, and mark them as known."""
        source_y, source_x = sources.T
        target_y, target_x = targets.T
        cell = slice(CONTEXT, -CONTEXT)
        self._patches[target_y, target_x, cell, cell] = self._patches[source_y, source_x, cell, cell]
        self._known[target_y, target_x, cell, cell] = 1


def _source_mask(usable: Mask) -> Mask:
    """Return for each position whether the whole patch there is usable."""
    padded = np.pad(usable, CONTEXT).astype(np.uint8)
    footprint = np.ones((PATCH, PATCH), np.uint8)
    return cv2.erode(padded, footprint, anchor=(0, 0)) > 0


def _complete_cells(usable: Mask) -> Mask:
    """Return for each cell whether all of its samples are usable."""
    height, width = usable.shape
    by_cell = usable.reshape(height // CELL, CELL, width // CELL, CELL)
    return np.asarray(by_cell.all(axis=(1, 3)))


def _growth_order(is_complete: Mask) -> list[Index]:
    """Return the incomplete cells as groups (n, 2) of (row, column), each of which is filled at once.

    The groups are rings around the complete cells, from the inside out. Each ring is split like a chessboard, so that
    of two cells that share an edge, the later one can match the earlier one.
    """
    is_missing = ~is_complete
    ring = cv2.distanceTransform(is_missing.astype(np.uint8), cv2.DIST_C, 3).astype(np.intp)
    row, column = np.indices(is_missing.shape)
    chessboard_colour = (row + column) % 2
    group = 2 * ring + chessboard_colour
    return [np.argwhere(group == number) for number in np.unique(group[is_missing])]


def _scatter_around(centres: Index, rng: np.random.Generator) -> Index:
    """Draw normally distributed positions (n, RANDOM_SHIFTS, 2) around centres (n, 2)."""
    offsets = rng.normal(0, SEARCH_SIGMA, (len(centres), RANDOM_SHIFTS, 2))
    return centres[:, None] + offsets.astype(np.intp)


def _reflect_into_sources(positions: Index, nearest_source: Index) -> Index:
    """Mirror the positions (..., 2) that are not sources at the edge of the usable area.

    Clamping them to that edge would repeat the outermost patches.
    """
    edge = _look_up(nearest_source, positions)
    reflected = 2 * edge - positions
    return _look_up(nearest_source, reflected)  # The reflection may have crossed the opposite edge.


def _choose_sources(candidates: Index, cost: Float32, propagated: Index) -> Index:
    """Return each target's best source (n, 2) among candidates (n, k, 2) with a cost (n, k).

    The first candidates come from the `propagated` positions (n, 8, 2). Unless they had to be reflected, they continue
    an adjacent cell without a seam, and are preferred.
    """
    adjacent = slice(len(ADJACENT))
    is_coherent = np.zeros(cost.shape, bool)
    is_coherent[:, adjacent] = (candidates[:, adjacent] == propagated).all(axis=2)
    discounted_cost = np.where(is_coherent, COHERENT_COST * cost, cost)
    best = discounted_cost.argmin(axis=1)
    return np.asarray(candidates[np.arange(len(candidates)), best])


def _nearest_positions(mask: Mask) -> Index:
    """Return for each sample the position (y, x) of the nearest one in a mask, as (height, width, 2)."""
    outside = (~mask).astype(np.uint8)
    _, labels = cv2.distanceTransformWithLabels(outside, cv2.DIST_L2, 3, labelType=cv2.DIST_LABEL_PIXEL)
    nearest_index = np.asarray(labels, np.intp) - 1  # The labels count the mask's samples row by row, from 1.
    return np.asarray(np.argwhere(mask)[nearest_index])


def _look_up(grid: Index, positions: Index) -> Index:
    """Return the values of a grid (height, width, 2) at positions (..., 2) of (y, x), clamped at its edges."""
    y, x = positions[..., 0], positions[..., 1]
    flat_index = np.ravel_multi_index((y, x), grid.shape[:2], mode="clip")
    return grid.reshape(-1, 2).take(flat_index, axis=0)
