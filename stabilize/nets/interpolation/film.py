"""FILM, Frame Interpolation for Large Motion (Reda et al., ECCV 2022): predicts the frame half-way between two.

The feature and flow layers are shared across the coarse scales, where large motion looks like small motion at a finer
one. Layer names follow the PyTorch conversion of the published weights; the width is inferred from their shapes.
`SmallFilm` is our variant that a CPU can train, and the one with bundled weights.
"""

import re
from itertools import accumulate, pairwise, product

import torch
from kornia.geometry import normalize_pixel_coordinates
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import (
    CONTRAST,
    average_pyramid,
    channels_last,
    local_mean,
    padded_conv,
    resize_bilinear,
    zeroed,
)
from stabilize.nets.sampling import pixel_grid, resized_flow, warped
from stabilize.nets.weights.state_dict import State, load_weights

PUBLISHED_WIDTH = 64
SLOPE = 0.2
MULTIPLE = 64  # both frame dimensions must be multiples of this
FLOW_WIDTH_MIN = 16  # channels
FIRST_STEP = 0.5  # initial flow in px per unit of feature difference
SMALL_SCALES = 5  # 1/2 to 1/32
FUSED_CHANNELS = [4, 1, 3]  # corrections of both flows, the logit of the blending weight, and a residual
CHANGE_MAX_PX = 1.0  # of the flow at each scale: the reach of the cost volume
MATCHED_CHANNELS = 12  # of the features that a cost volume compares
# dajes/frame-interpolation-pytorch calls a layer's convolution "0"; some copies of it give linear ones no name.
DAJES_KEY = re.compile(r"(\.convs\.\d\.\d|\._convs\.\d)(?:\.0)?\.(weight|bias)$")


class Film(nn.Module):
    """Two frames (b, 2, 3, h, w) from 0 to 1 -> the frame (b, 3, h, w) half-way."""

    def __init__(self, width: int, shuffle: bool) -> None:
        """`width` is the number of full-size channels. A network narrower than published has 5 scales, not 7."""
        super().__init__()
        widths = [width << i for i in range(4 if width >= PUBLISHED_WIDTH else 3)]
        self.scales = 2 * len(widths) - 1
        self.extract = nn.ModuleDict({"extract_sublevels": _Features(widths)})
        self.predict_flow = _Flow(widths)
        self.fuse = _Fusion(widths, shuffle, 3)
        self.fuse.begin_with_mean(width)

    def forward(self, frames: Tensor) -> Tensor:
        pictures = average_pyramid(channels_last(torch.cat(frames.unbind(1))), self.scales)
        features = self.extract["extract_sublevels"](pictures)
        return self.fuse(pictures, features, self.predict_flow(features))


class SmallFilm(nn.Module):
    """FILM at half size, with the same input and output. Two changes let it learn large motion in minutes.

    The flow layers see a cost volume instead of having to learn to compare features. The fusion does not synthesise the
    frame, but predicts how to warp and blend the full-size frames, and a residual, as in RIFE.
    """

    def __init__(self, width: int, shuffle: bool) -> None:
        """`width` is the number of half-size channels."""
        super().__init__()
        self.extract = _Features([width, 2 * width])
        self.predict_flow = _MatchingFlow(width)
        self.fuse = _Fusion([width, 2 * width], shuffle, sum(FUSED_CHANNELS))

    def forward(self, frames: Tensor) -> Tensor:
        both = torch.cat(frames.unbind(1))
        pictures = average_pyramid(channels_last(functional.avg_pool2d(both, 2)), SMALL_SCALES)
        features = self.extract(pictures)
        flows = self.predict_flow(features)
        changes, logit, residual = self.fuse(pictures, features, flows).float().split(FUSED_CHANNELS, dim=1)
        half = resized_flow(_swapped(flows[0]) / 2 + torch.cat(changes.chunk(2, dim=1)), 2)
        first, second = _warp_bicubic(both, half).chunk(2)
        weight, residual = (resize_bilinear(x, 2) for x in (logit, residual))
        return first + weight.sigmoid() * (second - first) + residual / (4 * CONTRAST)


def _warp_bicubic(pictures: Tensor, flow: Tensor) -> Tensor:
    """Backward-warp images. Bilinear sampling would make interpolated frames softer than the others, which flickers."""
    grid = normalize_pixel_coordinates((pixel_grid(flow) + flow).permute(0, 2, 3, 1), *pictures.shape[-2:])
    return functional.grid_sample(pictures, grid.clamp(-1, 1), "bicubic", "border", align_corners=True)


