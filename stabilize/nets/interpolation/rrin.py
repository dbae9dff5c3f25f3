"""RRIN, Video Frame Interpolation via Residue Refinement (Li et al., ICASSP 2020): interpolation at any time."""

from itertools import pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import enlarging, leaky, leaky_conv, named, padded_conv
from stabilize.nets.sampling import flow_between, warped_narrowly
from stabilize.nets.weights.state_dict import State, load_weights

WIDTH = 32  # channels at full size, doubled at each coarser level
MULTIPLE = 32  # both frame dimensions must be multiples of this


class Rrin(nn.Module):
    """Four U-Nets: flow estimation, flow refinement, blending weights and a final residual."""

    def __init__(self) -> None:
        super().__init__()
        self.Flow_L, self.refine_flow = _UNet(5, 6, 4), _UNet(4, 10, 4)
        self.Mask, self.final = _UNet(4, 16, 2), _UNet(4, 9, 3)

    def forward(self, first: Tensor, second: Tensor, time: float) -> Tensor:
        """Interpolate RGB frames (b, 3, h, w), 0 to 1, with sides in multiples of 32, at a `time` from 0 to 1."""
        mixed = self.mixed(first, second, time)
        return (self.final(torch.cat([first, second, mixed], dim=1)) + mixed).clamp(0, 1)

    def mixed(self, first: Tensor, second: Tensor, time: float) -> Tensor:
        """Return the blend of the warped frames, before the final refinement."""
        flows = self.Flow_L(torch.cat([first, second], dim=1))
        flow = torch.cat(flow_between(flows[:, :2], flows[:, 2:], time), dim=1)
        flow = flow + self.refine_flow(torch.cat([flow, first, second], dim=1))
        seen = [warped_narrowly(one, part) for one, part in zip((first, second), flow.split(2, dim=1), strict=True)]
        belief = torch.sigmoid(self.Mask(torch.cat([flow, first, second, *seen], dim=1)))
        share = (1 - time) * belief[:, :1], time * belief[:, 1:]
        return (share[0] * seen[0] + share[1] * seen[1]) / (share[0] + share[1] + 1e-8)


class _UNet(nn.Module):
    def __init__(self, depth: int, inputs: int, outputs: int) -> None:
        super().__init__()
        widths = [WIDTH << i for i in range(depth)]
        self.down_path = nn.ModuleList(_block(a, b) for a, b in pairwise((inputs, *widths)))
        self.midconv = padded_conv(widths[-1], widths[-1])
        self.up_path = nn.ModuleList(_Up(a, b) for a, b in pairwise(reversed(widths)))
        self.last = padded_conv(WIDTH, outputs)

    def forward(self, x: Tensor) -> Tensor:
        levels: list[Tensor] = []
        for block in self.down_path:
            x = block(functional.avg_pool2d(x, 2) if levels else x)
            levels.append(x)
        x = leaky(self.midconv(levels.pop()))
        for up in self.up_path:
            x = up(x, levels.pop())
        return self.last(x)


def _block(inputs: int, outputs: int) -> nn.Module:
    return named("block", *leaky_conv(inputs, outputs).children(), *leaky_conv(outputs, outputs).children())


class _Up(nn.Module):
    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__()
        self.up = enlarging(inputs, outputs, shuffle=False)
        self.conv_block = _block(inputs, outputs)

    def forward(self, x: Tensor, skipped: Tensor) -> Tensor:
        return self.conv_block(torch.cat([self.up(x), skipped], dim=1))


def rrin(state: State) -> Rrin:
    """Build the network from its published state dict."""
    return load_weights(Rrin(), state)
