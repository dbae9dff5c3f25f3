"""The warp of a frame as editors have it: of the picture as a player shows it, and for every size.

A map (rows, cols, 2) says at nodes, edge to edge over one picture, where they are in another: shares of its width and
height from the upper left corner. It is bilinear between the nodes.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float, Float32, StablePath, WarpField
from stabilize.fields.grid import node_positions, sample
from stabilize.rendering.warp.siting import node_intervals

Size = tuple[int, int]  # (width, height) in px
HALF = (0.5, 0.5)
INVERSE_NODES = (65, 65)  # at least; several to a cell of a path's field, whose bends lie between them
INVERSE_ROUNDS_MAX, INVERSE_ERROR_SHARE = 50, 1e-6


def turned_size(size: Size, rotation_deg: int | None) -> Size:
    """Of a picture that is turned by a multiple of 90 degrees."""
    return size[::-1] if (rotation_deg or 0) % 180 else size


def filmed_size(path: StablePath) -> Size:
    """Of the input as a player shows it, in stored pixels, with its black bars."""
    whole = path.geometry.whole
    return turned_size((whole.width, whole.height), whole.rotation)


def steady_size(path: StablePath) -> Size:
    """The same of the output, which has no bars: no map of a whole picture can hold them still."""
    geometry, (x, y) = path.geometry, path.margin
    return turned_size((geometry.width + 2 * x, geometry.height + 2 * y), geometry.rotation)


def identity_map(rows: int, cols: int) -> Float:
    """The places of the nodes themselves."""
    return node_positions(rows, cols, HALF) + 0.5


def steady_map(path: StablePath, frame: int) -> Float:
    """Where the steady picture is in the filmed one."""
    geometry, rotation_deg = path.geometry.whole, path.geometry.rotation or 0
    source_px = path.field(frame, path.timeline.time_at(frame)).source_px.astype(np.float64)
    source_px += path.geometry.bars.sides[:2]
    return _turned((source_px + 0.5) / (geometry.width, geometry.height), rotation_deg, rotation_deg)


def inverse_map(forward: Float) -> Float:
    """The way back. Beyond the picture that `forward` spans, it goes on as the nearest affine map does."""
    nodes = identity_map(*forward.shape[:2]).reshape(-1, 2)
    affine = np.linalg.lstsq(np.column_stack([nodes, np.ones(len(nodes))]), forward.reshape(-1, 2), rcond=None)[0]
    bend = forward - (nodes @ affine[:2] + affine[2]).reshape(forward.shape)
    rows, cols = np.maximum(INVERSE_NODES, 2 * np.array(forward.shape[:2]) - 1).tolist()
    wanted, back = identity_map(rows, cols).reshape(-1, 2) - affine[2], np.linalg.pinv(affine[:2])
    found = wanted @ back
    for _ in range(INVERSE_ROUNDS_MAX):
        before, found = found, (wanted - sample(bend[None], found[None] - 0.5, HALF)[0]) @ back
        if np.abs(found - before).max() < INVERSE_ERROR_SHARE:
            break
    return np.asarray(found.reshape(rows, cols, 2))


def at_pixels(nodes: Float | Float32, size: Size) -> Float32:
    """A map's values (2, height, width) at the centres of the pixels of a picture."""
    values = np.moveaxis(nodes, 2, 0).astype(np.float32)
    left, across = node_intervals(nodes.shape[1], size[0], 0, 0)
    top, down = node_intervals(nodes.shape[0], size[1], 0, 0)
    wide = values[..., left] + across * np.diff(values, axis=2)[..., left]
    return np.asarray(wide[:, top] + down[:, None] * np.diff(wide, axis=1)[:, top])


def stored_field(nodes: Float, source: Size, source_rotation_deg: int, output_rotation_deg: int) -> WarpField:
    """A map for the renderer, whose pictures are not turned. `source` is the stored size."""
    return WarpField((_turned(nodes, -output_rotation_deg, -source_rotation_deg) * source - 0.5).astype(np.float32))


def _turned(nodes: Float, own_deg: int, other_deg: int) -> Float:
    """The map between both pictures, each turned clockwise."""
    for _ in range(other_deg // 90 % 4):
        nodes = np.stack([1 - nodes[..., 1], nodes[..., 0]], axis=-1)
    return np.rot90(nodes, -own_deg // 90)
