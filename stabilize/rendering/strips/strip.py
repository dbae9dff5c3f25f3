"""Find the tiles of an output frame that reach beyond a side of its source frame.

A strip's arrays are (across, along), whichever way it runs. Other frames are located only at its k *knots*, which are
evenly spaced along it, and interpolated to its n nodes. Positions are planar, with x and y on their first axis.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.rendering.fill.borders import ALIGNED_PX
from stabilize.rendering.fill.layers import Placement, rim_lines, sample_bilinear
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.warp.tiles import CELL_PX, Tile

# The rows of the band in which neighbours are compared with a frame: their depth in it, in samples of its overview.
BAND_DEPTHS = np.arange(10, dtype=np.float32) + 0.25
SEAM = slice(1, 6)  # those in which an aligned neighbour must agree with it
KNOT_NODES = 16  # from one knot to the next
OVERHANG_MIN_PX = 0.5  # Up to this far beyond the frame, the warp repeats its outermost pixels.
SPARE_CELLS = 2  # of the whole output's grid, by which a strip is longer at each end, for more to compare
TILE, BAND = slice(0, 2), slice(2, 4)  # the lines of `Strip.knots`

type Bounds = tuple[tuple[float, float], tuple[float, float]]  # the least and the greatest position (x, y)


@dataclass(frozen=True, slots=True)
class Strip:
    """A tile of the output with the part beyond one side of the frame, and a band that follows that side within it."""

    tile: Tile
    is_upright: bool
    """Whether it runs along a column of the output, and not along a row."""
    knots: Float32
    """(2, 4, k) both long sides of the `TILE` and of the `BAND`, in fractions of the output's width and height."""
    source: SourceFrame
    own_px: Float32
    """(2, rows, n) the tile's nodes in that frame, about one for each sample of its overview."""
    depth: Float32
    """(rows, n) their `usable_depth`."""
    luma: Float32
    """(band rows, n) the frame in the band, in 8-bit levels."""
    chroma: Float32
    """(channels, seam rows, n) likewise, in the rows of the `SEAM`."""
    band_depth: Float32
    """(band rows, n) the `usable_depth` there. It is below `BAND_DEPTHS` near another side."""

    def turned(self, values: Float32) -> Float32:
        """Return values (across, along) as (rows, cols) of the output, and positions as (rows, cols, 2)."""
        return values.T if self.is_upright else values.T.swapaxes(0, 1)


@lru_cache(maxsize=128)
def interpolation(knots: int, nodes: int) -> Float32:
    """Return the matrix (knots, nodes) that interpolates linearly between two grids with the same ends."""
    distance = np.linspace(0, knots - 1, nodes) - np.arange(knots)[:, None]
    return np.asarray(np.maximum(1 - np.abs(distance), 0), np.float32)


def between_lines(values: Float32, rows: int) -> Float32:
    """Interpolate values (..., 2, k) at the knots of two lines to the nodes (..., rows, n) from one to the other."""
    knots = values.shape[-1]
    return interpolation(2, rows).T @ (values @ interpolation(knots, KNOT_NODES * (knots - 1) + 1))


def usable_bounds_px(source: SourceFrame, clearance_px: float = 1.0) -> Bounds:
    """Return the least and the greatest position (x, y) in a frame that a strip may adjoin or show.

    They leave out a dark rim, which would be a line across the output, and a clearance for interpolation beside it.
    """
    left, right, top, bottom = [lines + clearance_px * (lines > 0) for lines in source.cached(rim_lines)]
    width, height = source.frame.size
    return (left - 0.5, top - 0.5), (width - right - 0.5, height - bottom - 0.5)


def depth_within(points_px: Float32, bounds_px: Bounds) -> Float32:
    """Return how far points (2, ...) lie within bounds; negative outside."""
    (x, y), ((left, top), (right, bottom)) = points_px, bounds_px
    return np.asarray(np.minimum(np.minimum(x - left, right - x), np.minimum(y - top, bottom - y)))


def usable_depth(source: SourceFrame, points_px: Float32, clearance_px: float = 1.0) -> Float32:
    """Return how far points (2, ...) lie within the `usable_bounds_px` of a frame, in samples of its overview."""
    return depth_within(points_px, usable_bounds_px(source, clearance_px)) / np.float32(source.px_per_sample)


def sample_small(source: SourceFrame, small: Float32, points_px: Float32) -> Float32:
    """Sample an image of the size of a frame's overview at points (2, rows, n) of that frame."""
    scale = 1 / source.px_per_sample
    return sample_bilinear(small, points_px[0], points_px[1], scale, (scale - 1) / 2)


