"""Remove motion blur by Wiener deconvolution of several aligned frames, in overlapping tiles.

A tile of frame i has the spectrum Y_i = K_i X, where X is the sharp tile. Its blur is a line, the velocity v_i times
the exposure e, so K_i(f) = sinc(e v_i . f). Shake changes the velocity, so the frequencies that one frame has lost
survive in another. The exposure is unknown, but with the right one K_0 Y_i = K_i Y_0: two frames agree once each has
been given the other's blur. The same comparison rejects tiles that are occluded or misaligned.

Weighted Fourier accumulation (Delbracio and Sapiro 2015) needs no kernel, but damages moving subjects. With a kernel,
only the frequencies that blur has weakened are changed.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray
from scipy import fft

from stabilize.core import Float32
from stabilize.rendering.restore.burst import Burst

Spectra = NDArray[np.complex64]
EXPOSURES = np.linspace(0, 1, 15, dtype=np.float32) ** 1.5  # candidates, as fractions of the frame interval
HOP_MIN_PX = 16


@dataclass(frozen=True)
class DeconvolutionParameters:
    """The values were chosen on clips that `benchmarks.features.deblurring` does not use."""

    tile_fraction: float = 0.1
    """Side of a tile, as a fraction of the frame's long side."""
    band_cycles: tuple[float, float] = (2.0, 13.0)
    """The frequencies at which frames are compared, in cycles per tile. Compression dominates the higher ones."""
    noise_energy: float = 2.0
    """The mismatch that is attributed to noise, in squared levels."""
    mismatch_fraction: float = 0.07
    """The mismatch, as a fraction of a tile's energy, at which a neighbour has half its weight."""
    evidence_ramp: tuple[float, float] = (0.005, 0.03)
    """How much blur must lower the mean logarithm of the mismatch for any correction, and for all of it."""
    damping: float = 0.03
    """The Wiener filter's noise-to-signal ratio at frequency 0."""
    damping_growth: float = 2.0
    """Its growth with the squared frequency, in cycles per pixel."""
    attenuation_full: float = 0.25
    """A frequency is fully corrected if blur has removed this fraction of it, and less if it has lost less."""
    overshoot_levels: float = 4.0
    """How far a pixel may leave the range that the frames show around it. This limits ringing."""


def blur_correction(burst: Burst, parameters: DeconvolutionParameters) -> Float32 | None:
    """Return the levels (rows, cols) to add to the burst's own frame, or None if the frames show no motion blur."""
    own, shape = burst.position, burst.visible.shape
    hop = fft.next_fast_len(max(HOP_MIN_PX, round(parameters.tile_fraction * max(shape) / 2)), real=True)
    spectra = np.stack([_tile_spectra(image, hop) for image in burst.images])
    velocity_px = _at_tiles(burst.velocity_px, shape, hop)
    frequency = np.array(np.meshgrid(fft.rfftfreq(2 * hop), fft.fftfreq(2 * hop)), np.float32)
    exposure, weights, confidence = _fit_exposure(spectra, velocity_px, frequency, own, parameters)
    if not confidence.any():
        return None

    # X - Y_0 minimises sum_i w_i |Y_i - K_i X|^2 + damping |X - Y_0|^2.
    numerator = np.zeros_like(spectra[own])
    denominator = parameters.damping + parameters.damping_growth * np.square(frequency).sum(axis=0)
    for spectrum, velocity, weight in zip(spectra, velocity_px, weights[..., None, None], strict=True):
        kernel = _line_kernel(exposure * velocity, frequency)
        numerator += weight * kernel * (spectrum - kernel * spectra[own])
        denominator = denominator + weight * kernel**2
    attenuation = 1 - _line_kernel(exposure * velocity_px[own], frequency)
    strength = confidence[..., None, None] * (attenuation / parameters.attenuation_full).clip(0, 1)
    restored = burst.images[own] + _overlap_add(numerator * (strength / denominator), shape, hop)

    around = np.ones((3, 3), np.uint8)
    lowest = cv2.erode(burst.images.min(axis=0), around) - parameters.overshoot_levels
    highest = cv2.dilate(burst.images.max(axis=0), around) + parameters.overshoot_levels
    return np.asarray((restored.clip(lowest, highest) - burst.images[own]) * burst.visible, np.float32)