class _Layer(nn.Module):
    """A size-preserving convolution; a 2 x 2 kernel is padded on the right and bottom."""

    def __init__(self, inputs: int, outputs: int, kernel: int = 3, *, linear: bool = False) -> None:
        super().__init__()
        self.conv = padded_conv(inputs, outputs, kernel)
        self.even, self.linear = kernel == 2, linear
        nn.init.kaiming_normal_(zeroed(self.conv).get_parameter("weight"), SLOPE)

    def forward(self, x: Tensor) -> Tensor:
        x = self.conv(functional.pad(x, (0, 1, 0, 1)) if self.even else x)
        return x if self.linear else functional.leaky_relu(x, SLOPE)


class _Features(nn.Module):
    """Cascaded features: each scale stacks the shared encoder's outputs from that image scale and finer ones."""

    def __init__(self, widths: list[int]) -> None:
        super().__init__()
        self.convs = nn.ModuleList(nn.Sequential(_Layer(a, b), _Layer(b, b)) for a, b in pairwise((3, *widths)))
        edges = self.get_parameter("convs.0.0.conv.weight").data  # new filters see edges, not brightness
        edges.sub_(edges.mean(dim=(2, 3), keepdim=True)).mul_(CONTRAST / 2)
        if widths[0] < PUBLISHED_WIDTH:  # small patches are mostly border at coarse scales, where zeros make an edge
            vars(self.get_submodule("convs.0.0.conv"))["padding_mode"] = "replicate"

    def forward(self, pictures: list[Tensor]) -> list[Tensor]:
        found: list[Tensor] = []
        scales = []
        for picture in pictures:
            inputs = [picture, *(functional.avg_pool2d(x, 2) for x in found[: len(self.convs) - 1])]
            found = [layers(x) for layers, x in zip(self.convs, inputs, strict=False)]
            scales.append(torch.cat(found, dim=1))
        return scales


