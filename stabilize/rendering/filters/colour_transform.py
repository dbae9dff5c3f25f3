"""Apply a LUT, or another matrix or range, to the native planes of a frame. The samples are rounded only once.

Each output sample is looked up at its own position: luma with interpolated chroma, and subsampled chroma with the luma
around its site. So chroma is never upsampled and downsampled again, which would blur it.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from stabilize import kernels
from stabilize.core import Float, Float32
from stabilize.rendering.filters.cube import Lut, Table
from stabilize.rendering.warp.siting import chroma_siting
from stabilize.video.buffers import in_layout, new_frame
from stabilize.video.frame import Frame, PixelLayout, Plane
from stabilize.video.metadata.colour import FULL_RANGE, Colour
from stabilize.video.pixel_formats import LAYOUTS, planar_format
from stabilize.video.ycbcr import samples_from_rgb

STRIP_PIXELS = 1 << 14  # that NumPy processes at once, so that its temporary arrays stay in the cache
# By the siting along an axis: the weights of the four luma samples around a chroma sample.
_LUMA_TAPS = np.array([[0.25, 0.5, 0.25, 0], [0, 0.5, 0.5, 0], [0, 0.25, 0.5, 0.25]], np.float32)


class ColourTransform:
    """Converts frames from the matrix and range of `source` to those of `target`, through a LUT.

    Curves are interpolated linearly and cubes tetrahedrally, and their result is clipped to RGB from 0 to 1. Alpha is
    copied. Several threads may call it. Raises UsageError for an unsupported matrix.
    """

    def __init__(self, layout: PixelLayout, source: Colour, target: Colour, lut: Lut | None = None) -> None:
        planar = planar_format(layout.name).replace("yuvj", "yuv").replace("gray", "yuv420p")
        self.layout = LAYOUTS[planar]
        """That of the results: planar YUV with the bit depth of the input."""
        self._lut = curves, cube = lut or Lut()
        self._is_full_range = source.range == FULL_RANGE
        self._siting = chroma_siting(source.chroma_location)
        rgb_from_samples = np.linalg.inv(samples_from_rgb(source, layout.bits))
        nodes_from_samples = _nodes_from_rgb(curves or cube) @ rgb_from_samples
        self._matrices = np.vstack(
            [nodes_from_samples[:3], samples_from_rgb(target, layout.bits)[:3]], dtype=np.float32
        )
        self._curves = np.zeros((3, 1), np.float32)  # a single node stands for a missing table
        self._cube = np.zeros((1, 4), np.float32)
        if curves:  # before a cube, they give positions in it
            self._curves = np.ascontiguousarray(_affine(_nodes_from_rgb(cube), curves.values.T), np.float32)
        if cube:
            self._cube = np.pad(cube.values, ((0, 0), (0, 1)))  # a node fills a vector register

    def __call__(self, frame: Frame) -> Frame:
        """Return the converted frame, in new memory."""
        planes = in_layout(frame, self.layout, self._is_full_range).planes
        out = new_frame(self.layout, *frame.size, frame.pts, frame.duration)
        bits = self.layout.bits
        across, down = zip(self.layout.chroma_shifts, self._siting, strict=True)
        if kernels.takes(*planes, deep=bits > 8):
            (y, u, v), (out_y, out_u, out_v) = planes[:3], out.planes[:3]
            tables = self._matrices, self._curves, self._cube
            kernels.compiled.apply_lut(y, u, v, *tables, out_y, out_u, out_v, across, down, bits)
        elif planes[0].shape == planes[1].shape:
            self._look_up(planes[:3], out.planes, range(3))
        else:
            at_luma = [_upsample(plane, frame.size, across, down) for plane in planes[1:3]]
            self._look_up([planes[0], *at_luma], out.planes, range(1))
            self._look_up([_downsample(planes[0], across, down), *planes[1:3]], out.planes, range(1, 3))
        if self.layout.has_alpha:
            np.copyto(out.planes[3], planes[3])
        return out

    def _look_up(self, planes: Sequence[Plane], out: Sequence[Plane], channels: range) -> None:
        """Fill some planes of `out` from Y, Cb and Cr of their size."""
        (height, width), (curves, cube) = planes[0].shape, self._lut
        step = max(1, STRIP_PIXELS // width)
        for rows in (slice(top, top + step) for top in range(0, height, step)):
            values = _affine(self._matrices, np.array([plane[rows].ravel() for plane in planes], np.float32))
            values = _interpolate_curves(self._curves, values) if curves else values
            values = _interpolate_cube(self._cube, cube.nodes, values) if cube else values
            rgb = values.clip(0, 1) if curves or cube else values
            samples = np.rint(_affine(self._matrices[3:], rgb)).clip(0, self.layout.max_value)
            for channel in channels:
                out[channel][rows] = samples[channel].reshape(-1, width)


def _nodes_from_rgb(table: Table | None) -> Float:
    """Return the (4, 4) matrix from RGB to fractional node indices; the identity without a table."""
    matrix = np.eye(4)
    if table:
        low, high = table.domain
        scale = (table.nodes - 1) / (high - low)
        matrix[:3] = np.column_stack([np.diag(scale), -low * scale])
    return matrix


def _affine(matrix: Float | Float32, values: Float32) -> Float32:
    """Apply the first three rows of a matrix to (3, n) values."""
    return np.asarray(np.einsum("ij,jn->in", matrix[:3, :3], values) + matrix[:3, 3:], np.float32)


def _cells(positions: Float32, nodes: int) -> tuple[Plane, Float32]:
    """Return the node before each position, and the fraction of the way to the next one."""
    inside = positions.clip(0, nodes - 1)
    lower = np.minimum(np.floor(inside), nodes - 2)
    return lower.astype(np.int32), inside - lower


def _interpolate_curves(curves: Float32, positions: Float32) -> Float32:
    lower, fractions = _cells(positions, curves.shape[1])
    indices = lower + curves.shape[1] * np.arange(3)[:, None]
    before, after = curves.take(indices), curves.take(indices + 1)
    return np.asarray(before + fractions * (after - before), np.float32)


def _interpolate_cube(cube: Float32, nodes: int, positions: Float32) -> Float32:
    """Interpolate tetrahedrally: walk to the cell's far corner along the axes, in order of decreasing fraction."""
    lower, fractions = _cells(positions, nodes)
    strides = np.array([[1], [nodes], [nodes**2]], np.int32)
    largest, smallest = fractions.max(axis=0), fractions.min(axis=0)
    middle = fractions.sum(axis=0) - largest - smallest
    near = (lower * strides).sum(axis=0)
    far = near + strides.sum()
    # Where two fractions are equal, the corner between their steps has no weight.
    first_step, last_step = (((fractions == extreme) * strides).max(axis=0) for extreme in (largest, smallest))
    corners = near, near + first_step, far - last_step, far
    weights = 1 - largest, largest - middle, middle - smallest, smallest
    return np.asarray(np.einsum("knc,kn->cn", cube.take(corners, axis=0), weights)[:3], np.float32)


def _upsample(chroma: Plane, size: tuple[int, int], across: tuple[int, int], down: tuple[int, int]) -> Plane:
    """Interpolate chroma linearly at the luma samples. Each axis is (log2 of the subsampling, siting)."""
    (step_x, start_x), (step_y, start_y) = ((0.5, -siting / 4) if shift else (1, 0) for shift, siting in (across, down))
    chroma_from_luma = np.array([[step_x, 0, start_x], [0, step_y, start_y]])
    samples, flags = chroma.astype(np.float32), cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(samples, chroma_from_luma, size, flags=flags, borderMode=cv2.BORDER_REPLICATE)


def _downsample(luma: Plane, across: tuple[int, int], down: tuple[int, int]) -> Plane:
    """Average luma around the chroma samples. The axes are those of `_upsample`."""
    unchanged = np.array([0, 1, 0, 0], np.float32)
    taps_x, taps_y = (_LUMA_TAPS[siting] if shift else unchanged for shift, siting in (across, down))
    averaged = cv2.sepFilter2D(luma, cv2.CV_32F, taps_x, taps_y, anchor=(1, 1), borderType=cv2.BORDER_REPLICATE)
    return averaged[:: 1 << down[0], :: 1 << across[0]]
