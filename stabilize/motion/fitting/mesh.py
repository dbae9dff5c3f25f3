"""Fit the local motion that a homography leaves, such as parallax and rolling-shutter wobble, on a mesh.

The mesh is a regular grid of n = rows * cols nodes over the frame, each with a displacement in units, which is
interpolated bilinearly between them. It follows Liu et al. (2013, 2016), but is one regularised least-squares problem.
`half_extent` is half the width and half the height of the frame, in units.

Small displacements are not suppressed as noise: compression deforms a rigid view by about 0.1 px, but real parallax and
wobble are often no larger.
"""

from __future__ import annotations

from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16
from stabilize.geometry import banded
from stabilize.geometry.grid import node_positions
from stabilize.motion.fitting.models import robust_weight
from stabilize.motion.fitting.parameters import MeshParameters
from stabilize.motion.parameters import PARAMETERS, MotionParameters

Index = NDArray[np.intp]
Shape = tuple[int, int]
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
    scales = np.array([outlier_distance, outlier_distance / 2])
    regulariser = _regularisation_band(shape, parameters.mesh)
    displacements = np.zeros((2, shape[0] * shape[1]))
    nodes, bilinear = _bilinear_weights(points, half_extent, shape)
    target = np.ascontiguousarray(residual.T)
    for scale in scales:
        fitted = (displacements.take(nodes, axis=1) * bilinear).sum(axis=1)
        inlier_weight = weight * robust_weight(np.linalg.norm(target - fitted, axis=0), scale)
        displacements = _solve_displacements(nodes, bilinear, inlier_weight, target, regulariser)
    return displacements.T.reshape(*shape, 2)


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


def _bilinear_weights(points: Float, half_extent: tuple[float, float], shape: Shape) -> tuple[Index, Float]:
    """Return the indices (4, k), ascending, of the nodes around each point, and their interpolation weights (4, k)."""
    rows, cols = shape
    col = np.clip((points[:, 0] / half_extent[0] + 1) / 2 * (cols - 1), 0, cols - 1 - 1e-9)
    row = np.clip((points[:, 1] / half_extent[1] + 1) / 2 * (rows - 1), 0, rows - 1 - 1e-9)
    left, top = col.astype(np.intp), row.astype(np.intp)
    u, v = col - left, row - top  # position within the cell, from 0 to 1
    top_left = top * cols + left
    nodes = np.array([top_left, top_left + 1, top_left + cols, top_left + cols + 1])
    return nodes, np.array([(1 - u) * (1 - v), u * (1 - v), (1 - u) * v, u * v])


def _solve_displacements(nodes: Index, bilinear: Float, weight: Float, target: Float, regulariser: Float) -> Float:
    """Return the node displacements (2, n) whose interpolation fits `target` (2, k) in weighted least squares."""
    band_height, node_count = regulariser.shape
    weighted = weight * bilinear
    # Each match adds a 4x4 block to the normal matrix. The blocks are summed directly into band storage.
    diagonal = nodes[_BLOCK_ROW, :1] - nodes[_BLOCK_COL, :1]  # the same in every cell
    band_index = (nodes * band_height)[_BLOCK_COL] + diagonal
    products = weighted[_BLOCK_ROW] * bilinear[_BLOCK_COL]
    band = np.bincount(band_index.ravel(), products.ravel(), regulariser.size).reshape(node_count, band_height).T
    right_sides = [np.bincount(nodes.ravel(), (weighted * component).ravel(), node_count) for component in target]
    return banded.solve(banded.factorise(band + regulariser), np.array(right_sides, np.float64))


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
