"""The input of the small fill networks: a frame and its aligned neighbours, as layers (b, n, 8, h, w).

Layer 0 is the frame itself, extrapolated smoothly beyond its edge. The channels of each layer are colour (3), a
validity mask, flow from the frame to the layer in px (2; spread from where it is known), the confidence of that flow,
and the logarithm of the distance in frames. `rendering.fill.residual_flow` builds them.

For `TwoBandOvs` the flow is chained: it is measured against the frame and the layers before. The last channel is then
the signed step in frames.
"""

import torch
from torch import Tensor

from stabilize.nets.sampling import warped

CHANNELS = [3, 1, 2, 1, 1]
FLOW_UNIT_PX = 4.0
NEXT_TRUST = 7.0  # log weight of an adjacent frame relative to the smooth extrapolation
TRUST_MAX = 30.0
WHOLE = 0.99  # valid fraction that a warped pixel needs: partial pixels would draw a line along a frame's edge


def prior_log_weight(away: Tensor) -> Tensor:
    """Return the prior log weight of a neighbour, whose weight falls with the square of its distance in time."""
    return NEXT_TRUST - 2 * away


def blend_neighbours(own: Tensor, pictures: Tensor, seen: Tensor, trust: Tensor) -> Tensor:
    """Fill the frame `own` (b, 8, h, w) beyond its edge with a weighted mean of aligned images (b, n, 3, h, w).

    `seen` and `trust` (b, n, 1, h, w) are the validity mask and the log weight of each image.
    """
    weights = (seen > WHOLE).float() * trust.clamp(max=TRUST_MAX).exp() * (1 - own[:, None, 3:4])
    return (own[:, :3] + (weights * pictures).sum(dim=1)) / (1 + weights.sum(dim=1))


def warp_layers(values: Tensor, layers: Tensor) -> Tensor:
    """Warp per-layer values (b, n, c, h, w) to the frame by the layers' flow."""
    return warped(values.flatten(0, 1), layers[:, :, 4:6].flatten(0, 1), "border").unflatten(0, values.shape[:2])


def baseline_fill(layers: Tensor) -> Tensor:
    """Fill the frame (b, 3, h, w) without a network, from the warped neighbours, preferring nearer ones."""
    others = layers[:, 1:]
    pictures, seen = warp_layers(others[:, :, :4], others).split([3, 1], dim=2)
    return blend_neighbours(layers[:, 0], pictures, seen, prior_log_weight(others[:, :, 7:]))


def composite(layers: Tensor, made: Tensor) -> Tensor:
    """Composite the frame over the image `made` (b, 3, h, w), which then shows only beyond the frame's edge."""
    return torch.where(layers[:, 0, 3:4] > 0, layers[:, 0, :3], made.float())
