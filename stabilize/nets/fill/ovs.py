"""OVS, Out-of-boundary View Synthesis (Xu et al., ICCV 2021): warp neighbours by flow extended beyond the frame's edge.

As in the paper, after a coarse alignment (here by the path) a network predicts affinities from colours, edges, masks
and flow, and they propagate the flow. Unlike in the paper, it also predicts how the neighbours are blended. The layers
are our own. `TwoBandOvs` is what `stabilize train fill` trains; `Ovs` runs the weights of earlier versions.

It samples bicubically and blends low and high frequencies separately, because averaging misaligned frames loses detail.
It chooses among a few corrections of the flow, which a short training can learn.
"""

from itertools import combinations, product
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.core import Float32
from stabilize.nets.blocks import CONTRAST, InYuv, UNet, channels_last, detail, local_mean, resize_bilinear
from stabilize.nets.devices import device_lock
from stabilize.nets.fill.neighbours import CHANNELS, FLOW_UNIT_PX, WHOLE, blend_neighbours, prior_log_weight
from stabilize.nets.sampling import warped
from stabilize.nets.weights.state_dict import State, load_weights

REDUCTION = 4  # downsampling factor at which flow is propagated
STRIDES = (4, 4, 2, 2, 1, 1)  # dilation of each propagation step, in cells
AROUND = 9  # cells in a neighbourhood, including its centre
MULTIPLE = 16  # both frame dimensions must be multiples of this
EARLIER_WIDTH = 16  # default of `Ovs`
FEATURES = 32  # input channels of the U-Net of `TwoBandOvs`
OUTPUTS = [AROUND, 2, 1, 1, 3, 2, 3]  # its output channels; see `_predict`
DETAIL_SHARPNESS = 3.0  # factor on the log weights of the high band: a mean of misaligned detail cancels out
GAIN_MAX = 0.2  # largest relative change of a neighbour's exposure
LOG_WEIGHT_HIDDEN = -1e3  # of a neighbour where it shows nothing
PYRAMID_LEVELS = 4  # of the flow extrapolation, which then reaches about 64 px
COARSE_WEIGHT = 0.1  # of the next coarser level, against the confidence of a level's own flow
RIDGE = 1.0  # a weighted variance of steps; with less, neighbours at nearly one time would determine a slope
FLAT = 1e-4  # squared gradient below which a cell counts as having no texture


class Blend(NamedTuple):
    """A filled frame, and where its detail comes from."""

    picture: Tensor
    """(b, 3, h, w)."""
    flow: Tensor
    """(b, n, 2, h, w) from the frame to each neighbour, in px."""
    detail_weights: Tensor
    """(b, n, 1, h, w) weight of each neighbour in the high band; 0 inside the frame."""


