"""Warp maps: a frame's warp in display orientation, independent of the resolution.

A map is an array (rows, cols, 2) on a grid of nodes that spans the output image from edge to edge. Each node holds its
position (x, y) in the source image, as fractions of the width and height from the upper left corner. Between the
nodes, the map is bilinear.
"""

import numpy as np

from stabilize.core import Float, Float32, StablePath, WarpField
from stabilize.geometry.grid import node_positions
from stabilize.path.whole_frame import active_area_field
from stabilize.rendering.warp.extrapolated_field import ExtrapolatedField
from stabilize.rendering.warp.tiles import nodes_to_pixels

type Size = tuple[int, int]  # (width, height) in px
MAP_HALF_EXTENT = (0.5, 0.5)  # half the width and height of an image in map coordinates
INVERSE_NODES = (65, 65)  # minimum grid of an inverse map; it must resolve the kinks between the forward map's cells
INVERSE_ITERATIONS_MAX = 50
INVERSE_TOLERANCE = 1e-6  # the iteration stops below this step, as a fraction of the image size


def rotated_size(size: Size, rotation_deg: int | None) -> Size:
    """Return the size of an image after a rotation by a multiple of 90 degrees."""
    return size[::-1] if (rotation_deg or 0) % 180 else size


def input_size(path: StablePath) -> Size:
    """Return the input's size in display orientation, in stored pixels and including black bars."""
    whole = path.geometry.whole
    return rotated_size((whole.width, whole.height), whole.rotation)


def output_size(path: StablePath) -> Size:
    """Return the output's size in display orientation. It excludes black bars, which a map could not hold still."""
    geometry, (x, y) = path.geometry, path.margin
    return rotated_size((geometry.width + 2 * x, geometry.height + 2 * y), geometry.rotation)


def identity_map(rows: int, cols: int) -> Float:
    """Return the map (rows, cols, 2) that leaves an image unchanged."""
    return node_positions(rows, cols, MAP_HALF_EXTENT) + 0.5


def warp_map(path: StablePath, frame: int) -> Float:
    """Return the map from stabilised to input positions for the path's frame with this index."""
    geometry, rotation_deg = path.geometry.whole, path.geometry.rotation or 0
    source_px = active_area_field(path, frame, path.timeline.time_at(frame)).source_px.astype(np.float64)
    source_px += path.geometry.bars.sides[:2]
    return _rotate_map((source_px + 0.5) / (geometry.width, geometry.height), rotation_deg, rotation_deg)


def invert_map(forward: Float) -> Float:
    """Invert a warp map by fixed-point iteration.

    The map is split into an affine part and a small residual, y = x A + b + r(x), and x = (y - b - r(x)) A^-1 is
    iterated. Outside the area that the map covers, the affine part extrapolates it.

    Args:
        forward: The map (rows, cols, 2).

    Returns:
        The inverse map, on a finer grid.
    """
    # In an image of one pixel, positions are fractions of its size, counted from its centre.
    field = ExtrapolatedField.of(WarpField(forward.astype(np.float32)), (1, 1))
    rows, cols = np.maximum(INVERSE_NODES, 2 * np.array(forward.shape[:2]) - 1).tolist()
    targets = identity_map(rows, cols).astype(np.float32)
    return field.places_px(targets, INVERSE_ITERATIONS_MAX, INVERSE_TOLERANCE).astype(np.float64) + 0.5


def upsample_map(nodes: Float | Float32, size: Size) -> Float32:
    """Interpolate a map at the pixel centres of an image of this size. Returns an array (2, height, width)."""
    return np.moveaxis(nodes_to_pixels(nodes.astype(np.float32), size), 2, 0)


def map_to_warp_field(nodes: Float, source: Size, source_rotation_deg: int, output_rotation_deg: int) -> WarpField:
    """Convert a map to the renderer's warp field, which uses the pixels and the orientation of stored frames.

    Args:
        nodes: The map (rows, cols, 2), in display orientation.
        source: The stored size of the source frame.
        source_rotation_deg: The clockwise display rotation of the source.
        output_rotation_deg: The clockwise display rotation of the output.
    """
    stored_map = _rotate_map(nodes, -output_rotation_deg, -source_rotation_deg)
    return WarpField((stored_map * source - 0.5).astype(np.float32))


def _rotate_map(nodes: Float, output_deg: int, source_deg: int) -> Float:
    """Return the equivalent map after rotating its output and source images clockwise by multiples of 90 degrees."""
    for _ in range(source_deg // 90 % 4):
        nodes = np.stack([1 - nodes[..., 1], nodes[..., 0]], axis=-1)
    return np.rot90(nodes, -output_deg // 90)
