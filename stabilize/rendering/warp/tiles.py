"""Blend a frame into parts of an output frame, in its native planes."""

import math
from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, WarpField
from stabilize.geometry.smoothing import true_runs
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.cpu_backend import CpuWarp
from stabilize.rendering.warp.extrapolated_field import nodes_px
from stabilize.rendering.warp.sampling import HAS_EXACT_REMAP, sample_nodes
from stabilize.rendering.warp.siting import Index
from stabilize.video.frame import Frame, PixelLayout, Plane

CELL_PX = 32, 16  # (width, height) of the cells of tiles: whole chroma samples, and a row fills the kernel's vector
FIELD_STEP_PX, FIELD_STEP_NODES = 16, 2  # the largest node spacing of a tile's field, which is bilinear in between
OVERHEAD_CELLS = 32  # warping and blending this many takes about as long as the calls for one more tile
TILE_CELLS_MAX = 512  # keeps the temporary arrays in the cache
OPACITY_MIN = 0.01  # the least opacity that is visible

type Pair = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Tile:
    """A rectangular region of a frame."""

    x: slice
    """Its columns, in luma pixels."""
    y: slice
    """Its rows, in luma pixels."""
    size: tuple[int, int]
    """(width, height) of the whole frame."""

    def at_nodes(self, values: Float32) -> Float32:
        """Resample values (rows, cols, channels) from the nodes of the whole frame to those of the tile's field."""
        step_px = min(FIELD_STEP_PX, FIELD_STEP_NODES * max(self.size) / (max(values.shape[:2]) - 1))
        across, down = (math.ceil((pixels.stop - pixels.start) / step_px) for pixels in (self.x, self.y))
        return self._sample(values, (across + 1, down + 1), (across, down), 0)

    def at_samples(self, values: Float32, plane: Plane) -> Float32:
        """Resample values (rows, cols, channels) from the nodes of the whole frame to the tile's samples."""
        count = plane.shape[1], plane.shape[0]
        return self._sample(values, count, count, 0.5)

    def _sample(self, values: Float32, count: tuple[int, int], parts: tuple[int, int], first: float) -> Float32:
        """Sample at `count` (columns, rows) positions, spaced by the tile's size over `parts`, from `first`."""
        rows, cols = values.shape[:2]
        nodes_per_px = (cols - 1) / self.size[0], (rows - 1) / self.size[1]
        x, y = (
            ((pixels.stop - pixels.start) / n * scale, pixels.start * scale)
            for pixels, n, scale in zip((self.x, self.y), parts, nodes_per_px, strict=True)
        )
        return resample(values, (x[1] + first * x[0], y[1] + first * y[0]), (x[0], y[0]), count)

    def planes(self, frame: Frame) -> tuple[Plane, ...]:
        """Return views of this tile in a frame's planes."""
        return frame.region(self.y, self.x).planes


