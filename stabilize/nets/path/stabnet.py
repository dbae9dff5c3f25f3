"""StabNet (Wang et al., IEEE TIP 2019): predicts a mesh warp for each frame from earlier stabilised frames.

Layer names follow the reimplementation by DUT's authors and its published weights.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from itertools import pairwise, product

import torch
from kornia.geometry import convert_points_to_homogeneous, create_meshgrid
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.homography import homography_between
from stabilize.nets.sampling import read
from stabilize.nets.weights.state_dict import State, load_weights

SIZE = 288, 512  # height and width of the input frames
HISTORY = (1, 2, 4, 8, 16, 32)  # offsets of the earlier frames that the network sees
VERTICES = 5  # mesh vertices per side
REACH = 1 / 0.8  # largest distance of a vertex from the centre, in half frames
BLOCKS = ((256, 3), (512, 4), (1024, 6), (2048, 3))  # outputs and count of units
REGRESSOR = (2048, 2048, 1024, 512, 2 * VERTICES**2)
REGULAR = 1e-4  # added to the equations of a cell's homography, as published


class StabNet(nn.Module):
    """ResNet-50 v2 followed by a regressor."""

    def __init__(self) -> None:
        super().__init__()
        self.resnet50 = _Features(2 * len(HISTORY) + 1)
        layers = [layer for a, b in pairwise(REGRESSOR) for layer in (nn.Linear(a, b), nn.ReLU())]
        self.regressor = nn.Sequential(*layers[:-1])

    def forward(self, x: Tensor) -> Tensor:
        """Return the source positions (b, 5, 5, 2) of a regular output mesh; the frame spans -1 to 1.

        The input (b, 13, 288, 512) stacks the border masks of the earlier stabilised frames, those frames, and the
        current frame. Frames are gray, from -0.5 to 0.5.
        """
        moved = self.regressor(self.resnet50(x).mean(dim=(2, 3))).view(-1, VERTICES, VERTICES, 2)
        return (even_mesh(moved) + moved).clamp(-REACH, REACH)

    def follow(self, frames: Iterable[Tensor]) -> Iterator[Tensor]:
        """Yield the vertices (5, 5, 2) of each gray frame (288, 512), -0.5 to 0.5, feeding the output back."""
        past: deque[tuple[Tensor, Tensor]] = deque(maxlen=max(HISTORY))
        for frame in frames:
            past.extend([(torch.zeros_like(frame), frame)] * (0 if past else max(HISTORY)))
            black, steady = zip(*(past[-before] for before in HISTORY), strict=True)
            vertices = self(torch.stack([*black, *steady, frame])[None])
            picture, outside = sample_frames(frame[None], *sampling_grid(vertices))
            past.append((outside[0], picture[0] - outside[0]))
            yield vertices[0]


class _Features(nn.Module):
    """(b, inputs, h, w) -> (b, 2048, h / 32, w / 32)."""

    def __init__(self, inputs: int) -> None:
        super().__init__()
        self.add_module("resnet_v2_50_conv1_Conv2D", nn.Conv2d(inputs, 64, 7, 2, 3))
        width = 64
        for block, (outputs, units) in enumerate(BLOCKS, 1):
            for unit in range(1, units + 1):
                name, inner = _unit_name(block, unit), outputs // 4
                self.add_module(f"{name}_preact_FusedBatchNorm", nn.BatchNorm2d(width))
                if unit == 1:
                    self.add_module(f"{name}_shortcut_Conv2D", nn.Conv2d(width, outputs, 1))
                stride = 2 if unit == units and block < len(BLOCKS) else 1
                self.add_module(f"{name}_conv1_Conv2D", nn.Conv2d(width, inner, 1, bias=False))
                self.add_module(f"{name}_conv1_BatchNorm_FusedBatchNorm", nn.BatchNorm2d(inner))
                self.add_module(f"{name}_conv2_Conv2D", nn.Conv2d(inner, inner, 3, stride, 1, bias=False))
                self.add_module(f"{name}_conv2_BatchNorm_FusedBatchNorm", nn.BatchNorm2d(inner))
                self.add_module(f"{name}_conv3_Conv2D", nn.Conv2d(inner, outputs, 1))
                width = outputs
        self.add_module("resnet_v2_50_postnorm_FusedBatchNorm", nn.BatchNorm2d(width))

    def forward(self, x: Tensor) -> Tensor:
        x = self.get_submodule("resnet_v2_50_conv1_Conv2D")(x)
        x = functional.max_pool2d(functional.pad(x, (0, 1, 0, 1), value=-torch.inf), 3, 2)
        for block, (_, units) in enumerate(BLOCKS, 1):
            for unit in range(1, units + 1):
                x = self._unit(x, _unit_name(block, unit))
        return functional.relu(self.get_submodule("resnet_v2_50_postnorm_FusedBatchNorm")(x))

    def _unit(self, x: Tensor, name: str) -> Tensor:
        layers = dict(self.named_children())
        before = functional.relu(layers[f"{name}_preact_FusedBatchNorm"](x))
        y = before
        for i in (1, 2):
            y = layers[f"{name}_conv{i}_Conv2D"](y)
            y = functional.relu(layers[f"{name}_conv{i}_BatchNorm_FusedBatchNorm"](y))
        shortcut = layers.get(f"{name}_shortcut_Conv2D")
        every = x.shape[-1] // y.shape[-1]
        return layers[f"{name}_conv3_Conv2D"](y) + (x[..., ::every, ::every] if shortcut is None else shortcut(before))


def stabnet(state: State) -> StabNet:
    """Build the network from its published state dict."""
    return load_weights(StabNet(), state)


def even_mesh(like: Tensor) -> Tensor:
    """Return the x and y coordinates (5, 5, 2) of a regular mesh, from -1 to 1."""
    return create_meshgrid(VERTICES, VERTICES, device=like.device, dtype=like.dtype)[0]


def sampling_grid(vertices: Tensor) -> tuple[Tensor, Tensor]:
    """Return the source x and y (b, 288, 512), -1 to 1, of each output pixel, using one homography per mesh cell."""
    pixels = convert_points_to_homogeneous(create_meshgrid(*SIZE, device=vertices.device, dtype=vertices.dtype)[0])
    regular, found = even_mesh(vertices), vertices.new_empty(len(vertices), 2, *SIZE)
    rows, cols = (side // (VERTICES - 1) for side in SIZE)
    for i, j in product(range(VERTICES - 1), repeat=2):
        points, moved = (mesh[..., i : i + 2, j : j + 2, :].flatten(-3, -2) for mesh in (regular, vertices))
        cell = slice(i * rows, (i + 1) * rows), slice(j * cols, (j + 1) * cols)
        there = torch.einsum("bij,hwj->bihw", homography_between(points, moved, REGULAR), pixels[cell])
        found[:, :, *cell] = there[:, :2] / there[:, 2:]
    return found[:, 0], found[:, 1]


def sample_frames(frames: Tensor, x: Tensor, y: Tensor) -> tuple[Tensor, Tensor]:
    """Sample frames (b, 288, 512), with the slight offset of the published code. Also return the outside mask."""
    size = x.new_tensor(SIZE[::-1])
    at = (torch.stack([x, y], dim=-1) + 1) * size / 2
    inside = ((at >= 0) & (at < size - 1)).all(dim=-1)  # elsewhere, the weights of the published code cancel out
    return read(frames[:, None], at)[:, 0] * inside, ((x.abs() > 1) | (y.abs() > 1)).to(frames)


def _unit_name(block: int, unit: int) -> str:
    return f"resnet_v2_50_block{block}_unit_{unit}_bottleneck_v2"
