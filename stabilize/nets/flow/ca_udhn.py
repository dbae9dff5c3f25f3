"""CA-UDHN, Content-Aware Unsupervised Deep Homography Estimation (Zhang et al., ECCV 2020).

It estimates one homography between two images; a learned mask selects the content that follows the camera motion.
"""

from dataclasses import dataclass
from itertools import pairwise

import torch
from kornia.geometry import get_perspective_transform
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.sampling import pixel_grid
from stabilize.nets.weights.state_dict import State, load_weights

SIZE = 360, 640  # height and width of the training images
PATCH = slice(23, 338), slice(40, 600)  # rows and columns that are compared
MEAN_RGB, DEVIATION_RGB = (102.60, 113.97, 118.93), (72.45, 68.81, 69.85)
STAGES = {64: 3, 128: 4, 256: 6, 512: 3}  # channels -> number of blocks
MASK_SHARE = 0.5  # fraction of a patch's peak mask value at which the mask saturates

type Patch = tuple[slice, slice]


@dataclass(frozen=True)
class Encoded:
    """The features of a batch of images."""

    features: Tensor
    """(b, 1, h, w) masked features of the patch."""
    size: tuple[int, int]
    """Height and width of the input images."""


class CaUdhn(nn.Module):
    """ResNet-34 over the masked features of both images."""

    multiple = 1
    scaled = True

    def __init__(self) -> None:
        super().__init__()
        self.genMask = nn.Sequential(*_layers((1, 4, 8, 16, 32)), *_normalised(32, 1), nn.Sigmoid())
        self.ShareFeature = nn.Sequential(*_layers((1, 4, 8, 1)))
        inputs = 64
        self.conv1 = nn.Conv2d(2, inputs, 7, 2, 3, bias=False)
        self.bn1 = nn.BatchNorm2d(inputs)
        for i, (width, count) in enumerate(STAGES.items(), 1):
            blocks = [_Block(inputs, width, 2 if i > 1 else 1), *(_Block(width, width, 1) for _ in range(count - 1))]
            self.add_module(f"layer{i}", nn.Sequential(*blocks))
            inputs = width
        self.fc = nn.Linear(inputs, 8)

    def encode(self, picture: Tensor) -> Encoded:
        """Encode RGB images (b, 3, h, w) of any size, from 0 to 255."""
        known = functional.interpolate(picture, SIZE, mode="bilinear", align_corners=False)
        return Encoded(self.masked(known, PATCH), (picture.shape[2], picture.shape[3]))

    def flow(self, first: Encoded, second: Encoded) -> Tensor:
        """Return the flow (b, 2, h, w), in px, of the homography from the first images to the second."""
        H_next_prev = torch.linalg.inv(self.homography(first.features, second.features, PATCH))
        height, width = first.size
        scale = torch.tensor([SIZE[1] / width, SIZE[0] / height]).to(H_next_prev)[:, None, None]
        here = (pixel_grid(first.features.new_empty(1, height, width)) + 0.5) * scale - 0.5
        there = torch.einsum("bij,jhw->bihw", H_next_prev, torch.cat([here[0], torch.ones_like(here[0, :1])]))
        return (there[:, :2] / there[:, 2:] - here) / scale

    def masked(self, picture: Tensor, patch: Patch) -> Tensor:
        """Return the masked features (b, 1, rows, cols) of a patch of RGB images (b, 3, h, w), from 0 to 255."""
        mean, deviation = (picture.new_tensor(colours)[:, None, None] for colours in (MEAN_RGB, DEVIATION_RGB))
        gray = ((picture - mean) / deviation).mean(dim=1, keepdim=True)
        mask = self.genMask(gray)[:, :, *patch]
        share = (mask / (MASK_SHARE * mask.amax(dim=(1, 2, 3), keepdim=True))).clamp(0, 1)
        return self.ShareFeature(gray[:, :, *patch]) * share

    def offsets(self, first: Tensor, second: Tensor) -> Tensor:
        """Predict the offsets (b, 4, 2), in px, of the second patch's corners in the first image."""
        x = functional.relu(self.bn1(self.conv1(torch.cat([first, second], dim=1))))
        x = functional.max_pool2d(x, 3, 2, 1)
        for i in range(1, 1 + len(STAGES)):
            x = self.get_submodule(f"layer{i}")(x)
        return self.fc(x.mean(dim=(2, 3))).reshape(-1, 4, 2)

    def homography(self, first: Tensor, second: Tensor, patch: Patch) -> Tensor:
        """Predict homographies (b, 3, 3) from pixels of the second images to pixels of the first."""
        rows, cols = patch
        ends = [(x, y) for x in (cols.start, cols.stop) for y in (rows.start, rows.stop)]  # upper left, then lower left
        corners = first.new_tensor(ends)[[0, 1, 3, 2]]
        return get_perspective_transform(corners.expand(len(first), 4, 2), corners + self.offsets(first, second))


class _Block(nn.Module):
    """A basic residual block (He et al. 2016)."""

    def __init__(self, inputs: int, outputs: int, stride: int) -> None:
        super().__init__()
        self.conv1, self.bn1 = _normalised(inputs, outputs, stride)
        self.conv2, self.bn2 = _normalised(outputs, outputs)
        self.downsample = nn.Sequential()
        if stride > 1:
            self.downsample = nn.Sequential(nn.Conv2d(inputs, outputs, 1, stride, bias=False), nn.BatchNorm2d(outputs))

    def forward(self, x: Tensor) -> Tensor:
        y = self.bn2(self.conv2(functional.relu(self.bn1(self.conv1(x)))))
        return functional.relu(y + self.downsample(x))


def _normalised(inputs: int, outputs: int, stride: int = 1) -> tuple[nn.Module, nn.Module]:
    return nn.Conv2d(inputs, outputs, 3, stride, 1, bias=False), nn.BatchNorm2d(outputs)


def _layers(widths: tuple[int, ...]) -> list[nn.Module]:
    """Convolutions from each width to the next."""
    return [layer for inputs, outputs in pairwise(widths) for layer in (*_normalised(inputs, outputs), nn.ReLU())]


def ca_udhn(state: State) -> CaUdhn:
    """Build the network from its published state dict."""
    return load_weights(CaUdhn(), state)