class _FlowChange(nn.Module):
    def __init__(self, features: int, width: int) -> None:
        super().__init__()
        wide = (_Layer(inputs, width) for inputs in (2 * features, width, width))
        last = zeroed(_Layer(width // 2, 2, 1, linear=True))
        self._convs = nn.Sequential(*wide, _Layer(width, width // 2, 1), last)
        self._begin_by_matching(features)

    def _begin_by_matching(self, features: int) -> None:
        """Initialise the layers to move towards the neighbouring pixel with the smaller feature difference.

        From random weights alone, the network needs thousands of steps to learn to compare the frames.
        """
        compare, oppose, smooth, hand_on, last = (layer.get_parameter("conv.weight").data for layer in self._convs)
        compare[:FLOW_WIDTH_MIN], oppose[:4], smooth[:4], hand_on[:4] = 0, 0, 0, 0
        for way, (x, y) in enumerate(((1, 0), (-1, 0), (0, 1), (0, -1))):
            for channel, (feature, sign) in enumerate(product((0, 1), (1, -1)), 4 * way):
                compare[channel, feature, 1, 1], compare[channel, features + feature, 1 + y, 1 + x] = sign, -sign
                oppose[way, channel], oppose[way ^ 1, channel] = -1 / 9, 1 / 9
            smooth[way, way], hand_on[way, way] = 1 / 9, 1
            last[0, way], last[1, way] = FIRST_STEP * x, FIRST_STEP * y

    def forward(self, own: Tensor, other: Tensor) -> Tensor:
        return self._convs(torch.cat([own, other], dim=1))


class _Flow(nn.Module):
    """Predicts bidirectional flow (2 b, 2, h, w), in px, at all scales. The finest scales have their own layers."""

    def __init__(self, widths: list[int]) -> None:
        super().__init__()
        sizes = zip(accumulate(widths), widths, strict=True)
        *fine, self._predictor = (_FlowChange(features, max(width // 2, FLOW_WIDTH_MIN)) for features, width in sizes)
        self._predictors = nn.ModuleList(fine[::-1])

    def forward(self, features: list[Tensor]) -> list[Tensor]:
        changes = [self._predictor] * (len(features) - len(self._predictors) - 1) + list(self._predictors)
        flows = [self._predictor(features[-1], _swapped(features[-1])).float()]
        for change, own in zip(changes, features[-2::-1], strict=True):
            flow = resized_flow(flows[-1], 2)
            flows.append(flow + change(own, warped(_swapped(own), flow, "border")))
        return flows[::-1]


class _MatchingChange(nn.Module):
    """Refines a flow from the costs of matching each pixel with the 3 x 3 pixels around its present target."""

    def __init__(self, features: int, width: int) -> None:
        super().__init__()
        self.project = _Layer(features, MATCHED_CHANNELS, 1, linear=True)
        given = MATCHED_CHANNELS + 9 + 1 + 2  # features, costs, their level, and the flow's roughness
        hidden = (_Layer(inputs, width) for inputs in (given, width, width))
        self.convs = nn.Sequential(*hidden, zeroed(_Layer(width, 2, linear=True)))

    def forward(self, features: Tensor, flow: Tensor) -> Tensor:
        own = self.project(features).float().contiguous()
        other = functional.pad(warped(_swapped(own), flow, "border"), (1, 1, 1, 1), "replicate")
        windows = slice(0, -2), slice(1, -1), slice(2, None)
        costs = [(own - other[..., y, x]).abs().mean(dim=1) for y, x in product(windows, repeat=2)]
        logs = (torch.stack(costs, dim=1) + 0.01).log()
        level = logs.mean(dim=1, keepdim=True)  # removing it makes the costs independent of the contrast
        roughness = flow - local_mean(flow)
        x = torch.cat([own, 2 * (logs - level), level / 2 + 1, 2 * roughness], dim=1)
        change = self.convs(channels_last(x))
        # Training patches rarely move by a whole pixel of the coarsest scale. The layers overshoot on frames that do.
        return flow + (change if self.training else change.clamp(-CHANGE_MAX_PX, CHANGE_MAX_PX))


class _MatchingFlow(nn.Module):
    """Like `_Flow`, with cost volumes. All scales but the finest share their layers."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.fine, self.shared = _MatchingChange(width, width), _MatchingChange(3 * width, 2 * width)

    def forward(self, features: list[Tensor]) -> list[Tensor]:
        flows = [self.shared(features[-1], torch.zeros_like(features[-1][:, :2]).float())]
        for own in features[-2:0:-1]:
            flows.append(self.shared(own, resized_flow(flows[-1], 2)))
        return [self.fine(features[0], resized_flow(flows[-1], 2)), *flows[::-1]]


class _Fusion(nn.Module):
    """The decoder of a U-Net, over both aligned frames, their features and their flow."""

    def __init__(self, widths: list[int], shuffle: bool, outputs: int) -> None:
        super().__init__()
        self.shuffle = shuffle
        aligned = [2 * (3 + features + 2) for features in accumulate(widths)]
        self.convs = nn.ModuleList()
        for coarser, width, skip_width in reversed(list(zip((*widths[1:], aligned[-1]), widths, aligned, strict=True))):
            up = _Layer(coarser, 4 * width if shuffle else width, 2, linear=True)
            self.convs.append(nn.Sequential(up, _Layer(skip_width + width, width), _Layer(width, width)))
        self.output_conv = zeroed(nn.Conv2d(widths[0], outputs, 1))

    def begin_with_mean(self, width: int) -> None:
        """Initialise three channels to pass on the mean of the aligned frames, so flow trains from the start."""
        first, second = (self.convs[-1].get_parameter(f"{i}.conv.weight").data for i in (1, 2))
        first[:3], second[:3] = 0, 0
        for colour in range(3):
            first[colour, [colour, 3 + width + colour], 1, 1] = 0.5
            second[colour, colour, 1, 1] = 1
            self.output_conv.get_parameter("weight").data[colour, colour] = 1

    def forward(self, pictures: list[Tensor], features: list[Tensor], flows: list[Tensor]) -> Tensor:
        aligned = []
        for scale in range(len(self.convs) + 1):
            half = _swapped(flows[scale]) / 2  # a frame is read along the flow that leads to it
            seen = warped(torch.cat([pictures[scale], features[scale]], dim=1), half, "border")
            aligned.append(torch.cat([*seen.chunk(2), *half.chunk(2)], dim=1))
        x = channels_last(aligned.pop())
        for level in self.convs:
            up, first, second = level.children()
            x = functional.pixel_shuffle(up(x), 2) if self.shuffle else up(functional.interpolate(x, scale_factor=2))
            x = second(first(channels_last(torch.cat([aligned.pop(), x], dim=1))))
        return self.output_conv(x)


def _swapped(both: Tensor) -> Tensor:
    """Swap the first and second frames in a batch (2 b, ...)."""
    return torch.cat(both.chunk(2)[::-1])


def is_small(state: State) -> bool:
    """Return whether weights are for `SmallFilm`, in any colour space, rather than for the published layout."""
    return any(key.endswith("extract.convs.0.0.conv.bias") for key in state)


def film(state: State) -> nn.Module:
    """Build the network from a conversion of the published weights, or from `stabilize train interpolation`'s."""
    state = {DAJES_KEY.sub(r"\1.conv.\2", key): tensor for key, tensor in state.items()}
    small = is_small(state)
    names = f"extract{'' if small else '.extract_sublevels'}.convs.0.0", "fuse.convs.0.0", "fuse.convs.0.1"
    width, enlarged, fused = (len(state.get(f"{name}.conv.bias", ())) for name in names)
    return load_weights((SmallFilm if small else Film)(width or PUBLISHED_WIDTH, enlarged > fused), state)
