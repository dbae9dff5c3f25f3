"""The geometry of the crop window, and the constraint that keeps it inside the frame.

A *crop pose* (a, b, x, y) is the similarity `p -> [[a, -b], [b, a]] p + (x, y)` that places the output in the rectified
frame, which is the input frame without its wobble. A *span* is half the width and height of a rectangle. Lengths are in
units, except for a `Margin`: the pixels (x, y) by which the output exceeds the frame on each side.

The exact constraint is that the window's outline stays inside the frame after the wobble is added. The solver uses a
substitute: the four corners keep the distance from each side by which `outline_extents` exceeds their own extents.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16, FrameGeometry
from stabilize.geometry.grid import sample
from stabilize.geometry.turn import apply_turns, interpolation_error
from stabilize.geometry.warp import Margin, nodes_for
from stabilize.runtime import spool

IDENTITY = np.array([1.0, 0.0, 0.0, 0.0])  # the pose that shows the whole rectified frame
SIDES = ("right", "bottom", "left", "top")
CHUNK_FRAMES = 512  # number of frames whose outlines are in memory at once
YIELD_UNITS = 0.003  # wobble that may stay uncorrected at the frame's edge to avoid a tighter crop: 1 px of 640
YIELD_PARTS = 16  # that uncorrected wobble fades out within 1 / YIELD_PARTS of the long side
BORDER_NODES = 33  # default number of points along each edge of an outline


def half_span(geometry: FrameGeometry) -> Float:
    """Return the frame's span (2,) up to the centres of its outermost pixels, within which it can be interpolated."""
    pixels = np.array([(geometry.width - 1) * geometry.pixel_aspect, geometry.height - 1.0])
    # The lower bound keeps the span positive for a side of a single pixel.
    return np.asarray(np.maximum(pixels, 1e-3) / 2 / geometry.half_long_px)


def output_span(geometry: FrameGeometry, margin: Margin = (0, 0)) -> Float:
    """Return the span (2,) of an output with a margin, up to the centres of its outermost pixels."""
    return np.asarray(half_span(geometry) + np.array(margin) * (geometry.pixel_aspect, 1) / geometry.half_long_px)


def half_size(turn: Float, span: Float) -> Float:
    """Return the spans (n, 2) of a window's bounding boxes under n crop poses.

    `turn` (n, 2) holds the rotation and scale (a, b) of each pose; it is not a rotation vector.
    """
    return np.asarray(np.abs(turn) @ np.array([span, span[::-1]]))


def border_points(span: Float, count: int = BORDER_NODES) -> Float:
    """Return evenly spaced points (4 (count - 1), 2) around a centred rectangle. A `count` of 2 gives its corners."""
    along = np.linspace(-1, 1, count)[:-1]
    one = np.ones_like(along)
    top, right, bottom, left = (along, -one), (one, along), (-along, one), (-one, -along)
    square = np.concatenate([np.stack(edge, 1) for edge in (top, right, bottom, left)])
    return np.asarray(square * span)


def edge_middles(geometry: FrameGeometry, margin: Margin = (0, 0)) -> Float:
    """Return the midpoints (4, 2) of the left, right, top and bottom edges of an output with a margin."""
    extent = np.array(geometry.half_extent) + np.array(margin) * (geometry.pixel_aspect, 1) / geometry.half_long_px
    return np.asarray(np.array([[-1.0, 0], [1, 0], [0, -1], [0, 1]]) * extent)


def edge_crop(middles: Float, geometry: FrameGeometry) -> Float:
    """Return the fractions (n, 4) of the frame's width or height that are cropped at the left, right, top and bottom.

    `middles` (n, 4, 2) are the positions of the output's `edge_middles` in each input frame.
    """
    width, height = geometry.half_extent
    inward = np.stack([middles[:, 0, 0], -middles[:, 1, 0], middles[:, 2, 1], -middles[:, 3, 1]], axis=1)
    return np.asarray((inward / [width, width, height, height] + 1) / 2)


def place(points: Float, pose: Float) -> Float:
    """Map output points (p, 2) or (n, p, 2) by crop poses (n, 4) to points (n, p, 2) of the rectified frames."""
    a, b, x, y = (pose[:, i, None] for i in range(4))
    px, py = points[..., 0], points[..., 1]
    return np.stack([a * px - b * py + x, b * px + a * py + y], axis=-1)


def extents(points: Float) -> Float:
    """Return how far (n, 4) each set of points (n, p, 2) extends from the origin towards each of the `SIDES`."""
    planes = np.ascontiguousarray(points.swapaxes(1, 2))  # numpy is five times as quick along the last axis
    high, low = planes.max(axis=2), planes.min(axis=2)
    return np.concatenate([high, -low], axis=1)


