"""STTN, Spatio-Temporal Transformer Network for Video Restoration (Kim et al., ECCV 2018): deblurs one of five frames.

As in the paper, a U-Net predicts spatio-temporal flow, a trilinear sampler follows it, and residual blocks restore the
frame. To train in minutes, our blocks work at half size on a learned weighted mean of the sampled frames.
"""

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import (
    CONTRAST,
    UNet,
    channels_last,
    convolution,
    detail,
    enlarging,
    padded_conv,
    resize_bilinear,
    zeroed,
)
from stabilize.nets.sampling import pixel_grid
from stabilize.nets.weights.state_dict import State, load_weights

FRAMES = 5
OTHERS = (0, 1, 3, 4)  # the frame at which each sampler starts
RESIDUALS = 3
MULTIPLE = 16  # both frame dimensions must be multiples of this
FLOW_UNITS = 1.0, 1.0, 0.1  # px, px, frames


class Sttn(nn.Module):
    """Frames (b, 5, 3, h, w) from 0 to 1 -> the middle one (b, 3, h, w)."""

    def __init__(self, width: int, shuffle: bool) -> None:
        super().__init__()
        self.pair = nn.Sequential(convolution(6, width // 4, 2), convolution(width // 4, width // 4, 2))
        self.flow = UNet(len(OTHERS) * (width // 4), 3 * len(OTHERS), width // 2, shuffle)
        self.trust = nn.Sequential(convolution(4, 16), convolution(16, 16), zeroed(padded_conv(16, 1)))
        self.first = nn.Conv2d(9, width, 4, 2, 1)
        nn.init.kaiming_normal_(self.first.weight)
        self.blocks = nn.ModuleList(
            nn.Sequential(convolution(width, width), zeroed(padded_conv(width, width))) for _ in range(RESIDUALS)
        )
        self.last = zeroed(enlarging(width, 3, shuffle))

    def forward(self, frames: Tensor) -> Tensor:
        middle = frames[:, FRAMES // 2]
        mixed = self._mixed(middle, sample_trilinear(frames, self._flow(middle, frames[:, list(OTHERS)])))
        x = self.first(channels_last(torch.cat([detail(mixed), CONTRAST * (mixed - middle), mixed - 0.5], dim=1)))
        for block in self.blocks:
            x = x + block(x)
        return mixed + self.last(x) / (4 * CONTRAST)

    def _flow(self, middle: Tensor, others: Tensor) -> Tensor:
        """Predict (b, 4, 3, h, w): the x and y offsets in px and the frame index for each pixel of the middle frame."""
        pairs = torch.cat([CONTRAST * (others - middle[:, None]), detail(middle)[:, None].expand_as(others)], dim=2)
        features = self.pair(channels_last(pairs.flatten(0, 1))).unflatten(0, (-1, len(OTHERS))).flatten(1, 2)
        flow = resize_bilinear(self.flow(channels_last(features)).float(), 4)
        start = flow.new_tensor([(0, 0, frame) for frame in OTHERS])[..., None, None]
        return start + flow.unflatten(1, (-1, 3)) * flow.new_tensor(FLOW_UNITS)[:, None, None]

    def _mixed(self, middle: Tensor, others: Tensor) -> Tensor:
        """Average the middle frame and the sampled ones (b, 4, 3, h, w), weighted by sharpness and similarity."""
        own, other = middle.mean(dim=1, keepdim=True), others.flatten(0, 1).mean(dim=1, keepdim=True)
        own = own.repeat_interleave(len(OTHERS), dim=0)
        off = CONTRAST * (other - own)
        energy = functional.avg_pool2d(torch.cat([detail(own), detail(other), off], dim=1).square(), 4)
        energy = torch.cat([energy, functional.avg_pool2d(off, 4).square()], dim=1)
        trust = self.trust((energy + 1e-3).log() / 2 + 1.5).unflatten(0, (-1, len(OTHERS)))[:, :, 0] - 2
        shares = torch.cat([trust, torch.zeros_like(trust[:, :1])], dim=1).float().softmax(dim=1)[:, :-1]
        shares = resize_bilinear(shares, 4)
        return middle + (shares[:, :, None] * (others - middle[:, None])).sum(dim=1)


def sample_trilinear(frames: Tensor, flow: Tensor) -> Tensor:
    """Sample images (b, k, c, h, w) trilinearly in space and time from frames (b, n, c, h, w).

    `flow` (b, k, 3, h, w) holds the x and y offsets in px and the frame index.
    """
    count, _, height, width = frames.shape[1:]
    x, y = (pixel_grid(flow)[:, None] + flow[:, :, :2]).unbind(2)
    at = torch.stack([x / (width - 1), y / (height - 1), flow[:, :, 2] / (count - 1)], dim=-1)
    seen = functional.grid_sample(frames.transpose(1, 2), 2 * at - 1, padding_mode="border", align_corners=True)
    return seen.transpose(1, 2)


def sttn(state: State) -> Sttn:
    """Build the network from weights saved by `stabilize train restore`."""
    return load_weights(Sttn(len(state.get("first.bias", ())) or 32, "last.0.bias" in state), state)
