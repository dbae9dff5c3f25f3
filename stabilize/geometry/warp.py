"""The output's nodes, and the WarpField of their source points: used by every kind of path."""

from __future__ import annotations

from functools import lru_cache

import numpy as np

from stabilize.core import Float, Float16, FrameGeometry, WarpField, field_nodes

NODES = (19, 33)  # rows, columns: 18 x 32 cells over the frame
OFF_FRAME_UNITS = 16.0  # coordinate that stands for a point outside the lens

Shape = tuple[int, int]  # rows, columns
Margin = tuple[int, int]  # (x, y) px by which the output is larger than the frame, at each side; below 0: smaller
ALIGNED_PX = 2  # a margin is a multiple, so that chroma keeps its siting, and an even size stays even


def window_margin(geometry: FrameGeometry, width_over_height: float | None) -> Margin:
    """That of the largest window of a shape, as a player shows it, in the frame."""
    if width_over_height is None:
        return 0, 0
    aspect = 1 / width_over_height if geometry.lies_on_its_side else width_over_height
    width, height = geometry.width, geometry.height
    wanted = min(width, height * aspect / geometry.pixel_aspect), min(height, width * geometry.pixel_aspect / aspect)
    x, y = (
        -round((side - part) / 2 / ALIGNED_PX) * ALIGNED_PX for side, part in zip((width, height), wanted, strict=True)
    )
    return x, y


@lru_cache(maxsize=16)
def output_nodes(geometry: FrameGeometry, margin: Margin = (0, 0), nodes: Shape = NODES) -> Float:
    """Nodes (rows * cols, 2) of the output picture in units; read-only."""
    rows, cols = _node_counts(geometry, margin, nodes)
    y = field_nodes(rows, geometry.height + 2 * margin[1]) - margin[1]
    x = field_nodes(cols, geometry.width + 2 * margin[0]) - margin[0]
    points = geometry.to_unit(np.stack([axis.ravel() for axis in np.meshgrid(x, y)], axis=1))
    points.flags.writeable = False
    return points


def nodes_for(wobble: Float16) -> Shape:
    """Rows and columns of the nodes over a frame for a wobble (n, rows, cols, 2), with twice its resolution."""
    rows, cols = (2 * count - 1 for count in wobble.shape[1:3])
    return NODES if max(rows, cols) <= max(NODES) else (rows, cols)


def _node_counts(geometry: FrameGeometry, margin: Margin, nodes: Shape) -> Shape:
    """Rows and columns of nodes, at least as dense as over the frame alone."""
    rows, cols = (
        1 + -(-(count - 1) * (side + 2 * more) // side)
        for count, side, more in zip(nodes, (geometry.height, geometry.width), margin[::-1], strict=True)
    )
    return rows, cols


def on_frame(source: Float) -> Float:
    """Source points, with those that a lens does not have far outside of the frame: a field must be finite."""
    return np.nan_to_num(source, nan=OFF_FRAME_UNITS).clip(-OFF_FRAME_UNITS, OFF_FRAME_UNITS)


def warp_field(source: Float, geometry: FrameGeometry, margin: Margin = (0, 0), nodes: Shape = NODES) -> WarpField:
    """The field of source points (rows * cols, 2), units, one for each node of the output."""
    shape = _node_counts(geometry, margin, nodes)
    return WarpField(geometry.to_px(source).reshape(*shape, 2).astype(np.float32, order="C"))
