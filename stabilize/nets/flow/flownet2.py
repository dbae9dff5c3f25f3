"""FlowNet 2.0 (Ilg et al., CVPR 2017): a stack of flow networks, three of which also run alone.

Layer names follow NVIDIA's PyTorch implementation and its published weights.
"""

from collections.abc import Mapping
from itertools import pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import SLOPE, leaky, leaky_conv, padded_conv
from stabilize.nets.sampling import cost_volume, warped
from stabilize.nets.weights.state_dict import State, load_weights

type Layers = Mapping[str, tuple[int, int, int]]  # output channels, kernel size and stride of each convolution
_COARSE: Layers = {
    **{"conv3_1": (256, 3, 1), "conv4": (512, 3, 2), "conv4_1": (512, 3, 1)},
    **{"conv5": (512, 3, 2), "conv5_1": (512, 3, 1), "conv6": (1024, 3, 2), "conv6_1": (1024, 3, 1)},
}
WIDE: Layers = {"conv1": (64, 7, 2), "conv2": (128, 5, 2), "conv3": (256, 5, 2), **_COARSE}
FUSION: Layers = {
    **{"conv0": (64, 3, 1), "conv1": (64, 3, 2), "conv1_1": (128, 3, 1), "conv2": (128, 3, 2), "conv2_1": (128, 3, 1)}
}
SMALL: Layers = {**FUSION, "conv3": (256, 3, 2), **_COARSE}
REFINED = {5: 512, 4: 256, 3: 128, 2: 64, 1: 32, 0: 16}  # channels upsampled from the coarser level
COMPARED = "conv3"  # the FlowNetC layer whose features are correlated
REACH, STEP = 20, 2  # correlation radius and stride, in px of that layer
REDIRECTED = 32  # channels of the first image that bypass the correlation
FLOW_UNIT_PX = 20.0  # unit of the flow inside the networks
LEVELS = 4  # scale factor between the finest level of most networks and the image


class Refinement(nn.Module):
    """An encoder followed by coarse-to-fine flow refinement.

    Level n has 1 / 2^n of the image size. `smooth` adds a convolution before each estimate except the coarsest.
    """

    def __init__(self, inputs: int, layers: Layers, finest: int, *, smooth: bool = False, bias: bool = True) -> None:
        super().__init__()
        self.layers, self.finest, self.smooth = tuple(layers), finest, smooth
        widths, level = {0: inputs}, 0
        for name, (outputs, kernel, stride) in layers.items():
            self.add_module(name, leaky_conv(inputs, outputs, kernel, stride))
            level, inputs = level + stride - 1, outputs
            widths[level] = inputs
        self.coarsest = level
        self.add_module(f"predict_flow{level}", padded_conv(inputs, 2))
        for coarser, finer in pairwise(range(level, finest - 1, -1)):
            width = REFINED[finer]
            self.add_module(f"upsampled_flow{coarser}_to_{finer}", nn.ConvTranspose2d(2, 2, 4, 2, 1, bias=bias))
            self.add_module(f"deconv{finer}", _enlargement(inputs, width))
            inputs = widths[finer] + width + 2
            if smooth:
                self.add_module(f"inter_conv{finer}", nn.Sequential(padded_conv(inputs, width)))
            self.add_module(f"predict_flow{finer}", padded_conv(width if smooth else inputs, 2))

    def forward(self, x: Tensor) -> Tensor:
        """(b, inputs, h, w) -> (b, 2, h, w) / 2^finest: flow in the network's own unit."""
        return self.refined(self.features(x, self.layers))

    def features(self, x: Tensor, layers: tuple[str, ...], level: int = 0) -> dict[int, Tensor]:
        """Run `layers` on features at `level`, and return the last output at each level."""
        found = {}
        for name in layers:
            before, x = x, self.get_submodule(name)(x)
            level += x.shape[-1] < before.shape[-1]
            found[level] = x
        return found

    def refined(self, features: Mapping[int, Tensor]) -> Tensor:
        """Decode the flow at the finest level."""
        x = features[self.coarsest]
        flow = self.get_submodule(f"predict_flow{self.coarsest}")(x)
        for coarser, finer in pairwise(range(self.coarsest, self.finest - 1, -1)):
            hint = self.get_submodule(f"upsampled_flow{coarser}_to_{finer}")(flow)
            x = torch.cat([features[finer], self.get_submodule(f"deconv{finer}")(x), hint], dim=1)
            seen = self.get_submodule(f"inter_conv{finer}")(x) if self.smooth else x
            flow = self.get_submodule(f"predict_flow{finer}")(seen)
        return flow


class FlowNetS(Refinement):
    """Flow from stacked images (b, 6, h, w); within FlowNet2 the input includes an earlier estimate."""

    def __init__(self, inputs: int = 6) -> None:
        super().__init__(inputs, WIDE, finest=2, bias=False)


