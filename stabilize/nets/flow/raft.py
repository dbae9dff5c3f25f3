"""RAFT (Teed & Deng, ECCV 2020): optical flow by recurrent updates that look up correlations of all pairs of pixels."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.flow.encoder import Bottleneck, Encoder, Residual
from stabilize.nets.sampling import enlarged, enlarged_by_weights, pixel_grid, read
from stabilize.nets.weights.state_dict import State, loaded

LEVELS = 4  # of the correlation pyramid
ITERATIONS = 12
REDUCTION = 8  # of the picture, by the encoders
BLOCK_VALUES = 1 << 26  # of correlation held at once (256 MB): larger pictures are compared in blocks, each time anew


@dataclass(frozen=True, slots=True)
class Size:
    """What tells RAFT's two networks apart: numbers of channels."""

    stages: tuple[int, int, int]
    """Of the encoders."""
    features: int
    """That are compared."""
    hidden: int
    """Of the recurrent state."""
    context: int
    """Of the first picture, seen by each update."""
    radius: int
    """Of the window in which correlations are looked up, px of the reduced picture."""


SMALL = Size((32, 64, 96), features=128, hidden=96, context=64, radius=3)
LARGE = Size((64, 96, 128), features=256, hidden=128, context=128, radius=4)


@dataclass(frozen=True, slots=True)
class Encoded:
    """What is computed once of a picture, for all of its pairs."""

    features: Tensor
    """(b, c, h / 8, w / 8)."""
    context: Tensor
    """(b, hidden + context, h / 8, w / 8)."""


class Raft(nn.Module):
    """Flow between two pictures whose sides are multiples of 8."""

    multiple = REDUCTION
    scaled = False

    def __init__(self, size: Size) -> None:
        super().__init__()
        self.size = size
        small = size == SMALL
        block = Bottleneck if small else Residual
        plain = nn.Identity if small else nn.BatchNorm2d
        self.fnet = Encoder(size.stages, size.features, nn.InstanceNorm2d, block=block)
        self.cnet = Encoder(size.stages, size.hidden + size.context, plain, block=block)
        self.update_block = SmallUpdate(size) if small else LargeUpdate(size)

    def encode(self, picture: Tensor) -> Encoded:
        """Of pictures (b, 3, h, w), RGB from 0 to 255."""
        picture = picture / 127.5 - 1
        return Encoded(self.fnet(picture), self.cnet(picture))

    def flow(self, first: Encoded, second: Encoded, iterations: int = ITERATIONS) -> Tensor:
        """(b, 2, h, w) displacement, px, from the first pictures to the second."""
        correlation = Correlation(first.features, second.features, self.size.radius)
        state, context = first.context.split([self.size.hidden, self.size.context], dim=1)
        state, context = state.tanh(), context.relu()
        home = pixel_grid(first.features)
        flow = torch.zeros_like(first.features[:, :2])
        for _ in range(iterations):
            state, change = self.update_block(state, context, correlation(home + flow), flow)
            flow = flow + change
        return self.update_block.enlarged(flow, state)


