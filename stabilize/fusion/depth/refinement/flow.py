"""The residual flow: how the nodes of a fine grid move between rectified frames, beyond the camera's step.

Neighbouring frames are aligned before they are compared, so the flow is small even where the camera moves fast, and
every error of the first estimate shows in it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import CameraPath, Float, Float32, UInt8
from stabilize.geometry.crop import IDENTITY, place
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.similarity import inverse, to_complex, to_real
from stabilize.geometry.warp import on_frame
from stabilize.motion.sources import Follow, Picture, PicturePair, at_points, prepare

Complex64 = NDArray[np.complex64]
Mask = NDArray[np.bool_]
PX = 1 / 320  # a pixel at a long side of 640, in units
SUBDIVISION = 4  # fine cells along each side of a cell of the mesh: 10 px at 640, about the size of a tracking window
TEXTURE_HALF = 50.0  # mean squared gradient, (gray levels / px)^2, at which a match has half its weight
EDGE_UNITS = 4 * PX  # nearer to the edge of a frame, a tracking window lies mostly outside it
STATIC_FRACTION = 0.3  # of the camera's motion: a point that moves less in the input is an overlay or part of the rig


@dataclass(frozen=True, slots=True)
class NodeFlow:
    """The residual flow of one frame. Displacements are complex, x + iy, in its own rectified coordinates; units."""

    forward: Complex64
    """(rows, cols) to the next frame."""
    backward: Complex64
    """(rows, cols) to the previous frame."""
    weight: Float32
    """(rows, cols) from 0 to 1; 0 unless the node was found in both frames."""


@dataclass(frozen=True, slots=True)
class FlowMeter:
    """Measures the residual flow of a camera path's frames."""

    camera: CameraPath
    follow: Follow
    """The optical flow method."""
    correction: LensCorrection | None = None
    """Between the frames of the camera path and those of the input."""
    excluded: Mask | None = None
    """(rows, cols) equal blocks of the input frame that must not be tracked."""
    threads: int = 1
    """How many may call `follow` at once."""

    @property
    def shape(self) -> tuple[int, int]:
        """Rows and columns of the fine grid."""
        rows, cols = ((count - 1) * SUBDIVISION + 1 for count in self.camera.wobble.shape[1:3])
        return rows, cols

    def measure(self, index: int, images: tuple[UInt8 | None, UInt8, UInt8 | None]) -> NodeFlow:
        """Return the flow of a frame from its image and those of its neighbours, which are None beyond its shot."""
        before, image, after = images
        flows, weight = np.zeros((2, *self.shape), np.complex64), np.zeros(self.shape, np.float32)
        here, source = self._rectified(index, image, IDENTITY)
        sides = [(side, other) for side, other in enumerate((after, before)) if other is not None]
        poses = [self._step_from(index, backward=bool(side)) for side, _ in sides]
        others = [
            self._rectified(index + 1 - 2 * side, other, pose) for (side, other), pose in zip(sides, poses, strict=True)
        ]
        size = np.array(here.gray.shape[::-1])
        points = ((node_positions(*self.shape, (1, 1)).reshape(-1, 2) + 1) / 2 * size - 0.5).astype(np.float32)
        pairs = [PicturePair(here, picture, points) for picture, _ in others]
        if len(pairs) == 2:
            weight = _texture(here.gray, self.shape) * self._is_usable(source)
        static = np.ones(self.shape, bool)
        for (side, _), pair, (_, other_source) in zip(sides, pairs, others, strict=True):
            found = at_points(self.follow([pair])[0], pair)
            flow = np.nan_to_num((found.points - points) * 2 * np.array(self.camera.geometry.half_extent) / size)
            flow = (flow * (found.weight > 0)[:, None]).reshape(source.shape)
            flows[side] = flow @ (1, 1j)
            weight *= np.sqrt(found.weight).reshape(self.shape) * self._is_usable(other_source + flow)
            camera_moved, point_moved = (np.linalg.norm(other_source - source + own, axis=2) for own in (0, flow))
            static &= point_moved < STATIC_FRACTION * camera_moved
        return NodeFlow(flows[0], flows[1], weight * ~static)

    def _step_from(self, index: int, backward: bool) -> Float:
        """The similarity (4,) from a rectified frame to the next or the previous one."""
        steps = self.camera.step
        return np.asarray(to_real(inverse(to_complex(steps[index - 1 : index])))[0] if backward else steps[index])

    def _rectified(self, index: int, image: UInt8, pose: Float) -> tuple[Picture, Float]:
        """The rectified frame seen through a pose (4,), and where its nodes (rows, cols, 2) lie in the input; units."""
        extent = self.camera.geometry.half_extent
        points = place(node_positions(*self.shape, extent).reshape(-1, 2), pose[None])
        points += sample(self.camera.wobble[index : index + 1], points, extent)
        source = (points if self.correction is None else on_frame(self.correction.to_frame(points)))[0]
        source = source.reshape(*self.shape, 2)
        warped = _warped(image, ((source / extent + 1) / 2 * image.shape[1::-1] - 0.5).astype(np.float32))
        if warped.ndim == 2:
            return prepare(warped), source
        return prepare(np.asarray(cv2.cvtColor(warped, cv2.COLOR_RGB2GRAY)), rgb=warped), source

    def _is_usable(self, source: Float) -> Mask:
        """Which points (rows, cols, 2) of the input lie inside the frame and outside the excluded blocks."""
        extent = np.array(self.camera.geometry.half_extent)
        inside = (np.abs(source) < extent - EDGE_UNITS).all(axis=2)
        if self.excluded is None:
            return np.asarray(inside)
        blocks = np.array(self.excluded.shape[::-1])
        col, row = np.moveaxis(((source / extent + 1) / 2 * blocks).astype(np.intp).clip(0, blocks - 1), -1, 0)
        return np.asarray(inside & ~self.excluded[row, col])


