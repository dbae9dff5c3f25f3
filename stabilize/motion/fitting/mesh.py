"""Fit the local motion that a homography leaves, such as parallax and rolling-shutter wobble, on a mesh.

The mesh is a regular grid of n = rows * cols nodes over the frame, each with a displacement in units, which is
interpolated bilinearly between them. It follows Liu et al. (2013, 2016), but is one regularised least-squares problem.
`half_extent` is half the width and half the height of the frame, in units.

Small displacements are not suppressed as noise: compression deforms a rigid view by about 0.1 px, but real parallax and
wobble are often no larger.
"""

from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16
from stabilize.geometry import banded
from stabilize.geometry.grid import bilinear_weights, node_positions
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.fitting.parameters import MeshParameters
from stabilize.motion.parameters import PARAMETERS, MotionParameters

type Index = NDArray[np.intp]
type Shape = tuple[int, int]
# Number of nodes along each side, as stored in motion files. The 9x16 cells are square in a 16:9 frame.
SHORT_SIDE_NODES, LONG_SIDE_NODES = 10, 17
UNFOLD_FACTOR = 0.7  # factor by which each attempt scales down a mesh that folds
# Row and column indices of the lower triangle of the 4x4 block that couples the four nodes of a cell.
_BLOCK_ROW, _BLOCK_COL = np.tril_indices(4)


def mesh_shape(half_extent: tuple[float, float]) -> Shape:
    """Return the number of rows and columns of nodes. The longer side of the frame has more."""
    portrait = half_extent[1] > half_extent[0]
    return (LONG_SIDE_NODES, SHORT_SIDE_NODES) if portrait else (SHORT_SIDE_NODES, LONG_SIDE_NODES)


def flat_mesh(shape: Shape) -> Float16:
    """Return a mesh (rows, cols, 2) without local motion."""
    return np.zeros((*shape, 2), np.float16)


def fit_mesh(  # noqa: PLR0917
    points: Float,
    residual: Float,
    weight: Float,
    half_extent: tuple[float, float],
    outlier_distance: float,
    parameters: MotionParameters = PARAMETERS,
) -> Float:
    """Return the smooth mesh (rows, cols, 2) that best explains the residuals, after two robust iterations.

    Args:
        points: (k, 2) positions of the matches, in units.
        residual: (k, 2) their displacements minus the global motion, in units.
        weight: (k,) their weights, before outliers are down-weighted.
        half_extent: Half the width and half the height of the frame, in units.
        outlier_distance: The robust scale of the first iteration, in units; the second one uses half of it.
        parameters: Gives the weights of the regularisation.
    """
    shape = mesh_shape(half_extent)
    regulariser = _regularisation_band(shape, parameters.mesh)
    nodes, bilinear = bilinear_weights(points, shape, half_extent)
    target = np.ascontiguousarray(residual.T)
    # Each match adds a 4x4 block to the normal matrix, and four values to each right-hand side. Only its weight changes
    # between the iterations, so these terms are computed once, and `bincount` sums them where they belong.
    blocks = bilinear.take(_BLOCK_ROW, axis=0) * bilinear.take(_BLOCK_COL, axis=0)
    terms = np.concatenate([blocks, *(target[:, None] * bilinear)])
    destination = _destinations(shape).take(nodes[0], axis=1).ravel()

    def solve(error: Float, scale: float) -> Float:
        """Return the node displacements (2, n), with robust weights for the errors (2, k) of the matches."""
        inlier_weight = weight * robust_weight(np.sqrt(error[0] ** 2 + error[1] ** 2), scale)
        sums = np.bincount(destination, (terms * inlier_weight).ravel(), regulariser.size + 2 * regulariser.shape[1])
        band = sums[: regulariser.size].reshape(regulariser.shape, order="F") + regulariser
        return banded.solve(banded.factorise(band), np.asarray(sums[regulariser.size :], np.float64).reshape(2, -1))

    first_fit = (solve(target, outlier_distance).take(nodes, axis=1) * bilinear).sum(axis=1)
    return solve(target - first_fit, outlier_distance / 2).T.reshape(*shape, 2)


