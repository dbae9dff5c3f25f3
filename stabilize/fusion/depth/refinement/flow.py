"""Measure the residual flow: the motion of the nodes of a fine grid that the camera path does not explain.

Each frame is *rectified*, that is, its wobble is removed. Its neighbours are rectified too, and aligned with it by the
camera's step. The optical flow between them is then small even where the camera moves fast, and shows every error of
the camera path.

Precision matters more than range here, so KLT leaves less acceleration than DIS or RAFT. The flow is not stored with
the motion, because it takes 27 kB per frame.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import CameraPath, Float, Float32, UInt8
from stabilize.fusion.depth.parameters import (
    DepthParameters,
)
from stabilize.geometry.coherence import blocks_of_frame
from stabilize.geometry.crop import IDENTITY, place
from stabilize.geometry.grid import cells_of, node_points, sample
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.similarity import inverse, to_complex, to_real
from stabilize.geometry.warp import finite_points
from stabilize.motion.sources import Follow, Picture, PicturePair, at_points, prepare

type Complex64 = NDArray[np.complex64]
type Mask = NDArray[np.bool_]
# Cells of the fine grid along each side of a mesh cell. A fine cell is 13 px of 640, about one tracking window.
SUBDIVISION = 3


@dataclass(frozen=True, slots=True)
class NodeFlow:
    """The residual flow of one frame, as displacements x + iy in its own rectified coordinates, in units."""

    forward: Complex64
    """(rows, cols) to the next frame."""
    backward: Complex64
    """(rows, cols) to the previous frame."""
    weight: Float32
    """(rows, cols) reliability from 0 to 1; 0 unless the node was found in both neighbouring frames."""


@dataclass(frozen=True, slots=True)
class FlowMeter:
    """Measures the residual flow of a camera path's frames."""

    camera: CameraPath
    """The steps and the wobble with which the frames are aligned."""
    follow: Follow
    """The optical flow method."""
    correction: LensCorrection | None = None
    """The map to the input frames, if the camera path refers to frames without lens distortion."""
    excluded: Mask | None = None
    """The blocks (rows, cols) of the input in which nothing may be tracked, or those of each frame (n, rows, cols)."""
    threads: int = 1
    """Number of threads that may call `follow` at once."""
    parameters: DepthParameters = field(default_factory=DepthParameters)
    """Thresholds; only the group `flow` is used."""

    @property
    def shape(self) -> tuple[int, int]:
        """Rows and columns of the fine grid."""
        rows, cols = ((count - 1) * SUBDIVISION + 1 for count in self.camera.wobble.shape[1:3])
        return rows, cols

    def measure(self, index: int, images: tuple[UInt8 | None, UInt8, UInt8 | None]) -> NodeFlow:
        """Return the flow of frame `index` from the previous, its own and the next image; None is outside the shot."""
        before, image, after = images
        parameters, steps = self.parameters.flow, self.camera.step
        rectified, source = self._rectify(index, image, IDENTITY)
        forward, backward = np.zeros((2, *self.shape), np.complex64)
        weight = np.zeros(self.shape, np.float32)
        if before is not None and after is not None:
            weight = self._is_usable(index, source).astype(np.float32)
        static = np.ones(self.shape, bool)  # nodes that stay in place in the input while the camera moves
        for direction, neighbour, result in ((1, after, forward), (-1, before, backward)):
            if neighbour is None:
                continue
            step = steps[index] if direction > 0 else to_real(inverse(to_complex(steps[index - 1])))
            aligned, neighbour_source = self._rectify(index + direction, neighbour, step)
            flow, match_weight = self._track_nodes(rectified, aligned)
            result[:] = flow @ (1, 1j)
            # The two square roots multiply to the geometric mean of the forward and the backward weight.
            weight *= np.sqrt(match_weight) * self._is_usable(index + direction, neighbour_source + flow)
            camera_motion = np.linalg.norm(neighbour_source - source, axis=2)
            point_motion = np.linalg.norm(neighbour_source - source + flow, axis=2)
            static &= point_motion < parameters.static_ratio * camera_motion
        return NodeFlow(forward, backward, weight * ~static)

    def _track_nodes(self, image: Picture, neighbour: Picture) -> tuple[Float, Float32]:
        """Return the flow (rows, cols, 2) to an aligned neighbour in units, and its weight; both 0 for lost nodes."""
        size = np.array(image.gray.shape[::-1])
        nodes_px = ((node_points(self.shape, (1, 1)) + 1) / 2 * size - 0.5).astype(np.float32)
        pair = PicturePair(image, neighbour, nodes_px, is_aligned=True)
        matches = at_points(self.follow([pair])[0], pair)
        flow = np.nan_to_num((matches.points - nodes_px) * 2 * np.array(self.camera.geometry.half_extent) / size)
        flow = flow * (matches.weight > 0)[:, None]
        return flow.reshape(*self.shape, 2), matches.weight.reshape(self.shape)

    def _rectify(self, index: int, image: UInt8, pose: Float) -> tuple[Picture, Float]:
        """Remove the wobble of frame `index`, and sample the result at positions mapped by the similarity `pose` (4,).

        Returns:
            The image, prepared for optical flow, and the positions (rows, cols, 2) of its nodes in the input, in units.
        """
        extent = self.camera.geometry.half_extent
        points = place(node_points(self.shape, extent), pose[None])
        points += sample(self.camera.wobble[index : index + 1], points, extent)
        source = (points if self.correction is None else finite_points(self.correction.to_frame(points)))[0]
        source = source.reshape(*self.shape, 2)
        warped = _warp_image(image, ((source / extent + 1) / 2 * image.shape[1::-1] - 0.5).astype(np.float32))
        if warped.ndim == 2:
            return prepare(warped), source
        return prepare(np.asarray(cv2.cvtColor(warped, cv2.COLOR_RGB2GRAY)), rgb=warped), source

    def _is_usable(self, index: int, source: Float) -> Mask:
        """Return which points (rows, cols, 2) of an input frame lie inside it and outside its excluded blocks."""
        extent = np.array(self.camera.geometry.half_extent)
        inside = (np.abs(source) < extent - self.parameters.flow.edge_distance_min).all(axis=2)
        if (excluded := blocks_of_frame(self.excluded, index)) is None:
            return np.asarray(inside)
        is_excluded = excluded[cells_of(source, excluded.shape, self.camera.geometry.half_extent)]
        return np.asarray(inside & ~is_excluded)


