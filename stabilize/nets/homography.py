"""Differentiable homographies from four point correspondences or from a flow field.

Both fits are the direct linear transform (DLT) with the last entry fixed at 1 (Hartley and Zisserman, Multiple View
Geometry, chapter 4). The networks were trained with the regularisation and the robust loss used here, which the
DLT of kornia does not offer. Its iterated DLT also has no affine mode, and gives NaN for zero weights.

The *unit frame* has its origin at the centre of the image, and the longer side runs from -1 to 1. A homography in
that frame holds for every level of a pyramid.
"""

import torch
from torch import Tensor
from torch.nn import functional

from stabilize.nets.sampling import pixel_grid

REFITS = 3  # iterations of reweighted least squares
OUTLIER_PX = 0.25  # scale of the Cauchy loss
PRIOR = 1e-5  # weight of the identity, which is the result if all other weights are 0
DIVISOR_MIN = 0.1  # lower limit of the homogeneous coordinate, which keeps the flow of an extreme homography finite
AFFINE_UNKNOWNS = 6
HOMOGRAPHY_UNKNOWNS = 8


def homography_between(points: Tensor, moved: Tensor, regular: float = 0.0) -> Tensor:
    """Compute the homographies that map four points to four others.

    Args:
        points: Source points (b, 4, 2), or (4, 2) if the whole batch shares them.
        moved: Target points (b, 4, 2).
        regular: Regularisation that is added to the diagonal of the system, as in the published code of StabNet.

    Returns:
        Homographies (b, 3, 3) whose last entry is 1, with the type and device of `moved`.
    """
    device = "cpu" if moved.device.type == "mps" else moved.device  # Metal has no float64
    source = points.to(device).double()
    target = moved.to(device).double()

    regulariser = regular * torch.eye(HOMOGRAPHY_UNKNOWNS).to(target)
    system = _dlt_matrix(source, target) + regulariser
    entries = torch.linalg.solve(system, _stack_coordinates(target))

    entries = entries.to(moved.dtype).to(moved.device)
    last_entry = torch.ones_like(entries[:, :1])
    return torch.cat([entries, last_entry], dim=1).view(-1, 3, 3)


def homography_flow(H: Tensor, like: Tensor) -> Tensor:
    """Compute how far homographies move each pixel.

    Args:
        H: Homographies (b, 3, 3) in the unit frame.
        like: A tensor (..., h, w) that gives the size, type and device of the pixel grid.

    Returns:
        The flow (b, 2, h, w), in px.
    """
    grid, px_per_unit = _unit_grid(like)
    x, y = grid[:, :1], grid[:, 1:]
    # H (x, y, 1) is written out, because autocast would compute a matrix product in half precision.
    x_column, y_column, last_column = H[..., None, None].unbind(dim=2)
    homogeneous = x_column * x + y_column * y + last_column
    divisor = homogeneous[:, 2:].clamp(min=DIVISOR_MIN)
    projected = homogeneous[:, :2] / divisor
    return (projected - grid) * px_per_unit


def fitted_homography(flow: Tensor, weight: Tensor, *, affine: bool = False) -> Tensor:
    """Fit homographies to flow fields by iteratively reweighted least squares with the Cauchy loss.

    Gradients reach `flow` and `weight` through the last fit only, in which the Cauchy weights are constants.

    Args:
        flow: Flow fields (b, 2, h, w), in px.
        weight: The confidence (b, 1, h, w) in each flow vector, from 0 to 1.
        affine: Whether to fix the last row at (0, 0, 1).

    Returns:
        Homographies (b, 3, 3) in the unit frame. If all weights are 0, the result is the identity.
    """
    unknowns = AFFINE_UNKNOWNS if affine else HOMOGRAPHY_UNKNOWNS
    cauchy_weight = torch.ones_like(weight)
    with torch.autocast(flow.device.type, enabled=False):
        with torch.no_grad():
            for _ in range(REFITS):
                H = _fit_least_squares(flow, weight * cauchy_weight, unknowns)
                residual_px = flow - homography_flow(H, flow)
                squared_error = residual_px.square().sum(dim=1, keepdim=True)
                cauchy_weight = 1 / (1 + squared_error / OUTLIER_PX**2)
        return _fit_least_squares(flow, weight * cauchy_weight, unknowns)


def _fit_least_squares(flow: Tensor, weight: Tensor, unknowns: int) -> Tensor:
    """Fit the first `unknowns` entries of homographies (b, 3, 3) to a weighted flow.

    The fit is for the difference d from the identity, so that ridge regression draws it towards no motion. With the
    DLT matrix A, the weights W and the displacements f of k pixels, it solves (Aᵀ W A / k + PRIOR I) d = Aᵀ W f / k.
    """
    grid, px_per_unit = _unit_grid(flow)
    source = grid.flatten(2).mT  # (1, k, 2)
    displacement = (flow / px_per_unit).flatten(2).mT  # (b, k, 2)
    pixel_count = source.shape[1]

    system = _dlt_matrix(source, source + displacement)[..., :unknowns]
    equation_weight = weight.flatten(2).repeat(1, 1, 2)  # Each pixel has two equations.
    weighted_transpose = system.mT * equation_weight / pixel_count
    normal_matrix = weighted_transpose @ system + PRIOR * torch.eye(unknowns).to(flow)
    right_side = weighted_transpose @ _stack_coordinates(displacement)[..., None]
    solution = torch.linalg.solve(normal_matrix, right_side)[..., 0]

    difference = functional.pad(solution, (0, 9 - unknowns)).view(-1, 3, 3)
    return torch.eye(3).to(flow) + difference


def _dlt_matrix(source: Tensor, target: Tensor) -> Tensor:
    """Return the matrix (b, 2 k, 8) of the equations that map source points (x, y) to targets (u, v), both (b, k, 2).

    The rows for all u come before those for all v:

        h11 x + h12 y + h13 - h31 u x - h32 u y = u
        h21 x + h22 y + h23 - h31 v x - h32 v y = v
    """
    x, y = source.expand_as(target).unbind(-1)
    u, v = target.unbind(-1)
    one = torch.ones_like(x)
    zero = torch.zeros_like(x)
    u_rows = torch.stack([x, y, one, zero, zero, zero, -u * x, -u * y], dim=-1)
    v_rows = torch.stack([zero, zero, zero, x, y, one, -v * x, -v * y], dim=-1)
    return torch.cat([u_rows, v_rows], dim=1)


def _stack_coordinates(points: Tensor) -> Tensor:
    """Flatten points (b, k, 2) to (b, 2 k), in the order of the rows of `_dlt_matrix`."""
    return points.mT.flatten(1)


def _unit_grid(like: Tensor) -> tuple[Tensor, float]:
    """Return the pixel centres (1, 2, h, w) of `like` (..., h, w) in the unit frame, and the pixels per unit."""
    grid_px = pixel_grid(like)
    centre_px = grid_px[..., -1:, -1:] / 2
    px_per_unit = max(like.shape[-2:]) / 2
    return (grid_px - centre_px) / px_per_unit, px_per_unit
