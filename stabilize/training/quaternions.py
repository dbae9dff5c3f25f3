"""Differentiable operations on quaternions (..., 4), stored as (x, y, z, w).

The quaternion product of kornia is three times slower.
"""

import torch
from torch import Tensor


def product(second: Tensor, first: Tensor) -> Tensor:
    """Compose two rotations: `first`, then `second`."""
    a, b = torch.broadcast_tensors(second, first)
    vector = a[..., 3:] * b[..., :3] + b[..., 3:] * a[..., :3] + torch.linalg.cross(a[..., :3], b[..., :3])
    return torch.cat([vector, a[..., 3:] * b[..., 3:] - (a[..., :3] * b[..., :3]).sum(-1, keepdim=True)], dim=-1)


def conjugate(turn: Tensor) -> Tensor:
    """Return the inverse rotation."""
    return turn * turn.new_tensor([-1, -1, -1, 1])


def rotate(turn: Tensor, vector: Tensor) -> Tensor:
    """Rotate vectors (..., 3)."""
    axis, value = torch.broadcast_tensors(turn[..., :3], vector)
    twice = 2 * torch.linalg.cross(axis, value)
    return value + turn[..., 3:] * twice + torch.linalg.cross(axis, twice)


def canonical(turn: Tensor) -> Tensor:
    """Return the equivalent quaternion whose w is not negative."""
    return torch.where(turn[..., 3:] < 0, -turn, turn)
