"""Tell which of two layers the image follows when it is blurred to the size of a tracking cell.

Tracks favour sharp detail, so a net, dirt or snow can have most of them. Those vanish in the blur, whereas the shading
of a plain wall remains. Each layer's motion is tested by brightness constancy (Horn and Schunck 1981).
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8
from stabilize.motion.tracking.corners import CELL_PX

SIGMA_CELLS = 0.7  # of the blur
NOISE_LEVELS = 0.1  # change of brightness that rounding and noise leave after that blur


@dataclass(frozen=True, slots=True)
class CoarseImage:
    """The derivatives of the blurred image in m steps and c cells."""

    change: Float32
    """(m, c) gray levels per step, without the change of exposure."""
    gradient: NDArray[np.complex64]
    """(m, c) gray levels per pixel of the analysed frames, as x + iy."""

    def preference(self, first_flow: NDArray[np.complex64], second_flow: NDArray[np.complex64]) -> Float32:
        """Return for each cell (c,) from 1 if it follows the first flow (m, c) to -1 if it follows the second."""
        first, second = ((self.change + (flow * self.gradient.conj()).real) ** 2 for flow in (first_flow, second_flow))
        return np.asarray(np.mean((second - first) / (second + first + 2 * NOISE_LEVELS**2), axis=0))


def coarse_image(before: UInt8, after: UInt8, grid: tuple[int, int]) -> CoarseImage:
    """Differentiate the thumbnails (m, h, w) at the start and the end of each step, on a grid of (rows, cols) cells."""
    (blur_y, slope_y), (blur_x, slope_x) = map(_filters, before.shape[1:], grid)
    difference = np.subtract(after, before, dtype=np.float32)
    middle = before + difference / 2
    change = (blur_y @ difference @ blur_x.T).reshape(len(before), -1)
    gradient = blur_y @ middle @ slope_x.T + 1j * (slope_y @ middle @ blur_x.T)
    return CoarseImage(change - np.median(change, axis=1, keepdims=True), gradient.reshape(change.shape))


@lru_cache(maxsize=8)
def _filters(samples: int, cells: int) -> tuple[Float32, Float32]:
    """Return the matrices (cells, samples) that give the local mean and the slope per pixel along one axis."""
    offset = (np.arange(samples) + 0.5) * cells / samples - (np.arange(cells)[:, None] + 0.5)
    weight = np.exp(-0.5 * (offset / max(SIGMA_CELLS, cells / samples)) ** 2) + 1e-12
    weight /= weight.sum(axis=1, keepdims=True)
    offset -= (weight * offset).sum(axis=1, keepdims=True)
    slope = weight * offset / (weight * offset**2).sum(axis=1, keepdims=True) / CELL_PX
    return weight.astype(np.float32), slope.astype(np.float32)