class TwoBandOvs(nn.Module):
    """Maps a frame and its neighbours (b, n, 8, h, w; see `neighbours`) to the filled frame (b, 3, h, w).

    It expects chained flow (`rendering.fill.residual_flow`). Low frequencies are a mean of many neighbours with
    matched exposure, and high frequencies come from few (two-band blending, Brown and Lowe 2003). The network only
    moves and weights real pixels, so it cannot invent detail.
    """

    def __init__(self, width: int, shuffle: bool) -> None:
        super().__init__()
        self.fields = UNet(FEATURES, sum(OUTPUTS), width, shuffle)

    def forward(self, layers: Tensor) -> Tensor:
        return self.blend(layers).picture

    def blend(self, layers: Tensor) -> Blend:
        """Fill the frame, and also return what is needed to sample its detail at a higher resolution."""
        count, own, others = layers.shape[1] - 1, layers[:, :1], layers[:, 1:].flatten(0, 1)
        flow, trust, gain = self._predict(layers)
        moved = warped(others[:, :4], flow, "border", "bicubic")  # Bilinear would lose a fifth of the gradient energy.
        pictures, seen = moved.unflatten(0, (-1, count)).split([3, 1], dim=2)
        shown = (seen > WHOLE) & (own[:, :, 3:4] == 0)
        low, high = _weights(trust.unflatten(0, (-1, count)), shown).split(1, dim=2)
        smooth = (low * (pictures * gain.unflatten(0, (-1, count)) - own[:, :, :3])).sum(dim=1)
        sharp = (high * (pictures - own[:, :, :3])).sum(dim=1)
        picture = own[:, 0, :3] + sharp + _low_pass(smooth - sharp) * (1 - own[:, 0, 3:4])
        return Blend(picture, flow.unflatten(0, (-1, count)), high)

    def _predict(self, layers: Tensor) -> list[Tensor]:
        """Return the flow (b n, 2, h, w), the log weights of both bands (b n, 2, h, w) and the gain (b n, 3, h, w)."""
        cells = _cells(layers.flatten(0, 1)).unflatten(0, layers.shape[:2])
        inside, (seen, flow, known, step) = cells[:, :1, 3:4], cells[:, 1:, 3:].split(CHANNELS[1:], dim=2)
        measured = known * inside
        residual = flow - _extrapolate(flow, measured)
        features = [_consensus_features(layers, cells), *_flow_features(flow, residual, seen, step)]
        stacked = channels_last(torch.cat(features, dim=2).flatten(0, 1))
        found = self.fields(stacked).float().contiguous().unflatten(0, (-1, flow.shape[1]))
        affinity, change, source, precision, gates, trust, gain = found.split(OUTPUTS, dim=2)

        # The network says which flow inside the frame continues beyond it (`source`), which neighbours to believe
        # (`precision`), and how far to apply three candidate corrections. That trains much faster than free flow.
        residual = flow - _extrapolate(flow, measured * torch.sigmoid(2 * source + 2))
        shared = [_shared_error(one, seen * precision.clamp(max=8).exp(), step) for one in (residual, flow)]
        corrections = zip(torch.tanh(gates).split(1, dim=2), [*shared, residual], strict=True)
        change = change / 4 - sum(gate * error for gate, error in corrections)
        start, affinity = torch.cat([change, trust], dim=2).flatten(0, 1), affinity.flatten(0, 1).softmax(dim=1)
        change, spread = propagate(start, affinity, (1 + known.flatten(0, 1)) / 3).split(2, dim=1)

        low, high = (spread + trust.flatten(0, 1)).split(1, dim=1)
        low = low + prior_log_weight(log_distance(step.flatten(0, 1)))
        trust = torch.cat([low, DETAIL_SHARPNESS * low + high], dim=1)
        fields = flow.flatten(0, 1) + change, trust, 1 + GAIN_MAX * torch.tanh(gain.flatten(0, 1) / 8)
        return [resize_bilinear(field, REDUCTION) for field in fields]


def is_two_band(network: nn.Module) -> bool:
    """Return whether a network is a `TwoBandOvs`, in RGB or in YUV, and so needs chained flow."""
    return any(isinstance(part, TwoBandOvs) for part in network.modules())


def blend_layers(network: nn.Module, layers: Float32) -> list[Float32]:
    """Run a two-band network on layers (n, h, w, 8) of any size. Returns the parts of its `Blend`, channels last."""
    (height, width), device = layers.shape[1:3], next(network.parameters()).device
    core = next(part for part in network.modules() if isinstance(part, TwoBandOvs))
    with device_lock(device), torch.inference_mode():
        given = torch.from_numpy(layers).to(device).permute(0, 3, 1, 2)
        given = functional.pad(given, (0, -width % MULTIPLE, 0, -height % MULTIPLE), "replicate").contiguous()[None]
        picture, flow, weights = core.blend(network.to_yuv(given) if isinstance(network, InYuv) else given)
        picture = network.to_rgb(picture) if isinstance(network, InYuv) else picture
        parts = picture.clamp(0, 1), flow, weights
        return [part[0, ..., :height, :width].movedim(-3, -1).cpu().numpy() for part in parts]


def log_distance(step: Tensor) -> Tensor:
    """Return the logarithm of the distance of a signed step in frames."""
    return step.abs().clamp(min=1).log()


def _extrapolate(values: Tensor, weight: Tensor) -> Tensor:
    """Spread values (b, n, c, h, w) by push-pull from where their weight (b, n, 1, h, w) is high."""
    levels = [torch.cat([values * weight, weight], dim=2).flatten(0, 1)]
    for _ in range(PYRAMID_LEVELS):
        levels.append(2 * functional.avg_pool2d(levels[-1], 3, stride=2, padding=1))
    spread = torch.zeros_like(levels[-1][:, :-1])
    for level in reversed(levels):
        coarse = functional.interpolate(spread, level.shape[2:], mode="bilinear")
        sums, total = level[:, :-1], level[:, -1:]
        spread = (sums + COARSE_WEIGHT * coarse) / (total + COARSE_WEIGHT)
    return spread.unflatten(0, values.shape[:2])


