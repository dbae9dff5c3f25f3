"""DIFRINT, Deep Iterative Frame Interpolation (Choi and Kweon, ACM TOG 2020).

It interpolates a full frame from its neighbours, then restores detail from the original frame.
"""

from collections.abc import Callable
from itertools import pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import CONTRAST, detail, zeroed
from stabilize.nets.fill.neighbours import baseline_fill, composite, warp_layers
from stabilize.nets.flow.pwc import FLOW_UNIT_PX, Pwc, convert_keys, masked_warp
from stabilize.nets.weights.state_dict import State, load_weights

WIDTH = 32  # channels between the layers
STAGES = 3  # each halves the size
RESIDUALS = 5
SEEN_MIN = 0.999  # fraction of a warped pixel that must lie inside the image
MULTIPLE = 1 << STAGES  # both frame dimensions must be multiples of this


class Difrint(nn.Module):
    """Interpolates between two frames, and refines the result with the warped middle frame."""

    def __init__(self) -> None:
        super().__init__()
        self.pwc = Pwc(SEEN_MIN)
        self.UNet2 = _Interpolation()
        self.ResNet2 = _Detail()

    def forward(self, previous: Tensor, following: Tensor, own: Tensor) -> Tensor:
        """Return the full middle frame from RGB frames (b, 3, h, w), 0 to 1, whose sides are multiples of 8."""
        middle = self.between(previous, following)
        flow = self.flow(middle, own)
        return self.ResNet2(torch.cat([middle, masked_warp(own, flow, SEEN_MIN), flow, own], dim=1))

    def between(self, previous: Tensor, following: Tensor) -> Tensor:
        """Interpolate the frame half-way between two frames."""
        back, there = self.flow(following, previous), self.flow(previous, following)
        seen = masked_warp(previous, back / 2, SEEN_MIN), masked_warp(following, there / 2, SEEN_MIN)
        return self.UNet2(torch.cat([*seen, back, back, previous, following], dim=1))  # one flow twice, as published

    def flow(self, first: Tensor, second: Tensor) -> Tensor:
        """Return flow (b, 2, h, w) in px. As published, channels are swapped and resizing does not rescale it."""
        size = [-(-side // Pwc.multiple) * Pwc.multiple for side in first.shape[2:]]
        pair = (self.pwc.features(functional.interpolate(one, size, mode="nearest")) for one in (first, second))
        quarter = self.pwc.quarter_flow(*pair)
        return FLOW_UNIT_PX * functional.interpolate(quarter, first.shape[2:], mode="bilinear", align_corners=False)


class SmallDifrint(nn.Module):
    """DIFRINT's U-Net alone, which trains in minutes: it receives flow and corrects the mean of the aligned frames.

    It maps a frame and two neighbours (b, 3, 8, h, w; see `neighbours`) to the filled frame (b, 3, h, w).
    """

    def __init__(self, width: int) -> None:
        super().__init__()
        self.correction = _Interpolation(width)
        zeroed(self.correction.get_submodule(f"dec{STAGES + 1}.seq.3"))

    def forward(self, layers: Tensor) -> Tensor:
        mean, others = baseline_fill(layers), layers[:, 1:]
        off = CONTRAST * (warp_layers(others[:, :, :3], others) - mean[:, None]) * others[:, :, 3:4]
        guess = CONTRAST * (layers[:, 0, :3] - mean)
        stacked = torch.cat(
            [off.flatten(1, 2), others[:, :, 4:6].flatten(1, 2) / FLOW_UNIT_PX, guess, detail(mean)], dim=1
        )
        return composite(layers, mean + self.correction(stacked))


class _Gated(nn.Module):
    """A gated convolution: one branch multiplied by the sigmoid of another."""

    def __init__(
        self, value: nn.Module, gate: nn.Module, activation: Callable[[Tensor], Tensor] = functional.relu
    ) -> None:
        super().__init__()
        self.seq, self.GateConv, self.activation = value, gate, activation

    def forward(self, x: Tensor) -> Tensor:
        return self.activation(self.seq(x)) * torch.sigmoid(self.GateConv(x))


class _Interpolation(nn.Module):
    """A U-Net from two warped frames, flow and the frames themselves (b, 16, h, w) to one frame."""

    def __init__(self, width: int = WIDTH) -> None:
        super().__init__()
        for i in range(STAGES + 1):
            inputs, stride = (width, 2) if i else (16, 1)
            value, gate = (_convolutions(inputs, width, stride=stride) for _ in range(2))
            self.add_module(f"enc{i}", _Gated(value, gate))
        for i in range(STAGES + 2):
            inputs, outputs = 2 * width if 1 <= i <= STAGES else width, width if i <= STAGES else 3
            value, gate = (_convolutions(inputs, inputs, outputs) for _ in range(2))
            self.add_module(f"dec{i}", _Gated(value, gate, functional.relu if i <= STAGES else torch.tanh))

    def forward(self, x: Tensor) -> Tensor:
        sizes = []
        for i in range(STAGES + 1):
            x = self.get_submodule(f"enc{i}")(x)
            sizes.append(x)
        x = self.get_submodule("dec0")(sizes.pop())
        for i, skipped in enumerate(reversed(sizes), 1):
            larger = functional.interpolate(x, scale_factor=2, mode="nearest")
            x = self.get_submodule(f"dec{i}")(torch.cat([larger, skipped], dim=1))
        return self.get_submodule(f"dec{STAGES + 1}")(x)


class _Detail(nn.Module):
    """A ResNet that refines the interpolated frame from it, the warped original, flow and original (b, 11, h, w)."""

    def __init__(self) -> None:
        super().__init__()
        widths = ((11, WIDTH), *[(WIDTH, WIDTH)] * RESIDUALS, (WIDTH, 3))
        self.seq = nn.ModuleList(
            _Gated(nn.Sequential(nn.Conv2d(inputs, outputs, 1)), _convolutions(inputs, inputs, outputs))
            for inputs, outputs in widths
        )

    def forward(self, x: Tensor) -> Tensor:
        first, *residuals, last = self.seq
        x = first(x)
        for layer in residuals:
            x = x + layer(x)
        return torch.tanh(last(x))


def difrint(state: State) -> Difrint:
    """Build the network from its published state dict."""
    flow = convert_keys({name[4:]: tensor for name, tensor in state.items() if name.startswith("pwc.")})
    return load_weights(Difrint(), {**state, **{f"pwc.{name}": tensor for name, tensor in flow.items()}})


def small_difrint(state: State) -> SmallDifrint:
    """Build the network from weights saved by `stabilize train fill`."""
    return load_weights(SmallDifrint(len(state.get("correction.enc0.seq.1.bias", ())) or WIDTH), state)


def _convolutions(*widths: int, stride: int = 1) -> nn.Module:
    """Chain 3 x 3 convolutions through `widths`, with reflection padding."""
    layers = [(nn.ReflectionPad2d(1), nn.Conv2d(a, b, 3, stride)) for a, b in pairwise(widths)]
    return nn.Sequential(*(layer for pair in layers for layer in pair))