def _fit_exposure(
    spectra: Spectra, velocity_px: Float32, frequency: Float32, own: int, parameters: DeconvolutionParameters
) -> tuple[float, Float32, Float32]:
    """Find the exposure that best explains the differences between the frames.

    Returns it, the weight of each frame in each tile (n, rows, cols), and each tile's confidence (rows, cols).
    """
    cycles = np.hypot(*frequency) * frequency.shape[1]
    in_band = (cycles >= parameters.band_cycles[0]) & (cycles < parameters.band_cycles[1])
    whitened = np.ascontiguousarray(spectra[..., in_band] * (cycles[in_band] / cycles[in_band].mean()))
    power, cross_power = np.abs(whitened) ** 2, (whitened * whitened[own].conj()).real.copy()

    def mismatch_at(exposure: float) -> Float32:
        """Return the mean of |K_i Y_0 - K_0 Y_i|^2, scaled so that noise contributes equally at any exposure."""
        kernels = _line_kernel(exposure * velocity_px, frequency[:, in_band])
        gains = kernels**2
        difference = gains * power[own] + gains[own] * power - 2 * kernels[own] * kernels * cross_power
        return np.asarray((difference / (gains + gains[own] + 1e-6)).mean(axis=-1).clip(0), np.float32)

    mismatches = np.stack([mismatch_at(exposure) for exposure in EXPOSURES])
    costs = np.log(mismatches + parameters.noise_energy).mean(axis=(1, 2, 3))
    best = int(costs.argmin())
    energy = power.mean(axis=-1)
    tolerance = parameters.mismatch_fraction * (energy + energy[own]) / 2 + parameters.noise_energy
    weights = 1 / (1 + (mismatches[best] / tolerance) ** 2)
    # In an even pan all frames have the same blur, and every exposure fits.
    evidence = float(np.interp(costs[0] - costs[best], parameters.evidence_ramp, (0, 1)))
    # A tile that no neighbour confirms may have another kernel, and would ring.
    support = (weights.sum(axis=0) - weights[own]).clip(0, 1)
    return float(EXPOSURES[best]), weights, evidence * support


def _line_kernel(blur_px: Float32, frequency: Float32) -> Float32:
    """Return the transfer functions of blurs along lines (..., 2), at frequencies (2, ...) in cycles per pixel."""
    phase = np.einsum("ti,if->tf", np.pi * blur_px.reshape(-1, 2), np.ascontiguousarray(frequency.reshape(2, -1)))
    phase += 1e-20  # avoids 0 / 0, faster than `np.sinc` does
    return np.asarray(np.sin(phase) / phase, np.float32).reshape(*blur_px.shape[:-1], *frequency.shape[1:])


def _at_tiles(cells: Float32, shape: tuple[int, ...], hop: int) -> Float32:
    """Sample values (n, cell rows, cell cols, 2) that cover an image at the centres of its tiles."""
    y, x = (
        np.arange(0, side + hop, hop, dtype=np.float32) * count / side - 0.5
        for side, count in zip(shape, cells.shape[1:3], strict=True)
    )
    x, y = np.meshgrid(x, y)
    return np.array([cv2.remap(one, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE) for one in cells])


def _sine_window(hop: int) -> Float32:
    side = np.sin(np.pi * (np.arange(2 * hop) + 0.5) / (2 * hop))
    return np.outer(side, side).astype(np.float32)


def _analysis_window(hop: int) -> Float32:
    """Return a Hann window that preserves the power of noise."""
    hann = _sine_window(hop) ** 2
    return np.asarray(hann / np.sqrt(np.mean(hann**2)), np.float32)


def _tile_spectra(image: Float32, hop: int) -> Spectra:
    """Return the spectra (rows, cols, 2 hop, hop + 1) of tiles that are centred on the multiples of `hop`."""
    padded = np.pad(image, [(hop, hop + -side % hop) for side in image.shape], "reflect")
    tiles = sliding_window_view(padded, (2 * hop, 2 * hop))[::hop, ::hop]
    centred = tiles - tiles.mean(axis=(2, 3), keepdims=True)
    return np.asarray(fft.rfft2(centred * _analysis_window(hop), norm="ortho"), np.complex64)


def _overlap_add(spectra: Spectra, shape: tuple[int, ...], hop: int) -> Float32:
    """Invert `_tile_spectra`, apart from the tiles' means."""

    def add_quarters(tiles: Float32) -> Float32:
        halves = tiles[:-1, :, hop:] + tiles[1:, :, :hop]
        return halves[:, :-1, :, hop:] + halves[:, 1:, :, :hop]

    window = _sine_window(hop)
    total_weight = add_quarters(np.tile(window * _analysis_window(hop), (2, 2, 1, 1)))
    blocks = add_quarters(fft.irfft2(spectra, norm="ortho") * window) / total_weight
    return np.asarray(blocks.swapaxes(1, 2).reshape(len(blocks) * hop, -1)[: shape[0], : shape[1]], np.float32)