def _shared_error(flow: Tensor, weight: Tensor, step: Tensor) -> Tensor:
    """Estimate the error (b, 1, 2, h, w) that the chained flows (b, n, 2, h, w) of all neighbours have in common.

    Beyond the frame, they all inherit the error of the first neighbour. True motion is about proportional to the time
    `step`, so the error is the intercept of a weighted line fit. A ridge term keeps the slope small.
    """
    weight = weight / (1 + step.abs())
    total = weight.sum(dim=1, keepdim=True) + 1e-2
    mean_step, mean_flow = ((weight * one).sum(dim=1, keepdim=True) / total for one in (step, flow))
    centred = step - mean_step
    variance = (weight * centred.square()).sum(dim=1, keepdim=True) + RIDGE
    return mean_flow - mean_step * (weight * centred * flow).sum(dim=1, keepdim=True) / variance


def _flow_features(flow: Tensor, residual: Tensor, seen: Tensor, step: Tensor) -> list[Tensor]:
    """Describe the flow of each neighbour and its possible errors by their lengths and by how they agree."""
    errors = [_shared_error(one, seen, step).expand_as(flow) for one in (residual, flow)]
    vectors = [flow, residual, *errors]
    lengths = [(one.square().sum(dim=2, keepdim=True) + 1e-2).sqrt() for one in vectors]
    units = [one / length for one, length in zip(vectors, lengths, strict=True)]
    agreement = [(a * b).sum(dim=2, keepdim=True) for a, b in combinations(units, 2)]
    return [(flow / FLOW_UNIT_PX).tanh(), *(length.log() / 2 for length in lengths), *agreement]


def _weights(trust: Tensor, shown: Tensor) -> Tensor:
    """Normalise log weights (b, n, c, h, w) over the neighbours and the smooth extrapolation, whose log weight is 0."""
    trust = torch.where(shown, trust, LOG_WEIGHT_HIDDEN)
    return torch.cat([trust, torch.zeros_like(trust[:, :1])], dim=1).softmax(dim=1)[:, :-1]


def _low_pass(pictures: Tensor) -> Tensor:
    """Blur by two 5 x 5 box filters, which approximate a Gaussian with a sigma of 2 px."""
    return local_mean(local_mean(pictures, 5), 5)


def _cells(values: Tensor) -> Tensor:
    return functional.avg_pool2d(values, REDUCTION)


def _consensus_features(layers: Tensor, cells: Tensor) -> Tensor:
    """Describe each neighbour (b, n, 20, h / 4, w / 4) relative to the frame and, beyond it, to the others."""
    count, own, others = layers.shape[1] - 1, layers[:, :1], layers[:, 1:].flatten(0, 1)
    pictures, seen = warped(others[:, :4], others[:, 4:6], "border").unflatten(0, (-1, count)).split([3, 1], dim=2)
    seen, inside = (seen > WHOLE).float(), own[:, :, 3:4]
    weights = seen * (1 - inside) * prior_log_weight(log_distance(layers[:, 1:, 7:, :1, :1])).exp()
    total = 1 + weights.sum(dim=1, keepdim=True)
    consensus = (own[:, :, :3] + (weights * pictures).sum(dim=1, keepdim=True)) / total
    gray, reference = pictures.mean(dim=2, keepdim=True), consensus.mean(dim=2, keepdim=True)
    off, (across, down) = (gray - reference) * seen, _gradients(reference)
    texture = torch.add(*(one.square() for one in _gradients(gray)))

    def each(values: Tensor) -> Tensor:
        """Average (b, n or 1, c, h, w) over cells, giving (b, n, c, h / 4, w / 4)."""
        small = _cells(values.flatten(0, 1)).unflatten(0, values.shape[:2])
        return small.expand(-1, count, -1, -1, -1)

    colour, agreed, energy = each(pictures), each(consensus), each(across.square() + down.square()) + FLAT
    disagreement = each((weights * off.abs()).sum(dim=1, keepdim=True) / total)
    differences = [colour - agreed, colour - cells[:, :1, :3], each(off.abs()), disagreement]
    return torch.cat(
        [
            torch.tanh(CONTRAST * torch.cat(differences, dim=2)) * 2,
            torch.tanh(torch.cat([each(off * across), each(off * down)], dim=2) / energy),  # a Lucas-Kanade step
            ((each(texture) + FLAT) / energy).log(),  # above 0 where this neighbour is sharper than the consensus
            (energy / FLAT).log() / 2,
            2 * colour.mean(dim=2, keepdim=True) - 1,
            each(inside),
            each(seen),
            each(weights / total),
            each(seen.sum(dim=1, keepdim=True)).log1p(),
            cells[:, 1:, 6:7],
            log_distance(cells[:, 1:, 7:]) - 1,
            each(inside * off.abs()) * CONTRAST,
        ],
        dim=2,
    )