@lru_cache(maxsize=8)
def _destinations(shape: Shape) -> Index:
    """Return where the terms of a match are summed (18, n), for each node as the top left one of the match's cell.

    The indices refer to the band of the normal matrix in Fortran order, followed by the right-hand sides of x and y.
    """
    rows, cols = shape
    node_count, band_height = rows * cols, 2 * cols + 1
    nodes = np.arange(node_count) + np.array([[0], [1], [cols], [cols + 1]])
    in_band = nodes[_BLOCK_COL] * band_height + nodes[_BLOCK_ROW] - nodes[_BLOCK_COL]
    return np.concatenate([in_band, band_height * node_count + nodes, (band_height + 1) * node_count + nodes])


@lru_cache(maxsize=8)
def _regularisation_band(shape: Shape, weights: MeshParameters) -> Float:
    """Return the normal matrix of the penalties on the mesh's curvature, slope and size, in lower band storage.

    Row d of the result (2 * cols + 1, n) is the d-th subdiagonal. Nodes are numbered row by row, so a vertical second
    difference couples nodes that are 2 * cols apart.
    """
    node_count = shape[0] * shape[1]
    unit_meshes = np.eye(node_count).reshape(*shape, node_count)
    roughness = np.zeros((node_count, node_count))
    for axis in (0, 1):
        for order, weight in ((2, 1.0), (1, weights.slope_ratio)):
            differences = weight * np.diff(unit_meshes, order, axis).reshape(-1, node_count)
            roughness += differences.T @ differences
    normal_matrix = weights.stiffness * roughness + weights.ridge * np.eye(node_count)
    band = np.zeros((2 * shape[1] + 1, node_count), order="F")
    for diagonal in range(len(band)):
        band[diagonal, : node_count - diagonal] = np.diagonal(normal_matrix, -diagonal)
    return band


def least_stretch(mesh: Float, half_extent: tuple[float, float]) -> float:
    """Return the smallest factor by which a mesh (rows, cols, 2) scales the area at any corner of a cell.

    It is 1 for a flat mesh, and 0 or negative if a cell folds over.
    """
    rows, cols = mesh.shape[:2]
    nodes = node_positions(rows, cols, half_extent)
    cell_area = float((nodes[0, 1, 0] - nodes[0, 0, 0]) * (nodes[1, 0, 1] - nodes[0, 0, 1]))
    displaced = nodes + mesh
    horizontal_edges = displaced[:, 1:] - displaced[:, :-1]
    vertical_edges = displaced[1:] - displaced[:-1]
    corner_areas = (
        across[..., 0] * down[..., 1] - across[..., 1] * down[..., 0]
        for across in (horizontal_edges[:-1], horizontal_edges[1:])
        for down in (vertical_edges[:, :-1], vertical_edges[:, 1:])
    )
    return min(float(areas.min()) for areas in corner_areas) / cell_area


def unfold(mesh: Float, half_extent: tuple[float, float], parameters: MotionParameters = PARAMETERS) -> Float:
    """Scale a mesh (rows, cols, 2) down until no cell comes close to folding over."""
    area_ratio_min = parameters.mesh.area_ratio_min
    cell_side = 2 * min(half_extent[0] / (mesh.shape[1] - 1), half_extent[1] / (mesh.shape[0] - 1))
    # Both ends of an edge can move, along both axes, so a cell's area shrinks by at most four relative displacements.
    stretch_lower_bound = 1 - 4 * np.abs(mesh).max() / cell_side  # quicker to compute than the stretch itself
    if stretch_lower_bound >= area_ratio_min:
        return mesh
    while least_stretch(mesh, half_extent) < area_ratio_min and np.abs(mesh).max() > 1e-12:
        mesh = mesh * UNFOLD_FACTOR
    return mesh
