"""Arrange the matches of consecutive frame pairs by time and by cell of the tracking grid.

A *block* is about a second of one shot. Its *steps* last about 1/30 s: a step is one pair, or several at a high frame
rate, in which two layers would otherwise move apart by less than the noise.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8
from stabilize.motion.fitting.models import as_complex
from stabilize.motion.layers.coarse_image import CoarseImage, coarse_image
from stabilize.motion.sources import PointMatches
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import View


@dataclass(frozen=True, slots=True)
class BlockPair:
    """What a block needs of two consecutive views."""

    corners: Corners
    """The points of the earlier view."""
    matches: PointMatches
    """Where they are in the later one."""
    thumbnails: tuple[UInt8, UInt8]
    """Both images, much reduced."""

    @classmethod
    def of(cls, before: View, view: View) -> BlockPair:
        """Select it from a tracked view and the one before."""
        assert view.matches is not None
        return cls(before.corners, view.matches, (before.thumbnail, view.thumbnail))


@dataclass(frozen=True, slots=True)
class FlowBlock:
    """The flow of c cells in m steps, in pixels of the analysed frames."""

    flow: NDArray[np.complex64]
    """(m, c) displacement x + iy."""
    weight: Float32
    """(m, c) weight of the match; 0 without one."""
    variance: Float32
    """(m, c) variance of the displacement."""
    grid: tuple[int, int]
    """Rows and columns of cells."""
    image: CoarseImage
    """How the blurred frames change."""


def flow_block(pairs: Sequence[BlockPair], stride: int) -> FlowBlock:
    """Gather the corners and matches of some pairs, `stride` of which form a step. The last step may have fewer."""
    grid = pairs[0].corners.grid
    shape = len(pairs), grid[0] * grid[1]
    flow, weight, variance = np.zeros(shape, np.complex64), np.zeros(shape, np.float32), np.zeros(shape, np.float32)
    for index, pair in enumerate(pairs):
        corners, matches = pair.corners, pair.matches
        assert matches.error_px is not None
        flow[index, corners.cell] = as_complex(matches.points - corners.points)
        weight[index, corners.cell] = matches.weight
        variance[index, corners.cell] = matches.error_px**2
    starts = np.arange(0, len(pairs), stride)
    before = np.array([pair.thumbnails[0] for pair in pairs[::stride]])
    image = coarse_image(before, np.array([*before[1:], pairs[-1].thumbnails[1]]), grid)
    if stride == 1:
        return FlowBlock(flow, weight, variance, grid, image)
    total = np.add.reduceat(weight, starts)
    mean_flow, mean_variance = (np.add.reduceat(weight * one, starts) / (total + 1e-9) for one in (flow, variance))
    # The error of a frame's position cancels between its two pairs, so the variance does not add up.
    return FlowBlock(np.asarray(stride * mean_flow), np.asarray(total / stride), np.asarray(mean_variance), grid, image)


@lru_cache(maxsize=4)
def affine_basis(grid: tuple[int, int]) -> Float32:
    """Return 1, x and y (3, c) of the cells' centres. Both coordinates run from -1 to 1 across the frame."""
    x, y = np.meshgrid(np.linspace(-1, 1, grid[1]), np.linspace(-1, 1, grid[0]))
    return np.array([np.ones(x.size), x.ravel(), y.ravel()], np.float32)
