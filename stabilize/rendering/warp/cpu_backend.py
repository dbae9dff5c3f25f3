"""The CPU backend: WarpField -> pixels on native planes, each chroma plane at its own siting."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache

import numpy as np

from stabilize import kernels
from stabilize.core import Float32, WarpField
from stabilize.rendering.warp.sampling import SAMPLERS, Band, bicubic, bilinear
from stabilize.rendering.warp.siting import Index, between_nodes, first_sample, plane_nodes, siting_of
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame, PixelLayout, Plane

BAND_SAMPLES = 1 << 15  # the map of so many stays in a core's cache until it has been read, and BLAS starts no threads


class CpuWarp:
    """Warp with the compiled kernel, or with OpenCV's remap band by band. See `backends.Warp`."""

    def __init__(self, config: RenderConfig, siting: str) -> None:
        self._sample = SAMPLERS[config.interpolation]
        self._siting = siting

    def __call__(self, source: Frame, field: WarpField, out: Frame) -> None:
        nodes: dict[tuple[int, int], tuple[Float32, Float32, Float32, Float32]] = {}  # chroma planes share them
        for layout, plane, target in zip(source.layout.planes, source.planes, out.planes, strict=True):
            shifts = layout.width_shift, layout.height_shift
            if self._has_kernel(source.layout, plane, target):
                if shifts not in nodes:
                    nodes[shifts] = _among_nodes(field, out.size, shifts, self._siting)
                deep, linear = self._sampling(source.layout)
                kernel = kernels.compiled.warp_bilinear if linear else kernels.compiled.warp_bicubic
                kernel(plane, *nodes[shifts], target, deep)
            else:
                self._sample(plane, plane_map(field, out.size, shifts, self._siting), target)
                _within_depth(target, source.layout)

    def can_blend(self, source: Frame, out: Frame) -> bool:
        """Return whether `blend` supports these frames."""
        return self._has_kernel(source.layout, *source.planes, *out.planes)

    def blend(self, source: Frame, source_px: Float32, opacity: Float32, out: Frame, least: float) -> None:
        """Warp a frame and blend it into `out` in one pass, as `tiles.lay` describes, where `opacity` > `least`."""
        grids = source_px[..., 0], source_px[..., 1], opacity
        x, y, opacity = (np.ascontiguousarray(grid, np.float32) for grid in grids)
        place, (width, height), sampling = siting_of(self._siting), out.size, self._sampling(source.layout)
        for layout, plane, target in zip(source.layout.planes, source.planes, out.planes, strict=True):
            across = first_sample(layout.width_shift, place[0]), 1 << layout.width_shift, width
            down = first_sample(layout.height_shift, place[1]), 1 << layout.height_shift, height
            kernels.compiled.blend_plane(plane, x, y, opacity, target, across, down, *sampling, least)

    def _has_kernel(self, layout: PixelLayout, *planes: Plane) -> bool:
        return self._sample in (bilinear, bicubic) and kernels.takes(*planes, deep=layout.max_value == 1023)

    def _sampling(self, layout: PixelLayout) -> tuple[bool, bool]:
        """Return the kernel's arguments `deep` and `linear`."""
        return layout.max_value == 1023, self._sample is bilinear


def _among_nodes(
    field: WarpField, out_size: tuple[int, int], shifts: tuple[int, int], siting: str
) -> tuple[Float32, Float32, Float32, Float32]:
    """Return x and y of the nodes, and where among them the rows (1, h) and the columns (1, w) of a plane lie."""
    place = siting_of(siting)
    x, y = (np.ascontiguousarray(plane_nodes(field.source_px, shifts, place, axis)) for axis in (0, 1))
    cols, rows = map(_node_positions, x.shape[::-1], out_size, shifts, place)
    return x, y, rows, cols


@lru_cache(maxsize=16)
def _node_positions(nodes: int, length: int, shift: int, place: int) -> Float32:
    return np.asarray(np.add(*between_nodes(nodes, length, shift, place), dtype=np.float32)[None])


def plane_map(field: WarpField, out_size: tuple[int, int], shifts: tuple[int, int], siting: str) -> Iterator[Band]:
    """Source coordinates for each sample of the output's plane, in samples of the source's, by bands of rows.

    Both are subsampled by 2**`shifts` (x, y). The arrays of a band are overwritten by the next.
    """
    wide, top, below_share = _node_rows(field, out_size, shifts, siting)
    width = wide[0].shape[1]
    count = min(max(1, BAND_SAMPLES // width), len(top))
    buffer = np.empty((2, count, width), np.float32)
    for start in range(0, len(top), count):
        band = slice(start, min(start + count, len(top)))
        around = slice(top[band.start], top[band.stop - 1] + 2)
        weights = _weights(top[band] - top[band.start], below_share[band])
        x, y = buffer[:, : len(weights)]
        np.matmul(weights, wide[0][around], out=x)
        np.matmul(weights, wide[1][around], out=y)
        yield Band(band, x, y)


def _node_rows(
    field: WarpField, out_size: tuple[int, int], shifts: tuple[int, int], siting: str
) -> tuple[list[Float32], Index, Float32]:
    """x and y (rows of nodes, columns of the plane); and for each row of the plane, `between_nodes`."""
    rows, cols = field.source_px.shape[:2]
    place = siting_of(siting)
    left, right_share = between_nodes(cols, out_size[0], shifts[0], place[0])
    columns = np.bincount(left, minlength=cols - 1)  # of each cell
    axes = (plane_nodes(field.source_px, shifts, place, axis) for axis in (0, 1))
    wide = [nodes[:, :-1].repeat(columns, 1) + right_share * np.diff(nodes).repeat(columns, 1) for nodes in axes]
    return wide, *between_nodes(rows, out_size[1], shifts[1], place[1])


def _weights(above: Index, below_share: Float32) -> Float32:
    """(rows, nodes) of the rows of nodes in each row of samples: it lies between the one above and the next."""
    weights = np.zeros((len(above), above[-1] + 2), np.float32)
    rows = np.arange(len(above))
    weights[rows, above], weights[rows, above + 1] = 1 - below_share, below_share
    return weights


def _within_depth(plane: Plane, layout: PixelLayout) -> None:
    """Cubic kernels overshoot: keep samples of 10 and 12 bits within their range, and P010's low bits empty."""
    if layout.bits <= 8 or layout.bits == 16:
        return
    if layout.lsb_shift:
        half, mask = 1 << layout.lsb_shift >> 1, ~((1 << layout.lsb_shift) - 1) & 0xFFFF
        np.minimum(plane, 0xFFFF - half, out=plane)
        np.add(plane, half, out=plane, casting="unsafe")
        np.bitwise_and(plane, mask, out=plane)
    else:
        np.minimum(plane, layout.max_value, out=plane)
