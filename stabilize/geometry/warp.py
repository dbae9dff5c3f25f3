"""Build a `WarpField`: the grid that tells a renderer where each output pixel lies in the source frame.

Every kind of path takes the `output_nodes`, maps them to the source in its own way, and passes them to `warp_field`.
"""

from functools import lru_cache

import numpy as np

from stabilize.core import Float, Float16, FrameGeometry, WarpField, field_nodes

NODES = (19, 33)  # default rows and columns of nodes, which divide the frame into 18 x 32 cells
OFF_FRAME_UNITS = 16.0  # a coordinate far outside the frame, for points at which the lens model is undefined
ALIGNED_PX = 2  # an expanded canvas has margins that are multiples of this, so that chroma keeps its siting

type Shape = tuple[int, int]  # rows, columns
# pixels (x, y) by which the output exceeds the frame on each side; negative if it is smaller
type Margin = tuple[int, int]


def window_margin(geometry: FrameGeometry, width_over_height: float | None) -> Margin:
    """Return the margin, zero or negative, of the largest window with an aspect ratio that fits into the frame.

    The ratio refers to the displayed frame, after its display rotation and pixel aspect ratio. None keeps the frame's.
    """
    if width_over_height is None:
        return 0, 0
    aspect = 1 / width_over_height if geometry.lies_on_its_side else width_over_height
    width, height = geometry.width, geometry.height
    window_width = min(width, height * aspect / geometry.pixel_aspect)
    window_height = min(height, width * geometry.pixel_aspect / aspect)
    return -round((width - window_width) / 2), -round((height - window_height) / 2)


@lru_cache(maxsize=16)
def output_nodes(geometry: FrameGeometry, margin: Margin = (0, 0), nodes: Shape = NODES) -> Float:
    """Return the positions (rows * cols, 2) of the output's nodes in the unit frame, as a cached, read-only array.

    `nodes` is the size of the grid for an output without a margin.
    """
    rows, cols = node_counts(geometry, margin, nodes)
    y = field_nodes(rows, geometry.height + 2 * margin[1]) - margin[1]
    x = field_nodes(cols, geometry.width + 2 * margin[0]) - margin[0]
    points = geometry.to_unit(np.stack([axis.ravel() for axis in np.meshgrid(x, y)], axis=1))
    points.flags.writeable = False
    return points


def nodes_for(wobble: Float16) -> Shape:
    """Return the grid size for rendering a wobble (n, rows, cols, 2).

    It has twice the wobble's cells along each axis if its larger count then exceeds that of `NODES`. Otherwise it is
    `NODES`, transposed for a portrait mesh, so that the mesh's nodes along the long side are among its own.
    """
    rows, cols = (2 * count - 1 for count in wobble.shape[1:3])
    if max(rows, cols) > max(NODES):
        return rows, cols
    return NODES[::-1] if rows > cols else NODES


def node_counts(geometry: FrameGeometry, margin: Margin, nodes: Shape) -> Shape:
    """Scale the grid size `nodes` to an output with a margin, so that its cells are no larger than without one."""
    rows, cols = (
        1 + -(-(count - 1) * (side_px + 2 * margin_px) // side_px)  # the number of cells is rounded up
        for count, side_px, margin_px in zip(nodes, (geometry.height, geometry.width), margin[::-1], strict=True)
    )
    return rows, cols


def finite_points(source: Float) -> Float:
    """Make source points finite, as a `WarpField` requires. NaN becomes a point far outside the frame."""
    return np.nan_to_num(source, nan=OFF_FRAME_UNITS).clip(-OFF_FRAME_UNITS, OFF_FRAME_UNITS)


def warp_field(source: Float, geometry: FrameGeometry, margin: Margin = (0, 0), nodes: Shape = NODES) -> WarpField:
    """Convert the source positions (rows * cols, 2) of the `output_nodes` from units to a `WarpField` in pixels."""
    shape = node_counts(geometry, margin, nodes)
    return WarpField(geometry.to_px(source).reshape(*shape, 2).astype(np.float32, order="C"))
