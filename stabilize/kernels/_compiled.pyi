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

def warp_bilinear(
    source: _Samples, x: Float32, y: Float32, node_row: Float32, node_col: Float32, out: _Samples, deep: bool, /
) -> None:
    """Like `warp_bicubic`, with bilinear interpolation."""

def warp_sphere(
    source: _Samples,
    of_columns: Float32,
    of_rows: Float32,
    samples_per_rad: tuple[float, float],
    centre: tuple[float, float],
    out: _Samples,
    deep: bool,
    linear: bool,
    /,
) -> None:
    """Fill `out` from an equirectangular plane, along the fields of a `rendering.warp.sphere.SphereMap`."""

def blend_plane(
    source: _Samples,
    x: Float32,
    y: Float32,
    opacity: Float32,
    out: _Samples,
    across: tuple[float, float, float],
    down: tuple[float, float, float],
    deep: bool,
    linear: bool,
    least: float,
    /,
) -> None:
    """Warp bicubically, or bilinearly if `linear`, and blend into `out` around nodes whose `opacity` exceeds `least`.

    The grids of `x` and `y`, which are in luma pixels, and of `opacity` span the output from edge to edge. `across` and
    `down` are the position of the plane's first sample, the step between samples and the output's length, in luma px.
    """

def push_pull(values: Float32, weight: Float32, out: Float32, known: float, /) -> None:
    """Fill `out` as `rendering.fill.push_pull` does. It and `values` are planar: (channels * rows, cols)."""

def sample_bilinear(image: Float32, x: Float32, y: Float32, out: Float32, scale: float, offset: float, /) -> None:
    """Fill `out` with the image, clamped at its edges, at `x` and `y` times `scale` plus `offset`."""

def locate_nodes(field: Float32, out: Float32, first: float, last_x: float, last_y: float, /) -> None:
    """Resample a warp field (rows, 2 * cols) to three stacked grids: x, y, and 1 where both are within the limits."""

def add_to_gap(depth: Float32, confidence: Float32, offset: Float32, state: Float32, /, *constants: float) -> None:
    """Update the `state` (7, k) of a gap with a neighbour's three grids, as `Gap.add` of `rendering.fill.gap`."""

def add_grid(grid: Float32, plane: _Samples, deep: bool, /) -> None:
    """Add the code values of an edge-to-edge node grid to a plane of 8 bits, or of 10 if `deep`."""

def similarity_field(wobble: Float, nodes: Float, out: Float32, cols: int, /, *mapping: tuple[float, ...]) -> None:
    """Fill `out` as `geometry.similarity_field` does. Each array is one row of (x, y) pairs."""

def extend_flow(before: Float32, after: Float32, overlap: Float32, flow: Float32, /, *constants: float) -> None:
    """Change `flow` (rows, 2 * cols) in place, as `_extend_flow` of `rendering.fill.layers`."""

def compare_images(first: Float32, second: Float32, both: Float32, out: Float32, /, *constants: object) -> None:
    """Fill `out` (2 * rows, cols) with the confidence and offset of `_compare_images` in `rendering.fill.layers`."""

def local_contrast(level: _Level, out: _Level, reach: int, /) -> None:
    """Fill `out` with a level less its mean within `reach`, and a mirrored `BORDER`. Samples must not be negative."""

def refine_matches(
    prev: _Level, next_: _Level, points: Float32, gain: Float32, guesses: Float32, out: Float32, /, *search: float
) -> None:
    """Measure `points` (k, 2) with a `gain` (1, k) on one level, as `_measure` of `motion.tracking.lucas_kanade`.

    The images have a `BORDER`. `search` holds the members of `Search` in kernels.h.
    """

def combine_levels(points: Float32, measured: Float32, by_level: Float32, out: Float32, /, *model: float) -> None:
    """Fill `out` (k, 4) from `measured` (levels * k, 5), as `motion.tracking.levels`; `model` is an `ErrorModel`."""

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

def sample_grids(grids: Float, points: Float, out: Float, cols: int, half_width: float, half_height: float, /) -> None:
    """Write the bilinear values (n, 2 p) of grids (n, 2 rows cols) at points (n, 2 p), as `fields.grid.sample`."""

def fit_group(prev: Float, next_: Float, weight: Float, scales: Float, H: Float, /) -> None:
    """Move `H` (1, 9) from the identity to the median shift of matches (k, 2) with a `weight` (1, k).

    Then fit a similarity to them, with robust weights for each of the `scales` (1, m).
    """

def score_similarities(prev: Float, flow: Float, tolerance2: Float, similarities: Float, nearness: Float32, /) -> None:
    """Write how near (m, k), 0 to 1, the `flow` (k, 2) is to that of each similarity (m, 4) less the identity."""

def fit_homography(
    prev: Float,
    next_: Float,
    trust: Float,
    prior: Float,
    scales2: Float,
    residual: Float,
    weight: Float,
    equations: Float,
    /,
    *limits: float,
) -> bool:
    """Reweight matches (k, 2) from their `residual` (k, 2), as `_reweighted` of `motion.fitting.homography`.

    `trust` (2 + m, k) holds their precision, their variance and m basis functions; `scales2` (1, iterations) the
    squared scale of each iteration, or 0 to estimate it; `limits` the members of `FitLimits` in kernels.h. Updates the
    residual, and writes the `weight` (1, k) and the `equations` (9 + 2 m, 8 + 2 m): the normal matrix above the
    solution. Returns False if the matrix is not positive definite.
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

def interior_point(
    band: Float,
    gradient: Float,
    rows: Float,
    limit: Float,
    compliance: Float,
    state: Float,
    iterations: int,
    tolerance: float,
    step_fraction: float,
    regularisation: float,
    /,
) -> bool:
    """Iterate on a `state` (1, 4 n + 2 n c) of `path.crop_solver.interior_point` in place, and say if it converged.

    `band` (4 n, h) and `gradient` (1, 4 n) are the objective. `rows` (n, 4 c), `limit` (n, c) and `compliance`
    (1, n c) are the constraints.
    """

def apply_lut(
    y: NDArray[np.uint8 | np.uint16],
    u: NDArray[np.uint8 | np.uint16],
    v: NDArray[np.uint8 | np.uint16],
    matrices: NDArray[np.float32],
    curves: NDArray[np.float32],
    cube: NDArray[np.float32],
    out_y: NDArray[np.uint8 | np.uint16],
    out_u: NDArray[np.uint8 | np.uint16],
    out_v: NDArray[np.uint8 | np.uint16],
    across: tuple[int, int],
    down: tuple[int, int],
    bits: int,
    /,
) -> None:
    """Convert YCbCr planes through a LUT, as `rendering.filters.colour_transform` does.

    `matrices` (6, 4) holds two affine maps: from samples to node indices, and from RGB to samples. `curves` (3, n) and
    `cube` (m ** 3, 4) are skipped if they have one node. Each axis is (log2 of the subsampling, siting).
    """
