"""Values on a grid of nodes spread edge to edge over the frame, in the unit frame."""

from __future__ import annotations

from functools import lru_cache

import numpy as np

from stabilize import kernels
from stabilize.core import Float, Float16, Float32


@lru_cache(maxsize=16)
def node_positions(rows: int, cols: int, half_extent: tuple[float, float]) -> Float:
    """Nodes (rows, cols, 2), units; read-only."""
    y, x = np.linspace(-1, 1, rows) * half_extent[1], np.linspace(-1, 1, cols) * half_extent[0]
    nodes = np.stack(np.meshgrid(x, y), axis=-1)
    nodes.flags.writeable = False
    return nodes


def sample(values: Float | Float32 | Float16, points: Float, half_extent: tuple[float, float]) -> Float:
    """Bilinear values of grids (n, rows, cols, 2) at points (n, p, 2) in units; clamped at the edges."""
    n, rows, cols, _ = values.shape
    if kernels.USED and points.size and len(points) == n:
        grids, at = (np.require(one, np.float64, ["C", "A"]).reshape(n, -1) for one in (values, points))
        out = np.empty(points.shape)
        kernels.compiled.sample_grids(grids, at, out.reshape(n, -1), cols, *half_extent)
        return out
    # Unlike `clip`, `fmax` also clamps NaN, as the kernel does.
    u = np.minimum(np.fmax((points[..., 0] / half_extent[0] + 1) / 2 * (cols - 1), 0), cols - 1)
    v = np.minimum(np.fmax((points[..., 1] / half_extent[1] + 1) / 2 * (rows - 1), 0), rows - 1)
    left, top = np.minimum(u.astype(np.intp), cols - 2), np.minimum(v.astype(np.intp), rows - 2)
    fu, fv = u - left, v - top
    flat = values.astype(np.float64, order="C").view(np.complex128).ravel()  # x + iy: one look-up for both
    first = (np.arange(n)[:, None] * rows + top) * cols + left
    upper = flat[first] * (1 - fu) + flat[first + 1] * fu
    lower = flat[first + cols] * (1 - fu) + flat[first + cols + 1] * fu
    return np.asarray(upper * (1 - fv) + lower * fv)[..., None].view(np.float64)