class Correlation:
    """How alike each pixel of the first features is to those around any place in the second."""

    def __init__(self, first: Tensor, second: Tensor, radius: int) -> None:
        """Both (b, c, h, w)."""
        c = first.shape[1]
        self._levels = [second]
        for _ in range(LEVELS - 1):
            self._levels.append(functional.avg_pool2d(self._levels[-1], 2))
        side = torch.arange(-radius, radius + 1, dtype=first.dtype, device=first.device)
        self._window = torch.stack(torch.meshgrid(side, side, indexing="ij"), dim=-1)  # x varies along the first axis
        self._blocks = _in_blocks(first.flatten(2).transpose(1, 2) / c**0.5)
        self._kept = self._compared(self._blocks[0]) if len(self._blocks) == 1 else None

    def __call__(self, at: Tensor) -> Tensor:
        """(b, levels * window^2, h, w) of the windows around the places (b, 2, h, w), px."""
        b, _, h, w = at.shape
        places = _in_blocks(at.flatten(2).transpose(1, 2))
        found = [
            self._looked_up(self._kept or self._compared(block), place)
            for block, place in zip(self._blocks, places, strict=True)
        ]
        return torch.cat(found, dim=1).transpose(1, 2).reshape(b, -1, h, w)

    def _compared(self, block: Tensor) -> list[Tensor]:
        """For each level (b, n, h, w): the n pixels of a block (b, n, c) against all others."""
        return [(block @ level.flatten(2)).unflatten(2, level.shape[2:]) for level in self._levels]

    def _looked_up(self, compared: Sequence[Tensor], at: Tensor) -> Tensor:
        """(b, n, levels * window^2) around places (b, n, 2)."""
        b, n, _ = at.shape
        windows = [
            read(level.flatten(0, 1)[:, None], at.reshape(b * n, 1, 1, 2) / 2**i + self._window)
            for i, level in enumerate(compared)
        ]
        return torch.cat([window.reshape(b, n, -1) for window in windows], dim=2)