def polygon_area(vertices: Float) -> Float:
    """Return the areas (...) of polygons with vertices (..., k, 2), by the shoelace formula."""
    x, y = np.moveaxis(vertices, -1, 0)
    return np.asarray(np.abs(np.sum(x * np.roll(y, -1, axis=-1) - y * np.roll(x, -1, axis=-1), axis=-1)) / 2)


def fraction_outside(outlines: Float, geometry: FrameGeometry) -> Float:
    """Return the fraction (n,) of the area within each dense outline (n, k, 2) that lies outside the frame.

    Clamping the vertices to the frame flattens the parts outside it, which leaves the area of the intersection.
    """
    frame_span = half_span(geometry)
    inside_area = polygon_area(outlines.clip(-frame_span, frame_span))
    return np.asarray((1 - inside_area / np.maximum(polygon_area(outlines), 1e-12)).clip(0, 1))


def relax_edge_wobble(camera: CameraPath, yield_units: float = YIELD_UNITS) -> CameraPath:
    """Return the camera path with slightly less outward wobble at the edges of the frame.

    Wobble that points out of the frame forces a tighter crop. Up to `yield_units` of it is therefore left uncorrected
    at the outermost nodes, and this reduction fades linearly towards the inside.
    """
    wobble = spool.resized(camera.wobble, len(camera.wobble))
    for chunk in spool.chunks(len(wobble), wobble):
        relax_edges(wobble[chunk], yield_units)
    return replace(camera, wobble=wobble)


def relax_edges(wobble: Float16, yield_units: float = YIELD_UNITS) -> Float16:
    """Apply `relax_edge_wobble` to meshes (n, rows, cols, 2) in place, and return them."""
    cells = max((max(wobble.shape[1:3]) - 1) // YIELD_PARTS, 1)
    fade = (1 - np.arange(cells) / cells).astype(np.float16)
    # The component normal to the edge: x for the left and right edges, then y for the top and bottom.
    for normal in (wobble[..., 0], wobble[..., 1].swapaxes(1, 2)):
        normal[..., :cells] -= fade * np.minimum(np.maximum(normal[..., :1], -yield_units), 0)
        normal[..., -cells:] -= fade[::-1] * np.minimum(np.maximum(normal[..., -1:], 0), yield_units)
    return wobble


def restore_edges(relaxed: Float16, wobble: Float16, spare: Float) -> None:
    """Give meshes (n, rows, cols, 2) back what `relax_edges` took from `wobble`, in place.

    `spare` (n, 4) is the room for that at each of the `SIDES`.
    """
    taken, fraction = wobble - relax_edges(wobble.copy()), (spare / YIELD_UNITS).clip(0, 1)
    for axis, normal in enumerate((taken[..., 0], taken[..., 1].swapaxes(1, 2))):
        middle = normal.shape[2] // 2
        normal[..., middle:] *= fraction[:, axis, None, None]
        normal[..., :middle] *= fraction[:, axis + 2, None, None]
    relaxed += taken


def outline_extents(camera: CameraPath, pose: Float, part: slice, window: Margin, flare: Float | None = None) -> Float:
    """Return how far (n, 4) the window's outline extends towards each of the `SIDES`, with the wobble.

    Args:
        camera: The camera path, with the wobble of all frames.
        pose: (n, 4) crop poses of the frames in `part`.
        part: The frames to measure.
        window: Pixels (x, y) by which the output exceeds the frame on each side.
        flare: (n, 4, 3) distances that do not count: at the left or upper end of each side, at its middle, and at its
            other end. They are interpolated linearly.
    """
    square = border_points(np.ones(2), max(nodes_for(camera.wobble)))
    border, along = square * output_span(camera.geometry, window), square.T[[1, 0, 1, 0]]
    knot_weights = np.stack([-along, 1 - np.abs(along), along], axis=1).clip(min=0)
    reached = np.empty((len(pose), 4))
    for chunk in spool.chunks(len(pose), camera.wobble, size=CHUNK_FRAMES):
        frames = slice(part.start + chunk.start, part.start + chunk.stop)
        wobble, lens = camera.wobble[frames], None if camera.lens is None else camera.lens[frames]
        rectified = apply_turns(border, pose[chunk], lens)
        source = rectified + sample(wobble, rectified, camera.geometry.half_extent)
        if flare is None or not flare[chunk].any():
            reached[chunk] = extents(source)
        else:
            x, y = np.moveaxis(source, -1, 0)
            reached[chunk] = (np.array([x, y, -x, -y]) - flare[chunk].swapaxes(0, 1) @ knot_weights).max(axis=2).T
        if lens is not None:
            reached[chunk] += np.tile(interpolation_error(pose[chunk], lens, wobble.shape[1:3]), 2)
    return reached
