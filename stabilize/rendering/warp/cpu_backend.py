"""The CPU backend: WarpField -> pixels on native planes, each chroma plane at its own siting."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from stabilize import kernels
from stabilize.core import Float32, WarpField
from stabilize.rendering.warp.sampling import SAMPLERS, Band, bicubic
from stabilize.rendering.warp.siting import Index, between_nodes, plane_nodes, siting_of
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame, PixelLayout, Plane

BAND_SAMPLES = 1 << 15  # the map of so many stays in a core's cache until it has been read, and BLAS starts no threads


class CpuWarp:
    """The compiled kernel, or OpenCV's remap band by band. See `backends.Warp`."""

    def __init__(self, config: RenderConfig, siting: str) -> None:
        self._sample = SAMPLERS[config.interpolation]
        self._siting = siting

    def __call__(self, source: Frame, field: WarpField, out: Frame) -> None:
        deep = source.layout.max_value == 1023
        for layout, plane, target in zip(source.layout.planes, source.planes, out.planes, strict=True):
            form = out.size, (layout.width_shift, layout.height_shift), self._siting
            if self._sample is bicubic and kernels.takes(plane, target, deep=deep):
                kernels.compiled.warp_bicubic(plane, *_among_nodes(field, *form), target, deep)
            else:
                self._sample(plane, plane_map(field, *form), target)
                _within_depth(target, source.layout)


def _among_nodes(
    field: WarpField, out_size: tuple[int, int], shifts: tuple[int, int], siting: str
) -> tuple[Float32, Float32, Float32, Float32]:
    """x and y of the nodes, and where among them the rows (1, h) and the columns (1, w) of a plane lie."""
    place = siting_of(siting)
    x, y = (np.ascontiguousarray(plane_nodes(field.source_px, shifts, place, axis)) for axis in (0, 1))
    cols, rows = (np.add(*at, dtype=np.float32) for at in map(between_nodes, x.shape[::-1], out_size, shifts, place))
    return x, y, rows[None], cols[None]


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
