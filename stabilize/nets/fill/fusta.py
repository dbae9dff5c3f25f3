"""FuSta, Hybrid Neural Fusion (Liu et al., ICCV 2021): full-frame output by warping and fusing many frames' features.

The authors' last step, which composites the result with the key frame, is left to the caller.
"""

from collections.abc import Callable
from itertools import pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import channels_last, padded_conv, zeroed
from stabilize.nets.fill.neighbours import blend_neighbours, prior_log_weight, warp_layers
from stabilize.nets.sampling import pixel_grid, read, splatted, warped
from stabilize.nets.weights.state_dict import State, load_weights

FEATURES = (3, 8, 8, 8, 16, 16, 16, 16, 32)
FUSED = (16, 64, 64, 32, 32, 32, 32)  # hidden channels of the weighting and refinement networks
SCALED = {1: "down", 2: "down", 4: "up", 5: "up"}  # their layers that resample
WIDTH_MIN = 8  # fewer channels are no faster
AT_ONCE_PX = 128 * 128
MARGIN_PX = 256  # margin around the key frame in which other frames' features are kept, as published
MULTIPLE = 4  # both frame dimensions must be multiples of this


class Fusta(nn.Module):
    """Three networks: a feature encoder, per-pixel fusion weights, and a decoder for each frame."""

    def __init__(self, width: int = FEATURES[-1]) -> None:
        """`width` is the number of feature channels; all other layers scale with it from their published widths."""
        super().__init__()
        features, fused = ([max(n * width // FEATURES[-1], WIDTH_MIN) for n in part] for part in (FEATURES[1:], FUSED))
        self.spatialFeatureNetwork = _Layers((3, *features), gated=False)
        self.aggregationWeightingNetwork = _Layers((2 * width + 3, *fused, 1), gated=True)
        self.refinementNetwork = _Layers((2 * width + 1, *fused, 4), gated=True)

    def forward(
        self, frames: Tensor, to_key: Tensor, from_key: Tensor, back: Tensor, margin_px: int = MARGIN_PX
    ) -> Tensor:
        """Return the stabilised frame (1, 3, h', w') from n RGB frames (n, 3, h, w), from 0 to 1.

        The middle one is the key frame. `to_key` and `from_key` (n, 2, h, w) are the flows between each frame and it.
        `back` (1, 2, h', w') maps the output, which may have a symmetric margin, to the key frame. Flows are in px and
        all sides are multiples of 4. Content beyond `margin_px` around the key frame is ignored.
        """
        seen = warp_to_output(self._encoded(frames), to_key, back, margin_px)
        pictures, confidence = self._fused(seen[None], flow_error(to_key, from_key, back)[None], len(frames) // 2)
        return (confidence.softmax(dim=1) * pictures).sum(dim=1)

    def of_layers(self, layers: Tensor) -> Tensor:
        """Return the filled frame (b, 3, h, w) from aligned frames and their flow (b, n, 8, h, w; see `neighbours`)."""
        pictures, confidence = self._fused(self._aligned(layers), 1 - layers[:, :, 6:7], 0)
        return (confidence.softmax(dim=1) * pictures).sum(dim=1)

    def _encoded(self, frames: Tensor) -> Tensor:
        """Return (n, c + 3, h, w): the features of the frames, and the residual detail that they lose."""
        features = self.spatialFeatureNetwork(frames)
        alone = torch.cat([features, features, torch.ones_like(frames[:, :1])], dim=1)
        return torch.cat([features, frames - self.refinementNetwork(alone)[:, :3]], dim=1)

    def _aligned(self, layers: Tensor) -> Tensor:
        encoded = _apply_per_frame(self._encoded, layers[:, :, :3])
        return warp_layers(torch.cat([encoded, layers[:, :, 3:4]], dim=2), layers)

    def _fused(self, seen: Tensor, error: Tensor, key: int) -> tuple[Tensor, Tensor]:
        """Decode an image (b, n, 3, h, w) and a confidence per frame from aligned features, detail and mask."""
        features, detail, mask = seen[:, :, :-4], seen[:, :, -4:-1], seen[:, :, -1:]
        known = torch.cat([features, mask], dim=2)
        share = _apply_per_frame(self.aggregationWeightingNetwork, known, error, known[:, key, None].expand_as(known))
        pooled = (share.softmax(dim=1) * features).sum(dim=1, keepdim=True).expand_as(features)
        pictures, confidence = _apply_per_frame(self.refinementNetwork, features, pooled, mask).split([3, 1], dim=2)
        return pictures + detail * mask, confidence


class SmallFusta(Fusta):
    """A narrow FuSta that trains in minutes: it receives flow and starts from the mean of the aligned frames."""

    def __init__(self, width: int) -> None:
        super().__init__(width)
        for last in ("ch_a.5", "ch_b.0"):
            zeroed(self.refinementNetwork.get_submodule(f"layer{len(FUSED)}.{last}"))

    def forward(self, layers: Tensor) -> Tensor:  # type: ignore[override, unused-ignore]
        """Map a frame and its neighbours (b, n, 8, h, w; see `neighbours`) to the filled frame (b, 3, h, w)."""
        seen = self._aligned(layers)
        pictures, confidence = self._fused(seen, 1 - layers[:, :, 6:7], 0)
        trust = confidence - confidence[:, :1] + prior_log_weight(layers[:, :, 7:])
        return blend_neighbours(layers[:, 0], pictures[:, 1:], seen[:, 1:, -1:], trust[:, 1:])


def _apply_per_frame(network: Callable[[Tensor], Tensor], *parts: Tensor) -> Tensor:
    """Apply a network to each frame of the concatenated `parts` (b, n, c, h, w)."""
    return network(torch.cat(parts, dim=2).flatten(0, 1)).unflatten(0, parts[0].shape[:2])


def warp_to_output(values: Tensor, to_key: Tensor, back: Tensor, margin_px: int) -> Tensor:
    """Warp per-frame values (n, c, h, w) to the output, and append a validity mask: (n, c + 1, h', w')."""
    margin = (margin_px,) * 4
    around = functional.pad(values, margin, mode="replicate")
    inside = functional.pad(torch.ones_like(values[:, :1]), margin)
    over_key = splatted(torch.cat([around, inside], dim=1), functional.pad(to_key, margin, mode="replicate"))
    first = back.new_tensor(margin_between(over_key, back))[:, None, None]
    at = pixel_grid(back) + first + rescale_flow(back, over_key)
    return read(over_key, at.permute(0, 2, 3, 1).expand(len(values), -1, -1, -1))


def flow_error(to_key: Tensor, from_key: Tensor, back: Tensor) -> Tensor:
    """Return the squared forward-backward error (n, 1, h', w') at the output's pixels."""
    missed = from_key + warped(to_key, rescale_flow(from_key, to_key))
    error = missed.square().sum(dim=1, keepdim=True)
    x, y = margin_between(back, error)
    inner = back[..., y : y + error.shape[-2], x : x + error.shape[-1]]
    steady = warped(error, rescale_flow(inner, error).expand(len(error), -1, -1, -1))
    return functional.pad(steady, (x, x, y, y), mode="replicate")


def margin_between(large: Tensor, small: Tensor) -> tuple[int, int]:
    """Return the margin (x, y), in px, by which one image exceeds another on each side."""
    return (large.shape[-1] - small.shape[-1]) // 2, (large.shape[-2] - small.shape[-2]) // 2


def rescale_flow(flow: Tensor, picture: Tensor) -> Tensor:
    """Scale a flow by size / (size - 1), to reproduce the sampling of the authors' code."""
    size = flow.new_tensor([picture.shape[-1], picture.shape[-2]])
    return flow * (size / (size - 1))[:, None, None]


class _Layers(nn.Sequential):
    def __init__(self, widths: tuple[int, ...], gated: bool) -> None:
        super().__init__()
        for i, (inputs, outputs) in enumerate(pairwise(widths)):
            self.add_module(f"layer{i}", _Block(inputs, outputs, gated, SCALED.get(i) if gated else None))

    def forward(self, x: Tensor) -> Tensor:
        """Process large frames one at a time to save gigabytes. Training needs the whole batch for normalisation."""
        count = len(x) if self.training else max(AT_ONCE_PX // x[0, 0].numel(), 1)
        layers = super().forward
        return torch.cat([layers(channels_last(part)) for part in x.split(count)])


class _Block(nn.Module):
    """A residual block with optional resampling."""

    def __init__(self, inputs: int, outputs: int, gated: bool, scaled: str | None) -> None:
        super().__init__()
        convolution: Callable[..., nn.Module] = _GatedConvolution if gated else padded_conv
        size = () if scaled is None else (_SIZES[scaled],)
        first = nn.BatchNorm2d(inputs), nn.ReLU(), convolution(inputs, outputs, 3)
        second = nn.BatchNorm2d(outputs), nn.ReLU(), convolution(outputs, outputs, 3)
        self.ch_a = nn.Sequential(*first, *second, *size)
        changes = size or inputs != outputs
        self.ch_b = nn.Sequential(convolution(inputs, outputs, 1), *size) if changes else nn.Identity()

    def forward(self, x: Tensor) -> Tensor:
        return self.ch_a(x) + self.ch_b(x)


class _GatedConvolution(nn.Module):
    """One convolution multiplied by the sigmoid of another."""

    def __init__(self, inputs: int, outputs: int, kernel: int) -> None:
        super().__init__()
        self.conv2d, self.mask_conv2d = (padded_conv(inputs, outputs, kernel) for _ in range(2))

    def forward(self, x: Tensor) -> Tensor:
        return self.conv2d(x) * torch.sigmoid(self.mask_conv2d(x))


_SIZES: dict[str, nn.Module] = {
    "down": nn.AvgPool2d(3, stride=2, padding=1),
    "up": nn.Upsample(scale_factor=2, mode="bilinear", align_corners=False),
}


def fusta(state: State) -> Fusta:
    """Build the network from its published state dict."""
    return load_weights(Fusta(), state)


def small_fusta(state: State) -> SmallFusta:
    """Build the network from weights saved by `stabilize train fill`."""
    return load_weights(SmallFusta(len(state.get("spatialFeatureNetwork.layer7.ch_a.5.bias", ())) or WIDTH_MIN), state)
