"""An online stabiliser after Xu et al., Deep Video Stabilization Using Adversarial Networks (Pacific Graphics 2018).

As published, spatial transformers at several encoder levels predict a frame's affine warp from five earlier stabilised
frames. The layers are our own and small: cost volumes align the frame with each of the five, and a linear layer
combines the results. Warps (..., 3, 3) map the output to the input frame, in units.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence

import torch
from torch import Tensor, nn

from stabilize.nets.flow.pwc_small import STRIDE, Decoder, Pyramid
from stabilize.nets.homography import fitted_homography, homography_flow
from stabilize.nets.sampling import warped
from stabilize.nets.weights.state_dict import State, load_weights

PAST, LEVELS = 5, 3
MULTIPLE_PX = STRIDE << (LEVELS - 1)
LONG_SIDE_PX = 256
AWAY_MAX = 0.25  # largest deviation of a warp entry from the identity: beyond it, too little overlap remains


class Xu2018(nn.Module):
    """The generator. Frames are gray, from 0 to 255, with sides that are multiples of 16."""

    def __init__(self) -> None:
        super().__init__()
        self.pyramid, self.decoder = Pyramid(LEVELS), Decoder(hints=0, outputs=3)
        self.mix = nn.Parameter(torch.zeros(PAST))

    def forward(self, frame: Tensor, past: Sequence[Tensor], before: Tensor) -> tuple[Tensor, list[Tensor]]:
        """Predict the warps of frames (b, 1, h, w) from the previous warps and the features of past outputs.

        `past` has b * 5 entries per level, newest first. Also returns each level's flow from them, in its own pixels.
        """
        warps, flows = before.repeat_interleave(PAST, dim=0), []
        for steady, features in zip(past, self.pyramid(frame), strict=True):
            known = homography_flow(warps.detach(), steady)
            maps = self.decoder(steady, warped(features.repeat_interleave(PAST, dim=0), known))
            flows.append(known + maps[:, :2])
            inside = warped(torch.ones_like(known[:, :1]), known)
            warps = fitted_homography(flows[-1], maps[:, 2:].sigmoid() * inside, affine=True)
        return self._mixed(warps.unflatten(0, (-1, PAST))), flows

    def _mixed(self, warps: Tensor) -> Tensor:
        """Start at the newest stabilised view, move towards the input frame, and continue the recent motion."""
        newest = warps[:, :1]
        ways = torch.cat([torch.eye(3).to(warps) - newest, warps[:, :-1] - warps[:, 1:]], dim=1)
        return newest[:, 0] + (self.mix[:, None, None] * ways).sum(dim=1)

    def follow(self, frames: Iterable[Tensor]) -> Iterator[Tensor]:
        """Yield the warp (3, 3) of each frame (h, w) of a shot, feeding the stabilised frames back."""
        warp = identity = torch.eye(3)[None]
        past: deque[list[Tensor]] = deque(maxlen=PAST)
        for gray in frames:
            frame = gray[None, None]
            if past:
                warp = self(frame, [torch.cat(level) for level in zip(*past, strict=True)], warp)[0]
                warp = identity + (warp - identity).clamp(-AWAY_MAX, AWAY_MAX)
            past.extendleft([self.pyramid(warp_frames(frame, warp))] * (1 if past else PAST))
            yield warp[0]


def warp_frames(frames: Tensor, warps: Tensor) -> Tensor:
    """Apply warps to frames (b, c, h, w)."""
    return warped(frames, homography_flow(warps, frames), "border")


def xu2018(state: State) -> Xu2018:
    """Build the network from weights saved by `stabilize train path --net xu2018`."""
    return load_weights(Xu2018(), state)
