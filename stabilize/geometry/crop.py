"""The crop window inside the frame: the linear constraint of the solver, and the true one on the final field.

In the solver, the four corners of the placed window stay inside the frame less a margin per side and frame. In truth,
the field with its wobble has to stay inside the frame. `margins` measures how much further out the field reaches than
the window. A little of the wobble stays in at the frame's very edge instead (`with_yielding_edges`).
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.geometry.grid import sample
from stabilize.geometry.warp import Margin, nodes_for
from stabilize.runtime import spool

IDENTITY = np.array([1.0, 0.0, 0.0, 0.0])  # the pose that shows the whole rectified frame
SIDES = ("right", "bottom", "left", "top")
CHUNK_FRAMES = 512  # whose borders are in memory at once
YIELD_UNITS = 0.003  # of wobble that stays in at the edge of the frame (1 px of 640) instead of a tighter crop
YIELD_PARTS = 16  # of the long side, over one of which it fades
BORDER_NODES = 33  # along each edge of the output, where the true constraint is checked


def half_span(geometry: FrameGeometry) -> Float:
    """Half extents (2,) in units from centre to centre of the outermost pixels: samples within lie in the picture."""
    pixels = np.array([(geometry.width - 1) * geometry.pixel_aspect, geometry.height - 1.0])
    return np.asarray(np.maximum(pixels, 1e-3) / 2 / geometry.half_long_px)


def output_span(geometry: FrameGeometry, margin: Margin = (0, 0)) -> Float:
    """The same of an output that is larger than the frame by a margin, at each side, or smaller."""
    return half_span(geometry) + np.array(margin) * (geometry.pixel_aspect, 1) / geometry.half_long_px


def half_size(turn: Float, span: Float) -> Float:
    """Return half the size (n, 2) of the upright box around an output that is rotated and scaled by (n, 2) (a, b)."""
    return np.asarray(np.abs(turn) @ np.array([span, span[::-1]]))


def corner_rows(span: Float) -> tuple[Float, Float]:
    """Constraint rows (9, 4) on a pose, and the index (8,) in SIDES of the first eight.

    Those are the coordinates of the corners. The last row is the lower bound of the scale: -a <= -minimum.
    """
    rows, sides = [], []
    for sx in (-1, 1):
        for sy in (-1, 1):
            rows.append(np.array([sx * span[0], -sy * span[1], 1, 0]) * sx)
            sides.append(0 if sx > 0 else 2)
            rows.append(np.array([sy * span[1], sx * span[0], 0, 1]) * sy)
            sides.append(1 if sy > 0 else 3)
    return np.array([*rows, [-1.0, 0, 0, 0]]), np.array(sides)


def border_points(span: Float, count: int = BORDER_NODES) -> Float:
    """Points (4 (count - 1), 2) around the edge of the output, unit frame."""
    s = np.linspace(-1, 1, count)[:-1]
    one = np.ones_like(s)
    ring = np.concatenate([np.stack(p, 1) for p in ((s, -one), (one, s), (-s, one), (-one, -s))])
    return np.asarray(ring * span)


def edge_middles(geometry: FrameGeometry, margin: Margin = (0, 0)) -> Float:
    """The middles (4, 2) of the left, right, top and bottom edge of an output, larger than the frame by a margin."""
    extent = np.array(geometry.half_extent) + np.array(margin) * (geometry.pixel_aspect, 1) / geometry.half_long_px
    return np.array([[-1.0, 0], [1, 0], [0, -1], [0, 1]]) * extent


def edge_crop(middles: Float, geometry: FrameGeometry) -> Float:
    """What each edge (n, 4) loses of the frame's width or height, by where its middle (n, 4, 2) lies in the frame."""
    width, height = geometry.half_extent
    across = np.stack([middles[:, 0, 0], -middles[:, 1, 0], middles[:, 2, 1], -middles[:, 3, 1]], axis=1)
    return np.asarray((across / [width, width, height, height] + 1) / 2)


