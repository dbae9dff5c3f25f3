"""The residual feature encoder that RAFT and GMFlow share (He et al. 2016)."""

from collections.abc import Callable, Sequence

from torch import Tensor, nn

from stabilize.nets.blocks import padded_conv

type Norm = Callable[[int], nn.Module]


class Residual(nn.Module):
    """A residual block of two 3 x 3 convolutions."""

    def __init__(self, inputs: int, outputs: int, stride: int, norm: Norm, bias: bool = True) -> None:
        super().__init__()
        self.conv1 = padded_conv(inputs, outputs, 3, stride, bias=bias)
        self.conv2 = nn.Conv2d(outputs, outputs, 3, padding=1, bias=bias)
        self.norm1, self.norm2 = norm(outputs), norm(outputs)
        self.downsample = _shortcut(inputs, outputs, stride, norm)

    def forward(self, x: Tensor) -> Tensor:
        """(b, inputs, h, w) -> (b, outputs, h / stride, w / stride)."""
        y = self.norm1(self.conv1(x)).relu()
        y = self.norm2(self.conv2(y)).relu()
        return (self.downsample(x) + y).relu()


class Bottleneck(nn.Module):
    """A residual block of 1 x 1, 3 x 3 and 1 x 1 convolutions, with a quarter of the channels inside."""

    def __init__(self, inputs: int, outputs: int, stride: int, norm: Norm, bias: bool = True) -> None:
        super().__init__()
        inner = outputs // 4
        self.conv1 = nn.Conv2d(inputs, inner, 1, bias=bias)
        self.conv2 = padded_conv(inner, inner, 3, stride, bias=bias)
        self.conv3 = nn.Conv2d(inner, outputs, 1, bias=bias)
        self.norm1, self.norm2, self.norm3 = norm(inner), norm(inner), norm(outputs)
        self.downsample = _shortcut(inputs, outputs, stride, norm)

    def forward(self, x: Tensor) -> Tensor:
        """(b, inputs, h, w) -> (b, outputs, h / stride, w / stride)."""
        y = self.norm1(self.conv1(x)).relu()
        y = self.norm2(self.conv2(y)).relu()
        y = self.norm3(self.conv3(y)).relu()
        return (self.downsample(x) + y).relu()


def _shortcut(inputs: int, outputs: int, stride: int, norm: Norm) -> nn.Module:
    if stride == 1 and inputs == outputs:
        return nn.Identity()
    return nn.Sequential(nn.Conv2d(inputs, outputs, 1, stride), norm(outputs))


class Encoder(nn.Module):
    """A stride-2 stem followed by three stages of two blocks each."""

    def __init__(
        self,
        widths: Sequence[int],
        outputs: int,
        norm: Norm,
        *,
        block: type[Residual] | type[Bottleneck] = Residual,
        strides: Sequence[int] = (1, 2, 2),
        bias: bool = True,
    ) -> None:
        """`widths` and `strides` are the channels and the downsampling factors of the three stages."""
        super().__init__()
        self.conv1 = padded_conv(3, widths[0], 7, stride=2, bias=bias)
        self.norm1 = norm(widths[0])
        inputs = (widths[0], *widths[:-1])
        self.layer1, self.layer2, self.layer3 = (
            nn.Sequential(block(before, width, stride, norm, bias), block(width, width, 1, norm, bias))
            for before, width, stride in zip(inputs, widths, strides, strict=True)
        )
        self.conv2 = nn.Conv2d(widths[-1], outputs, 1)

    def forward(self, x: Tensor) -> Tensor:
        """(b, 3, h, w) -> (b, outputs, h / n, w / n), where n is twice the product of the strides."""
        x = self.norm1(self.conv1(x)).relu()
        return self.conv2(self.layer3(self.layer2(self.layer1(x))))
