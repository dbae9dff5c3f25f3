"""Layers that several networks share."""

from collections import OrderedDict
from itertools import pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional

SLOPE = 0.1
CONTRAST = 8.0  # scales image differences to about 1, like the features of a newly initialised network
IMAGENET_MEAN, IMAGENET_DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)
YUV_RGB = ((0.2126, 0.7152, 0.0722), (-0.1146, -0.3854, 0.5), (0.5, -0.4542, -0.0458))  # BT.709


def padded_conv(
    inputs: int, outputs: int, kernel: int = 3, stride: int = 1, *, dilation: int = 1, bias: bool = True
) -> nn.Conv2d:
    """Return a convolution whose zero padding keeps the size of the image, if the kernel is odd and the stride 1."""
    return nn.Conv2d(inputs, outputs, kernel, stride, dilation * (kernel - 1) // 2, dilation, bias=bias)


def convolution(inputs: int, outputs: int, stride: int = 1) -> nn.Module:
    """Return a 3 x 3 convolution with a leaky ReLU and Kaiming initialisation (He et al. 2015)."""
    layer = leaky_conv(inputs, outputs, 3, stride)
    nn.init.kaiming_normal_(layer.get_parameter("0.weight"), SLOPE)
    return layer


def leaky_conv(inputs: int, outputs: int, kernel: int = 3, stride: int = 1, dilation: int = 1) -> nn.Module:
    """Return a padded convolution followed by a leaky ReLU, as in FlowNet and PWC-Net."""
    return nn.Sequential(padded_conv(inputs, outputs, kernel, stride, dilation=dilation), nn.LeakyReLU(SLOPE))


def leaky(x: Tensor) -> Tensor:
    """Apply the leaky ReLU of `leaky_conv`."""
    return functional.leaky_relu(x, SLOPE)


def named(name: str, *layers: nn.Module) -> nn.Module:
    """Nest one layer, or a sequence of layers, under `name`, to match the keys of a published state dict."""
    return nn.Sequential(OrderedDict({name: layers[0] if len(layers) == 1 else nn.Sequential(*layers)}))


def zeroed(layer: nn.Module) -> nn.Module:
    """Zero the parameters of an output layer and return it, so that training starts from the baseline method."""
    for parameter in layer.parameters():
        nn.init.zeros_(parameter)
    return layer


def enlarging(inputs: int, outputs: int, shuffle: bool) -> nn.Module:
    """Return a convolution that upsamples by 2, with pixel shuffle (Shi et al. 2016) or bilinearly."""
    if shuffle:
        return nn.Sequential(padded_conv(inputs, 4 * outputs), nn.PixelShuffle(2))
    return nn.Sequential(nn.Upsample(scale_factor=2, mode="bilinear"), padded_conv(inputs, outputs))


def resize_bilinear(x: Tensor, factor: float) -> Tensor:
    """Resize images (b, c, h, w) by a factor, with aligned edges and without antialiasing."""
    return functional.interpolate(x, scale_factor=factor, mode="bilinear")


def average_pyramid(x: Tensor, count: int) -> list[Tensor]:
    """Return `count` levels from fine to coarse: the images (b, c, h, w), then each level halved by average pooling."""
    levels = [x]
    while len(levels) < count:
        levels.append(functional.avg_pool2d(levels[-1], 2))
    return levels


def local_mean(values: Tensor, size: int = 3) -> Tensor:
    """Return the mean of the square of odd `size` around each pixel of (b, c, h, w), as far as it lies inside."""
    return functional.avg_pool2d(values, size, 1, size // 2, count_include_pad=False)


def channels_last(x: Tensor) -> Tensor:
    """Return images (b, c, h, w) in the memory layout in which a CPU convolves them about twice as fast."""
    return x.contiguous(memory_format=torch.channels_last)


def normalise_imagenet(pictures: Tensor) -> Tensor:
    """Normalise RGB images (b, 3, h, w), from 0 to 1, by the statistics of ImageNet."""
    mean, deviation = pictures.new_tensor([IMAGENET_MEAN, IMAGENET_DEVIATION])[..., None, None]
    return (pictures - mean) / deviation


def detail(pictures: Tensor) -> Tensor:
    """High-pass filter images (b, c, h, w) with even sides, and scale the result to about 1."""
    smooth = resize_bilinear(functional.avg_pool2d(pictures, 2), 2)
    return 2 * CONTRAST * (pictures - smooth)


class UNet(nn.Module):
    """A three-level U-Net: (b, inputs, h, w) -> (b, outputs, h, w)."""

    def __init__(self, inputs: int, outputs: int, width: int, shuffle: bool) -> None:
        super().__init__()
        widths = width, 3 * width // 2, 2 * width
        self.first = convolution(inputs, width)
        self.down = nn.ModuleList(nn.Sequential(convolution(a, b, 2), convolution(b, b)) for a, b in pairwise(widths))
        self.up = nn.ModuleList(enlarging(a, b, shuffle) for a, b in pairwise(widths[::-1]))
        self.last = zeroed(padded_conv(width, outputs))

    def forward(self, x: Tensor) -> Tensor:
        levels = [self.first(x)]
        for down in self.down:
            levels.append(down(levels[-1]))
        x = levels.pop()
        for up in self.up:
            x = leaky(up(x) + levels.pop())
        return self.last(x)


class InYuv(nn.Module):
    """Runs a network in YUV between RGB input and output. The first three channels of (b, n, c, h, w) are colours."""

    def __init__(self, network: nn.Module) -> None:
        super().__init__()
        self.yuv = network
        self._there = torch.tensor(YUV_RGB)
        self._back = self._there.inverse()

    def forward(self, frames: Tensor) -> Tensor:
        return self.to_rgb(self.yuv(self.to_yuv(frames)))

    def to_yuv(self, frames: Tensor) -> Tensor:
        """Convert the input (b, n, c, h, w) for the inner network."""
        return torch.cat([_mixed(frames[:, :, :3], self._there), frames[:, :, 3:]], dim=2)

    def to_rgb(self, picture: Tensor) -> Tensor:
        """Convert the inner network's output (b, 3, h, w)."""
        return _mixed(picture, self._back)


def _mixed(colours: Tensor, matrix: Tensor) -> Tensor:
    """Apply a colour matrix to (..., 3, h, w); mid-gray is 0.5 in both spaces."""
    return ((colours - 0.5).unsqueeze(-4) * matrix.to(colours.device)[..., None, None]).sum(dim=-3) + 0.5
