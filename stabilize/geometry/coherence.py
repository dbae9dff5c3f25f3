"""Measure which blocks of two frames show the same structure at the same position, as a static overlay does.

The *cross structure tensor* is the symmetric part of the local mean of `g1 g2^T`, for the gradients g1 and g2 of the
two frames. The measure is its smaller eigenvalue, divided by that of the ordinary structure tensor of the frame with
the stronger corner. It is 1 where a corner has stayed in place, and about 0 where it has moved by a few pixels, even
along one of its edges. A translucent overlay lies in between. An offset in brightness does not affect it. It does not
use the estimated camera motion, so a wrong estimate cannot confirm itself.
"""

from functools import cached_property

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, UInt8

BLOCK_PX = 8  # side of a block; its tensor is averaged over the 3 x 3 blocks around it
STRIDE = BLOCK_PX // 4  # distance between gradient samples; 4 x 4 per block are as informative as all of its pixels
NOISE_FLOOR = 0.1  # eigenvalue that noise gives on a textureless surface, in (gray levels / px)^2
SOBEL_GAIN = 8  # response of the 3 x 3 Sobel filter to a slope of 1 gray level per pixel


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
    """Return the rows and columns of whole blocks in a frame of shape (h, w), starting at its top left corner."""
    return shape[0] // BLOCK_PX, shape[1] // BLOCK_PX


def is_in_blocks(points_px: Float | Float32, blocks: NDArray[np.bool_] | None) -> NDArray[np.bool_]:
    """Return which points (k, 2) lie in, or beyond, a marked one of the blocks (rows, cols). None marks no block."""
    return np.zeros(len(points_px), bool) if blocks is None else block_values(points_px, blocks)


def blocks_of_frame(blocks: NDArray[np.bool_] | None, frame: int) -> NDArray[np.bool_] | None:
    """Return the marks (rows, cols) of one frame, given those of each (n, rows, cols) or of all alike (rows, cols)."""
    return blocks if blocks is None or blocks.ndim == 2 else blocks[frame]


def block_values[Value: np.generic](points_px: Float | Float32, blocks: NDArray[Value]) -> NDArray[Value]:
    """Return the value (k,) of the block (rows, cols) in which each point (k, 2) lies, or of the nearest one."""
    col, row = (points_px // BLOCK_PX).clip(0, np.array(blocks.shape[::-1]) - 1).astype(np.intp).T
    return np.asarray(blocks[row, col])


def coherence(one: Gradients, other: Gradients) -> Float32:
    """Return a score (rows, cols) per block: near 1 if both frames have the same corners, else about 0 or less."""
    (x1, y1), (x2, y2) = one.xy, other.xy
    mixed = np.asarray(cv2.addWeighted(x1 * y2, 0.5, y1 * x2, 0.5, 0), np.float32)
    shared = _smaller_eigenvalue(x1 * x2, mixed, y1 * y2)
    return np.asarray(shared / (np.maximum(one.cornerness, other.cornerness) + NOISE_FLOOR), np.float32)


def _smaller_eigenvalue(xx: Float32, xy: Float32, yy: Float32) -> Float32:
    """Average the tensor [[xx, xy], [xy, yy]] of gradient products per block, and return its smaller eigenvalue."""
    a, b, c = map(_block_means, (xx, xy, yy))
    return np.asarray(((a + c) / 2 - np.hypot((a - c) / 2, b)) / SOBEL_GAIN**2, np.float32)


def _block_means(values: Float32) -> Float32:
    """Average the 4 x 4 samples of each block, then blur the result over the neighbouring blocks."""
    for _ in range(2):  # OpenCV halves much faster than it divides by four
        values = np.asarray(cv2.resize(values, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA), np.float32)
    return np.asarray(cv2.GaussianBlur(values, (3, 3), 0), np.float32)
