"""RAFT (Teed & Deng, ECCV 2020): optical flow by recurrent updates that look up correlations of all pairs of pixels."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor, nn

from stabilize.nets.blocks import average_pyramid, padded_conv
from stabilize.nets.flow.encoder import Bottleneck, Encoder, Residual
from stabilize.nets.sampling import enlarged, enlarged_by_weights, pixel_grid, read
from stabilize.nets.weights.state_dict import State, load_weights

LEVELS = 4  # of the correlation pyramid
ITERATIONS = 12
REDUCTION = 8  # stride of the encoders
BLOCK_VALUES = 1 << 26  # correlations held per pair (256 MB): larger images are recomputed in blocks at each lookup


@dataclass(frozen=True, slots=True)
class Size:
    """The dimensions that distinguish RAFT's small and large networks."""

    stages: tuple[int, int, int]
    """Channels of the encoder stages."""
    features: int
    """Channels of the correlated features."""
    hidden: int
    """Channels of the recurrent state."""
    context: int
    """Channels of the first image's context, which every update receives."""
    radius: int
    """Radius of the correlation lookup, in feature pixels."""


SMALL = Size((32, 64, 96), features=128, hidden=96, context=64, radius=3)
LARGE = Size((64, 96, 128), features=256, hidden=128, context=128, radius=4)


@dataclass(frozen=True, slots=True)
class Encoded:
    """The features of an image, shared by all of its pairs."""

    features: Tensor
    """(b, c, h / 8, w / 8)."""
    context: Tensor
    """(b, hidden + context, h / 8, w / 8)."""


class Raft(nn.Module):
    """Flow between two images whose sides are multiples of 8."""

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
        """Encode RGB images (b, 3, h, w), from 0 to 255."""
        picture = picture / 127.5 - 1
        return Encoded(self.fnet(picture), self.cnet(picture))

    def flow(self, first: Encoded, second: Encoded, iterations: int = ITERATIONS) -> Tensor:
        """Return the flow (b, 2, h, w), in px, from the first images to the second."""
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
    """The all-pairs correlation pyramid of two feature maps."""

    def __init__(self, first: Tensor, second: Tensor, radius: int) -> None:
        """Take two feature maps (b, c, h, w) and the lookup radius."""
        c = first.shape[1]
        self._levels = average_pyramid(second, LEVELS)
        side = torch.arange(-radius, radius + 1, dtype=first.dtype, device=first.device)
        self._window = torch.stack(torch.meshgrid(side, side, indexing="ij"), dim=-1)  # x varies along the first axis
        self._blocks = _in_blocks(first.flatten(2).transpose(1, 2) / c**0.5)
        self._kept = self._compared(self._blocks[0]) if len(self._blocks) == 1 else None

    def __call__(self, at: Tensor) -> Tensor:
        """Look up the windows (b, levels * window^2, h, w) around positions (b, 2, h, w) in px."""
        b, _, h, w = at.shape
        places = _in_blocks(at.flatten(2).transpose(1, 2))
        found = [
            self._looked_up(self._kept or self._compared(block), place)
            for block, place in zip(self._blocks, places, strict=True)
        ]
        return torch.cat(found, dim=1).transpose(1, 2).reshape(b, -1, h, w)

    def _compared(self, block: Tensor) -> list[Tensor]:
        """Correlate a block of pixels (b, n, c) with each level, giving (b, n, h, w) per level."""
        return [(block @ level.flatten(2)).unflatten(2, level.shape[2:]) for level in self._levels]

    def _looked_up(self, compared: Sequence[Tensor], at: Tensor) -> Tensor:
        """Sample (b, n, levels * window^2) values around positions (b, n, 2)."""
        b, n, _ = at.shape
        windows = [
            read(level.flatten(0, 1)[:, None], at.reshape(b * n, 1, 1, 2) / 2**i + self._window)
            for i, level in enumerate(compared)
        ]
        return torch.cat([window.reshape(b, n, -1) for window in windows], dim=2)


