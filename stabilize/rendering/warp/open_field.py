"""A warp field that goes on beyond the edge of its output, and can be followed back."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

import cv2
import numpy as np

from stabilize.core import Float32, WarpField, field_nodes

STEPS = 3  # back: what is not straight in a field changes by a few percent of the way, so each step gains a digit


@dataclass(frozen=True, slots=True)
class OpenField:
    """From output pixels to those of a frame: a straight map, and what a field has besides."""

    straight: Float32
    """(3, 2), for (x, y, 1)."""
    rest_px: Float32
    """(rows, cols, 2) at nodes edge to edge; the same beyond."""
    nodes_per_px: Float32
    """(2,) along x and y."""

    @classmethod
    def of(cls, field: WarpField, size: tuple[int, int]) -> Self:
        """That of an output of (width, height)."""
        places = _homogeneous(nodes_px(field.source_px.shape[:2], size))
        flat = places.reshape(-1, 3).astype(np.float64), field.source_px.reshape(-1, 2)
        straight = np.linalg.lstsq(*flat, rcond=None)[0].astype(np.float32)
        rows, cols = field.source_px.shape[:2]
        scale = np.array([(cols - 1) / size[0], (rows - 1) / size[1]], np.float32)
        return cls(straight, field.source_px - places @ straight, scale)

    def source_px(self, places_px: Float32) -> Float32:
        """Where output pixels (rows, cols, 2) are in the frame."""
        return _homogeneous(places_px) @ self.straight + self._rest(places_px)

    def places_px(self, source_px: Float32) -> Float32:
        """Where pixels of the frame (rows, cols, 2) are in the output."""
        back, places = np.linalg.inv(self.straight[:2]), np.zeros_like(source_px)
        for step in range(STEPS):
            rest = self._rest(places) if step else 0
            places = (source_px - self.straight[2] - rest) @ back
        return places

    def _rest(self, places_px: Float32) -> Float32:
        x, y = np.moveaxis((places_px + np.float32(0.5)) * self.nodes_per_px, 2, 0)
        return read(self.rest_px, x, y)


def nodes_px(grid: tuple[int, ...], size: tuple[int, int]) -> Float32:
    """(rows, cols, 2) places of nodes spread edge to edge over a picture of (width, height)."""
    return np.dstack(np.meshgrid(field_nodes(grid[1], size[0]), field_nodes(grid[0], size[1]))).astype(np.float32)


def read(values: Float32, x: Float32, y: Float32) -> Float32:
    """Bilinear values of a grid (rows, cols, channels) at x and y; clamped at its edges."""
    channels = np.moveaxis(values, 2, 0)  # apart: OpenCV rounds the places of several
    found = (
        cv2.remap(np.ascontiguousarray(c), x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE) for c in channels
    )
    return np.dstack([np.asarray(channel, np.float32) for channel in found])


def _homogeneous(places: Float32) -> Float32:
    return np.dstack([places, np.ones(places.shape[:2], np.float32)])
