"""FLAVR, Flow-Agnostic Video Representations for Fast Frame Interpolation (Kalluri et al., WACV 2023).

3-D convolutions predict frames between the middle two of four. Their number is inferred from the weights' shapes.
"""

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import named
from stabilize.nets.weights.state_dict import State, load_weights

FRAMES = 4
MULTIPLE = 8  # both frame dimensions must be multiples of this
SLOPE = 0.2
WIDTHS = (64, 128, 256, 512)  # channels of the encoder's layers
STRIDES = (1, 2, 2, 1)


class Flavr(nn.Module):
    """Frames (b, 4, 3, h, w), RGB from 0 to 1 -> the frames (b, n, 3, h, w) between the second and the third."""

    def __init__(self, pictures: int) -> None:
        super().__init__()
        self.pictures = pictures
        self.encoder = _Encoder(bias=pictures > 1)
        larger = (_up(512, 128), _up(256, 64), _up(128, 64))
        self.decoder = nn.ModuleList([_same(512, 256), *larger[:2], _same(128, 64), larger[2]])
        self.feature_fuse = nn.ModuleDict({"conv": nn.Sequential(nn.Conv2d(64 * FRAMES, 64, 1, bias=False))})
        self.outconv = nn.Sequential(nn.ReflectionPad2d(3), nn.Conv2d(64, 3 * pictures, 7))

    def forward(self, frames: Tensor) -> Tensor:
        mean = frames.mean(dim=(1, 3, 4), keepdim=True)
        *skipped, x = self.encoder((frames - mean).transpose(1, 2))
        for i, layer in enumerate(self.decoder):
            x = _leaky(layer(x))
            x = torch.cat([x, skipped.pop()], dim=1) if i < len(self.decoder) - 1 else x
        x = _leaky(self.feature_fuse["conv"](x.transpose(1, 2).flatten(1, 2)))
        return self.outconv(x).unflatten(1, (self.pictures, 3)) + mean


class _Encoder(nn.Module):
    """Returns features (b, c, 4, h', w') at 1/2, 1/2, 1/4, 1/8 and 1/8 of the size."""

    def __init__(self, bias: bool) -> None:
        super().__init__()
        self.stem = nn.Sequential(nn.Conv3d(3, 64, (3, 7, 7), (1, 2, 2), (1, 3, 3), bias=bias), nn.ReLU())
        inputs = (64, *WIDTHS)
        for i, (width, stride) in enumerate(zip(WIDTHS, STRIDES, strict=True)):
            blocks = _Block(inputs[i], width, stride, bias), _Block(width, width, 1, bias)
            self.add_module(f"layer{i + 1}", nn.Sequential(*blocks))

    def forward(self, x: Tensor) -> list[Tensor]:
        levels = []
        for layer in self.children():
            x = layer(x)
            levels.append(x)
        return levels


class _Block(nn.Module):
    def __init__(self, inputs: int, outputs: int, stride: int, bias: bool) -> None:
        super().__init__()
        steps = 1, stride, stride
        self.conv1 = nn.Sequential(nn.Conv3d(inputs, outputs, 3, steps, 1, bias=bias))
        self.conv2 = nn.Sequential(nn.Conv3d(outputs, outputs, 3, 1, 1, bias=bias))
        self.fg = _Gate(outputs)
        if inputs != outputs:
            self.downsample = nn.Sequential(nn.Conv3d(inputs, outputs, 1, steps, bias=False))

    def forward(self, x: Tensor) -> Tensor:
        changed = self.fg(self.conv2(functional.relu(self.conv1(x))))
        return functional.relu(changed + (self.downsample(x) if hasattr(self, "downsample") else x))


class _Gate(nn.Module):
    """Channel gating by globally pooled features."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.attn_layer = nn.Sequential(nn.Conv3d(width, width, 1))

    def forward(self, x: Tensor) -> Tensor:
        return x * torch.sigmoid(self.attn_layer(x.mean(dim=(2, 3, 4), keepdim=True)))


def _same(inputs: int, outputs: int) -> nn.Module:
    return named("conv", nn.Conv3d(inputs, outputs, 3, padding=1), _Gate(outputs))


def _up(inputs: int, outputs: int) -> nn.Module:
    return named("upconv", nn.ConvTranspose3d(inputs, outputs, (3, 4, 4), (1, 2, 2), 1), _Gate(outputs))


def flavr(state: State) -> Flavr:
    """Build the network from a published state dict, which sets the number of output frames."""
    return load_weights(Flavr(len(state.get("outconv.1.bias", ())) // 3 or 1), state)


def _leaky(x: Tensor) -> Tensor:
    return functional.leaky_relu(x, SLOPE)