def _in_blocks(pixels: Tensor) -> Sequence[Tensor]:
    """Split (b, h * w, c) into blocks. An exported graph must fit all sizes, so it has a single block."""
    if torch.onnx.is_in_onnx_export():
        return [pixels]
    return pixels.split(max(1, BLOCK_VALUES // pixels.shape[1]), dim=1)


class ConvGru(nn.Module):
    """A convolutional gated recurrent unit (Cho et al. 2014)."""

    def __init__(self, hidden: int, inputs: int, kernels: dict[str, tuple[int, int]]) -> None:
        """`kernels` maps the layer-name suffix of each pass to its kernel (height, width)."""
        super().__init__()
        self.passes = tuple(kernels)
        for suffix, kernel in kernels.items():
            for gate in "zrq":
                padding = kernel[0] // 2, kernel[1] // 2
                self.add_module(f"conv{gate}{suffix}", nn.Conv2d(hidden + inputs, hidden, kernel, padding=padding))

    def forward(self, state: Tensor, x: Tensor) -> Tensor:
        """Return the next hidden state."""
        for suffix in self.passes:
            update, reset, candidate = (self.get_submodule(f"conv{gate}{suffix}") for gate in "zrq")
            both = torch.cat([state, x], dim=1)
            share = update(both).sigmoid()
            new = candidate(torch.cat([reset(both).sigmoid() * state, x], dim=1)).tanh()
            state = (1 - share) * state + share * new
        return state


class FlowHead(nn.Module):
    """Predicts the flow update from the hidden state."""

    def __init__(self, hidden: int, inner: int) -> None:
        super().__init__()
        self.conv1 = padded_conv(hidden, inner)
        self.conv2 = padded_conv(inner, 2)

    def forward(self, state: Tensor) -> Tensor:
        """Return the update (b, 2, h, w)."""
        return self.conv2(self.conv1(state).relu())


class MotionEncoder(nn.Module):
    """Encodes correlations and flow as motion features."""

    def __init__(self, correlations: tuple[int, ...], flows: tuple[int, int], outputs: int) -> None:
        """`correlations` lists the input and output channels of that branch; the others are output channels."""
        super().__init__()
        self.convc1 = nn.Conv2d(correlations[0], correlations[1], 1)
        self.convc2 = padded_conv(correlations[1], correlations[2]) if len(correlations) > 2 else None
        self.convf1 = padded_conv(2, flows[0], 7)
        self.convf2 = padded_conv(*flows)
        self.conv = padded_conv(correlations[-1] + flows[1], outputs)

    def forward(self, correlation: Tensor, flow: Tensor) -> Tensor:
        """Return motion features (b, outputs + 2, h, w)."""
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
        """Return the next hidden state and the flow update."""
        state = self.gru(state, torch.cat([context, self.encoder(correlation, flow)], dim=1))
        return state, self.flow_head(state)


class SmallUpdate(Update):
    """The update block of the small network, which upsamples flow bilinearly."""

    def __init__(self, size: Size) -> None:
        super().__init__()
        self.encoder = MotionEncoder((_correlations(size), 96), (64, 32), 80)
        self.gru = ConvGru(size.hidden, 82 + size.context, {"": (3, 3)})
        self.flow_head = FlowHead(size.hidden, 128)

    def enlarged(self, flow: Tensor, state: Tensor) -> Tensor:
        """Upsample the flow to the image size (b, 2, h, w)."""
        del state
        return enlarged(flow, REDUCTION)


class LargeUpdate(Update):
    """The update block of the large network, with learned convex upsampling."""

    def __init__(self, size: Size) -> None:
        super().__init__()
        self.encoder = MotionEncoder((_correlations(size), 256, 192), (128, 64), 126)
        self.gru = ConvGru(size.hidden, 128 + size.context, {"1": (1, 5), "2": (5, 1)})
        self.flow_head = FlowHead(size.hidden, 256)
        self.mask = nn.Sequential(padded_conv(size.hidden, 256), nn.ReLU(), nn.Conv2d(256, 9 * REDUCTION**2, 1))

    def enlarged(self, flow: Tensor, state: Tensor) -> Tensor:
        """Upsample the flow to the image size (b, 2, h, w)."""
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


def _convert_keys(state: State, rules: Sequence[tuple[str, str]]) -> State:
    for pattern, name in rules:
        state = {re.sub(pattern, name, key): value for key, value in state.items()}
    return state


def raft_small(state: State) -> Raft:
    """Build the small network from the authors' state dict or torchvision's."""
    return load_weights(Raft(SMALL), _convert_keys(state, (*TORCHVISION_NAMES, *SMALL_NAMES)))


def raft_large(state: State) -> Raft:
    """Build the large network from the authors' state dict or torchvision's."""
    return load_weights(Raft(LARGE), _convert_keys(state, TORCHVISION_NAMES))
