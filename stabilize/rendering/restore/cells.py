"""Smooth maps over an image, such as flow and brightness, which are kept on a grid of small cells."""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32

CELL_PX = 4
COARSE_CELLS = 7  # side of the box filter that, applied twice, leaves only what no motion blur changes


def cell_grid(shape: tuple[int, ...]) -> tuple[int, int]:
    """Return the rows and columns of the cells of an image of (rows, cols)."""
    return max(1, shape[0] // CELL_PX), max(1, shape[1] // CELL_PX)


def to_cells(image: NDArray[Any]) -> Float32:
    """Return the mean of an image (rows, cols, ...) in each cell."""
    rows, cols = cell_grid(image.shape)
    # Two bilinear halvings are fast at any size, and OpenCV's area filter is not.
    return np.asarray(cv2.resize(cv2.resize(image, (2 * cols, 2 * rows)), (cols, rows)), np.float32)


def to_pixels(cells: Float32, shape: tuple[int, ...]) -> Float32:
    """Interpolate the values of cells at each pixel of an image of (rows, cols)."""
    return np.asarray(cv2.resize(cells, (shape[1], shape[0])), np.float32)


def to_nodes(cells: Float32) -> Float32:
    """Interpolate the values of cells at their corners, which form an edge-to-edge node grid."""
    return np.asarray(cv2.blur(cv2.copyMakeBorder(cells, 1, 1, 1, 1, cv2.BORDER_REPLICATE), (2, 2))[1:, 1:], np.float32)


def box_mean(values: Float32, side: int) -> Float32:
    """Average an image or its cells over squares."""
    return np.asarray(cv2.blur(values, (side, side)), np.float32)


def gaussian_mean(values: Float32, sigma: float) -> Float32:
    """Blur an image or its cells by a Gaussian that is cut off at about two sigmas."""
    side = 2 * round(2 * sigma) + 1
    return np.asarray(cv2.GaussianBlur(values, (side, side), sigma), np.float32)


def coarse_part(image: Float32) -> Float32:
    """Return the cells of an image without its detail."""
    return box_mean(box_mean(to_cells(image), COARSE_CELLS), COARSE_CELLS)


def local_mean(image: Float32, sigma_px: float) -> Float32:
    """Return the mean of an image in a Gaussian window around each cell."""
    return gaussian_mean(to_cells(image), sigma_px / CELL_PX)


def gradients(image: Float32) -> tuple[Float32, Float32]:
    """Return the derivatives of an image or its cells along x and y."""
    dx, dy = (np.asarray(cv2.Sobel(image, cv2.CV_32F, *order, scale=1 / 8), np.float32) for order in ((1, 0), (0, 1)))
    return dx, dy


def structure_tensor(dx: Float32, dy: Float32, sigma_px: float) -> Float32:
    """Return the local means (3, cell rows, cell cols) of dx dx, dx dy and dy dy."""
    return np.array([local_mean(product, sigma_px) for product in (dx * dx, dx * dy, dy * dy)])
