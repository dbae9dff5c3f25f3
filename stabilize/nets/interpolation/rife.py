"""RIFE (Huang et al., ECCV 2022): interpolation at any time. The weights' shapes select version 4.6 or 4.25."""

from collections.abc import Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.errors import InputError
from stabilize.nets.blocks import padded_conv, resize_bilinear
from stabilize.nets.sampling import warped
from stabilize.nets.weights.state_dict import State, load_weights

RESIDUALS = 8  # in each block
HINTS = 8  # extra channels that the blocks of 4.25 pass on with the flow and mask
SLOPE = 0.2
MULTIPLE = 128  # both frame dimensions must be multiples of this


class Rife(nn.Module):
    """Predicts, from coarse to fine, the flows from an intermediate time to both frames and a blending mask."""

    def __init__(self, widths: Sequence[int], codes: int) -> None:
        """`widths` are the blocks' channels, coarse to fine; `codes` the encoder's channels, 0 before 4.7."""
        super().__init__()
        self.blocks, hints, seen = len(widths), HINTS if codes else 0, 2 * (3 + codes) + 1
        if codes:
            self.encode = _Encoder(codes)
        self.codes = codes
        for i, width in enumerate(widths):
            self.add_module(f"block{i}", _Block(seen + (5 + hints if i else 0), width, 13 if codes else 6))

    def forward(self, first: Tensor, second: Tensor, time: float, scale: float = 1.0) -> Tensor:
        """Interpolate RGB frames (b, 3, h, w), from 0 to 1, at a `time` from 0 to 1.

        Their sides must be multiples of 128 / `scale`. A `scale` below 1 estimates motion at a lower resolution.
        """
        flow, mask = self.motion(first, second, time, scale)
        share = torch.sigmoid(mask)
        return _warp_to_time(first, flow, 0) * share + _warp_to_time(second, flow, 1) * (1 - share)

    def motion(self, first: Tensor, second: Tensor, time: float, scale: float = 1.0) -> tuple[Tensor, Tensor]:
        """Return the flows (b, 4, h, w) to both frames, in px, and the logit (b, 1, h, w) of the first's weight."""
        pair = [torch.cat([one, self.encode(one)], dim=1) if self.codes else one for one in (first, second)]
        when = torch.full_like(first[:, :1], time)
        reductions = [2 ** (self.blocks - 1 - i) / scale for i in range(self.blocks)]
        flow, mask, hints = self.get_submodule("block0")(torch.cat([*_by_kind(pair), when], dim=1), None, reductions[0])
        for i in range(1, self.blocks):
            seen = [_warp_to_time(one, flow, k) for k, one in enumerate(pair)]
            stacked = torch.cat([*_by_kind(seen), when, mask, *([hints] if self.codes else [])], dim=1)
            change, found, hints = self.get_submodule(f"block{i}")(stacked, flow, reductions[i])
            flow, mask = flow + change, found if self.codes else mask + found
        return flow, mask


class _Block(nn.Module):
    def __init__(self, inputs: int, width: int, outputs: int) -> None:
        super().__init__()
        self.conv0 = nn.Sequential(_strided_conv(inputs, width // 2), _strided_conv(width // 2, width))
        self.convblock = nn.Sequential(*(_Residual(width) for _ in range(RESIDUALS)))
        self.lastconv = nn.Sequential(nn.ConvTranspose2d(width, 4 * outputs, 4, 2, 1), nn.PixelShuffle(2))

    def forward(self, x: Tensor, flow: Tensor | None, reduction: float) -> tuple[Tensor, Tensor, Tensor]:
        """Return the flow update, the mask logit and the hints, computed at 1 / `reduction` of the size."""
        x = resize_bilinear(x, 1 / reduction)
        if flow is not None:
            x = torch.cat([x, resize_bilinear(flow, 1 / reduction) / reduction], dim=1)
        y = resize_bilinear(self.lastconv(self.convblock(self.conv0(x))), reduction)
        return y[:, :4] * reduction, y[:, 4:5], y[:, 5:]


class _Residual(nn.Module):
    def __init__(self, width: int) -> None:
        super().__init__()
        self.conv = padded_conv(width, width)
        self.beta = nn.Parameter(torch.ones(1, width, 1, 1))

    def forward(self, x: Tensor) -> Tensor:
        return functional.leaky_relu(self.conv(x) * self.beta + x, SLOPE)


class _Encoder(nn.Module):
    """Features (b, codes, h, w) of a frame."""

    def __init__(self, codes: int) -> None:
        super().__init__()
        self.cnn0 = padded_conv(3, 16, stride=2)
        self.cnn1 = padded_conv(16, 16)
        self.cnn2 = padded_conv(16, 16)
        self.cnn3 = nn.ConvTranspose2d(16, codes, 4, 2, 1)

    def forward(self, x: Tensor) -> Tensor:
        for layer in (self.cnn0, self.cnn1, self.cnn2):
            x = functional.leaky_relu(layer(x), SLOPE)
        return self.cnn3(x)


def rife(state: State) -> Rife:
    """Build the network from a published state dict. Raises InputError if it belongs to another network."""
    widths: list[int] = []
    while (name := f"block{len(widths)}.conv0.1.0.bias") in state:
        widths.append(len(state[name]))
    if not widths:
        raise InputError("the weights do not match RIFE 4: the tensor block0.conv0.1.0.bias is missing")
    codes = state.get("encode.cnn3.bias")
    return load_weights(Rife(widths, 0 if codes is None else len(codes)), state)


def _warp_to_time(picture: Tensor, flow: Tensor, which: int) -> Tensor:
    """Warp the first or second frame (b, c, h, w) to the intermediate time."""
    return warped(picture, flow[:, 2 * which : 2 * which + 2], outside="border")


def _by_kind(pair: Sequence[Tensor]) -> list[Tensor]:
    """The colours of both frames, then their features."""
    return [one[:, :3] for one in pair] + [one[:, 3:] for one in pair]


def _strided_conv(inputs: int, outputs: int) -> nn.Module:
    return nn.Sequential(padded_conv(inputs, outputs, stride=2), nn.LeakyReLU(SLOPE))
