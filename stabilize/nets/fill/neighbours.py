"""A frame and its neighbours in one view, as the small networks that fill are given them: layers (b, n, 8, h, w).

The first is the frame itself, continued smoothly beyond its edge. The channels of each are its colours (3); where it
shows something; flow from the frame to it (2), px, spread from where that is known; how well it is known there; and the
logarithm of how many frames it is away. `rendering.neighbour_flow` makes them.
"""

from __future__ import annotations

import torch
from torch import Tensor

from stabilize.nets.sampling import warped

CHANNELS = [3, 1, 2, 1, 1]
FLOW_UNIT_PX = 4.0
NEXT_TRUST = 7.0  # logarithm of how much more the next frame counts than the smooth guess
TRUST_MAX = 30.0
WHOLE = 0.99  # share of a moved pixel that a frame must show: the others would draw a line along its edge


def by_nearness(away: Tensor) -> Tensor:
    """The logarithm of how much a neighbour counts before anything is learnt: as the square of the time to it falls."""
    return NEXT_TRUST - 2 * away


def weighed(own: Tensor, pictures: Tensor, seen: Tensor, trust: Tensor) -> Tensor:
    """The frame itself (b, 8, h, w), and beyond its edge a mean of aligned pictures (b, n, 3, h, w).

    `seen` and `trust` (b, n, 1, h, w): where each shows something, and the logarithm of its weight.
    """
    weights = (seen > WHOLE).float() * trust.clamp(max=TRUST_MAX).exp() * (1 - own[:, None, 3:4])
    return (own[:, :3] + (weights * pictures).sum(dim=1)) / (1 + weights.sum(dim=1))


def moved(values: Tensor, layers: Tensor) -> Tensor:
    """Values (b, n, c, h, w) of layers, brought to the frame by their flow."""
    return warped(values.flatten(0, 1), layers[:, :, 4:6].flatten(0, 1), "border").unflatten(0, values.shape[:2])


def plainly_filled(layers: Tensor) -> Tensor:
    """The picture (b, 3, h, w) without a network: neighbours by their spread flow, nearer ones preferred."""
    others = layers[:, 1:]
    pictures, seen = moved(others[:, :, :4], others).split([3, 1], dim=2)
    return weighed(layers[:, 0], pictures, seen, by_nearness(others[:, :, 7:]))


def around_own(layers: Tensor, made: Tensor) -> Tensor:
    """The frame itself, and a picture (b, 3, h, w) beyond its edge."""
    return torch.where(layers[:, 0, 3:4] > 0, layers[:, 0, :3], made.float())
