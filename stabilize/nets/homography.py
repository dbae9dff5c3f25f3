"""Differentiable homographies from four point correspondences or from a flow field."""

from __future__ import annotations

import torch
from torch import Tensor

from stabilize.nets.sampling import pixel_grid

REFITS = 3  # iterations of reweighted least squares
OUTLIER_PX = 0.25  # scale of the Cauchy loss
PRIOR = 1e-5  # weight of the identity, which is the result if all other weights are 0


def homography_between(points: Tensor, moved: Tensor, regular: float = 0.0) -> Tensor:
    """Return homographies (b, 3, 3), with a last entry of 1, that map four points ([b,] 4, 2) to `moved` (b, 4, 2).

    `regular` is added to the diagonal of the system, as in some published code.
    """
    device = "cpu" if moved.device.type == "mps" else moved.device  # Metal has no float64
    target = moved.to(device).double()
    equations = _equations(points.to(device).double(), target) + regular * torch.eye(8).to(target)
    entries = torch.linalg.solve(equations, target.mT.flatten(1)).to(moved.dtype).to(moved.device)
    return torch.cat([entries, torch.ones_like(entries[:, :1])], dim=1).view(-1, 3, 3)


def _equations(points: Tensor, moved: Tensor) -> Tensor:
    """Return the DLT matrix (b, 2 k, 8), with the rows for all x and then all y of `moved` (b, k, 2)."""
    (x, y), (u, v) = points.expand_as(moved).unbind(-1), moved.unbind(-1)
    one, none = torch.ones_like(x), torch.zeros_like(x)
    of_u = torch.stack([x, y, one, none, none, none, -u * x, -u * y], dim=-1)
    of_v = torch.stack([none, none, none, x, y, one, -v * x, -v * y], dim=-1)
    return torch.cat([of_u, of_v], dim=1)


def homography_flow(H: Tensor, like: Tensor) -> Tensor:
    """Return the flow (b, 2, h, w), in px, of unit-frame homographies (b, 3, 3) on the grid of `like` (..., h, w)."""
    home, half_px = _unit_grid(like)
    moved = H[:, :, 0, None, None] * home[:, :1] + H[:, :, 1, None, None] * home[:, 1:] + H[:, :, 2, None, None]
    return (moved[:, :2] / moved[:, 2:].clamp(min=0.1) - home) * half_px


def fitted_homography(flow: Tensor, weight: Tensor, *, affine: bool = False) -> Tensor:
    """Fit unit-frame homographies (b, 3, 3) to a flow (b, 2, h, w) in px, with weights (b, 1, h, w) and Cauchy loss."""
    trust = torch.ones_like(weight)
    with torch.autocast(flow.device.type, enabled=False):
        with torch.no_grad():
            for _ in range(REFITS):
                missed = flow - homography_flow(_least_squares(flow, weight * trust, affine), flow)
                trust = 1 / (1 + missed.square().sum(dim=1, keepdim=True) / OUTLIER_PX**2)
        return _least_squares(flow, weight * trust, affine)


def _least_squares(flow: Tensor, weight: Tensor, affine: bool) -> Tensor:
    home, half_px = _unit_grid(flow)
    shift, unknowns = (flow / half_px).flatten(2), 6 if affine else 8
    equations = _equations(home.flatten(2).mT, (home.flatten(2) + shift).mT)[..., :unknowns]
    weighted = equations.mT * weight.flatten(2).repeat(1, 1, 2) / shift.shape[2]
    normal = weighted @ equations + PRIOR * torch.eye(unknowns).to(flow)
    change = torch.linalg.solve(normal, weighted @ shift.flatten(1)[..., None])[..., 0]
    return torch.eye(3).to(flow) + torch.nn.functional.pad(change, (0, 9 - unknowns)).view(-1, 3, 3)


def _unit_grid(like: Tensor) -> tuple[Tensor, float]:
    """Return the pixel centres (1, 2, h, w) in units, and the pixels per unit."""
    grid, half_px = pixel_grid(like), max(like.shape[-2:]) / 2
    return (grid - grid[..., -1:, -1:] / 2) / half_px, half_px
