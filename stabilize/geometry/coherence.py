"""Which parts of two frames show the same structure at the same place.

The measure is the smaller eigenvalue of the cross structure tensor of both frames, relative to that of each frame with
itself. It is 1 where a corner has stayed in place, and about 0 where it has moved by a few pixels, even along one of
its edges. A translucent overlay lies in between. Brightness changes do not affect it, since it uses only gradients.
"""

from __future__ import annotations

from functools import cached_property

import cv2
import numpy as np

from stabilize.core import Float32, UInt8

BLOCK_PX = 8  # side of a block; the window around it is three blocks wide
STRIDE = BLOCK_PX // 4  # 4 x 4 samples a block tell as much as all its pixels
NOISE_FLOOR = 0.1  # eigenvalue of a plain surface, (gray levels / px)^2
SOBEL_GAIN = 8


class Gradients:
    """The gradients of a frame, computed when they are first needed."""

    def __init__(self, gray: UInt8) -> None:
        self._gray = gray

    @cached_property
    def xy(self) -> tuple[Float32, Float32]:
        """Derivatives along x and y times SOBEL_GAIN, at every STRIDE-th pixel of the blocks."""
        height, width = (BLOCK_PX * count for count in block_grid(self._gray.shape))
        x, y = (one[:height:STRIDE, :width:STRIDE].astype(np.float32) for one in cv2.spatialGradient(self._gray))
        return x, y

    @cached_property
    def cornerness(self) -> Float32:
        """(rows, cols) smaller eigenvalue of the structure tensor of each block."""
        x, y = self.xy
        return _smaller_eigenvalue(x * x, x * y, y * y)


def block_grid(shape: tuple[int, ...]) -> tuple[int, int]:
    """Rows and columns of blocks in a frame of shape (h, w). Pixels left over at the right and bottom have none."""
    return shape[0] // BLOCK_PX, shape[1] // BLOCK_PX


def coherence(one: Gradients, other: Gradients) -> Float32:
    """(rows, cols) of blocks: near 1 where both frames have the same corners, 0 or below where they have not."""
    (x1, y1), (x2, y2) = one.xy, other.xy
    mixed = np.asarray(cv2.addWeighted(x1 * y2, 0.5, y1 * x2, 0.5, 0), np.float32)
    shared = _smaller_eigenvalue(x1 * x2, mixed, y1 * y2)
    return np.asarray(shared / (np.maximum(one.cornerness, other.cornerness) + NOISE_FLOOR), np.float32)


def _smaller_eigenvalue(xx: Float32, xy: Float32, yy: Float32) -> Float32:
    a, b, c = map(_pooled, (xx, xy, yy))
    return np.asarray(((a + c) / 2 - np.hypot((a - c) / 2, b)) / SOBEL_GAIN**2, np.float32)


def _pooled(values: Float32) -> Float32:
    for _ in range(2):  # OpenCV halves much faster than it divides by four
        values = np.asarray(cv2.resize(values, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA), np.float32)
    return np.asarray(cv2.GaussianBlur(values, (3, 3), 0), np.float32)
