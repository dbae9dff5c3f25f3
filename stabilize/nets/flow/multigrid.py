"""A small depth-aware multi-grid homography network, after Nie et al. (IEEE TCSVT 2022).

As published, contextual correlation finds large motion, and three stages give a homography, a refined one, and a mesh
of 8 x 8 cells. Here they are fitted to dense matches with learned weights instead of regressed by dense layers, so
training takes minutes on small images. A learned off-plane map replaces the separate depth network, and the cells are
bilinear. `MultiGridFine` is the current layout; `MultiGrid` is that of older checkpoints.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.blocks import local_mean
from stabilize.nets.flow.pwc_fine import CONTEXT, HIDDEN, Encoder, Matcher, split_features
from stabilize.nets.flow.pwc_small import REACH, Decoder, Pyramid
from stabilize.nets.homography import fitted_homography, homography_flow
from stabilize.nets.sampling import pixel_grid, resized_flow, warped
from stabilize.nets.weights.state_dict import State, load_weights

LEVELS, FINE_LEVELS, CELLS = 3, 4, 8
COARSEST_STRIDE = 16  # in both layouts
SHARPNESS = 10.0  # of the softmax over matches, as published
LONG_SIDE_PX = 320  # working size: the cost of the correlation grows with its fourth power
MESH_PRIOR = 0.02  # weight that holds a vertex to the homography
type Encoded = tuple[list[Tensor], tuple[int, int]]  # features; height and width of the image


@dataclass(frozen=True, slots=True)
class Alignment:
    """The estimated motion from the first images to the second."""

    matches: list[Tensor]
    """(b, 2, h, w) flow at each level before fitting, in that level's pixels."""
    flows: list[Tensor]
    """(b, 2, h, w) fitted flow of each level, from the homographies to the mesh, in pixels of the finest level."""
    off_plane: Tensor
    """(b, 1, h, w) logit of lying off the scene's dominant plane."""


