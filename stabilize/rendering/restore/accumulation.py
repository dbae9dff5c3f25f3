"""Fourier burst accumulation (Delbracio and Sapiro 2015), with a test of where a neighbour can be trusted.

Blur weakens frequencies but does not amplify any. So each frequency of a tile is taken from the frame in which it is
strongest. That alone would also copy whatever else a neighbour shows. A neighbour is therefore first *reblurred* to
look like the frame, and is used only where it then does.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.rendering.fill.layers import ramp
from stabilize.rendering.restore import spectra
from stabilize.rendering.restore.cells import (
    coarse_part,
    gaussian_mean,
    gradients,
    local_mean,
    structure_tensor,
    to_pixels,
)
from stabilize.rendering.restore.parameters import DeblurParameters

DARK_LEVELS = 4.0  # added to both sides of a ratio of brightness
LIGHT_RATIO_MAX = 2.0  # a greater difference in brightness is not matched, and so is not trusted
TRANSFER_RANGE = -0.3, 1.5  # a line's transfer function has negative lobes, and the neighbour has blur of its own
CONTRAST_PX, MISMATCH_PX, FEATHER_PX = 5.0, 3.0, 2.0  # sigmas of the local contrast, the mismatch and the trust
SHAPE_PX = 5.0  # sigma that leaves only what is larger than a usual blur
TRUST_RAMP = 4 / 3, 2 / 3  # the mismatch over its tolerance at which there is no trust, and full trust
TRUST_MARGIN = np.ones((5, 5), np.uint8)  # how far the sharp detail of a mismatch may reach beyond it
TILE_NOISE_ENERGY = 0.3  # added to a tile's squared gradients, in squared levels
POWER_RATIO_RANGE = 0.01, 16.0  # keeps the weights within the normal range of float32


@dataclass(frozen=True, slots=True)
class Aligned:
    """A neighbour in the view of the frame; all images are (rows, cols)."""

    detail: Float32
    """Its `Reference.detail_of`."""
    trust: Float32
    """How far it shows the same as the frame, from 0 to 1."""
    strength: float
    """How far it is used at all, up to 1."""


class Reference:
    """The luma (rows, cols) of the frame that gets detail, in 8-bit levels."""

    def __init__(self, luma: Float32, parameters: DeblurParameters) -> None:
        self.luma, self.parameters = luma, parameters
        self._light = coarse_part(luma) + DARK_LEVELS
        self._light_px = to_pixels(self._light, luma.shape)
        self.detail = luma + DARK_LEVELS - self._light_px
        """The luma without its coarse part."""
        self._spectra = spectra.transform(self.detail)
        fraction = parameters.mismatch_fraction
        variance = local_mean(np.square(self.detail), CONTRAST_PX)
        self._level_tolerance = fraction * variance + parameters.level_noise
        xx, xy, yy = fraction * structure_tensor(*gradients(self.detail), CONTRAST_PX)
        xx, yy = xx + parameters.gradient_noise, yy + parameters.gradient_noise
        determinant = np.maximum(xx * yy - xy * xy, parameters.gradient_noise**2)
        self._inverse_gradient_tolerance = np.array([yy, -2 * xy, xx]) / determinant  # xy occurs twice in a tensor

    def detail_of(self, luma: Float32) -> Float32:
        """Return the detail of an aligned neighbour, as it would be in this frame's light."""
        gain = (self._light / (coarse_part(luma) + DARK_LEVELS)).clip(1 / LIGHT_RATIO_MAX, LIGHT_RATIO_MAX)
        detail = luma + DARK_LEVELS
        detail *= to_pixels(gain, luma.shape)
        detail -= self._light_px
        return detail

    def reblur(self, detail: Float32) -> Float32:
        """Give a neighbour's detail this frame's blur, by the least-squares transfer function between the two.

        That is estimated over neighbouring tiles, not over neighbouring frequencies. So it resolves the lobes of a long
        blur, and cannot explain away a thin object that only one tile of the neighbour has.
        """
        other = spectra.transform(detail)
        transfer = spectra.sum_over_tiles((self._spectra * other.conj()).real.copy())
        transfer /= spectra.sum_over_tiles(spectra.power_of(other)) + 1
        other *= transfer.clip(*TRANSFER_RANGE, out=transfer)
        return spectra.invert(other, detail.shape)

    def trust(self, detail: Float32, reblurred: Float32, usable: Float32) -> Float32:
        """Return how far a reblurred neighbour looks like this frame, within the cells that are `usable`.

        The tolerance for gradients has the shape of the frame's structure tensor. A strong edge thus excuses a mismatch
        along itself, but not a faint line that crosses it, such as a chin in front of a door post.
        Where the frame is plain, reblurring erases anything. So the neighbour's own `detail` must agree too, at a scale
        that blur hardly changes.
        """
        residual = self.detail - reblurred
        of_levels = local_mean(np.square(residual), MISMATCH_PX) / self._level_tolerance
        residual_tensor = structure_tensor(*gradients(residual), MISMATCH_PX)
        of_gradients = (self._inverse_gradient_tolerance * residual_tensor).sum(axis=0) / 2
        of_shapes = local_mean(np.square(gaussian_mean(detail - self.detail, SHAPE_PX)), MISMATCH_PX)
        mismatch = np.maximum.reduce([of_levels, of_gradients, of_shapes / self._level_tolerance])
        trust = to_pixels(usable * ramp(mismatch, *TRUST_RAMP), residual.shape)
        return gaussian_mean(np.asarray(cv2.erode(trust, TRUST_MARGIN), np.float32), FEATHER_PX)

    def accumulate(self, neighbours: Sequence[Aligned]) -> tuple[Float32, list[Float32]]:
        """Return the levels (rows, cols) to add to the luma, and each neighbour's opacity (rows, cols).

        The opacities are for what the spectra do not cover: finer detail, and the chroma. Both results are exactly 0
        in tiles that no neighbour outshines.
        """
        parameters, shape = self.parameters, self.luma.shape
        own_power = spectra.power_of(self._spectra)
        own_energy = spectra.gradient_energy(own_power) + TILE_NOISE_ENERGY
        own_power = spectra.mean_over_frequencies(own_power) + 1
        change, total_weight = np.zeros_like(self._spectra), np.ones_like(own_power)
        strengths, tile_weights = [], []
        for neighbour in neighbours:
            difference = spectra.transform(neighbour.trust * (neighbour.detail - self.detail))
            power = spectra.power_of(self._spectra + difference)
            energy = spectra.gradient_energy(power) + TILE_NOISE_ENERGY
            strength = neighbour.strength * ramp(np.log(energy / own_energy).max(axis=2), *parameters.tile_ramp)
            weight = self._weight(spectra.mean_over_frequencies(power) / own_power)
            weight *= strength[..., None, None]
            difference *= weight
            change += difference
            total_weight += weight
            strengths.append(strength)
            energy_ratio = np.asarray(energy.sum(axis=2) / own_energy.sum(axis=2), np.float32)
            tile_weights.append(strength * self._weight(energy_ratio))
        # The weights are steep, so the strength must also scale the result for it to fade in.
        fade = np.max(strengths, axis=0)
        change *= fade[..., None, None] / total_weight
        shares = fade * np.array(tile_weights) / (1 + np.sum(tile_weights, axis=0))
        opacities = [
            one.trust * spectra.tiles_to_pixels(share, shape) for one, share in zip(neighbours, shares, strict=True)
        ]
        return spectra.invert(change, shape), opacities

    def _weight(self, power_ratio: Float32) -> Float32:
        """Return a neighbour's weight, that of the frame being 1, given its power over the frame's."""
        ratio = (power_ratio / self.parameters.own_advantage).clip(*POWER_RATIO_RANGE)
        weight = cv2.pow(ratio.reshape(len(ratio), -1), self.parameters.exponent)
        return np.asarray(weight, np.float32).reshape(ratio.shape)