def with_neighbours(images: Iterable[UInt8]) -> Iterator[tuple[UInt8 | None, UInt8, UInt8 | None]]:
    """Yield each image of a shot between the one before and the one after it; None at the ends."""
    before = current = None
    for image in images:
        if current is not None:
            yield before, current, image
        before, current = current, image
    if current is not None:
        yield before, current, None


def _warped(image: UInt8, source_px: Float32) -> UInt8:
    """Resample an image bicubically, from the source coordinates (rows, cols, 2) of nodes that span it."""
    out = np.empty_like(image, order="C")
    if image.ndim == 2 and kernels.takes(image, out, deep=False):
        x, y = np.ascontiguousarray(np.moveaxis(source_px, -1, 0))
        rows, cols = (
            (np.arange(px, dtype=np.float32)[None] + 0.5) * ((count - 1) / px)
            for px, count in zip(image.shape, x.shape, strict=True)
        )
        kernels.compiled.warp_bicubic(image, x, y, rows, cols, out, False)
        return out
    at_pixels = _at_pixels(source_px, (image.shape[1], image.shape[0]))
    return np.asarray(cv2.remap(image, at_pixels, None, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE))  # type: ignore[call-overload]


def _at_pixels(nodes: Float32, size: tuple[int, int]) -> Float32:
    """Interpolate values (rows, cols, 2) at nodes from edge to edge to the pixels of an image (width, height)."""
    x, y = (np.array(nodes.shape[1::-1]) - 1) / size
    to_nodes, flags = np.array([[x, 0, x / 2], [0, y, y / 2]]), cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return np.asarray(cv2.warpAffine(nodes, to_nodes, size, flags=flags, borderMode=cv2.BORDER_REPLICATE), np.float32)


def _texture(gray: UInt8, shape: tuple[int, int]) -> Float32:
    """How well (rows, cols) the image around each node can be tracked, from 0 to 1."""
    x, y = (cv2.Sobel(gray, cv2.CV_32F, dx, 1 - dx, scale=1 / 8) for dx in (1, 0))
    energy = x * x + y * y
    cells = cv2.resize(energy / (energy + TEXTURE_HALF), (shape[1] - 1, shape[0] - 1), interpolation=cv2.INTER_AREA)
    cells = np.pad(cells, 1, mode="edge")
    return np.asarray((cells[1:, 1:] + cells[1:, :-1] + cells[:-1, 1:] + cells[:-1, :-1]) / 4, np.float32)