def place(points: Float, pose: Float) -> Float:
    """Crop poses (n, 4) on points (p, 2) or (n, p, 2): rectified points (n, p, 2)."""
    a, b, x, y = (pose[:, i, None] for i in range(4))
    px, py = points[..., 0], points[..., 1]
    return np.stack([a * px - b * py + x, b * px + a * py + y], axis=-1)


def extents(points: Float) -> Float:
    """How far points (n, p, 2) reach right, down, left, up: (n, 4)."""
    planes = np.ascontiguousarray(points.swapaxes(1, 2))  # numpy is five times as quick along the last axis
    high, low = planes.max(axis=2), planes.min(axis=2)
    return np.concatenate([high, -low], axis=1)


def beyond_share(geometry: FrameGeometry, pose: Float, margin: Margin = (0, 0)) -> Float:
    """The share (n,) of the output's area that lies outside of the frame, for crop poses (n, 4).

    The output is larger than the frame by `margin` (x, y), px, at each side.

    Clamping to the frame leaves what is inside and takes the area from all else, so that the clamped outline has the
    area of what is inside. It stays a polygon if it has a corner wherever it crosses the lines of the frame's sides.
    """
    span, outer = half_span(geometry), output_span(geometry, margin)
    corners = place(border_points(outer, 2), pose)[:, :, None]
    edges = np.roll(corners, -1, axis=1) - corners
    with np.errstate(divide="ignore", invalid="ignore"):
        crossings = (np.array([-1, 1])[:, None] * span - corners) / edges  # (n, edge, side, axis), shares of the edge
    along = np.sort(np.nan_to_num(crossings).clip(0, 1).reshape(*corners.shape[:2], 4))
    points = np.concatenate([corners, corners + along[..., None] * edges], axis=2).clip(-span, span)
    x, y = np.moveaxis(points.reshape(len(pose), -1, 2), 2, 0)
    inside = np.abs(np.sum(x * np.roll(y, -1, axis=1) - y * np.roll(x, -1, axis=1), axis=1)) / 2
    whole = 4 * outer.prod() * np.sum(pose[:, :2] ** 2, axis=1)
    return np.asarray((1 - inside / whole).clip(0, 1))


def with_yielding_edges(camera: CameraPath) -> CameraPath:
    """The camera path with up to YIELD_UNITS less of the wobble that points out of the frame at its outermost nodes.

    The difference falls linearly to none over a sixteenth of the long side.
    """
    wobble = spool.resized(camera.wobble, len(camera.wobble))
    cells = max((max(wobble.shape[1:3]) - 1) // YIELD_PARTS, 1)
    fade = (1 - np.arange(cells) / cells).astype(np.float16)
    for chunk in spool.chunks(len(wobble), wobble):
        for across in (wobble[chunk, :, :, 0], wobble[chunk, :, :, 1].swapaxes(1, 2)):
            across[..., :cells] -= fade * across[..., :1].clip(-YIELD_UNITS, 0)
            across[..., -cells:] -= fade[::-1] * across[..., -1:].clip(0, YIELD_UNITS)
    return replace(camera, wobble=wobble)


def margins(camera: CameraPath, pose: Float, part: slice, window: Margin = (0, 0)) -> tuple[Float, Float]:
    """The margin (n, 4) that the wobble needs at each side, and how far the field leaves the frame (n,), units.

    Both are for crop poses (n, 4) of the frames of `part`, and an output that differs from the frame by `window`; a
    field that lies inside leaves the frame by 0 or less.
    """
    span, outline = half_span(camera.geometry), output_span(camera.geometry, window)
    border, corners = border_points(outline, max(nodes_for(camera.wobble))), border_points(outline, 2)
    margin, outside = np.empty((len(pose), 4)), np.empty(len(pose))
    for chunk in spool.chunks(len(pose), camera.wobble, size=CHUNK_FRAMES):
        rectified = place(border, pose[chunk])
        wobble = camera.wobble[part.start + chunk.start : part.start + chunk.stop]
        outer = extents(rectified + sample(wobble, rectified, camera.geometry.half_extent))
        margin[chunk] = outer - extents(place(corners, pose[chunk]))
        outside[chunk] = (outer - np.tile(span, 2)).max(axis=1)
    return margin, outside
