"""Find the tiles of an output frame that reach beyond a side of its source frame."""

from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32, WarpField
from stabilize.rendering.fill.borders import ALIGNED_PX
from stabilize.rendering.fill.layers import Placement, locate_nodes, rim_lines, sample_overview
from stabilize.rendering.fill.lighting import chroma_at_nodes
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.warp.tiles import Tile

BAND_SAMPLES = 9  # of a frame's overview: the depth inside its edge to which neighbours are compared with it
KNOT_NODES = 8  # along a strip, the nodes that share one estimate of a neighbour's misalignment
OVERHANG_MIN_PX = 0.5  # Up to this far beyond the frame, the warp repeats its outermost pixels.


@dataclass(frozen=True, slots=True)
class Strip:
    """A tile of the output with the part beyond one side of the frame, and a band inside it."""

    tile: Tile
    own: Placement
    """Its nodes in the frame itself, about one for each sample of the frame's overview."""
    depth: Float32
    """(rows, cols) how far they lie inside the usable part of the frame, in those samples; negative outside."""
    colours: Float32
    """(channels, rows, cols) the frame's luma and chroma at the nodes, in 8-bit levels."""
    is_upright: bool
    """Whether it runs along a column of the output, and not along a row."""

    def place(self, source: SourceFrame, field: WarpField, mask: Float32 | None = None) -> Placement:
        """Return its nodes in any frame, given the field from the whole output to that frame."""
        return locate_nodes(source, WarpField(self.tile.at_nodes(field.source_px)), self.depth.shape, mask)


def usable_bounds_px(source: SourceFrame, clearance_px: float = 1.0) -> Float32:
    """Return the least and the greatest position (2, 2) in a frame that a strip may adjoin or show.

    They leave out a dark rim, which would be a line across the output, and a clearance for interpolation beside it.
    """
    left, right, top, bottom = (lines + clearance_px * (lines > 0) for lines in source.cached(rim_lines))
    width, height = source.frame.size
    return np.array([[left - 0.5, top - 0.5], [width - right - 0.5, height - bottom - 0.5]], np.float32)


def usable_depth_px(at: Placement, clearance_px: float = 1.0) -> Float32:
    """Return how far nodes (rows, cols) lie within the `usable_bounds_px` of their frame; negative outside."""
    (left, top), (right, bottom) = usable_bounds_px(at.source, clearance_px)
    x, y = at.source_px[..., 0], at.source_px[..., 1]
    return np.asarray(np.minimum(np.minimum(x - left, right - x), np.minimum(y - top, bottom - y)))


def find_strips(whole: Placement, field: WarpField, size: tuple[int, int]) -> Iterator[Strip]:
    """Yield the strips of an output of (width, height), given the nodes of all of it in its source frame."""
    source, (x, y) = whole.source, whole.source_px.transpose(2, 0, 1)
    width, height = source.frame.size
    px_per_node = np.divide(size, np.subtract(x.shape[::-1], 1))
    for inside_px, rim_px in zip(
        (x + 0.5, width - 0.5 - x, y + 0.5, height - 0.5 - y), source.cached(rim_lines), strict=True
    ):
        if inside_px.min() >= -OVERHANG_MIN_PX:
            continue
        is_upright = bool(np.ptp(inside_px[0]) / size[0] > np.ptp(inside_px[:, 0]) / size[1])
        across = int(is_upright)  # the axis of the arrays
        is_needed = (inside_px < rim_px + 1).any(axis=across, keepdims=True)
        is_near = (inside_px < BAND_SAMPLES * source.px_per_sample) & is_needed
        left, top, cols, rows = cv2.boundingRect(is_near.view(np.uint8))
        spare = (1, 2) if is_upright else (2, 1)  # nodes at each end
        start = np.subtract((left, top), spare) * px_per_node // ALIGNED_PX * ALIGNED_PX
        stop = np.ceil(np.add((left + cols - 1, top + rows - 1), spare) * px_per_node / ALIGNED_PX) * ALIGNED_PX
        (x0, y0), (x1, y1) = np.clip([start, stop], 0, size).astype(int).tolist()
        yield _strip_in(Tile(slice(x0, x1), slice(y0, y1), size), source, field, is_upright)


def _strip_in(tile: Tile, source: SourceFrame, field: WarpField, is_upright: bool) -> Strip:
    node_px = source.px_per_sample * max(tile.size) / max(source.frame.size)
    grid = [max(round((pixels.stop - pixels.start) / node_px), 2) for pixels in (tile.y, tile.x)]
    along = int(not is_upright)
    grid[along] = KNOT_NODES * max(round(grid[along] / KNOT_NODES), 1)
    own = locate_nodes(source, WarpField(tile.at_nodes(field.source_px)), (grid[0], grid[1]))
    colours = np.array([sample_overview(source.overview, own), *chroma_at_nodes(own)])
    return Strip(tile, own, usable_depth_px(own) / np.float32(source.px_per_sample), colours, is_upright)
