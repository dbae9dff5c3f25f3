# Arrays have contiguous rows; any other type or shape is a ValueError. One dimension (k,) stands for (1, k).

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

type _Samples = NDArray[np.uint8 | np.uint16]
type _Level = NDArray[np.int16]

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

def extend_flow(before: Float32, after: Float32, overlap: Float32, flow: Float32, /, *constants: float) -> None:
    """Change `flow` (rows, 2 * cols) in place, as `_extend_flow` of `rendering.fill.layers`."""

def compare_images(first: Float32, second: Float32, both: Float32, out: Float32, /, *constants: object) -> None:
    """Fill `out` (2 * rows, cols) with the confidence and offset of `compare_images` in `rendering.fill.layers`."""

def contrast_pyramid(gray: UInt8, logarithm: _Level, reach: NDArray[np.intc], /, *levels: _Level) -> None:
    """Fill the `levels`, each with a mirrored `BORDER`, as the function of `motion.tracking.lucas_kanade` does.

    `logarithm` (256,) must not be negative, and `reach` holds the radius of each level's box filter.
    """

def measure_levels(
    points: Float32,
    gain: Float32,
    by_level: Float32,
    guesses: Float32,
    out: Float32,
    search: tuple[int, float, float, float, float, float, float],
    /,
    *pyramids: _Level,
) -> None:
    """Measure `points` (k, 2) into `out` (levels * k, 5), as `tracking.lucas_kanade._measure` on each level.

    `pyramids` are the levels of the first image, then those of the second. `by_level` holds the edge and the noise of
    each. `search` is the number of iterations, the smallest step, `SWING_PX`, `DAMPING`, the pixel locking, and the two
    limits of a guess.
    """

def strongest_corners(gray: UInt8, best: Float32, places: NDArray[np.intc], margin_px: int, /) -> None:
    """For each cell of a grid, write the `best` smallest eigenvalue over a `BLOCK`; if above 0, its pixel's index."""

def block_means(plane: UInt8, out: UInt8, /) -> None:
    """Fill `out` with the rounded means of square blocks."""

def area_means(plane: _Samples, out: _Samples, deep: bool, /) -> None:
    """Fill `out`, which is not larger than the plane, with the rounded means of the areas that its samples cover.

    Samples have 8 bits, or 16 if `deep`.
    """

def band_factorise(band: Float, /) -> bool:
    """Replace a transposed lower band (n, h) by its Cholesky factor. Return False if it is not positive definite."""

def band_solve(factor: Float, x: Float, /) -> None:
    """Replace the right-hand sides `x` (m, n) by their solutions."""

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