def with_neighbours(images: Iterable[UInt8]) -> Iterator[tuple[UInt8 | None, UInt8, UInt8 | None]]:
    """Yield (previous, current, next) for each image of a shot. A missing neighbour is None."""
    before = current = None
    for image in images:
        if current is not None:
            yield before, current, image
        before, current = current, image
    if current is not None:
        yield before, current, None


def _warp_image(image: UInt8, source_px: Float32) -> UInt8:
    """Resample an image bicubically, from the source coordinates (rows, cols, 2) of nodes that span it."""
    out = np.empty_like(image, order="C")
    if image.ndim == 2 and kernels.takes(image, out, deep=False):  # the compiled kernel for 8-bit planes
        x, y = np.ascontiguousarray(np.moveaxis(source_px, -1, 0))
        # The position of each pixel row and column in the grid of nodes.
        rows, cols = (
            (np.arange(px, dtype=np.float32)[None] + 0.5) * ((count - 1) / px)
            for px, count in zip(image.shape, x.shape, strict=True)
        )
        kernels.compiled.warp_bicubic(image, x, y, rows, cols, out, False)
        return out
    at_pixels = _upsample_nodes(source_px, (image.shape[1], image.shape[0]))
    return np.asarray(cv2.remap(image, at_pixels, None, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE))


def _upsample_nodes(nodes: Float32, size: tuple[int, int]) -> Float32:
    """Interpolate a grid (rows, cols, 2) that spans an image of `size` (width, height) at each of its pixels."""
    scale_x, scale_y = (np.array(nodes.shape[1::-1]) - 1) / size  # cells per pixel
    to_nodes = np.array([[scale_x, 0, scale_x / 2], [0, scale_y, scale_y / 2]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return np.asarray(cv2.warpAffine(nodes, to_nodes, size, flags=flags, borderMode=cv2.BORDER_REPLICATE), np.float32)
