"""Detect the points to track: the strongest corner in each cell of a grid, so that their count measures area."""

from dataclasses import dataclass, field

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import Float, Float32, UInt8
from stabilize.geometry.similarity import complex_points, real_points
from stabilize.motion.parameters import PARAMETERS

CELL_PX = 20  # nominal side of a cell
MARGIN_PX = 6  # border without corners, in which a Lucas-Kanade window would reach outside the frame
MIN_EIGENVALUE = PARAMETERS.tracking.corner_strength_min  # the default, for callers outside the analysis
# Strength of a clear corner, which defines the stored `Motion.texture`. A compressed plain sky reaches half of it.
CLEAR_EIGENVALUE = 1e-4
BLOCK_PX = 5  # side of the structure tensor's window; its smaller eigenvalue is the strength of a corner


@dataclass(frozen=True, slots=True)
class Corners:
    """The k points to track from one frame, at most one in each cell."""

    points: Float32
    """(k, 2) pixels."""
    cell: NDArray[np.intp]
    """(k,) ascending index into the cells, row by row."""
    strength: Float32
    """(k,) smallest eigenvalue of the structure tensor there."""
    grid: tuple[int, int]
    """Rows and columns of cells."""
    size: tuple[int, int]
    """(width, height) of the frame, in pixels."""
    hidden: NDArray[np.intp] = field(default_factory=lambda: np.zeros(0, np.intp))
    """The cells that do not show the scene (`layers.masking`); they have no corner."""
    origin: NDArray[np.intp] | None = None
    """(rows * cols,) the cell of the previous frame that each cell's track comes from, or -1; None if all are new."""

    @property
    def visible_cells(self) -> int:
        """Number of cells that show the scene, at least 1."""
        return max(self.grid[0] * self.grid[1] - len(self.hidden), 1)

    @property
    def texture(self) -> float:
        """Fraction of the visible cells with a corner that is clearly more than noise."""
        return np.count_nonzero(self.strength > CLEAR_EIGENVALUE) / self.visible_cells

    def to_unit(self, points_px: Float32) -> Float:
        """Return points (..., 2) of the frame in units."""
        return real_points((complex_points(points_px) - (complex(*self.size) - (1 + 1j)) / 2) * (2 / max(self.size)))

    def to_px(self, points: Float) -> Float32:
        """Return points (k, 2) in units as pixels of the frame."""
        return np.asarray(points * (max(self.size) / 2) + (np.array(self.size) - 1) / 2, np.float32)


def cell_grid(height: int, width: int) -> tuple[int, int]:
    """Return the rows and columns of cells for a frame; at least 4x4, even if it is tiny."""
    return max(4, height // CELL_PX), max(4, width // CELL_PX)


def corners(gray: UInt8, strength_min: float = MIN_EIGENVALUE) -> Corners:
    """Return the strongest corner of each cell (Shi & Tomasi 1994), if it is stronger than `strength_min`."""
    grid, size = cell_grid(*gray.shape), (gray.shape[1], gray.shape[0])
    positions, best = _strongest(gray, grid)
    cell = np.flatnonzero(best > strength_min)
    return Corners(positions.take(cell, axis=0), cell, best[cell], grid, size)


def _strongest(gray: UInt8, grid: tuple[int, int]) -> tuple[Float32, Float32]:
    """Return the position x, y (cells, 2) of the strongest corner in each cell, and its strength (cells,)."""
    height, width = gray.shape
    margin_px = min(MARGIN_PX, height // 8, width // 8)
    if kernels.takes(gray) and kernels.compiled.BLOCK == BLOCK_PX and margin_px > BLOCK_PX // 2:
        strength, flat_index = np.empty(grid, np.float32), np.zeros(grid, np.intc)
        kernels.compiled.strongest_corners(gray, strength, flat_index, margin_px)
        positions = np.empty((strength.size, 2), np.float32)
        positions[:, 1], positions[:, 0] = np.divmod(flat_index.ravel(), width)
        return positions, strength.ravel()
    strength = _strength(gray, margin_px)
    cell_height, cell_width = height // grid[0], width // grid[1]
    tiles = strength[: cell_height * grid[0], : cell_width * grid[1]].reshape(grid[0], cell_height, grid[1], cell_width)
    blocks = tiles.transpose(0, 2, 1, 3).reshape(grid[0] * grid[1], cell_height * cell_width)
    best = blocks.argmax(axis=1)
    cell = np.arange(len(best))
    y = cell // grid[1] * cell_height + best // cell_width
    x = cell % grid[1] * cell_width + best % cell_width
    return np.stack([x, y], axis=1).astype(np.float32), blocks[cell, best]


def _strength(gray: UInt8, margin_px: int) -> Float32:
    """Return the Shi-Tomasi corner strength of each pixel, and 0 within `margin_px` of the border."""
    strength = np.asarray(cv2.cornerMinEigenVal(gray, BLOCK_PX), np.float32)
    if margin_px:
        strength[:margin_px] = strength[-margin_px:] = 0
        strength[:, :margin_px] = strength[:, -margin_px:] = 0
    return strength
