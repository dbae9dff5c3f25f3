"""Local motion beyond the global model on a mesh: parallax and rolling-shutter wobble.

After Liu et al. 2013 and 2016, as one least-squares problem.
"""

from __future__ import annotations

from functools import cache

import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import Float, Float16
from stabilize.geometry import banded
from stabilize.geometry.grid import node_positions
from stabilize.motion.fitting.models import packed, robust_weight

Index = NDArray[np.intp]
Shape = tuple[int, int]
SHORT_SIDE_NODES, LONG_SIDE_NODES = 10, 17  # 9x16 cells, square in a picture of 16:9
STIFFNESS = 1.5  # data points that one unit of bending outweighs
PULL = 0.02  # draws what nothing supports to the global motion
STRETCH_MIN = 0.3  # share of its area that a cell keeps at least, and its orientation
LATER, EARLIER = np.tril_indices(4)  # all pairs of the nodes of a cell


def mesh_shape(half_extent: tuple[float, float]) -> Shape:
    """Rows and columns of nodes: the longer side has the more."""
    portrait = half_extent[1] > half_extent[0]
    return (LONG_SIDE_NODES, SHORT_SIDE_NODES) if portrait else (SHORT_SIDE_NODES, LONG_SIDE_NODES)


def flat_mesh(shape: Shape) -> Float16:
    """No local motion."""
    return np.zeros((*shape, 2), np.float16)


@cache
def _bending(shape: Shape) -> Float:
    """Lower band (2 cols + 1, n) of the normal matrix of second differences along rows and columns: down a column, one
    reaches two rows far. First differences count too, weakly.
    """
    n = shape[0] * shape[1]
    nodes, normal = np.eye(n).reshape(*shape, n), np.zeros((n, n))
    for axis in (0, 1):
        for order, weight in ((2, 1.0), (1, 0.4)):
            differences = weight * np.diff(nodes, order, axis).reshape(-1, n)
            normal += differences.T @ differences
    normal = STIFFNESS * normal + PULL * np.eye(n)
    band = np.zeros((2 * shape[1] + 1, n), order="F")
    for k in range(len(band)):
        band[k, : n - k] = np.diagonal(normal, -k)
    return band


def _hat(points: Float, half_extent: tuple[float, float], shape: Shape) -> tuple[Index, Float]:
    """Nodes (4, k) around each point, ascending, and their bilinear weights (4, k)."""
    rows, cols = shape
    u = np.clip((points[:, 0] / half_extent[0] + 1) / 2 * (cols - 1), 0, cols - 1 - 1e-9)
    v = np.clip((points[:, 1] / half_extent[1] + 1) / 2 * (rows - 1), 0, rows - 1 - 1e-9)
    left, top = u.astype(np.intp), v.astype(np.intp)
    fu, fv = u - left, v - top
    first = top * cols + left
    nodes = np.array([first, first + 1, first + cols, first + cols + 1])
    return nodes, np.array([(1 - fu) * (1 - fv), fu * (1 - fv), (1 - fu) * fv, fu * fv])


def fit_mesh(points: Float, residual: Float, trust: Float, half_extent: tuple[float, float], outlier: float) -> Float:
    """Return the mesh (rows, cols, 2) that explains the residuals (k, 2) at points (k, 2), all in units.

    `trust` (k,) is the weight of each point before its distance is known; beyond `outlier` it moves by itself.
    """
    shape, scales = mesh_shape(half_extent), np.array([outlier, outlier / 2])
    values = np.zeros((2, shape[0] * shape[1]))
    if kernels.USED:
        matches = packed(points / half_extent), packed(residual), packed(trust)[None]
        if not kernels.compiled.fit_mesh(*matches, scales[None], _bending(shape).T, values):
            raise np.linalg.LinAlgError("the matrix is not positive definite")
    else:
        (nodes, hat), wanted = _hat(points, half_extent, shape), np.ascontiguousarray(residual.T)
        for scale in scales:
            rest = wanted - (values.take(nodes, axis=1) * hat).sum(axis=1)
            values = _solve(nodes, hat, trust * robust_weight(np.linalg.norm(rest, axis=0), scale), wanted, shape)
    return values.T.reshape(*shape, 2)


def _solve(nodes: Index, hat: Float, weight: Float, residual: Float, shape: Shape) -> Float:
    """Weighted least squares of residuals (2, k) with bending, as a banded system: (2, n)."""
    bending = _bending(shape)
    height, n = bending.shape
    apart = nodes[LATER, :1] - nodes[EARLIER, :1]  # the same in every cell
    weighted, at = weight * hat, (nodes * height)[EARLIER] + apart
    normal = np.bincount(at.ravel(), (weighted[LATER] * hat[EARLIER]).ravel(), bending.size).reshape(n, height).T
    right = np.array([np.bincount(nodes.ravel(), (weighted * axis).ravel(), n) for axis in residual], np.float64)
    return banded.solve(banded.factorise(normal + bending), right)


def least_stretch(mesh: Float, half_extent: tuple[float, float]) -> float:
    """Smallest signed area of a cell's corner triangle after the mesh (rows, cols, 2), against before; 0 is a fold."""
    rows, cols = mesh.shape[:2]
    before = node_positions(rows, cols, half_extent)
    at = before + mesh
    area = float((before[0, 1, 0] - before[0, 0, 0]) * (before[1, 0, 1] - before[0, 0, 1]))
    right, down = at[:, 1:] - at[:, :-1], at[1:] - at[:-1]
    corners = [(r, d) for r in (right[:-1], right[1:]) for d in (down[:, :-1], down[:, 1:])]
    return min(float((r[..., 0] * d[..., 1] - r[..., 1] * d[..., 0]).min()) for r, d in corners) / area


def unfold(mesh: Float, half_extent: tuple[float, float]) -> Float:
    """The mesh, weakened until no cell comes near folding."""
    cell = 2 * min(half_extent[0] / (mesh.shape[1] - 1), half_extent[1] / (mesh.shape[0] - 1))
    if 1 - 4 * np.abs(mesh).max() / cell >= STRETCH_MIN:  # a lower bound of the stretch, which is quicker to compute
        return mesh
    while least_stretch(mesh, half_extent) < STRETCH_MIN:
        mesh = mesh * 0.7
    return mesh
