"""Regular grids of nodes that span the frame from edge to edge.

Positions are in the unit frame, and `half_extent` is half the frame's width and height in it.
"""

from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, Float32


@lru_cache(maxsize=16)
def node_positions(rows: int, cols: int, half_extent: tuple[float, float]) -> Float:
    """Return the positions (rows, cols, 2) of the nodes as (x, y). The array is cached, and therefore read-only."""
    y, x = np.linspace(-1, 1, rows) * half_extent[1], np.linspace(-1, 1, cols) * half_extent[0]
    nodes = np.stack(np.meshgrid(x, y), axis=-1)
    nodes.flags.writeable = False
    return nodes


def node_points(shape: tuple[int, ...], half_extent: tuple[float, float]) -> Float:
    """Return the `node_positions` of a grid of (rows, cols) as a list of points (rows * cols, 2), row by row."""
    return node_positions(shape[0], shape[1], half_extent).reshape(-1, 2)


def cell_centres(shape: tuple[int, int], half_extent: tuple[float, float]) -> Float:
    """Return the centres (rows * cols, 2) of (rows, cols) cells of equal size that cover the frame, row by row."""
    rows, cols = shape
    outermost_centre = half_extent[0] * (1 - 1 / cols), half_extent[1] * (1 - 1 / rows)
    return node_points(shape, outermost_centre)


def cells_of(
    points: Float, shape: tuple[int, ...], half_extent: tuple[float, float]
) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Return the row and the column (...) of the cell of each point (..., 2), among (rows, cols) cells of equal size.

    A point outside the frame gets the nearest cell.
    """

    def along(axis: int, cells: int) -> NDArray[np.intp]:
        index = ((points[..., axis] / np.float64(half_extent[axis]) + 1) * (cells / 2)).astype(np.intp)
        return np.minimum(np.maximum(index, 0), cells - 1)

    return along(1, shape[0]), along(0, shape[1])


def sample(values: Float | Float32 | Float16, points: Float, half_extent: tuple[float, float]) -> Float:
    """Interpolate each of n grids (n, rows, cols, 2) bilinearly at its points (n, p, 2), giving (n, p, 2).

    Points (p, 2) apply to all grids. A point outside the frame gets the value at the nearest edge.
    """
    n, rows, cols, _ = values.shape
    if points.ndim == 2:
        points = np.broadcast_to(points, (n, *points.shape))
    nodes, weights = bilinear_weights(points.reshape(-1, 2), (rows, cols), half_extent)
    if n > 1:
        nodes += np.arange(0, n * rows * cols, rows * cols).repeat(points.shape[1])
    flat = values.astype(np.float64, order="C").view(np.complex128).ravel()  # x + iy: one look-up for both
    return np.asarray((flat.take(nodes) * weights).sum(axis=0)).view(np.float64).reshape(points.shape)


def bilinear_weights(
    points: Float, shape: tuple[int, int], half_extent: tuple[float, float]
) -> tuple[NDArray[np.intp], Float]:
    """Return the four nodes (4, p) around points (p, 2), as ascending flat indices, and their weights (4, p).

    `shape` is the grid's rows and columns. A point outside the frame counts as at the nearest edge.
    """
    scale, last, steps = _grid_constants(*shape, *half_extent)
    position = np.multiply(points.T, scale, order="C") + last / 2
    position = np.minimum(np.fmax(position, 0), last)  # unlike `clip`, `fmax` also clamps NaN
    before = np.minimum(np.floor(position), last - 1)
    linear = np.empty((2, *position.shape))  # the weights of the node before and after, along x and y
    linear[0] = 1 - np.subtract(position, before, out=linear[1])
    top_left = (before[1] * shape[1] + before[0]).astype(np.intp)
    return top_left + steps, (linear[:, None, 1] * linear[:, 0]).reshape(4, -1)


@lru_cache(maxsize=16)
def _grid_constants(
    rows: int, cols: int, half_width: float, half_height: float
) -> tuple[Float, Float, NDArray[np.intp]]:
    """Return the cells per unit and the last node (2, 1) along x and y, and the index steps (4, 1) within a cell."""
    last = np.array([[cols - 1.0], [rows - 1.0]])
    return last / [[2 * half_width], [2 * half_height]], last, np.array([[0], [1], [cols], [cols + 1]])


def sample_extrapolated(values: Float, points: Float, half_extent: tuple[float, float]) -> Float:
    """Like `sample`, but continue each grid beyond the frame with its mean gradient, so an affine field is exact."""
    nodes = node_points(values.shape[1:3], half_extent)
    least_squares = (nodes / np.sum(nodes**2, axis=0)).T  # x, y and a constant are orthogonal on a centred grid
    gradient = least_squares @ values.reshape(-1, *nodes.shape)
    remainder = values - (nodes @ gradient).reshape(values.shape)
    return np.asarray(points @ gradient + sample(remainder, points, half_extent))


def turn_clockwise(points: Float, size: tuple[int, int], turns: int) -> Float:
    """Return the positions of points after their image of (width, height) has been rotated by quarter turns."""
    for _ in range(turns % 4):
        points, size = np.stack([size[1] - 1 - points[..., 1], points[..., 0]], axis=-1), size[::-1]
    return points
