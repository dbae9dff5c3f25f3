"""Differentiable warping, flow upsampling and cost volumes.

Most warps and filters of the networks do not use kornia. Its `remap` takes twice as long and rounds to bfloat16. Its
box filter, gradients and pyramid differ from those used in training, and its Gaussian filter changes DUT's tied
keypoints. The PyTorch renderer must also work without it.
"""

from functools import partial
from itertools import product
from typing import Literal

import torch
from kornia.geometry import create_meshgrid, normalize_pixel_coordinates
from torch import Tensor
from torch.nn import functional

from stabilize.nets.blocks import resize_bilinear

NOTHING = 1e-7  # added to the splatting weight of each pixel
# cuDNN's sampler refuses a larger batch (pytorch/pytorch#88380). RAFT samples one image for each pixel of its features.
SAMPLED_IMAGES_MAX = 65535
type Outside = Literal["zeros", "border"]  # padding mode: zeros or the nearest pixel


def pixel_grid(like: Tensor) -> Tensor:
    """Return the x and y coordinates (1, 2, h, w) of the pixels of `like` (..., h, w)."""
    height, width = like.shape[-2:]
    return create_meshgrid(height, width, False, like.device, like.dtype).permute(0, 3, 1, 2).contiguous()


def read(picture: Tensor, at: Tensor, outside: Outside = "zeros", mode: str = "bilinear") -> Tensor:
    """Sample images (b, c, h, w) at pixel coordinates (b, k, m, 2), giving (b, c, k, m)."""
    grid = normalize_pixel_coordinates(at, *picture.shape[-2:])
    sample = partial(functional.grid_sample, mode=mode, padding_mode=outside, align_corners=True)
    if torch.onnx.is_in_onnx_export() or len(picture) <= SAMPLED_IMAGES_MAX:  # an exported graph must fit all sizes
        return sample(picture, grid)
    return torch.cat(list(map(sample, picture.split(SAMPLED_IMAGES_MAX), grid.split(SAMPLED_IMAGES_MAX), strict=True)))


def warped(picture: Tensor, flow: Tensor, outside: Outside = "zeros", mode: str = "bilinear") -> Tensor:
    """Backward-warp images (b, c, h, w) by a flow (b, 2, h, w) in px."""
    return read(picture, (pixel_grid(flow) + flow).permute(0, 2, 3, 1), outside, mode)


def flow_between(there: Tensor, back: Tensor, time: float) -> tuple[Tensor, Tensor]:
    """Approximate the flows from an intermediate time to both frames, from the flows (b, 2, h, w) between them.

    It assumes linear and locally smooth motion (Jiang et al., CVPR 2018, equation 4).
    """
    rest = 1 - time
    return time * time * back - rest * time * there, rest * rest * there - time * rest * back


def warped_narrowly(picture: Tensor, flow: Tensor) -> Tensor:
    """Warp like `warped`, but normalise by the size instead of the size - 1, as some published code does."""
    size = flow.new_tensor([picture.shape[-1], picture.shape[-2]])
    return read(picture, ((pixel_grid(flow) + flow) * ((size - 1) / size)[:, None, None]).permute(0, 2, 3, 1))


def splatted(picture: Tensor, flow: Tensor) -> Tensor:
    """Forward-warp images (b, c, h, w) by a flow (b, 2, h, w) in px, with average splatting; holes are 0."""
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
    """Upsample and rescale a flow (b, 2, h, w) bilinearly, with aligned corners."""
    return factor * functional.interpolate(flow, scale_factor=factor, mode="bilinear", align_corners=True)


def resized_flow(flow: Tensor, factor: int) -> Tensor:
    """Upsample and rescale a flow bilinearly with aligned edges, for pyramids made by average pooling."""
    return factor * resize_bilinear(flow, factor)


def enlarged_by_weights(flow: Tensor, weights: Tensor, factor: int) -> Tensor:
    """Upsample a flow by convex combinations of 3 x 3 neighbours (Teed & Deng 2020, section 3.3).

    `weights` (b, 9 * factor^2, h, w) are the logits of the combinations.
    """
    b, _, h, w = flow.shape
    share = weights.view(b, 1, 9, factor, factor, h, w).softmax(dim=2)
    around = functional.unfold(factor * flow, 3, padding=1).view(b, 2, 9, 1, 1, h, w)
    return (share * around).sum(dim=2).permute(0, 1, 4, 2, 5, 3).reshape(b, 2, factor * h, factor * w)


def cost_volume(first: Tensor, second: Tensor, reach: int, step: int = 1) -> Tensor:
    """Correlate features (b, c, h, w) with their neighbourhoods in `second`, giving (b, window^2, h, w).

    The window extends `reach` px each way with a stride of `step`, in row-major order. Products are averaged over the
    channels, and the padding is 0.
    """
    height, width = first.shape[-2:]
    around = functional.pad(second, (reach,) * 4)
    places = product(range(0, 2 * reach + 1, step), repeat=2)
    return torch.stack([(first * around[..., y : y + height, x : x + width]).mean(dim=1) for y, x in places], dim=1)
