"""GMFlow (Xu et al., CVPR 2022): optical flow by global feature matching.

It matches globally at 1/8 of the image size, and refines the flow locally at 1/4.
"""

from functools import partial

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import normalise_imagenet, padded_conv
from stabilize.nets.flow.encoder import Encoder
from stabilize.nets.sampling import cost_volume, enlarged, enlarged_by_weights, pixel_grid, warped
from stabilize.nets.weights.state_dict import State, load_weights

CHANNELS = 128
LAYERS = 6  # of the transformer
FINE_WINDOWS = 8  # attention windows per side at the finer scale
SEARCH_PX = 4  # matching radius at the finer scale
SPREAD_PX = 1  # propagation radius at the finer scale
FACTOR = 4  # upsampling from the finer scale to the image
OUTSIDE = -1e9  # matching logit outside the image
ROLLED = -100.0  # attention bias between pixels that only the cyclic shift made neighbours
PERIOD = 10000.0  # longest period of the positional encoding


class GmFlow(nn.Module):
    """Flow between two images whose sides are multiples of 64, so that the windows of both scales fit."""

    multiple = 64
    scaled = True

    def __init__(self) -> None:
        super().__init__()
        self.backbone = Backbone()
        self.transformer = Transformer()
        self.feature_flow_attn = Propagation()
        self.upsampler = nn.Sequential(padded_conv(2 + CHANNELS, 256), nn.ReLU(), nn.Conv2d(256, 9 * FACTOR**2, 1))

    def encode(self, picture: Tensor) -> tuple[Tensor, Tensor]:
        """Return features at 1/8 and 1/4 of the size of RGB images (b, 3, h, w), from 0 to 255."""
        return self.backbone.scales(normalise_imagenet(picture / 255))

    def flow(self, first: tuple[Tensor, Tensor], second: tuple[Tensor, Tensor]) -> Tensor:
        """Return the flow (b, 2, h, w), in px, from the first images to the second."""
        a, b = self.transformer(first[0], second[0], 2)
        flow = self.feature_flow_attn.anywhere(a, _match(a, b))
        flow = enlarged(flow, 2)
        a, b = self.transformer(first[1], warped(second[1], flow), FINE_WINDOWS)
        flow = self.feature_flow_attn.nearby(a, flow + _match_nearby(a, b))
        return enlarged_by_weights(flow, self.upsampler(torch.cat([flow, a], dim=1)), FACTOR)


def gmflow(state: State) -> GmFlow:
    """Build the network from its published state dict."""
    return load_weights(GmFlow(), state)


class Backbone(Encoder):
    """The encoder, whose last convolution gives both scales with the same weights."""

    def __init__(self) -> None:
        super().__init__((64, 96, CHANNELS), CHANNELS, nn.InstanceNorm2d, strides=(1, 2, 1), bias=False)
        self.trident_conv = padded_conv(CHANNELS, CHANNELS, bias=False)

    def scales(self, x: Tensor) -> tuple[Tensor, Tensor]:
        """(b, 3, h, w) -> features at an eighth and at a quarter of the size."""
        x, weight = self(x), self.trident_conv.weight
        return functional.conv2d(x, weight, stride=2, padding=1), functional.conv2d(x, weight, padding=1)


class Attention(nn.Module):
    """An attention layer, followed by a feed-forward network if `inner` is set."""

    def __init__(self, inner: bool) -> None:
        super().__init__()
        linear = partial(nn.Linear, CHANNELS, CHANNELS, bias=False)
        self.q_proj, self.k_proj, self.v_proj, self.merge = linear(), linear(), linear(), linear()
        self.norm1 = nn.LayerNorm(CHANNELS)
        self.mlp: nn.Module | None = None
        if inner:
            width = 2 * CHANNELS
            self.mlp = nn.Sequential(
                nn.Linear(width, 4 * width, bias=False), nn.GELU(), nn.Linear(4 * width, CHANNELS, bias=False)
            )
            self.norm2 = nn.LayerNorm(CHANNELS)

    def forward(self, own: Tensor, other: Tensor, apart: Tensor | None) -> Tensor:
        """Attend from the windows `own` (b, n, c) to `other`; `apart` (b, n, n) is an additive attention mask."""
        attended = functional.scaled_dot_product_attention(
            self.q_proj(own), self.k_proj(other), self.v_proj(other), attn_mask=apart
        )
        message = self.norm1(self.merge(attended))
        if self.mlp is not None:
            message = self.norm2(self.mlp(torch.cat([own, message], dim=-1)))
        return own + message


class Block(nn.Module):
    """Self-attention followed by cross-attention to the other image."""

    def __init__(self) -> None:
        super().__init__()
        self.self_attn, self.cross_attn_ffn = Attention(inner=False), Attention(inner=True)

    def forward(self, own: Tensor, other: Tensor, apart: Tensor | None) -> Tensor:
        """Take the same arguments as `Attention.forward`."""
        return self.cross_attn_ffn(self.self_attn(own, own, apart), other, apart)


