"""NAFSSR, Stereo Image Super-Resolution Using NAFNet (Chu et al., CVPRW 2022).

Each view is upscaled with attention to the same row of the other view. The weights' shapes select the version.
"""

from collections import OrderedDict
from math import isqrt

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import named, padded_conv, resize_bilinear
from stabilize.nets.weights.state_dict import State, load_weights

SURROUND_PX = 45, 135  # height and width of the local pooling window (Chu et al., ECCV 2022)
BAND_ROWS = 16  # rows per attention batch: the memory of each grows with the square of the width


class Nafssr(nn.Module):
    """Upscales the left and right RGB views (2, 3, h, w), from 0 to 1, by `factor`."""

    def __init__(self, width: int, blocks: int, factor: int) -> None:
        super().__init__()
        self.factor = factor
        self.intro = padded_conv(3, width)
        self.body = nn.Sequential(*(_stage(width) for _ in range(blocks)))
        self.up = nn.Sequential(padded_conv(width, 3 * factor**2), nn.PixelShuffle(factor))

    def forward(self, eyes: Tensor) -> Tensor:
        x = self.body(self.intro(eyes))
        return self.up(x) + resize_bilinear(eyes, self.factor)


def _stage(width: int) -> nn.Module:
    return named("module", nn.Sequential(OrderedDict(blk=_Block(width), fusion=_CrossAttention(width))))


class _Block(nn.Module):
    """A NAFBlock: instead of an activation function, half of the channels gates the other half."""

    def __init__(self, width: int) -> None:
        super().__init__()
        twice = 2 * width
        self.norm1, self.norm2 = _Norm(width), _Norm(width)
        self.conv1, self.conv2 = nn.Conv2d(width, twice, 1), nn.Conv2d(twice, twice, 3, padding=1, groups=twice)
        self.sca = nn.ModuleDict({"1": nn.Conv2d(width, width, 1)})
        self.conv3, self.conv4, self.conv5 = (nn.Conv2d(width, n, 1) for n in (width, twice, width))
        self.beta, self.gamma = (nn.Parameter(torch.zeros(1, width, 1, 1)) for _ in range(2))

    def forward(self, x: Tensor) -> Tensor:
        seen = _gated(self.conv2(self.conv1(self.norm1(x))))
        x = x + self.beta * self.conv3(seen * self.sca["1"](_local_means(seen)))
        return x + self.gamma * self.conv5(_gated(self.conv4(self.norm2(x))))


class _CrossAttention(nn.Module):
    """Stereo cross-attention between the same rows of both views."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.norm_l, self.norm_r = _Norm(width), _Norm(width)
        self.l_proj1, self.l_proj2, self.r_proj1, self.r_proj2 = (nn.Conv2d(width, width, 1) for _ in range(4))
        self.beta, self.gamma = (nn.Parameter(torch.zeros(1, width, 1, 1)) for _ in range(2))

    def forward(self, x: Tensor) -> Tensor:
        if torch.onnx.is_in_onnx_export():  # tracing would freeze the number of bands
            return self._rows(x)
        return torch.cat([self._rows(band) for band in x.split(BAND_ROWS, dim=2)], dim=2)

    def _rows(self, x: Tensor) -> Tensor:
        left, right = x.split(1)
        places = self.l_proj1(self.norm_l(left)), self.r_proj1(self.norm_r(right))
        alike = torch.einsum("bchw,bchv->bhwv", *places) / x.shape[1] ** 0.5
        from_right = torch.einsum("bhwv,bchv->bchw", alike.softmax(dim=3), self.r_proj2(right))
        from_left = torch.einsum("bhwv,bchw->bchv", alike.softmax(dim=2), self.l_proj2(left))
        return torch.cat([left + self.beta * from_right, right + self.gamma * from_left])


class _Norm(nn.LayerNorm):
    """Layer normalisation over the channels of each pixel."""

    def __init__(self, width: int) -> None:
        super().__init__(width, eps=1e-6)

    def forward(self, x: Tensor) -> Tensor:
        return super().forward(x.permute(0, 2, 3, 1)).permute(0, 3, 1, 2)


def _gated(x: Tensor) -> Tensor:
    one, other = x.chunk(2, dim=1)
    return one * other


def _local_means(x: Tensor) -> Tensor:
    """Return local means (b, c, h, w). Near the edge, the nearest window that fits inside the frame is used."""
    if torch.onnx.is_in_onnx_export():  # a traced pooling kernel is constant, and fails on a smaller frame
        return _window_means(_window_means(x, 2, SURROUND_PX[0]), 3, SURROUND_PX[1])
    height, width = (min(most, side) for most, side in zip(SURROUND_PX, x.shape[2:], strict=True))
    means = functional.avg_pool2d(functional.avg_pool2d(x, (height, 1), 1), (1, width), 1)
    left, top = (width - 1) // 2, (height - 1) // 2
    return functional.pad(means, (left, width - 1 - left, top, height - 1 - top), "replicate")


def _window_means(x: Tensor, axis: int, size: int) -> Tensor:
    """Compute the local means along one axis from cumulative sums, in a graph that fits any length."""
    at, sums = torch.arange(x.shape[axis]), x.cumsum(axis)
    first = torch.minimum(at - (size - 1) // 2, at[-1] + 1 - size).clamp(min=0)
    last = torch.minimum(first + size - 1, at[-1])
    return (sums.index_select(axis, last) - (sums - x).index_select(axis, first)) / (last[0] + 1)


def nafssr(state: State) -> Nafssr:
    """Build the network from a published state dict of any size."""
    blocks = len({name.split(".")[1] for name in state if name.startswith("body.")})
    width, enlarged = (len(state.get(name, ())) for name in ("intro.bias", "up.0.bias"))
    return load_weights(Nafssr(width or 48, blocks, isqrt(enlarged // 3) or 2), state)