def _in_blocks(pixels: Tensor) -> Sequence[Tensor]:
    """Parts of (b, h * w, c). An exported graph is the same for all sizes, and so has one."""
    if torch.onnx.is_in_onnx_export():
        return [pixels]
    return pixels.split(max(1, BLOCK_VALUES // (pixels.shape[0] * pixels.shape[1])), dim=1)


class ConvGru(nn.Module):
    """A gated recurrent unit of convolutions (Cho et al. 2014)."""

    def __init__(self, hidden: int, inputs: int, kernels: dict[str, tuple[int, int]]) -> None:
        """`kernels`: a suffix of the names of its convolutions, and (height, width), for each pass."""
        super().__init__()
        self.passes = tuple(kernels)
        for suffix, kernel in kernels.items():
            for gate in "zrq":
                padding = kernel[0] // 2, kernel[1] // 2
                self.add_module(f"conv{gate}{suffix}", nn.Conv2d(hidden + inputs, hidden, kernel, padding=padding))

    def forward(self, state: Tensor, x: Tensor) -> Tensor:
        """The next state."""
        for suffix in self.passes:
            update, reset, candidate = (self.get_submodule(f"conv{gate}{suffix}") for gate in "zrq")
            both = torch.cat([state, x], dim=1)
            share = update(both).sigmoid()
            new = candidate(torch.cat([reset(both).sigmoid() * state, x], dim=1)).tanh()
            state = (1 - share) * state + share * new
        return state


class FlowHead(nn.Module):
    """State -> change of the flow."""

    def __init__(self, hidden: int, inner: int) -> None:
        super().__init__()
        self.conv1 = nn.Conv2d(hidden, inner, 3, padding=1)
        self.conv2 = nn.Conv2d(inner, 2, 3, padding=1)

    def forward(self, state: Tensor) -> Tensor:
        """(b, 2, h, w)."""
        return self.conv2(self.conv1(state).relu())


class MotionEncoder(nn.Module):
    """Correlations and flow -> features of the motion."""

    def __init__(self, correlations: tuple[int, ...], flows: tuple[int, int], outputs: int) -> None:
        """Channels: the inputs and outputs of the convolutions of the correlations, the outputs of the others."""
        super().__init__()
        self.convc1 = nn.Conv2d(correlations[0], correlations[1], 1)
        self.convc2 = nn.Conv2d(correlations[1], correlations[2], 3, padding=1) if len(correlations) > 2 else None
        self.convf1 = nn.Conv2d(2, flows[0], 7, padding=3)
        self.convf2 = nn.Conv2d(*flows, 3, padding=1)
        self.conv = nn.Conv2d(correlations[-1] + flows[1], outputs, 3, padding=1)

    def forward(self, correlation: Tensor, flow: Tensor) -> Tensor:
        """(b, outputs + 2, h, w)."""
        alike = self.convc1(correlation).relu()
        if self.convc2 is not None:
            alike = self.convc2(alike).relu()
        moved = self.convf2(self.convf1(flow).relu()).relu()
        return torch.cat([self.conv(torch.cat([alike, moved], dim=1)).relu(), flow], dim=1)


class Update(nn.Module):
    """One step of the recurrence."""

    encoder: MotionEncoder
    gru: ConvGru
    flow_head: FlowHead

    def forward(self, state: Tensor, context: Tensor, correlation: Tensor, flow: Tensor) -> tuple[Tensor, Tensor]:
        """The next state, and the change of the flow."""
        state = self.gru(state, torch.cat([context, self.encoder(correlation, flow)], dim=1))
        return state, self.flow_head(state)


class SmallUpdate(Update):
    """That of the small network, whose flow is enlarged bilinearly."""

    def __init__(self, size: Size) -> None:
        super().__init__()
        self.encoder = MotionEncoder((_correlations(size), 96), (64, 32), 80)
        self.gru = ConvGru(size.hidden, 82 + size.context, {"": (3, 3)})
        self.flow_head = FlowHead(size.hidden, 128)

    def enlarged(self, flow: Tensor, state: Tensor) -> Tensor:
        """(b, 2, h, w) at the size of the pictures."""
        del state
        return enlarged(flow, REDUCTION)


class LargeUpdate(Update):
    """That of the large network, which learned how to enlarge its flow."""

    def __init__(self, size: Size) -> None:
        super().__init__()
        self.encoder = MotionEncoder((_correlations(size), 256, 192), (128, 64), 126)
        self.gru = ConvGru(size.hidden, 128 + size.context, {"1": (1, 5), "2": (5, 1)})
        self.flow_head = FlowHead(size.hidden, 256)
        self.mask = nn.Sequential(
            nn.Conv2d(size.hidden, 256, 3, padding=1), nn.ReLU(), nn.Conv2d(256, 9 * REDUCTION**2, 1)
        )

    def enlarged(self, flow: Tensor, state: Tensor) -> Tensor:
        """(b, 2, h, w) at the size of the pictures."""
        return enlarged_by_weights(flow, self.mask(state) / 4, REDUCTION)


def _correlations(size: Size) -> int:
    return LEVELS * (2 * size.radius + 1) ** 2


TORCHVISION_NAMES = (
    (r"^feature_encoder\.", "fnet."),
    (r"^context_encoder\.", "cnet."),
    (r"^(.net)\.conv\.", r"\1.conv2."),
    (r"^(.net)\.convnormrelu\.0", r"\1.conv1"),
    (r"^(.net)\.convnormrelu\.1", r"\1.norm1"),
    (r"\.convnormrelu(\d)\.0", r".conv\1"),
    (r"\.convnormrelu(\d)\.1", r".norm\1"),
    (r"\.motion_encoder\.conv(?:(c)orr|(f)low)?(\d?)\.0", r".encoder.conv\1\2\3"),
    (r"\.recurrent_block\.convgru(\d)\.conv(.)", r".gru.conv\2\1"),
    (r"^mask_predictor\.convrelu\.0", "update_block.mask.0"),
    (r"^mask_predictor\.conv", "update_block.mask.2"),
)
SMALL_NAMES = ((r"\.gru\.conv(.)1", r".gru.conv\1"),)  # it has one pass only, which the authors do not number


def _renamed(state: State, rules: Sequence[tuple[str, str]]) -> State:
    for pattern, name in rules:
        state = {re.sub(pattern, name, key): value for key, value in state.items()}
    return state


def raft_small(state: State) -> Raft:
    """The small network with the tensors of a published file: the authors' or torchvision's."""
    return loaded(Raft(SMALL), _renamed(state, (*TORCHVISION_NAMES, *SMALL_NAMES)))


def raft_large(state: State) -> Raft:
    """The large network with the tensors of a published file: the authors' or torchvision's."""
    return loaded(Raft(LARGE), _renamed(state, TORCHVISION_NAMES))
