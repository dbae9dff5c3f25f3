"""A warp field that is extrapolated beyond the edge of its output and can be inverted."""

from dataclasses import dataclass
from typing import Self

import numpy as np

from stabilize.core import Float32, WarpField, field_nodes
from stabilize.rendering.warp.sampling import rescale_px, sample_nodes

INVERSE_ITERATIONS = (
    3  # fixed-point iterations of the inverse; the residual's slope is a few percent, so each gains a digit
)


@dataclass(frozen=True, slots=True)
class ExtrapolatedField:
    """A map from output pixels to source pixels: an affine map plus the residual of a warp field."""

    straight: Float32
    """(3, 2) the affine map, applied to (x, y, 1)."""
    rest_px: Float32
    """(rows, cols, 2) the residual on an edge-to-edge node grid; it is clamped beyond the grid."""
    nodes_per_px: Float32
    """(2,) the density of the nodes along x and y."""

    @classmethod
    def of(cls, field: WarpField, size: tuple[int, int]) -> Self:
        """Fit the map to the warp field of an output of (width, height)."""
        points = _homogeneous(nodes_px(field.source_px.shape[:2], size))
        flat = points.reshape(-1, 3).astype(np.float64), field.source_px.reshape(-1, 2)
        affine = np.linalg.lstsq(*flat, rcond=None)[0].astype(np.float32)
        rows, cols = field.source_px.shape[:2]
        scale = np.array([(cols - 1) / size[0], (rows - 1) / size[1]], np.float32)
        return cls(affine, field.source_px - points @ affine, scale)

    def source_px(self, places_px: Float32) -> Float32:
        """Map output positions (rows, cols, 2) to source positions."""
        return np.asarray(_homogeneous(places_px) @ self.straight + self._residual(places_px))

    def places_px(self, source_px: Float32, iterations: int = INVERSE_ITERATIONS, tolerance_px: float = 0.0) -> Float32:
        """Map source positions (rows, cols, 2) back to output positions, by fixed-point iteration.

        It ends early when no position has moved as far as `tolerance_px`.
        """
        inverse, targets = np.linalg.pinv(self.straight[:2]), source_px - self.straight[2]
        points = targets @ inverse
        for _ in range(iterations - 1):
            previous, points = points, (targets - self._residual(points)) @ inverse
            if np.abs(points - previous).max() < tolerance_px:
                break
        return np.asarray(points, np.float32)

    def _residual(self, output_px: Float32) -> Float32:
        x, y = np.moveaxis((output_px + np.float32(0.5)) * self.nodes_per_px, 2, 0)
        return sample_grid(self.rest_px, x, y)


def nodes_px(grid: tuple[int, ...], size: tuple[int, int]) -> Float32:
    """Return the positions (rows, cols, 2) of an edge-to-edge node grid over an image of (width, height)."""
    return np.dstack(np.meshgrid(field_nodes(grid[1], size[0]), field_nodes(grid[0], size[1]))).astype(np.float32)


def sample_grid(values: Float32, x: Float32, y: Float32) -> Float32:
    """Sample a grid (rows, cols, channels) bilinearly at x and y, clamped at its edges."""
    channels = np.moveaxis(values, 2, 0)  # one at a time: with several, OpenCV rounds the coordinates
    return np.dstack([sample_nodes(np.ascontiguousarray(channel), x, y) for channel in channels])


def sample_scaled(image: Float32, points_px: Float32, size: tuple[int, int]) -> Float32:
    """Sample a scaled image (h, w, channels) of a frame of (width, height) at positions (rows, cols, 2) in it."""
    return sample_grid(image, *np.moveaxis(rescale_px(points_px, size, image.shape[1::-1]), 2, 0))


def _homogeneous(points: Float32) -> Float32:
    return np.dstack([points, np.ones(points.shape[:2], np.float32)])
