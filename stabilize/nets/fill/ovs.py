"""OVS, Out-of-boundary View Synthesis (Xu et al., ICCV 2021): warp neighbours by flow extended beyond the frame's edge.

As in the paper, after a coarse alignment (here by the path) a network predicts affinities from colours, edges, masks
and flow, and they propagate the flow. Unlike in the paper, each neighbour is aligned directly with the frame rather
than with the next neighbour, and the network also predicts its blending weight. The layers are our own.
"""

from __future__ import annotations

from itertools import product

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import CONTRAST, UNet, detail
from stabilize.nets.fill.neighbours import CHANNELS, FLOW_UNIT_PX, blend_neighbours, prior_log_weight
from stabilize.nets.sampling import warped
from stabilize.nets.weights.state_dict import State, load_weights

REDUCTION = 4  # downsampling factor at which flow is propagated
STRIDES = (4, 4, 2, 2, 1, 1)  # dilation of each propagation step, in cells
AROUND = 9  # cells in a neighbourhood, including its centre
MULTIPLE = 16  # both frame dimensions must be multiples of this


class Ovs(nn.Module):
    """Maps a frame and its neighbours (b, n, 8, h, w; see `neighbours`) to the filled frame (b, 3, h, w)."""

    def __init__(self, width: int, shuffle: bool) -> None:
        super().__init__()
        self.affinity = UNet(17, AROUND + 4, width, shuffle)

    def forward(self, layers: Tensor) -> Tensor:
        count = layers.shape[1] - 1
        others = layers[:, 1:].flatten(0, 1)
        _, _, flow, known, away = functional.avg_pool2d(others, REDUCTION).split(CHANNELS, dim=1)
        found = self.affinity(_affinity_features(layers[:, 0].repeat_interleave(count, dim=0), others)).float()
        affinity, change, kept, trust = found.split([AROUND, 2, 1, 1], dim=1)
        start = torch.cat([2 * torch.sigmoid(kept) * flow + change, trust], dim=1)
        spread = propagate(start, affinity.softmax(dim=1), known)
        spread = torch.cat([spread[:, :2], spread[:, 2:] + trust + prior_log_weight(away)], dim=1)
        flow, trust = functional.interpolate(spread, scale_factor=REDUCTION, mode="bilinear").split([2, 1], dim=1)
        moved = torch.cat([warped(others[:, :4], flow, "border"), trust], dim=1)
        return blend_neighbours(layers[:, 0], *moved.unflatten(0, (-1, count)).split([3, 1, 1], dim=2))


def _affinity_features(own: Tensor, other: Tensor) -> Tensor:
    """Build the input (b, 17, h / 4, w / 4) of the affinity network from a frame and a neighbour (b, 8, h, w)."""
    picture, seen, flow, known, away = other.split(CHANNELS, dim=1)
    off = CONTRAST * (warped(picture, flow, "border") - own[:, :3])
    edges = detail(torch.stack([picture.mean(dim=1), own[:, :3].mean(dim=1)], dim=1)).abs()
    misfit = 2 * off.abs().mean(dim=1, keepdim=True) * own[:, 3:4]
    stacked = [2 * picture - 1, off, edges, misfit, own[:, 3:4], seen, known, away - 1, flow / FLOW_UNIT_PX]
    small = torch.cat([functional.avg_pool2d(part, REDUCTION) for part in stacked], dim=1)
    return torch.cat([small[:, :-2], small[:, -2:].tanh(), small[:, -2:].abs().log1p()], dim=1)


def propagate(values: Tensor, affinity: Tensor, known: Tensor) -> Tensor:
    """Propagate values (b, c, h, w) by repeatedly taking the weighted mean of each cell's neighbourhood.

    `affinity` (b, 9, h, w) holds the weights in row-major order. `known` (b, 1, h, w) holds cells at their values.
    """
    height, width = values.shape[2:]
    spread, shares = values, (affinity * (1 - known)).split(1, dim=1)
    for stride in STRIDES:
        around, spread = functional.pad(spread, (stride,) * 4, mode="replicate"), known * values
        for share, (y, x) in zip(shares, product((0, stride, 2 * stride), repeat=2), strict=True):
            spread = spread + share * around[..., y : y + height, x : x + width]
    return spread


def ovs(state: State) -> Ovs:
    """Build the network from weights saved by `stabilize train fill`."""
    return load_weights(Ovs(len(state.get("affinity.first.0.bias", ())) or 16, "affinity.up.0.0.bias" in state), state)
