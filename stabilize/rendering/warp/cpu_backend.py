"""The CPU backend: warp native planes by a WarpField, each chroma plane at its own siting."""

from collections.abc import Iterator
from functools import lru_cache

import numpy as np

from stabilize import kernels
from stabilize.core import Float32, WarpField
from stabilize.core.warp_field import SphereField
from stabilize.rendering.warp.sampling import BAND_SAMPLES, SAMPLERS, Band, bicubic, bilinear
from stabilize.rendering.warp.siting import Index, chroma_siting, first_sample, node_intervals, plane_nodes
from stabilize.rendering.warp.sphere import sample_sphere, sphere_map
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame, PixelLayout, Plane


class CpuWarp:
    """Warp with the compiled kernel, or with OpenCV's remap band by band. See `backends.Warp`."""

    def __init__(self, config: RenderConfig, siting: str) -> None:
        self._sample = SAMPLERS[config.interpolation]
        self._siting = siting

    def __call__(self, source: Frame, field: WarpField, out: Frame) -> None:
        if isinstance(field, SphereField):
            self._warp_sphere(source, field, out)
            return
        nodes: dict[tuple[int, int], tuple[Float32, Float32, Float32, Float32]] = {}  # chroma planes share them
        for layout, plane, target in zip(source.layout.planes, source.planes, out.planes, strict=True):
            shifts = layout.width_shift, layout.height_shift
            if self._has_kernel(source.layout, plane, target):
                if shifts not in nodes:
                    nodes[shifts] = _kernel_grid(field, out.size, shifts, self._siting)
                deep, linear = self._sampling(source.layout)
                kernel = kernels.compiled.warp_bilinear if linear else kernels.compiled.warp_bicubic
                kernel(plane, *nodes[shifts], target, deep)
            else:
                self._sample(plane, plane_map(field, out.size, shifts, self._siting), target)
                _clamp_to_depth(target, source.layout)

    def _warp_sphere(self, source: Frame, field: SphereField, out: Frame) -> None:
        for layout, plane, target in zip(source.layout.planes, source.planes, out.planes, strict=True):
            where = sphere_map(field, source.size, out.size, layout, self._siting)
            if self._has_kernel(source.layout, plane, target):
                kernels.compiled.warp_sphere(plane, *where, target, *self._sampling(source.layout))
            else:
                sample_sphere(plane, where, target, self._sample)
                _clamp_to_depth(target, source.layout)

    def can_blend(self, source: Frame, out: Frame) -> bool:
        """Return whether `blend` supports these frames."""
        return self._has_kernel(source.layout, *source.planes, *out.planes)

    def blend(self, source: Frame, source_px: Float32, opacity: Float32, out: Frame, least: float) -> None:
        """Warp a frame and blend it into `out` in one pass where `opacity` > `least`. See `tiles.warp_and_blend`."""
        grids = source_px[..., 0], source_px[..., 1], opacity
        x, y, opacity = (np.ascontiguousarray(grid, np.float32) for grid in grids)
        siting, (width, height), sampling = chroma_siting(self._siting), out.size, self._sampling(source.layout)
        for layout, plane, target in zip(source.layout.planes, source.planes, out.planes, strict=True):
            across = first_sample(layout.width_shift, siting[0]), 1 << layout.width_shift, width
            down = first_sample(layout.height_shift, siting[1]), 1 << layout.height_shift, height
            kernels.compiled.blend_plane(plane, x, y, opacity, target, across, down, *sampling, least)

    def _has_kernel(self, layout: PixelLayout, *planes: Plane) -> bool:
        return self._sample in (bilinear, bicubic) and kernels.takes(*planes, deep=layout.max_value == 1023)

    def _sampling(self, layout: PixelLayout) -> tuple[bool, bool]:
        """Return the kernel's arguments `deep` and `linear`."""
        return layout.max_value == 1023, self._sample is bilinear


def _kernel_grid(
    field: WarpField, out_size: tuple[int, int], shifts: tuple[int, int], siting: str
) -> tuple[Float32, Float32, Float32, Float32]:
    """Return x and y of the nodes, and the positions of a plane's rows (1, h) and columns (1, w) in the node grid."""
    location = chroma_siting(siting)
    x, y = (np.ascontiguousarray(plane_nodes(field.source_px, shifts, location, axis)) for axis in (0, 1))
    cols, rows = map(_node_positions, x.shape[::-1], out_size, shifts, location, strict=True)
    return x, y, rows, cols


@lru_cache(maxsize=16)
def _node_positions(nodes: int, length: int, shift: int, siting: int) -> Float32:
    return np.asarray(np.add(*node_intervals(nodes, length, shift, siting), dtype=np.float32)[None])


def plane_map(field: WarpField, out_size: tuple[int, int], shifts: tuple[int, int], siting: str) -> Iterator[Band]:
    """Yield the source coordinates of each sample of an output plane, in source samples, band by band.

    Both planes are subsampled by 2**`shifts` (x, y). Each band overwrites the arrays of the previous one.
    """
    node_rows, top, fraction_y = _node_rows(field, out_size, shifts, siting)
    width = node_rows[0].shape[1]
    count = min(max(1, BAND_SAMPLES // width), len(top))
    buffer = np.empty((2, count, width), np.float32)
    for start in range(0, len(top), count):
        band = slice(start, min(start + count, len(top)))
        around = slice(top[band.start], top[band.stop - 1] + 2)
        weights = _row_weights(top[band] - top[band.start], fraction_y[band])
        x, y = buffer[:, : len(weights)]
        np.matmul(weights, node_rows[0][around], out=x)
        np.matmul(weights, node_rows[1][around], out=y)
        yield Band(band, x, y)


def _node_rows(
    field: WarpField, out_size: tuple[int, int], shifts: tuple[int, int], siting: str
) -> tuple[list[Float32], Index, Float32]:
    """Return x and y interpolated horizontally (node rows, plane columns), and `node_intervals` of the plane's rows."""
    rows, cols = field.source_px.shape[:2]
    location = chroma_siting(siting)
    left, fraction_x = node_intervals(cols, out_size[0], shifts[0], location[0])
    columns = np.bincount(left, minlength=cols - 1)  # the number of columns in each cell
    axes = (plane_nodes(field.source_px, shifts, location, axis) for axis in (0, 1))
    node_rows = [nodes[:, :-1].repeat(columns, 1) + fraction_x * np.diff(nodes).repeat(columns, 1) for nodes in axes]
    return node_rows, *node_intervals(rows, out_size[1], shifts[1], location[1])


def _row_weights(above: Index, fraction_y: Float32) -> Float32:
    """Return the weights (rows, nodes) that interpolate each row of samples between two rows of nodes."""
    weights = np.zeros((len(above), above[-1] + 2), np.float32)
    rows = np.arange(len(above))
    weights[rows, above], weights[rows, above + 1] = 1 - fraction_y, fraction_y
    return weights


def _clamp_to_depth(plane: Plane, layout: PixelLayout) -> None:
    """Cubic kernels overshoot: keep samples of 10 and 12 bits within their range, and P010's low bits empty."""
    if layout.bits <= 8 or layout.bits == 16:
        return
    if layout.lsb_shift:
        half = 1 << layout.lsb_shift >> 1
        np.minimum(plane, 0xFFFF - half, out=plane)
        np.add(plane, half, out=plane, casting="unsafe")
        np.bitwise_and(plane, layout.max_value, out=plane)
    else:
        np.minimum(plane, layout.max_value, out=plane)
