"""An online stabiliser after Xu et al., Deep Video Stabilization Using Adversarial Networks (Pacific Graphics 2018).

As published, spatial transformers at several levels predict a frame's affine warp from five earlier stabilised frames.
The layers are our own and small, and have two stages: cost volumes align the frame with each of the five, and a
perceptron regresses the warp from those alignments. Warps (..., 3, 3) map the output to the input frame, in units.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import average_pyramid, zeroed
from stabilize.nets.flow.pwc_small import STRIDE, Decoder, Pyramid
from stabilize.nets.homography import fitted_homography, homography_flow
from stabilize.nets.sampling import warped
from stabilize.nets.weights.state_dict import State, load_weights

PAST, LEVELS = 5, 3
MULTIPLE_PX = STRIDE << (LEVELS - 1)
LONG_SIDE_PX = 256
AWAY_MAX = 0.25  # largest deviation of a warp entry from the identity: beyond it, too little overlap remains
HIDDEN = 48
# Affine parameters -> the first two rows of a warp, less the identity. The rows are orthogonal.
AFFINE_BASIS = (
    (0, 0, 1, 0, 0, 0),  # x
    (0, 0, 0, 0, 0, 1),  # y
    (0, -1, 0, 1, 0, 0),  # roll
    (1, 0, 0, 0, 1, 0),  # zoom
    (1, 0, 0, 0, -1, 0),  # stretch
    (0, 1, 0, 1, 0, 0),  # shear
)
FEATURE_SCALES = (15.0, 100.0, 100.0, 300.0, 300.0, 300.0)  # bring an offset, velocities and accelerations to about 1
GAIN_BIAS = -3.0  # gains of 0.05 at the start keep the closed loop stable
GAIN_SCALE = 2.0  # lets the gains learn faster than the convolutions, at the same learning rate


class Encoder(Pyramid):
    """A feature pyramid whose levels can also be computed one at a time."""

    def __init__(self) -> None:
        super().__init__(1)

    def forward(self, gray: Tensor) -> list[Tensor]:
        """Return the features of frames (b, 1, h, w), from coarse to fine."""
        return [self.level(image) for image in average_pyramid(gray, LEVELS)[::-1]]

    def level(self, image: Tensor) -> Tensor:
        """Return the features of one level of the image pyramid."""
        return super().forward(image)[0]


class Regressor(nn.Module):
    """Predicts the acceleration of each affine parameter of the output, as a weighted sum of six terms.

    The terms are the offset from the input frame, the velocities of the output and of the input relative to it, and
    the output's last three accelerations. A perceptron predicts their weights from the terms themselves, so the output
    can hold still while the crop has room and follow a pan when it has not. A static camera gets no warp.
    """

    def __init__(self) -> None:
        super().__init__()
        terms = len(FEATURE_SCALES)
        self.projection = nn.Linear(terms, HIDDEN, bias=False)
        self.embedding = nn.Parameter(0.5 * torch.randn(len(AFFINE_BASIS), HIDDEN))
        self.hidden, self.gains = nn.Linear(HIDDEN, HIDDEN), zeroed(nn.Linear(HIDDEN, terms))

    def forward(self, aligned: Tensor, before: Tensor) -> Tensor:
        """Map alignments (b, 6, 5) and the previous warp (b, 6) to the warp (b, 6), all as fractions of the crop."""
        newest, velocity = aligned[..., :1], -aligned.diff(dim=-1)
        latest = velocity[..., :1]
        terms = torch.cat([-newest, -latest, before[..., None] - newest - latest, -velocity.diff(dim=-1)], dim=-1)
        # The absolute value makes the gains the same for both directions of motion.
        features = self.projection(terms * terms.new_tensor(FEATURE_SCALES)).abs().log1p()
        logits = self.gains(functional.silu(self.hidden(features) + self.embedding))
        gains = (GAIN_SCALE * logits + GAIN_BIAS).sigmoid()
        return (newest + latest)[..., 0] + (gains * terms).sum(dim=-1)


class Xu2018(nn.Module):
    """The generator. Frames are gray, from 0 to 255, with sides that are multiples of 16.

    Without `regressor` it has the layout of older weights, where a five-tap linear filter combines the alignments.
    """

    def __init__(self, *, regressor: bool = False) -> None:
        super().__init__()
        self.pyramid, self.decoder = Encoder(), Decoder(hints=0, outputs=3)
        self.regressor = Regressor() if regressor else None
        if not regressor:
            self.mix = nn.Parameter(torch.zeros(PAST))

    def forward(self, frame: Tensor, past: Sequence[Tensor], before: Tensor) -> tuple[Tensor, list[Tensor]]:
        """Predict the warps of frames (b, 1, h, w) from the previous warps and the features of past outputs.

        `past` has b * 5 entries per level, newest first. Also returns each level's flow from them, in its own pixels.
        """
        aligned, flows = self.align(frame, past, before[:, None].expand(-1, PAST, -1, -1))
        return self._warp(aligned, before, frame), flows

    def align(self, frame: Tensor, past: Sequence[Tensor], guess: Tensor) -> tuple[Tensor, list[Tensor]]:
        """Refine the warps (b, 5, 3, 3) that make a frame look like each past output. Also return the flows."""
        warps, flows = guess.flatten(0, 1), []
        for stable, image in zip(past, average_pyramid(frame, LEVELS)[::-1], strict=True):
            known = homography_flow(warps.detach(), stable)
            if self.regressor is None:
                features = warped(self.pyramid.level(image).repeat_interleave(PAST, dim=0), known)
            else:  # interpolated features would bias all matches alike, by the subpixel phase of the warp
                features = self.pyramid.level(warp_frames(image.repeat_interleave(PAST, dim=0), warps.detach()))
            maps = self.decoder(stable, features)
            flows.append(known + maps[:, :2])
            inside = warped(torch.ones_like(known[:, :1]), known)
            warps = fitted_homography(flows[-1], maps[:, 2:].sigmoid() * inside, affine=True)
        return warps.unflatten(0, (-1, PAST)), flows

    def regress(self, aligned: Tensor, before: Tensor, crop_per_unit: Tensor) -> Tensor:
        """Return the affine parameters (b, 6) of the warp from those of the alignments (b, 6, 5) and the last warp."""
        if self.regressor is None:
            terms = -torch.cat([aligned[..., :1], aligned.diff(dim=-1)], dim=-1)
            return aligned[..., 0] + (self.mix * terms).sum(dim=-1)
        with torch.autocast(aligned.device.type, enabled=False):  # the loop integrates rounding errors
            return self.regressor(aligned * crop_per_unit[..., None], before * crop_per_unit) / crop_per_unit

    def _warp(self, aligned: Tensor, before: Tensor, frame: Tensor) -> Tensor:
        height, width = frame.shape[-2:]
        per_unit = crop_per_unit(frame.new_tensor([[width, height]]) / max(width, height))
        return affine_warps(self.regress(affine_parameters(aligned).mT, affine_parameters(before), per_unit))

    def follow(self, frames: Iterable[Tensor]) -> Iterator[Tensor]:
        """Yield the warp (3, 3) of each frame (h, w) of a shot, feeding the stabilised frames back."""
        warp = identity = torch.eye(3)[None]
        aligned = identity.expand(1, PAST, 3, 3)
        past: deque[list[Tensor]] = deque(maxlen=PAST)
        for gray in frames:
            frame = gray[None, None]
            if past:
                older = warp.expand(1, PAST - 1, 3, 3) if self.regressor is None else aligned[:, :-1]
                guess = torch.cat([warp[:, None], older], dim=1)
                aligned = self.align(frame, [torch.cat(level) for level in zip(*past, strict=True)], guess)[0]
                warp = identity + (self._warp(aligned, warp, frame) - identity).clamp(-AWAY_MAX, AWAY_MAX)
            past.extendleft([self.pyramid(warp_frames(frame, warp))] * (1 if past else PAST))
            yield warp[0]


def affine_parameters(warps: Tensor) -> Tensor:
    """Convert warps (..., 3, 3) to x, y, roll, zoom, stretch and shear (..., 6)."""
    basis = warps.new_tensor(AFFINE_BASIS)
    entries = (warps - torch.eye(3).to(warps))[..., :2, :].flatten(-2)
    return (entries[..., None, :] * basis).sum(dim=-1) / basis.square().sum(dim=-1)


def affine_warps(parameters: Tensor) -> Tensor:
    """The inverse of `affine_parameters`."""
    entries = (parameters[..., None] * parameters.new_tensor(AFFINE_BASIS)).sum(dim=-2)
    return torch.eye(3).to(parameters) + functional.pad(entries, (0, 3)).unflatten(-1, (3, 3))


def crop_per_unit(half_extent: Tensor) -> Tensor:
    """Return the fraction (b, 6) that one unit of each affine parameter crops from frames of `half_extent` (b, 2)."""
    aspect = 1 / half_extent.amin(dim=1, keepdim=True)
    return torch.cat([1 / half_extent, aspect, torch.ones_like(half_extent), aspect], dim=1)


def warp_frames(frames: Tensor, warps: Tensor) -> Tensor:
    """Apply warps to frames (b, c, h, w)."""
    return warped(frames, homography_flow(warps, frames), "border")


def has_regressor(state: State) -> bool:
    """Whether weights have the current layout."""
    return "mix" not in state


def xu2018(state: State) -> Xu2018:
    """Build the network from weights saved by `stabilize train path --net xu2018`."""
    return load_weights(Xu2018(regressor=has_regressor(state)), state)
