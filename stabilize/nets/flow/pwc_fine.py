"""The current layout of `pwc-small`, which keeps motion boundaries sharp.

Like the first layout (`pwc_small`), it has the pyramid, warping and cost volumes of PWC-Net (Sun et al., CVPR 2018) on
gray images, and shares its weights across all levels (Hur and Roth, CVPR 2019). Each level does three things:

1. Propagation: each pixel chooses among the flows of its neighbours by how well they match, as in PatchMatch but with
   learned weights. This undoes the blur that coarser levels leave at motion boundaries.
2. Refinement: a small U-Net reads the cost volume, predicts a residual, and gates two Gauss-Newton steps on the
   features. These steps are not learned; they give sub-pixel accuracy, and a rough flow even before training.
3. Convex upsampling by 2 (Teed and Deng, ECCV 2020).
"""

from collections.abc import Sequence
from itertools import product
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import average_pyramid, channels_last, local_mean, padded_conv
from stabilize.nets.sampling import cost_volume, pixel_grid, read, warped

LEVELS = 6  # the coarsest follows shifts of about 100 px
STRIDE = 2  # image pixels per pixel of the finest features
MATCHING, CONTEXT, HIDDEN = 16, 16, 32  # channels
REACH = 2  # search radius of the cost volume, in px of a level
CENTRE = (2 * REACH + 1) ** 2 // 2  # channel of the cost volume for no shift
NEIGHBOURS = ((0, 0), (-3, 0), (3, 0), (0, -3), (0, 3), (-6, -6), (6, -6), (-6, 6), (6, 6))  # x, y in px of a level
WINDOW = tuple((x, y) for x in (-1, 0, 1) for y in (-1, 0, 1))
CONTRAST_LEVELS = 16.0  # gray levels at which the local contrast is half saturated
DAMPING = 0.2  # of the Gauss-Newton steps; features have a mean square of 1
MEMORY = 7  # channels that a level passes on to the next


def _conv(
    inputs: int, outputs: int, size: int = 3, *, stride: int = 1, dilation: int = 1, gain: float = 1
) -> nn.Conv2d:
    layer = padded_conv(inputs, outputs, size, stride, dilation=dilation)
    nn.init.normal_(layer.weight, std=gain / (inputs * size * size) ** 0.5)
    nn.init.zeros_(layer.get_parameter("bias"))
    return layer


def _stacked(*maps: Tensor) -> Tensor:
    """Concatenate the inputs of a convolution."""
    return channels_last(torch.cat(maps, dim=1))


def _unit(features: Tensor) -> Tensor:
    """Scale features (b, c, ...) to a mean square of 1."""
    return features * ((features * features).mean(dim=1, keepdim=True) + 1e-4).rsqrt()


def _gather_neighbours(flow: Tensor, offsets: Sequence[tuple[int, int]]) -> Tensor:
    """Return the flow (b, 2, offsets, h, w) at each offset (x, y), with replicated borders."""
    (height, width), edge = flow.shape[-2:], max(map(max, offsets))
    padded = functional.pad(flow, (edge,) * 4, mode="replicate")
    return torch.stack([padded[..., edge + y : edge + y + height, edge + x : edge + x + width] for x, y in offsets], 2)


class _CostVolume(torch.autograd.Function):
    """`cost_volume` with a backward pass that accumulates in place; autograd allocates a padded map for each shift."""

    @staticmethod
    def forward(ctx: Any, first: Tensor, second: Tensor) -> Tensor:
        ctx.save_for_backward(first, second)
        return cost_volume(first, second, REACH)

    @staticmethod
    def backward(ctx: Any, gradient: Tensor) -> tuple[Tensor, Tensor]:
        first, second = ctx.saved_tensors
        channels, height, width = first.shape[1:]
        padded = functional.pad(second, (REACH,) * 4)
        of_first, of_padded = torch.zeros_like(first), torch.zeros_like(padded)
        shifts = product(range(2 * REACH + 1), repeat=2)
        for (y, x), part in zip(shifts, (gradient.contiguous() / channels).split(1, dim=1), strict=True):
            of_first.addcmul_(part, padded[..., y : y + height, x : x + width])
            of_padded[..., y : y + height, x : x + width].addcmul_(part, first)
        return of_first, of_padded[..., REACH:-REACH, REACH:-REACH]


