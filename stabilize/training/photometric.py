"""Photometric losses between images (b, c, h, w), from 0 to 1. An optional `mask` (b, 1, h, w) weights the pixels."""

from itertools import product

import torch
from torch import Tensor

CHARBONNIER_EPSILON = 1e-3
CENSUS_SOFT_LEVELS2, HAMMING_SOFT = 0.81, 0.1  # as in UnFlow


def charbonnier(made: Tensor, true: Tensor, mask: Tensor | None = None) -> Tensor:
    """Return the Charbonnier loss: the mean absolute difference, smoothed near 0."""
    return masked_mean(((made.float() - true).square() + CHARBONNIER_EPSILON**2).sqrt(), mask)


def census(made: Tensor, true: Tensor, mask: Tensor | None = None, reach: int = 3) -> Tensor:
    """Return the soft Hamming distance between the census transforms of two images.

    It is invariant to exposure (Meister et al., UnFlow, AAAI 2018). A border of `reach` px is ignored.
    """
    distance = (_signs(made, reach) - _signs(true, reach)).square()
    inner = None if mask is None else mask[..., reach:-reach, reach:-reach]
    return masked_mean((distance / (HAMMING_SOFT + distance)).mean(dim=1, keepdim=True), inner)


def _signs(picture: Tensor, reach: int) -> Tensor:
    gray = 255 * picture.float().mean(dim=1, keepdim=True)
    centre = gray[..., reach:-reach, reach:-reach]
    height, width = centre.shape[-2:]
    places = product(range(2 * reach + 1), repeat=2)
    difference = torch.cat([gray[..., y : y + height, x : x + width] for y, x in places], dim=1) - centre
    return difference * (CENSUS_SOFT_LEVELS2 + difference.square()).rsqrt()


def masked_mean(values: Tensor, mask: Tensor | None) -> Tensor:
    """Return the weighted mean, or 0 for an empty mask."""
    return values.mean() if mask is None else (values * mask).mean() / mask.float().mean().clamp(min=1e-6)