class Transformer(nn.Module):
    """Feature enhancement by self- and cross-attention in shifted windows (Liu et al. 2021)."""

    def __init__(self) -> None:
        super().__init__()
        self.layers = nn.ModuleList(Block() for _ in range(LAYERS))

    def forward(self, first: Tensor, second: Tensor, splits: int) -> tuple[Tensor, Tensor]:
        """Enhance the features (b, c, h, w) of both images in `splits` x `splits` windows."""
        x = torch.cat([first, second]).permute(0, 2, 3, 1)
        count, height, width, _ = x.shape
        window = height // splits, width // splits
        x = x + _position(x, window).repeat(splits, splits, 1)
        half = window[0] // 2, window[1] // 2
        apart = _shift_mask(x, window, half).repeat(count, 1, 1)
        for i, layer in enumerate(self.layers):
            shift, mask = (half, apart) if i % 2 else ((0, 0), None)
            own = x.roll((-shift[0], -shift[1]), dims=(1, 2))
            seen = layer(_windows(own, window), _windows(own.roll(count // 2, dims=0), window), mask)
            x = _merge_windows(seen, x.shape, window).roll(shift, dims=(1, 2))
        a, b = x.permute(0, 3, 1, 2).chunk(2)
        return a, b


def _windows(x: Tensor, size: tuple[int, int]) -> Tensor:
    """(b, h, w, c) -> (b * windows, pixels, c)."""
    parts = x.unflatten(2, (-1, size[1])).unflatten(1, (-1, size[0]))  # b, rows, y, columns, x, c
    return parts.transpose(2, 3).flatten(0, 2).flatten(1, 2)


def _merge_windows(windows: Tensor, shape: torch.Size, size: tuple[int, int]) -> Tensor:
    """Merge windows back into images of `shape` (b, h, w, c)."""
    rows, columns = shape[1] // size[0], shape[2] // size[1]
    return windows.view(shape[0], rows, columns, *size, shape[3]).transpose(2, 3).reshape(shape)


def _shift_mask(x: Tensor, window: tuple[int, int], half: tuple[int, int]) -> Tensor:
    """Return the mask (windows, n, n) that separates wrapped pixels of (b, h, w, c) after a half-window shift."""
    parts = []
    for length, whole, shift in zip(x.shape[1:3], window, half, strict=True):
        place = torch.arange(length, device=x.device)
        parts.append((place >= length - whole).int() + (place >= length - shift).int())
    of = _windows((3 * parts[0][:, None] + parts[1])[None, ..., None], window)
    return ROLLED * (of != of.transpose(1, 2)).to(x.dtype)


def _position(x: Tensor, window: tuple[int, int]) -> Tensor:
    """Return the sinusoidal encoding (h, w, c) of the position in a window, y then x (Vaswani et al. 2017)."""
    quarter = CHANNELS // 4
    frequency = PERIOD ** (-torch.arange(quarter, dtype=x.dtype, device=x.device) / quarter)
    waves = []
    for length in window:
        place = torch.arange(1, length + 1, dtype=x.dtype, device=x.device) * (2 * torch.pi / length)
        phase = place[:, None] * frequency
        waves.append(torch.stack([phase.sin(), phase.cos()], dim=-1).flatten(1))
    y, x_ = (wave.expand(*window, -1) for wave in (waves[0][:, None], waves[1][None]))
    return torch.cat([y, x_], dim=-1)


class Propagation(nn.Module):
    """Flow propagation by feature self-similarity, which supplies the flow of occluded pixels."""

    def __init__(self) -> None:
        super().__init__()
        self.q_proj, self.k_proj = nn.Linear(CHANNELS, CHANNELS), nn.Linear(CHANNELS, CHANNELS)

    def anywhere(self, features: Tensor, flow: Tensor) -> Tensor:
        """Propagate flow (b, 2, h, w) across the whole image."""
        query = self.q_proj(_to_tokens(features))
        key = self.k_proj(query)  # as published: the network was trained so
        return _to_image(functional.scaled_dot_product_attention(query, key, _to_tokens(flow)), flow)

    def nearby(self, features: Tensor, flow: Tensor) -> Tensor:
        """Propagate flow (b, 2, h, w) within each pixel's neighbourhood."""
        query, key = (_to_image(project(_to_tokens(features)), features) for project in (self.q_proj, self.k_proj))
        share = (cost_volume(query, key, SPREAD_PX) * CHANNELS**0.5).softmax(dim=1)
        around = functional.unfold(flow, 2 * SPREAD_PX + 1, padding=SPREAD_PX).view(len(flow), 2, -1, *flow.shape[2:])
        return (share[:, None] * around).sum(dim=2)


def _to_tokens(x: Tensor) -> Tensor:
    """(b, c, h, w) -> (b, h * w, c)."""
    return x.flatten(2).transpose(1, 2)


def _to_image(x: Tensor, like: Tensor) -> Tensor:
    """(b, h * w, c) -> (b, c, h, w), with the size of `like`."""
    return x.transpose(1, 2).unflatten(2, like.shape[2:])


def _match(first: Tensor, second: Tensor) -> Tensor:
    """Return the flow (b, 2, h, w) to the softmax-weighted mean position of the matches in the whole second image."""
    home = pixel_grid(first)
    places = _to_tokens(home).expand(len(first), -1, -1)
    matched = functional.scaled_dot_product_attention(_to_tokens(first), _to_tokens(second), places)
    return _to_image(matched, first) - home


def _match_nearby(first: Tensor, second: Tensor) -> Tensor:
    """Return the flow (b, 2, h, w) as the softmax-weighted mean offset within `SEARCH_PX`."""
    alike = cost_volume(first, second, SEARCH_PX) * CHANNELS**0.5
    inside = cost_volume(torch.ones_like(first[:1, :1]), torch.ones_like(first[:1, :1]), SEARCH_PX) > 0
    share = alike.masked_fill(~inside, OUTSIDE).softmax(dim=1)
    side = torch.arange(-SEARCH_PX, SEARCH_PX + 1, dtype=first.dtype, device=first.device)
    offsets = torch.cartesian_prod(side, side).flip(1)  # x, y in row-major order
    return torch.einsum("bnhw,nc->bchw", share, offsets)