def _gauss_newton_steps(first: Tensor, second: Tensor) -> Tensor:
    """Return damped Gauss-Newton steps (b, 2, 2, h, w), in px, that align features over a small and a large window.

    They are exactly 0 for aligned features, which the peak of a cost volume is not.
    """
    padded, difference = functional.pad(first + second, (1,) * 4, mode="replicate"), first - second
    x, y = padded[..., 1:-1, 2:] - padded[..., 1:-1, :-2], padded[..., 2:, 1:-1] - padded[..., :-2, 1:-1]
    factors = (x, x), (x, y), (y, y), (x, difference), (y, difference), (difference, difference)
    products = torch.stack([(one * other).mean(dim=1) for one, other in factors], dim=1)
    small = functional.avg_pool2d(products[:, :5] / (1 + 4 * products[:, 5:]), 3, 1, 1)
    halved = functional.avg_pool2d(functional.avg_pool2d(small, 2), 3, 1, 1)
    large = functional.interpolate(halved, x.shape[-2:], mode="bilinear")
    xx, xy, yy, along_x, along_y = torch.stack([small, large], dim=2).unbind(1)
    xx, yy = xx + DAMPING, yy + DAMPING
    steps = torch.stack([yy * along_x - xy * along_y, xx * along_y - xy * along_x], dim=1)
    return 4 * steps / (xx * yy - xy * xy)[:, None]


class Encoder(nn.Module):
    """A feature pyramid of gray images (b, 1, h, w), 0 to 255, from coarse to fine; see `split_features`."""

    def __init__(self) -> None:
        super().__init__()
        self.first, self.second = _conv(STRIDE**2, HIDDEN, gain=4), _conv(HIDDEN, MATCHING + CONTEXT)
        # Filters with a mean make all features alike, and the cost volume flat.
        self.second.weight.data -= self.second.weight.data.mean(dim=1, keepdim=True)

    def forward(self, gray: Tensor, levels: int) -> list[Tensor]:
        return [self._encode_level(one).float().contiguous() for one in average_pyramid(gray, levels)[::-1]]

    def _encode_level(self, gray: Tensor) -> Tensor:
        blocks = functional.pixel_unshuffle(gray, STRIDE)
        detail = blocks - local_mean(blocks.mean(dim=1, keepdim=True), 5)
        return self.second(self.first(_stacked(detail / (detail.abs() + CONTRAST_LEVELS))).relu())