def _gradients(gray: Tensor) -> tuple[Tensor, Tensor]:
    """Return the central differences of (..., h, w) along x and y; 0 at the border."""
    across, down = gray[..., 2:] - gray[..., :-2], gray[..., 2:, :] - gray[..., :-2, :]
    return functional.pad(across / 2, (1, 1)), functional.pad(down / 2, (0, 0, 1, 1))


class Ovs(nn.Module):
    """The earlier network: direct flow to each neighbour, bilinear sampling and one band. Its fill is softer."""

    def __init__(self, width: int, shuffle: bool) -> None:
        super().__init__()
        self.affinity = UNet(17, AROUND + 4, width, shuffle)

    def forward(self, layers: Tensor) -> Tensor:
        count = layers.shape[1] - 1
        others = layers[:, 1:].flatten(0, 1)
        _, _, flow, known, away = _cells(others).split(CHANNELS, dim=1)
        found = self.affinity(_affinity_features(layers[:, 0].repeat_interleave(count, dim=0), others)).float()
        affinity, change, kept, trust = found.split([AROUND, 2, 1, 1], dim=1)
        start = torch.cat([2 * torch.sigmoid(kept) * flow + change, trust], dim=1)
        spread = propagate(start, affinity.softmax(dim=1), known)
        spread = torch.cat([spread[:, :2], spread[:, 2:] + trust + prior_log_weight(away)], dim=1)
        flow, trust = resize_bilinear(spread, REDUCTION).split([2, 1], dim=1)
        moved = torch.cat([warped(others[:, :4], flow, "border"), trust], dim=1)
        return blend_neighbours(layers[:, 0], *moved.unflatten(0, (-1, count)).split([3, 1, 1], dim=2))


def _affinity_features(own: Tensor, other: Tensor) -> Tensor:
    """Build the input (b, 17, h / 4, w / 4) of the affinity network from a frame and a neighbour (b, 8, h, w)."""
    picture, seen, flow, known, away = other.split(CHANNELS, dim=1)
    off = CONTRAST * (warped(picture, flow, "border") - own[:, :3])
    edges = detail(torch.stack([picture.mean(dim=1), own[:, :3].mean(dim=1)], dim=1)).abs()
    misfit = 2 * off.abs().mean(dim=1, keepdim=True) * own[:, 3:4]
    stacked = [2 * picture - 1, off, edges, misfit, own[:, 3:4], seen, known, away - 1, flow / FLOW_UNIT_PX]
    small = torch.cat([_cells(part) for part in stacked], dim=1)
    return torch.cat([small[:, :-2], small[:, -2:].tanh(), small[:, -2:].abs().log1p()], dim=1)


def propagate(values: Tensor, affinity: Tensor, known: Tensor) -> Tensor:
    """Propagate values (b, c, h, w) by repeatedly taking the weighted mean of each cell's neighbourhood.

    `affinity` (b, 9, h, w) holds the weights in row-major order. `known` (b, 1, h, w) holds cells at their values.
    """
    height, width = values.shape[2:]
    spread, shares = values, (affinity * (1 - known)).split(1, dim=1)
    for stride in STRIDES:
        around, spread = functional.pad(spread, (stride,) * 4, mode="replicate"), known * values
        for share, (y, x) in zip(shares, product((0, stride, 2 * stride), repeat=2), strict=True):
            spread = spread + share * around[..., y : y + height, x : x + width]
    return spread


def is_earlier(state: State) -> bool:
    """Return whether weights, in RGB or in YUV, are those of `Ovs`."""
    return any(name.endswith("affinity.first.0.bias") for name in state)


def ovs(state: State) -> Ovs | TwoBandOvs:
    """Build the network from weights saved by `stabilize train fill`, of this or an earlier version."""
    build, unet = (Ovs, "affinity") if is_earlier(state) else (TwoBandOvs, "fields")
    width = len(state.get(f"{unet}.first.0.bias", ())) or EARLIER_WIDTH
    return load_weights(build(width, f"{unet}.up.0.0.bias" in state), state)
