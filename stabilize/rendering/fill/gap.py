"""Track what has been blended into the gap: the nodes of an output frame that its source frame does not cover fully.

Several neighbours that align only roughly may fill a hole together, since their average flickers less than inpainting.
"""

import numpy as np

from stabilize import kernels
from stabilize.core import Float32
from stabilize.rendering.fill.layers import Placement, edge_margin_px, sample_bilinear, sample_overview

EDGE_WEIGHT = 0.5  # the weight of a frame at its edge; it is 1 from one node further in, which feathers the seams
ENOUGH_WEIGHT = 0.3  # where the frames so far have this total weight, no further neighbour is sought


class Gap:
    """The state of the k nodes of a gap. They are few, so their values are kept in rows instead of grids. Mutable.

    Args:
        known: (rows, cols) the weight of what the output already shows; the gap is where it is below 1.
        missing: (rows, cols) 1 at the nodes for which neighbours are sought.
        coarse_grid: The `alignment_grid`, on which neighbours are given.
        node_px: The distance between nodes.
    """

    def __init__(self, known: Float32, missing: Float32, coarse_grid: tuple[int, ...], node_px: float) -> None:
        self._grid, self._nodes, self._node_px = known.shape, np.flatnonzero(known < 1), node_px
        state = self._state = np.zeros((7, len(self._nodes)), np.float32)  # in the order that the kernel expects
        self._x, self._y, self.weight, self._missing, self.brightening, self.opacity, self.need = state
        rows = self._nodes // self._grid[1]
        self._x[:] = (self._nodes - rows * self._grid[1]) * ((coarse_grid[1] - 1) / (self._grid[1] - 1))
        self._y[:] = rows * ((coarse_grid[0] - 1) / (self._grid[0] - 1))
        self.weight[:], self._missing[:] = known.take(self._nodes), missing.take(self._nodes)
        self.tint = np.zeros((2, len(self._nodes)), np.float32)
        self._update_need()

    def add(self, neighbour: Placement, confidence: Float32, offset: Float32) -> None:
        """Put a neighbour, with the results of `compare_images`, behind the frames so far.

        This sets the `opacity` with which it must be blended in. It updates the total `weight`, the `brightening` that
        the blend needs, in 8-bit levels, and the `need` for another neighbour, from 0 to 1.
        """
        depth, edge_px = depth_px(neighbour), edge_margin_px(neighbour.source)
        if kernels.USED and neighbour.mask is None:
            constants = self._node_px, edge_px, EDGE_WEIGHT, ENOUGH_WEIGHT
            kernels.compiled.add_to_gap(depth, confidence, offset, self._state, *constants)
            return
        depth, confidence = self._sample(depth), self._sample(confidence)
        seen, beside = feather(depth, self._node_px, edge_px), (depth > -self._node_px).astype(np.float32)
        if neighbour.mask is not None:
            source_px = np.dstack([self._sample(neighbour.source_px[..., axis]) for axis in (0, 1)])
            in_mask = sample_overview(neighbour.mask, Placement(neighbour.source, source_px, seen))[0]
            seen, beside = seen * (in_mask > 0.5), beside * (in_mask > 0)
        new = (1 - self.weight) * seen * confidence
        self.weight += new
        # Empty nodes just beyond its edge get it too, or other content would show between them and the last ones.
        self.opacity[:] = np.divide(new, self.weight, out=beside * confidence, where=self.weight > 0)
        self.brightening += self.opacity * (self._sample(offset) - self.brightening)
        self._update_need()

    def add_tint(self, tint: Float32 | None) -> None:
        """Update the `tint` that the blend needs with the result of `estimate_tint` for the neighbour added last."""
        self.tint *= 1 - self.opacity
        if tint is not None:
            self.tint += self.opacity * np.array([self._sample(channel) for channel in tint])

    def to_grid(self, values: Float32, elsewhere: float = 0) -> Float32:
        """Return the whole grid (rows, cols) with values (k,) at the nodes of the gap."""
        grid = np.full(self._grid, elsewhere, np.float32)
        grid.ravel()[self._nodes] = values
        return grid

    def _sample(self, coarse: Float32) -> Float32:
        return sample_bilinear(coarse, self._x[None], self._y[None]).ravel()

    def _update_need(self) -> None:
        self.need[:] = self._missing * np.maximum(1 - self.weight / ENOUGH_WEIGHT, 0)


def depth_px(at: Placement) -> Float32:
    """Return how far the nodes (rows, cols) lie inside the outermost pixel centres of their frame; negative outside."""
    half_x, half_y = ((side - 1) / 2 for side in at.source.frame.size)
    across, down = half_x - np.abs(at.source_px[..., 0] - half_x), half_y - np.abs(at.source_px[..., 1] - half_y)
    return np.asarray(np.minimum(across, down), np.float32)


def feather(depth: Float32, node_px: float, edge_px: float) -> Float32:
    """Return the weight of a frame from the `depth_px` of the nodes. It fades out towards its `edge_margin_px`."""
    weight = (EDGE_WEIGHT + (depth - edge_px) * ((1 - EDGE_WEIGHT) / node_px)).clip(0, 1)
    return np.asarray(weight * (depth >= edge_px), np.float32)
