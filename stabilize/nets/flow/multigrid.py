"""A small depth-aware multi-grid homography network, after Nie et al. (IEEE TCSVT 2022).

As published, contextual correlation at three levels gives a homography, a refined one, and a mesh of 8 x 8 cells. Here
they are fitted to the matches with learned weights instead of regressed by dense layers, so training takes minutes on
small images. A learned off-plane map replaces the separate depth network, and the cells are bilinear.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.flow.pwc_small import REACH, STRIDE, Decoder, Pyramid, local_mean
from stabilize.nets.homography import fitted_homography, homography_flow
from stabilize.nets.sampling import pixel_grid, warped
from stabilize.nets.weights.state_dict import State, load_weights

LEVELS, CELLS = 3, 8
SHARPNESS = 10.0  # of the softmax over matches, as published
LONG_SIDE_PX = 320  # working size: the cost of the correlation grows with its fourth power
MESH_PRIOR = 0.02  # weight that holds a vertex to the homography
Encoded = tuple[list[Tensor], tuple[int, int]]  # features; height and width of the image


@dataclass(frozen=True, slots=True)
class Alignment:
    """The estimated motion from the first images to the second."""

    matches: list[Tensor]
    """(b, 2, h, w) flow at each level before fitting, in that level's pixels."""
    flows: list[Tensor]
    """(b, 2, h, w) flows of both homographies and of the mesh, in pixels of the finest level."""
    off_plane: Tensor
    """(b, 1, h, w) logit of lying off the scene's dominant plane."""


class MultiGrid(nn.Module):
    """The motion of a mesh between two images of any size."""

    multiple = 1
    scaled = True

    def __init__(self) -> None:
        super().__init__()
        self.pyramid, self.decoder = Pyramid(LEVELS), Decoder(hints=3, outputs=4)

    def encode(self, picture: Tensor) -> Encoded:
        """Encode RGB images (b, 3, h, w), from 0 to 255."""
        height, width = picture.shape[-2:]
        scale, cell = min(LONG_SIDE_PX / max(height, width), 1), STRIDE << (LEVELS - 1)
        size = [max(round(side * scale / cell), 2) * cell for side in (height, width)]
        gray = functional.interpolate(picture.mean(dim=1, keepdim=True), size, mode="bilinear", antialias=True)
        return self.pyramid(gray), (height, width)

    def flow(self, first: Encoded, second: Encoded) -> Tensor:
        """Return the flow (b, 2, h, w) of the mesh, in px."""
        flow, (height, width) = self.aligned(first[0], second[0]).flows[-1], first[1]
        scale = flow.new_tensor([width / flow.shape[3], height / flow.shape[2]])
        return functional.interpolate(flow, (height, width), mode="bilinear") * scale[:, None, None]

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


def _mesh_flow(rest: Tensor, weight: Tensor) -> Tensor:
    """Fit a mesh to a flow (b, 2, h, w): each vertex takes the weighted mean of the cells around it."""
    weight = weight / (1 + rest.detach().square().sum(dim=1, keepdim=True))
    rows, cols = (_tents(side).to(rest) for side in rest.shape[2:])
    vertices = rows @ (weight * rest) @ cols.T / (rows @ (weight + MESH_PRIOR) @ cols.T)
    return (rows.T @ vertices @ cols).float()


def _tents(side: int) -> Tensor:
    """Return the linear interpolation weights (vertices, side) of each vertex at each pixel."""
    return (1 - ((torch.arange(side) + 0.5) * CELLS / side - torch.arange(CELLS + 1)[:, None]).abs()).relu()


def multigrid(state: State) -> MultiGrid:
    """Build the network from weights saved by `stabilize train homography`."""
    return load_weights(MultiGrid(), state)