def resample(values: Float32, first: Pair, step: Pair, size: tuple[int, int]) -> Float32:
    """Sample a grid (rows, cols, channels) bilinearly at (width, height) regular positions, clamped at its edges.

    The positions begin at column and row `first` and lie `step` apart. A grid (rows, cols) gives a result without
    channels too.
    """
    if values.ndim == 2:
        return resample(values[..., None], first, step, size)[..., 0]
    transform = np.array([[step[0], 0, first[0]], [0, step[1], first[1]]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    out = np.empty((values.shape[2], size[1], size[0]), np.float32)  # planar: callers work on one channel at a time
    for c, channel in enumerate(out):  # one at a time: with two channels, OpenCV rounds the coordinates
        grid = np.ascontiguousarray(values[..., c], np.float32)  # with another type, OpenCV would ignore `channel`
        if HAS_EXACT_REMAP:
            cv2.warpAffine(grid, transform, size, channel, flags, cv2.BORDER_REPLICATE)
        else:
            x, y = np.meshgrid(*(np.arange(length, dtype=np.float32) for length in size))
            channel[:] = sample_nodes(grid, first[0] + step[0] * x, first[1] + step[1] * y)
    return out.transpose(1, 2, 0)


def nodes_to_pixels(values: Float32, size: tuple[int, int]) -> Float32:
    """Interpolate values (rows, cols, channels) of an edge-to-edge node grid at each pixel of (width, height)."""
    (rows, cols), (width, height) = values.shape[:2], size
    step = (cols - 1) / width, (rows - 1) / height
    return resample(values, (step[0] / 2, step[1] / 2), step, size)


def corners_px(size: tuple[int, int]) -> Float32:
    """Return the corners (2, 2, 2) of a frame of (width, height): the warp field that shows all of it."""
    return nodes_px((2, 2), size)


def covering_tiles(share: Float32, size: tuple[int, int]) -> Iterator[Tile]:
    """Yield a few disjoint tiles that cover a frame of (width, height) wherever it is visible.

    `share` (rows, cols) is its opacity at the nodes.
    """
    cells = _visible_cells(share, size)
    for band in _bands(cells):
        runs: list[list[int]] = []
        for run in true_runs(np.asarray(cells[band].any(axis=0))):
            if runs and (run.start - runs[-1][1]) * (band.stop - band.start) < OVERHEAD_CELLS:
                runs[-1][1] = run.stop
            else:
                runs.append([run.start, run.stop])
        for left, right in runs:
            top, bottom = (band.start + np.flatnonzero(cells[band, left:right].any(axis=1))[[0, -1]]).tolist()
            x = slice(left * CELL_PX[0], min(right * CELL_PX[0], size[0]))
            yield Tile(x, slice(top * CELL_PX[1], min((bottom + 1) * CELL_PX[1], size[1])), size)


def _visible_cells(opacity: Float32, size: tuple[int, int]) -> NDArray[np.bool_]:
    """Return for each cell (rows, cols) whether the opacity at any node in or around it exceeds OPACITY_MIN."""
    sums = cv2.integral((opacity > OPACITY_MIN).view(np.uint8))
    (left, right), (top, bottom) = map(_nodes_around, size, CELL_PX, opacity.shape[::-1], strict=True)
    rows = sums[bottom] - sums[top]
    return np.asarray(rows[:, right] > rows[:, left])


def _nodes_around(length: int, cell_px: int, nodes: int) -> tuple[Index, Index]:
    """Return the start and the stop of the nodes in and around each cell along one side."""
    edges = np.minimum(np.arange(0, length + cell_px, cell_px), length) * (nodes - 1)
    return edges[:-1] // length, -(-edges[1:] // length) + 1


def _bands(cells: NDArray[np.bool_]) -> Iterator[slice]:
    """Group rows of cells. A band ends when the unneeded cells in its columns cost more than new tiles would."""
    top = columns = needed = 0  # `columns` is a set of bits
    for row, packed in enumerate(np.packbits(cells, axis=1, bitorder="little")):
        in_row = int.from_bytes(packed.tobytes(), "little")
        area = (columns | in_row).bit_count() * (row + 1 - top)
        if not columns or area - needed - in_row.bit_count() > OVERHEAD_CELLS or area > TILE_CELLS_MAX:
            if columns:
                yield slice(top, row)
            top, columns, needed = row, 0, 0
        columns, needed = columns | in_row, needed + in_row.bit_count()
    if columns:
        yield slice(top, len(cells))


def warp_and_blend(source: Frame, source_px: Float32, share: Float32, out: Frame, warp: Warp) -> None:
    """Warp a frame and alpha-blend it into the output, in place.

    `source_px` (rows, cols, 2) holds positions in the source frame, and `share` (rows, cols) the opacity from 0 to 1.
    Both are node grids that span the output from edge to edge.
    """
    if isinstance(warp, CpuWarp) and warp.can_blend(source, out):
        warp.blend(source, source_px, share, out, OPACITY_MIN)
        return
    for tile in covering_tiles(share, out.size):
        targets = tile.planes(out)
        warped = tuple(np.empty(plane.shape, plane.dtype) for plane in targets)
        warp(source, WarpField(tile.at_nodes(source_px)), Frame(out.pts, out.layout, warped))
        _blend_tile(tile, targets, warped, share, out.layout)


def blend_frame(other: Frame, share: Float32, out: Frame) -> None:
    """Alpha-blend another frame into the output, in place; `share` (rows, cols) is its opacity at the nodes."""
    for tile in covering_tiles(share, out.size):
        _blend_tile(tile, tile.planes(out), tile.planes(other), share, out.layout)


def _blend_tile(
    tile: Tile, targets: tuple[Plane, ...], others: tuple[Plane, ...], opacity: Float32, layout: PixelLayout
) -> None:
    weights: dict[tuple[int, ...], Float32] = {}  # planes of one size have the same weights
    for target, other in zip(targets, others, strict=True):
        if (shape := other.shape[:2]) not in weights:
            weights[shape] = tile.at_samples(opacity[..., None], other)
        _blend_plane(target, other, weights[shape] if other.ndim == 3 else weights[shape][..., 0], layout)


def _blend_plane(target: Plane, other: Plane, opacity: Float32, layout: PixelLayout) -> None:
    """Blend `other` into `target`, rounded to the layout's code values."""
    blended = np.subtract(other, target, dtype=np.float32)
    blended *= opacity
    blended += target
    if layout.lsb_shift:
        unit = 1 << layout.lsb_shift
        target[:] = np.rint(blended / unit) * unit
    else:
        target[:] = np.rint(blended, out=blended)