class FlowNetSD(Refinement):
    """The variant of FlowNetS for small displacements."""

    def __init__(self) -> None:
        super().__init__(6, SMALL, finest=2, smooth=True)


class FlowNetC(Refinement):
    """Flow from the correlation between the features of two stacked images (b, 6, h, w)."""

    def __init__(self) -> None:
        super().__init__(3, WIDE, finest=2)
        width = WIDE[COMPARED][0]
        self.conv_redir = leaky_conv(width, REDIRECTED, 1, 1)
        self.conv3_1 = leaky_conv(REDIRECTED + (2 * REACH // STEP + 1) ** 2, width, 3, 1)

    def forward(self, x: Tensor) -> Tensor:
        """(b, 6, h, w) -> (b, 2, h / 4, w / 4)."""
        count = self.layers.index(COMPARED) + 1
        first, second = (self.features(picture, self.layers[:count]) for picture in x.split(3, dim=1))
        level = max(first)
        costs = leaky(cost_volume(first[level], second[level], REACH, STEP))
        compared = torch.cat([self.conv_redir(first[level]), costs], dim=1)
        return self.refined(first | self.features(compared, self.layers[count:], level))


class FlowNet2(nn.Module):
    """FlowNetC refined by two FlowNetS, fused per pixel with the small displacements of FlowNetSD."""

    def __init__(self) -> None:
        super().__init__()
        self.flownetc = FlowNetC()
        self.flownets_1 = FlowNetS(12)
        self.flownets_2 = FlowNetS(12)
        self.flownets_d = FlowNetSD()
        self.flownetfusion = Refinement(11, FUSION, finest=0, smooth=True)

    def forward(self, x: Tensor) -> Tensor:
        """Both images (b, 6, h, w) -> flow (b, 2, h, w), px."""
        large = upsample_flow(self.flownetc(x))
        large = upsample_flow(self.flownets_1(_with_error(x, large)))
        large = upsample_flow(self.flownets_2(_with_error(x, large)), "nearest")
        small = upsample_flow(self.flownets_d(x), "nearest") / FLOW_UNIT_PX**2  # another unit than when standalone
        return self.flownetfusion(_fusion_input(x, small, large))


class PairFlow(nn.Module):
    """A FlowNet as a `FlowNetwork`. The pair's mean colour is subtracted, so no per-image features can be reused."""

    multiple = 64
    scaled = False

    def __init__(self, network: nn.Module) -> None:
        super().__init__()
        self.network = network

    def encode(self, picture: Tensor) -> Tensor:
        """Return the RGB images (b, 3, h, w), from 0 to 255, unchanged."""
        return picture

    def flow(self, first: Tensor, second: Tensor) -> Tensor:
        """Return the flow (b, 2, h, w), in px, from the first images to the second."""
        mean = torch.stack([first, second]).mean(dim=(0, 3, 4))[..., None, None]
        flow = self.network(torch.cat([first - mean, second - mean], dim=1) / 255)
        return flow if isinstance(self.network, FlowNet2) else upsample_flow(flow)


def flownet2(network: type[nn.Module], state: State) -> PairFlow:
    """Build one of the FlowNet variants from its published state dict."""
    with torch.device("meta"):  # skips initialising up to 162 million parameters
        empty = network()
    return PairFlow(load_weights(empty, state))


def upsample_flow(flow: Tensor, mode: str = "bilinear") -> Tensor:
    """Convert a network's output (b, 2, h / 4, w / 4) to full-size flow (b, 2, h, w) in px."""
    return functional.interpolate(flow, scale_factor=LEVELS, mode=mode) * FLOW_UNIT_PX


def _with_error(pictures: Tensor, flow: Tensor) -> Tensor:
    """Stack the images, the warped second image, the flow and the brightness error: (b, 12, h, w)."""
    first, second = pictures.split(3, dim=1)
    seen = warped(second, flow, outside="border")
    return torch.cat([pictures, seen, flow / FLOW_UNIT_PX, _length(first - seen)], dim=1)


def _fusion_input(pictures: Tensor, small: Tensor, large: Tensor) -> Tensor:
    """Stack the first image and two flows with their magnitudes and brightness errors: (b, 11, h, w)."""
    first, second = pictures.split(3, dim=1)
    flows = small, large
    errors = [_length(first - warped(second, flow, outside="border")) for flow in flows]
    return torch.cat([first, *flows, *map(_length, flows), *errors], dim=1)


def _length(vectors: Tensor) -> Tensor:
    return vectors.norm(dim=1, keepdim=True)


def _enlargement(inputs: int, outputs: int) -> nn.Module:
    return nn.Sequential(nn.ConvTranspose2d(inputs, outputs, 4, 2, 1), nn.LeakyReLU(SLOPE))
