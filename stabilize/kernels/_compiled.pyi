# Arrays have two dimensions and contiguous rows; any other type or shape is a ValueError.
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, UInt8

INSTRUCTION_SET: str
LANES: int
SIDE_MAX: int
WINDOW: int
BORDER: int
BLOCK: int
MEAN_SIDE_MAX: int

_Samples: TypeAlias = NDArray[np.uint8 | np.uint16]
_Level: TypeAlias = NDArray[np.int16]

def warp_bicubic(
    source: _Samples, x: Float32, y: Float32, node_row: Float32, node_col: Float32, out: _Samples, deep: bool, /
) -> None:
    """Fill `out` (h, w) from the coordinates of nodes, among which it lies at `node_row` (1, h), `node_col` (1, w).

    Samples have 8 bits, or 10 if `deep`.
    """

def refine_matches(
    prev: _Level,
    next_: _Level,
    points: Float32,
    guesses: Float32,
    moments: Float32,
    iterations: int,
    step_min_px: float,
    edge_px: int,
    /,
) -> None:
    """Move `guesses` (k, 2) to where the `points` are. The images have a `BORDER`; `edge_px` more are ignored.

    `moments` (k, 4) gets the means over each window of the first image squared, of the product of both, of the second
    squared, and of the squared gradient in its weakest direction; zeros for a point that leaves the image.
    """

def strongest_corners(gray: UInt8, best: Float32, places: NDArray[np.intc], margin_px: int, /) -> None:
    """For each cell of a grid, write the `best` smallest eigenvalue over a `BLOCK`; if above 0, its pixel's index."""

def block_means(plane: UInt8, out: UInt8, /) -> None:
    """Fill `out` with the rounded means of square blocks."""

def area_means(plane: _Samples, out: _Samples, deep: bool, /) -> None:
    """Fill `out`, which is not larger than the plane, with the rounded means of the areas that its samples cover.

    Samples have 8 bits, or 16 if `deep`.
    """

def transfer_points(H: Float, points: Float, out: Float, /) -> None:
    """Write where `H` (1, 9) maps the `points` (k, 2)."""

def transfer_errors(H: Float, prev: Float, next_: Float, out: Float, /) -> None:
    """Write the distances (1, k) between `prev` (k, 2), mapped by `H` (1, 9), and `next_`."""

def fit_group(prev: Float, next_: Float, weight: Float, scales: Float, H: Float, /) -> None:
    """Move `H` (1, 9) from the identity to the median shift of matches (k, 2) with a `weight` (1, k).

    Then fit a similarity to them, with robust weights for each of the `scales` (1, m).
    """

def fit_mesh(points: Float, residuals: Float, trust: Float, scales: Float, bending: Float, values: Float, /) -> bool:
    """Move the `values` (2, n) of a mesh's nodes from zero to the `residuals` (k, 2) at `points` (k, 2), from -1 to 1.

    `trust` (1, k) is weighted robustly for each of the `scales` (1, m). `bending` (n, 2 cols + 1) is the transposed
    lower band of the regulariser. Returns False if the equations are not positive definite.
    """

def band_factorise(band: Float, /) -> bool:
    """Make Cholesky's factor of a transposed lower band (n, h), in place; False where there is none."""

def band_solve(factor: Float, x: Float, /) -> None:
    """Make solutions of right sides (m, n), in place."""

def band_multiply(band: Float, x: Float, sums: Float, /) -> None:
    """Add the product with `x` (1, n) to `sums` (1, n)."""