def split_features(first: Tensor, second: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Return the normalised matching features of both images at one level, and the first one's context features."""
    matching, context = first.split([MATCHING, CONTEXT], dim=1)
    return _unit(matching), _unit(second[:, :MATCHING]), context


class Propagation(nn.Module):
    """Replaces each flow vector by a convex combination of those of `NEIGHBOURS`."""

    def __init__(self) -> None:
        super().__init__()
        inputs = 3 * len(NEIGHBOURS) - 2 + CONTEXT + MEMORY
        self.first, self.second = _conv(inputs, HIDDEN, 1), _conv(HIDDEN, HIDDEN, gain=1.4)
        self.logits = _conv(HIDDEN, len(NEIGHBOURS), gain=0.3)

    def forward(self, first: Tensor, second: Tensor, flow: Tensor, *context: Tensor) -> tuple[Tensor, Tensor]:
        """Return the new flow and the hidden features."""
        with torch.no_grad():
            candidates = _gather_neighbours(flow, NEIGHBOURS)
            at = (candidates + pixel_grid(flow)[:, :, None]).flatten(2, 3).permute(0, 2, 3, 1)
            found = read(second, at).unflatten(2, (len(NEIGHBOURS), flow.shape[2]))
            cost = found.sub_(first[:, :, None]).square_().mean(dim=1)
            apart = (candidates[:, :, 1:] - flow[:, :, None]).flatten(1, 2)
            hints = cost[:, :1], 3 * (cost[:, 1:] - cost[:, :1]), 2 * apart / (apart.abs() + 1)
        hidden = self.second(self.first(_stacked(*hints, *context)).relu()).relu()
        weights = self.logits(hidden).float().contiguous().softmax(dim=1)
        return (weights[:, None] * candidates).sum(dim=2), hidden


class Matcher(nn.Module):
    """Corrects a flow by up to `REACH` px, from the cost volume and Gauss-Newton steps."""

    def __init__(self) -> None:
        super().__init__()
        wide = 2 * HIDDEN
        self.first, self.down = _conv((2 * REACH + 1) ** 2 + 11, HIDDEN), _conv(HIDDEN, wide, 2, stride=2, gain=1.4)
        self.middle = nn.ModuleList(_conv(wide, wide, dilation=dilation, gain=0.7) for dilation in (1, 2))
        self.up, self.last = _conv(wide, HIDDEN, 1, gain=0.7), _conv(HIDDEN, HIDDEN, gain=1.4)
        self.residual = _conv(HIDDEN, 4, 1, gain=0.1)

    def forward(self, first: Tensor, second: Tensor, flow: Tensor, context: Tensor) -> tuple[Tensor, Tensor]:
        """Return the new flow and the hidden features. `context` has `HIDDEN` channels."""
        moved = _unit(warped(second, flow))
        cost = _CostVolume.apply(first, moved) if moved.requires_grad else cost_volume(first, moved, REACH)
        mean = cost.mean(dim=1, keepdim=True)
        around = _gather_neighbours(flow, ((0, 0), (1, 0), (0, 1), (-1, 0), (0, -1))) - flow[:, :, None]
        shape = torch.cat([around.sum(dim=2), around[:, :, 1] - around[:, :, 3], around[:, :, 2] - around[:, :, 4]], 1)
        steps = _gauss_newton_steps(first, moved)
        hints = torch.cat([2 * shape, 3 * steps.flatten(1, 2)], dim=1).tanh()
        hidden = (self.first(_stacked(3 * (cost - mean), mean, hints)) + context).relu()
        coarse = self.down(hidden).relu()
        for layer in self.middle:
            coarse = coarse + layer(coarse).relu()
        hidden = self.last((hidden + functional.interpolate(self.up(coarse), hidden.shape[-2:])).relu()).relu()
        residual, gates = self.residual(hidden).float().contiguous().split(2, dim=1)
        # Scaling by the mismatch keeps a bias of the residual from becoming a drift where the images are aligned.
        residual = residual * functional.avg_pool2d(1 - cost[:, CENTRE : CENTRE + 1].detach(), 3, 1, 1)
        return flow + residual + (gates.sigmoid()[:, None] * steps).sum(dim=2), hidden


class Refinement(Matcher):
    """A matcher followed by convex upsampling."""

    def __init__(self) -> None:
        super().__init__()
        self.logits = _conv(HIDDEN, len(WINDOW) * 4 + MEMORY, 1, gain=0.3)

    def forward(self, first: Tensor, second: Tensor, flow: Tensor, context: Tensor) -> tuple[Tensor, Tensor]:
        """Return the flow and the memory for the next level, at twice the resolution."""
        flow, hidden = super().forward(first, second, flow, context)
        logits, memory = self.logits(hidden).float().contiguous().split([4 * len(WINDOW), MEMORY], dim=1)
        weights, neighbours = logits.unflatten(1, (4, len(WINDOW))).softmax(dim=2), _gather_neighbours(2 * flow, WINDOW)
        finer = torch.cat([(weights * axis).sum(dim=2) for axis in neighbours.split(1, dim=1)], dim=1)
        return functional.pixel_shuffle(finer, 2), functional.interpolate(memory.tanh(), scale_factor=2.0)


class PwcFine(nn.Module):
    """Flow between two images whose sides are multiples of 64."""

    multiple = STRIDE << (LEVELS - 1)
    scaled = False

    def __init__(self) -> None:
        super().__init__()
        self.encoder, self.propagation, self.refinement = Encoder(), Propagation(), Refinement()

    def encode(self, picture: Tensor) -> list[Tensor]:
        """Encode RGB or gray images (b, c, h, w), from 0 to 255, as features from coarse to fine."""
        return self.encoder(picture.mean(dim=1, keepdim=True), LEVELS)

    def flow(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> Tensor:
        """Return the flow (b, 2, h, w), in px, from the first images to the second."""
        return self.levels(first, second)[-1]

    def levels(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> list[Tensor]:
        """Return the flow after each propagation and each refinement, each in its own pixels."""
        flows: list[Tensor] = []
        flow, memory = torch.zeros_like(first[0][:, :2]), torch.zeros_like(first[0][:, :MEMORY])
        for level, (features, others) in enumerate(zip(first, second, strict=True)):
            one, other, context = split_features(features, others)
            propagated, hidden = self.propagation(one, other, flow.detach(), context, memory)
            flow, memory = self.refinement(one, other, propagated.detach(), hidden)
            flows += [propagated, flow] if level else [flow]
        return flows