class _MeshNetwork(nn.Module, ABC):
    """The motion of a mesh between two images of any size."""

    multiple = 1
    scaled = True

    @abstractmethod
    def features(self, gray: Tensor) -> list[Tensor]:
        """Return the feature pyramid of gray images (b, 1, h, w) whose sides are multiples of `COARSEST_STRIDE`."""

    @abstractmethod
    def aligned(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> Alignment:
        """Align two feature pyramids from coarse to fine."""

    def encode(self, picture: Tensor) -> Encoded:
        """Encode RGB images (b, 3, h, w), from 0 to 255."""
        height, width = picture.shape[-2:]
        scale = min(LONG_SIDE_PX / max(height, width), 1)
        size = [max(round(side * scale / COARSEST_STRIDE), 2) * COARSEST_STRIDE for side in (height, width)]
        gray = functional.interpolate(picture.mean(dim=1, keepdim=True), size, mode="bilinear", antialias=True)
        return self.features(gray), (height, width)

    def flow(self, first: Encoded, second: Encoded) -> Tensor:
        """Return the flow (b, 2, h, w) of the mesh, in px."""
        flow, (height, width) = self.aligned(first[0], second[0]).flows[-1], first[1]
        scale = flow.new_tensor([width / flow.shape[3], height / flow.shape[2]])
        return functional.interpolate(flow, (height, width), mode="bilinear") * scale[:, None, None]


class MultiGridFine(_MeshNetwork):
    """Matches with the encoder and matcher of `pwc_fine`. Levels after the third refine the mesh."""

    def __init__(self) -> None:
        super().__init__()
        self.encoder, self.matcher = Encoder(), Matcher()
        self.context, self.head = nn.Conv2d(CONTEXT, HIDDEN, 1), nn.Conv2d(HIDDEN, 2, 1)

    def features(self, gray: Tensor) -> list[Tensor]:
        """Return the feature pyramid, down to a stride of 2."""
        return self.encoder(gray, FINE_LEVELS)

    def aligned(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> Alignment:
        """Align two feature pyramids from coarse to fine."""
        matches: list[Tensor] = []
        flows: list[Tensor] = []
        for level, pair in enumerate(zip(first, second, strict=True)):
            one, other, context = split_features(*pair)
            known = resized_flow(flows[-1].detach(), 2) if flows else _global_shift(one, other)
            match, hidden = self.matcher(one, other, known, self.context(context))
            logit, off_plane = self.head(hidden).float().split(1, dim=1)
            plane = homography_flow(fitted_homography(match, logit.sigmoid()), one)
            matches.append(match)
            flows.append(plane if level < LEVELS - 1 else plane + _mesh_flow(match - plane, logit.sigmoid()))
        return Alignment(matches, [resized_flow(flow, one.shape[3] // flow.shape[3]) for flow in flows], off_plane)


class MultiGrid(_MeshNetwork):
    """Matches with the pyramid and decoder of `pwc_small`, and contextual correlation at every level."""

    def __init__(self) -> None:
        super().__init__()
        self.pyramid, self.decoder = Pyramid(LEVELS), Decoder(hints=3, outputs=4)

    def features(self, gray: Tensor) -> list[Tensor]:
        """Return the feature pyramid, down to a stride of 4."""
        return self.pyramid(gray)

    def aligned(self, first: Sequence[Tensor], second: Sequence[Tensor]) -> Alignment:
        """Align two feature pyramids from coarse to fine."""
        H_second_first = torch.eye(3).to(first[0]).expand(len(first[0]), 3, 3)
        matches, flows = [], []
        for dilation, (one, other) in enumerate(zip(first, second, strict=True), 1):
            known = homography_flow(H_second_first.detach(), one)
            rest, weight, off_plane = self._matched(one, warped(other, known), dilation)
            matches.append(rest + warped(known, rest.detach(), "border"))
            H_second_first = fitted_homography(matches[-1], weight)
            flows.append(homography_flow(H_second_first, first[-1]))
        flows[-1] = flows[-1] + _mesh_flow(matches[-1] - flows[-1], weight)
        return Alignment(matches, flows, off_plane)

    def _matched(self, one: Tensor, other: Tensor, dilation: int) -> tuple[Tensor, Tensor, Tensor]:
        """Return the flow, its weight and the off-plane logit.

        The correlation finds whole-pixel matches at any distance; for small motion the decoder is better without it.
        """
        with torch.no_grad():
            found = contextual_correlation(one, other, dilation)
            doubt = (found - local_mean(found)).norm(dim=1, keepdim=True)
            far = found * (found.norm(dim=1, keepdim=True) > REACH) * (doubt < 1)
        maps = self.decoder(one, warped(other, far), ((found - far) / REACH).tanh(), doubt.tanh())
        return far + maps[:, :2], maps[:, 2:3].sigmoid(), maps[:, 3:]


def contextual_correlation(first: Tensor, second: Tensor, dilation: int = 1) -> Tensor:
    """Return the flow (b, 2, h, w), in px, by matching each 3 x 3 patch of features (b, c, h, w) globally."""
    one, other = (functional.unfold(functional.normalize(x, dim=1), 3, dilation, dilation) for x in (first, second))
    match, home = (SHARPNESS * one.mT @ other).float(), pixel_grid(first)
    # Smaller probabilities would be denormal numbers, which are many times slower.
    share = (match - match.amax(dim=2, keepdim=True)).clamp(min=-30).softmax(dim=2)
    return (home.flatten(2) @ share.mT).unflatten(2, first.shape[2:]) - home


def _global_shift(first: Tensor, second: Tensor) -> Tensor:
    """Return the median of the global matches as a constant flow. Random matches, as on a plain wall, give about 0."""
    with torch.no_grad():
        found = contextual_correlation(first, second).float()
    return found.flatten(2).quantile(0.5, dim=2)[..., None, None].expand_as(found)


def _mesh_flow(rest: Tensor, weight: Tensor) -> Tensor:
    """Fit a mesh to a flow (b, 2, h, w): each vertex takes the weighted mean of the cells around it."""
    weight = weight / (1 + rest.detach().square().sum(dim=1, keepdim=True))
    rows, cols = (_tents(side).to(rest) for side in rest.shape[2:])
    vertices = rows @ (weight * rest) @ cols.T / (rows @ (weight + MESH_PRIOR) @ cols.T)
    return (rows.T @ vertices @ cols).float()


def _tents(side: int) -> Tensor:
    """Return the linear interpolation weights (vertices, side) of each vertex at each pixel."""
    return (1 - ((torch.arange(side) + 0.5) * CELLS / side - torch.arange(CELLS + 1)[:, None]).abs()).relu()


def layout_of(state: State) -> type[MultiGrid | MultiGridFine]:
    """Return the class that a state dict belongs to; the current layout unless it has the first one's tensors."""
    return MultiGrid if "decoder.layers.0.weight" in state else MultiGridFine


def multigrid(state: State) -> MultiGrid | MultiGridFine:
    """Build the network from weights saved by `stabilize train homography`."""
    return load_weights(layout_of(state)(), state)
