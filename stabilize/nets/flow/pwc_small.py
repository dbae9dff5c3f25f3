"""Our own small variant of PWC-Net, which trains in minutes and is fast on a CPU.

It has the pyramid, warping and cost volumes of Sun et al. (CVPR 2018), but works on gray images and shares one encoder
and one decoder across all levels (Hur and Roth, CVPR 2019).

This is its first layout, which older checkpoints have and whose parts `multigrid` and `xu2018` use. New training and
the bundled weights have the layout of `pwc_fine`.
"""

from collections.abc import Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import average_pyramid, local_mean, padded_conv, resize_bilinear
from stabilize.nets.flow.pwc_fine import PwcFine
from stabilize.nets.sampling import cost_volume, resized_flow, warped
from stabilize.nets.weights.state_dict import State, load_weights

LEVELS = 4
STRIDE = 4  # image pixels per pixel of the finest features
FEATURES, HIDDEN = 16, 32
REACH = 2  # search radius of the cost volume, in px of a level
NOISE_LEVELS = 4.0  # gray levels: fainter contrast is not amplified


class Pyramid(nn.Module):
    """Features of gray images (b, 1, h, w), 0 to 255, from coarse to fine. Their mean square is 1 at each pixel."""

    def __init__(self, levels: int) -> None:
        super().__init__()
        self.levels = levels
        self.layers = nn.Sequential(
            nn.Conv2d(1, FEATURES, 4, 2, 1, bias=False),
            nn.ReLU(),
            nn.Conv2d(FEATURES, FEATURES, 4, 2, 1, bias=False),
            nn.ReLU(),
            padded_conv(FEATURES, FEATURES, bias=False),
        )
        # Filters with a mean make all features alike, and the cost volume flat.
        for weight in self.parameters():
            drawn = nn.init.kaiming_normal_(weight.data)
            drawn -= drawn.mean(dim=(1, 2, 3), keepdim=True)

    def forward(self, gray: Tensor) -> list[Tensor]:
        levels = []
        for image in average_pyramid(gray, self.levels):
            features = self.layers(_contrast(image)).float()
            levels.append(features * ((features * features).mean(dim=1, keepdim=True) + 1e-5).rsqrt())
        return levels[::-1]


def _contrast(gray: Tensor) -> Tensor:
    """Return the local contrast, from -1 to 1, which is nearly invariant to illumination."""
    around = local_mean(functional.avg_pool2d(gray, STRIDE))
    detail = gray - resize_bilinear(around, STRIDE)
    return detail / (detail.abs() + 4 * NOISE_LEVELS)


class Decoder(nn.Module):
    """Predicts `outputs` maps from the cost volume of two feature maps and `hints` extra channels."""

    def __init__(self, hints: int, outputs: int) -> None:
        super().__init__()
        self.layers = nn.Sequential(
            padded_conv((2 * REACH + 1) ** 2 + hints, HIDDEN),
            nn.ReLU(),
            padded_conv(HIDDEN, HIDDEN),
            nn.ReLU(),
            padded_conv(HIDDEN, HIDDEN // 2),
            nn.ReLU(),
            padded_conv(HIDDEN // 2, outputs),
        )

    def forward(self, first: Tensor, second: Tensor, *hints: Tensor) -> Tensor:
        cost = cost_volume(first, second, REACH)
        return self.layers(torch.cat([2 * (cost - cost.mean(dim=1, keepdim=True)), *hints], dim=1)).float()


class PwcSmall(nn.Module):
    """Flow between two images whose sides are multiples of 32."""

    multiple = STRIDE << (LEVELS - 1)
    scaled = False

    def __init__(self) -> None:
        super().__init__()
        self.pyramid, self.decoder = Pyramid(LEVELS), Decoder(hints=2, outputs=2)

    def encode(self, picture: Tensor) -> list[Tensor]:
        """Encode RGB images (b, 3, h, w), from 0 to 255."""
        return self.pyramid(picture.mean(dim=1, keepdim=True))

    def flow(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> Tensor:
        """Return the flow (b, 2, h, w), in px, from the first images to the second."""
        return resized_flow(self.levels(first, second)[-1], STRIDE)

    def levels(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> list[Tensor]:
        """Return the flow at each level, in that level's pixels."""
        flows: list[Tensor] = []
        for one, other in zip(first, second, strict=True):
            flow = resized_flow(flows[-1].detach(), 2) if flows else torch.zeros_like(one[:, :2])
            flows.append(flow + self.decoder(one, warped(other, flow), (4 * (flow - local_mean(flow))).tanh()))
        return flows


def layout_of(state: State) -> type[PwcSmall | PwcFine]:
    """Return the class that a state dict belongs to; the current layout unless it has the first one's tensors."""
    return PwcSmall if "decoder.layers.0.weight" in state else PwcFine


def pwc_small(state: State) -> PwcSmall | PwcFine:
    """Build the network from weights saved by `stabilize train flow`."""
    return load_weights(layout_of(state)(), state)