def sample_chroma(source: SourceFrame, points_px: Float32) -> Float32:
    """Return a frame's chroma (channels, rows, n) at points (2, rows, n), in 8-bit levels. A gray frame has none."""
    frame = source.frame
    channels: list[cv2.typing.MatLike] = []
    for layout, plane in zip(frame.layout.planes[1:3], frame.planes[1:3], strict=True):
        x, y = points_px[0] * 0.5**layout.width_shift, points_px[1] * 0.5**layout.height_shift
        channels.extend(cv2.split(cv2.remap(plane, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)))
    return np.array(channels, np.float32).reshape(-1, *points_px.shape[1:]) * (255 / frame.layout.max_value)


def find_strips(whole: Placement, size: tuple[int, int]) -> Iterator[Strip]:
    """Yield the strips of an output of (width, height), given the nodes of all of it in its source frame."""
    source, (x, y) = whole.source, whole.source_px.transpose(2, 0, 1)
    width, height = source.frame.size
    (left, top), (right, bottom) = usable_bounds_px(source)
    sides = (x, 1, -0.5, left), (x, -1, width - 0.5, right), (y, 1, -0.5, top), (y, -1, height - 0.5, bottom)
    for position_px, inwards, edge_px, usable_px in sides:
        overhang_px = edge_px - position_px.min() if inwards > 0 else position_px.max() - edge_px
        if overhang_px > OVERHANG_MIN_PX:
            yield _strip_beyond(whole, inwards * (position_px - usable_px), size)


def _strip_beyond(whole: Placement, inside_px: Float32, size: tuple[int, int]) -> Strip:
    """Return the strip of one side of the frame, given how far the nodes (rows, cols) lie inside that side."""
    source, (rows, cols) = whole.source, inside_px.shape
    middle_row, middle_col = inside_px[rows // 2], inside_px[:, cols // 2]
    rise_px = float(middle_row[-1] - middle_row[0]), float(middle_col[-1] - middle_col[0])  # over the output's x and y
    is_upright = abs(rise_px[0]) / size[0] > abs(rise_px[1]) / size[1]
    across, along = (0, 1) if is_upright else (1, 0)
    tile = _tile_around(inside_px < 1, size, along)

    spans = tile.x, tile.y
    node_px = source.px_per_sample * max(size) / max(source.frame.size)
    cells = [(pixels.stop - pixels.start) / node_px for pixels in spans]
    count = max(round(cells[along] / KNOT_NODES), 1) + 1
    first, last = ([pixels.start for pixels in spans], [pixels.stop for pixels in spans]) / np.array(size)
    knots = np.empty((2, 4, count), np.float32)
    knots[along] = (first[along], last[along]) @ interpolation(2, count)
    knots[across, TILE] = (first[across],), (last[across],)
    to_nodes = np.array([[[cols - 1]], [[rows - 1]]], np.float32)
    first_inside_px = sample_bilinear(inside_px, *knots[:, :1] * to_nodes)
    to_band_px = BAND_DEPTHS[[0, -1], None] * source.px_per_sample - first_inside_px
    rise = math.copysign(max(abs(rise_px[across]), 1), rise_px[across])
    knots[across, BAND] = (first[across] + to_band_px / rise).clip(0, 1)

    x, y = knots * to_nodes
    knots_px = np.array([sample_bilinear(axis, x, y) for axis in whole.source_px.transpose(2, 0, 1)])
    own_px = between_lines(knots_px[:, TILE], max(round(cells[across]), 1) + 1)
    band_px = between_lines(knots_px[:, BAND], len(BAND_DEPTHS))
    luma, chroma = sample_small(source, source.overview, band_px), sample_chroma(source, band_px[:, SEAM])
    depth, band_depth = usable_depth(source, own_px), usable_depth(source, band_px)
    return Strip(tile, is_upright, knots, source, own_px, depth, luma, chroma, band_depth)


def _tile_around(is_needed: np.ndarray, size: tuple[int, int], along: int) -> Tile:
    """Return the tile of the cells around some nodes (rows, cols) of an output. It is longer along x (0) or y (1)."""
    box, spans = cv2.boundingRect(is_needed.view(np.uint8)), []
    for axis, (length, nodes) in enumerate(zip(size, is_needed.shape[::-1], strict=True)):
        spare, cell_px = SPARE_CELLS if axis == along else 1, length / (nodes - 1)
        start_px, stop_px = (box[axis] - spare) * cell_px, (box[axis] + box[axis + 2] - 1 + spare) * cell_px
        start, stop = int(start_px // ALIGNED_PX) * ALIGNED_PX, -int(-stop_px // ALIGNED_PX) * ALIGNED_PX
        least_px = 0 if axis else CELL_PX[0]  # the warp is much slower on rows that do not fill its vector
        start = max(min(start, (length - least_px) // ALIGNED_PX * ALIGNED_PX), 0)
        spans.append(slice(start, min(max(stop, start + least_px), length)))
    return Tile(spans[0], spans[1], size)
