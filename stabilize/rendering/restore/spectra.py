"""The Fourier transform of an image in overlapping tiles, its inverse, and averages of the spectra."""

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray
from scipy import fft

from stabilize.core import Float32
from stabilize.rendering.restore.sharpness import SMOOTHING_PX
from stabilize.rendering.warp.tiles import resample

type Spectra = NDArray[np.complex64]
"""(tile rows, tile cols, TILE_PX, TILE_PX / 2 + 1)."""
# Tiles that overlap by half, as in the paper, take twice as long and gain under 0.1 dB.
TILE_PX, OVERLAP_PX = 64, 16
HOP_PX = TILE_PX - OVERLAP_PX


def _window() -> Float32:
    """Return a flat window with sine edges, whose squares add up to 1 where tiles overlap."""
    rise = np.sin(np.pi / 2 * (np.arange(OVERLAP_PX) + 0.5) / OVERLAP_PX)
    profile = np.concatenate([rise, np.ones(HOP_PX - OVERLAP_PX), rise[::-1]])
    return np.outer(profile, profile).astype(np.float32)


def _gradient_gains() -> Float32:
    """Return the weights (4, ...) of the powers in a tile's mean squared gradient along y, x and both diagonals."""
    across, down = np.meshgrid(fft.rfftfreq(TILE_PX), fft.fftfreq(TILE_PX))
    smoothing = np.exp(-((2 * np.pi * SMOOTHING_PX) ** 2) * (across**2 + down**2))
    differences = 4 * np.sin(np.pi * np.array([down, across, down + across, down - across])) ** 2
    parseval = 2 / (TILE_PX * HOP_PX) ** 2  # half of the spectrum is stored
    return np.asarray(parseval * smoothing * differences, np.float32)


WINDOW, GRADIENT_GAINS = _window(), _gradient_gains()


def transform(image: Float32) -> Spectra:
    """Return the spectra of windowed tiles that cover an image."""
    below, right = (OVERLAP_PX + -(length + OVERLAP_PX) % HOP_PX for length in image.shape)
    padded = cv2.copyMakeBorder(image, OVERLAP_PX, below, OVERLAP_PX, right, cv2.BORDER_REFLECT)
    tiles = sliding_window_view(padded, (TILE_PX, TILE_PX))[::HOP_PX, ::HOP_PX]
    return np.asarray(fft.rfft2(np.multiply(tiles, WINDOW, order="C")), np.complex64)


def invert(spectra: Spectra, shape: tuple[int, ...]) -> Float32:
    """Return the image of (rows, cols) that has these spectra, by overlap-add."""
    tiles = fft.irfft2(spectra)
    tiles *= WINDOW
    tiles[1:, :, :OVERLAP_PX] += tiles[:-1, :, HOP_PX:]
    tiles[:, 1:, :HOP_PX, :OVERLAP_PX] += tiles[:, :-1, :HOP_PX, HOP_PX:]
    padded = tiles[:, :, :HOP_PX, :HOP_PX].swapaxes(1, 2).reshape(len(tiles) * HOP_PX, -1)
    return np.asarray(padded[OVERLAP_PX:, OVERLAP_PX:][: shape[0], : shape[1]], np.float32)


def power_of(spectra: Spectra) -> Float32:
    """Return the squared magnitudes."""
    magnitude = np.abs(spectra)
    return np.asarray(np.square(magnitude, out=magnitude), np.float32)


def gradient_energy(power: Float32) -> Float32:
    """Return each tile's mean squared gradient (tile rows, tile cols, 4) in four directions."""
    flat = power.reshape(*power.shape[:2], -1)
    return np.asarray(np.einsum("rcf,df->rcd", flat, GRADIENT_GAINS.reshape(4, -1)), np.float32)


def mean_over_frequencies(values: Float32) -> Float32:
    """Average real values in the layout of `Spectra` over 3 x 3 neighbouring frequencies."""
    return np.asarray(cv2.blur(values.reshape(-1, values.shape[-1]), (3, 3)), np.float32).reshape(values.shape)


def sum_over_tiles(values: Float32) -> Float32:
    """Add up real values in the layout of `Spectra` over 3 x 3 neighbouring tiles."""
    for axis in (0, 1):
        total = values.copy()
        terms, sums = values.swapaxes(0, axis), total.swapaxes(0, axis)
        sums[1:] += terms[:-1]
        sums[:-1] += terms[1:]
        values = total
    return values


def tiles_to_pixels(values: Float32, shape: tuple[int, ...]) -> Float32:
    """Interpolate one value per tile at each pixel of an image of (rows, cols)."""
    first = (OVERLAP_PX - (TILE_PX - 1) / 2) / HOP_PX
    return resample(values, (first, first), (1 / HOP_PX, 1 / HOP_PX), (shape[1], shape[0]))
