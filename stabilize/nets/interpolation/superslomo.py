"""Super SloMo (Jiang et al., CVPR 2018): interpolation at any time between two frames.

Layer names follow Paliwal's implementation, whose published checkpoint holds the two U-Nets separately.
"""

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import leaky, padded_conv, resize_bilinear
from stabilize.nets.sampling import flow_between, warped_narrowly
from stabilize.nets.weights.state_dict import State, load_weights

MEAN = (0.429, 0.431, 0.397)  # of the colours, RGB
WIDTHS = (32, 64, 128, 256, 512, 512)  # channels at each size, from the whole to 1 / 32
MULTIPLE = 32  # both frame dimensions must be multiples of this


class SuperSloMo(nn.Module):
    """Two U-Nets: bidirectional flow, then its refinement and a visibility map for the requested time."""

    def __init__(self) -> None:
        super().__init__()
        self.flow, self.change = _UNet(6, 4), _UNet(20, 5)

    def forward(self, first: Tensor, second: Tensor, time: float) -> Tensor:
        """Interpolate RGB frames (b, 3, h, w), 0 to 1, with sides in multiples of 32, at a `time` from 0 to 1."""
        mean = first.new_tensor(MEAN)[:, None, None]
        first, second = first - mean, second - mean
        flows = self.flow(torch.cat([first, second], dim=1))
        to_first, to_second = flow_between(flows[:, :2], flows[:, 2:], time)
        seen = warped_narrowly(second, to_second), warped_narrowly(first, to_first)
        stacked = torch.cat([first, second, flows, to_second, to_first, *seen], dim=1)
        by_first, by_second, belief = self.change(stacked).split([2, 2, 1], dim=1)
        share = (1 - time) * torch.sigmoid(belief), time * torch.sigmoid(-belief)
        seen = warped_narrowly(first, to_first + by_first), warped_narrowly(second, to_second + by_second)
        return (share[0] * seen[0] + share[1] * seen[1]) / (share[0] + share[1]) + mean


class _UNet(nn.Module):
    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__()
        self.conv1, self.conv2 = padded_conv(inputs, 32, 7), padded_conv(32, 32, 7)
        for i in range(1, len(WIDTHS)):
            self.add_module(f"down{i}", _Pair(WIDTHS[i - 1], WIDTHS[i], WIDTHS[i], 5 if i == 1 else 3))
            width = WIDTHS[-1 - i]
            self.add_module(f"up{i}", _Pair(WIDTHS[-i], width, 2 * width, 3))
        self.conv3 = padded_conv(32, outputs)

    def forward(self, x: Tensor) -> Tensor:
        x = leaky(self.conv2(leaky(self.conv1(x))))
        skipped = []
        for i in range(1, len(WIDTHS)):
            skipped.append(x)
            x = self.get_submodule(f"down{i}")(functional.avg_pool2d(x, 2))
        for i in range(1, len(WIDTHS)):
            larger = resize_bilinear(x, 2)
            x = self.get_submodule(f"up{i}")(larger, skipped.pop())
        return leaky(self.conv3(x))


class _Pair(nn.Module):
    def __init__(self, inputs: int, outputs: int, between: int, kernel: int) -> None:
        super().__init__()
        self.conv1 = padded_conv(inputs, outputs, kernel)
        self.conv2 = padded_conv(between, outputs, kernel)

    def forward(self, x: Tensor, *skipped: Tensor) -> Tensor:
        return leaky(self.conv2(torch.cat([leaky(self.conv1(x)), *skipped], dim=1)))


def superslomo(flow: State, change: State) -> SuperSloMo:
    """Build the network from the two state dicts of the published checkpoint."""
    parts = ("flow", flow), ("change", change)
    return load_weights(SuperSloMo(), {f"{part}.{name}": t for part, state in parts for name, t in state.items()})
