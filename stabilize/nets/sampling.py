"""Pictures read between their pixels, and windows of one picture compared with another: what all flow networks do."""

from __future__ import annotations

from itertools import product
from typing import Literal

import torch
from torch import Tensor
from torch.nn import functional

NOTHING = 1e-7  # added to the weight of what arrives at a pixel
Outside = Literal["zeros", "border"]  # what a picture is beyond its edge: 0, or the nearest pixel


def pixel_grid(like: Tensor) -> Tensor:
    """(1, 2, h, w) x and y of each pixel of a picture (..., h, w)."""
    height, width = like.shape[-2:]
    y, x = torch.meshgrid(*(torch.arange(n, device=like.device) for n in (height, width)), indexing="ij")
    return torch.stack([x, y])[None].to(like.dtype)


def read(picture: Tensor, at: Tensor, outside: Outside = "zeros") -> Tensor:
    """Bilinear values (b, c, k, m) of pictures (b, c, h, w) at pixels (b, k, m, 2)."""
    height, width = picture.shape[-2:]
    last = at.new_tensor([max(width - 1, 1), max(height - 1, 1)])
    return functional.grid_sample(picture, 2 * at / last - 1, padding_mode=outside, align_corners=True)


def warped(picture: Tensor, flow: Tensor, outside: Outside = "zeros") -> Tensor:
    """What a picture (b, c, h, w) shows where the flow (b, 2, h, w), px, leads."""
    return read(picture, (pixel_grid(flow) + flow).permute(0, 2, 3, 1), outside)


def flow_between(there: Tensor, back: Tensor, time: float) -> tuple[Tensor, Tensor]:
    """Flow from a time between two pictures to the first and to the second, by that between them (b, 2, h, w).

    As if each pixel moved evenly, and its neighbours with it (Jiang et al., CVPR 2018, equation 4).
    """
    rest = 1 - time
    return time * time * back - rest * time * there, rest * rest * there - time * rest * back


def warped_narrowly(picture: Tensor, flow: Tensor) -> Tensor:
    """Like `warped`, as programs have it that take the distance of the outer pixels for the size of a picture."""
    size = flow.new_tensor([picture.shape[-1], picture.shape[-2]])
    return read(picture, ((pixel_grid(flow) + flow) * ((size - 1) / size)[:, None, None]).permute(0, 2, 3, 1))


def splatted(picture: Tensor, flow: Tensor) -> Tensor:
    """Pictures (b, c, h, w) moved along their flow (b, 2, h, w), px: the mean of what arrives at each pixel, or 0."""
    b, c, height, width = picture.shape
    at = pixel_grid(flow) + flow
    first = at.floor()
    values = torch.cat([picture, torch.ones_like(picture[:, :1])], dim=1).flatten(2)
    total = values.new_zeros(b, c + 1, height * width)
    for corner in product((0, 1), repeat=2):
        x, y = (first + first.new_tensor(corner)[:, None, None]).unbind(1)
        weight = (1 - (at[:, 0] - x).abs()) * (1 - (at[:, 1] - y).abs())
        weight = weight * ((x >= 0) & (x < width) & (y >= 0) & (y < height))
        index = y.clamp(0, height - 1) * width + x.clamp(0, width - 1)
        places = index.long().flatten(1)[:, None].expand(-1, c + 1, -1)
        total.scatter_add_(2, places, values * weight.flatten(1)[:, None])
    return (total[:, :-1] / (total[:, -1:] + NOTHING)).view(b, c, height, width)


def enlarged(flow: Tensor, factor: int) -> Tensor:
    """A flow (b, 2, h, w) in pixels of a picture larger by a factor, bilinear from corner to corner."""
    return factor * functional.interpolate(flow, scale_factor=factor, mode="bilinear", align_corners=True)


def resized_flow(flow: Tensor, factor: int) -> Tensor:
    """The same from edge to edge, for levels that were made by averaging."""
    return factor * functional.interpolate(flow, scale_factor=factor, mode="bilinear")


def enlarged_by_weights(flow: Tensor, weights: Tensor, factor: int) -> Tensor:
    """The same, each new pixel a mean of 3 x 3 old ones.

    `weights` (b, 9 * factor^2, h, w) are the logarithms of theirs (convex upsampling, Teed & Deng 2020, section 3.3).
    """
    b, _, h, w = flow.shape
    share = weights.view(b, 1, 9, factor, factor, h, w).softmax(dim=2)
    around = functional.unfold(factor * flow, 3, padding=1).view(b, 2, 9, 1, 1, h, w)
    return (share * around).sum(dim=2).permute(0, 1, 4, 2, 5, 3).reshape(b, 2, factor * h, factor * w)


def cost_volume(first: Tensor, second: Tensor, reach: int, step: int = 1) -> Tensor:
    """(b, window^2, h, w) mean product of each pixel's features (b, c, h, w) with those around it in the second.

    The window reaches so many pixels either way, of which each `step`-th is compared, and comes row by row; outside the
    picture there is 0.
    """
    height, width = first.shape[-2:]
    around = functional.pad(second, (reach,) * 4)
    places = product(range(0, 2 * reach + 1, step), repeat=2)
    return torch.stack([(first * around[..., y : y + height, x : x + width]).mean(dim=1) for y, x in places], dim=1)
