"""How much two pictures (b, c, h, w), from 0 to 1, differ. A `mask` (b, 1, h, w) says how much each pixel counts."""

from __future__ import annotations

from itertools import product

import torch
from torch import Tensor

CHARBONNIER_EPSILON = 1e-3
CENSUS_SOFT_LEVELS2, HAMMING_SOFT = 0.81, 0.1  # as in UnFlow


def charbonnier(made: Tensor, true: Tensor, mask: Tensor | None = None) -> Tensor:
    """The mean absolute difference, rounded off at 0."""
    return masked_mean(((made.float() - true).square() + CHARBONNIER_EPSILON**2).sqrt(), mask)


def census(made: Tensor, true: Tensor, mask: Tensor | None = None, reach: int = 3) -> Tensor:
    """The soft share of a pixel's neighbours that are brighter than it in one picture and not in the other.

    A change of exposure costs nothing (Meister et al., UnFlow, AAAI 2018). A rim of `reach` px does not count.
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
    """The weighted mean; 0 where nothing counts."""
    return values.mean() if mask is None else (values * mask).mean() / mask.float().mean().clamp(min=1e-6)
