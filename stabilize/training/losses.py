"""What a virtual camera is taught: to be steady, and to show what the real one films.

All of it needs no truth. The first six are those of DVS (Shi et al., WACV 2022, section 4); `differences` are those of
L1 paths (Grundmann et al., CVPR 2011), and `barrier` is the crop itself.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

import torch
from torch import Tensor

from stabilize.training.cameras import FOCAL
from stabilize.training.quaternions import conjugate, product, rotated

HALF_HEIGHT = 9 / 16
CROP = 0.2  # share of the width that may be cropped: the default of `stabilize run`
EASE = 0.7  # share of the room inside the crop that costs nothing
FOLLOWED_STEPS = 2  # before and after, of the real camera
FREE_DEG = 6.0  # that the virtual camera may look away
INSET = 0.08, 0.04  # of the corners that must stay visible, and of the border that they must stay within
AHEAD_STEPS = (0, 2, 4, 6, 8)  # at which they are looked at, and their weights
AHEAD_WEIGHTS = (0.072254, 0.068349, 0.057856, 0.043824, 0.029705)
DIFFERENCE_WEIGHTS = (10.0, 1.0, 100.0)  # of the first, second and third


@dataclass(frozen=True, slots=True)
class Tour:
    """How virtual cameras turned beside real ones. The first axes are (steps, cameras); turns are quaternions."""

    turn: Tensor
    """(4) of the virtual camera since the step before."""
    turn_before: Tensor
    """(4) that of the step before."""
    away: Tensor
    """(4) from the real camera to the virtual one."""
    away_before: Tensor
    """(4) the same at the step before."""
    real_turn: Tensor
    """(4) of the real camera since the step before."""
    real_ahead: Tensor
    """(steps, cameras, 21, 4) the real camera from 10 steps before to 10 after, as seen from the one before."""
    shift: Tensor
    """(2) tangents by which the scene moved since the step before, beyond what the turn does."""


Loss = Callable[[Tour], Tensor]


def follow(tour: Tour) -> Tensor:
    """Look where the real camera looks, and will look."""
    seen = product(tour.away, tour.real_turn)[:, :, None]
    middle = tour.real_ahead.shape[2] // 2
    near = tour.real_ahead[:, :, middle - FOLLOWED_STEPS : middle + FOLLOWED_STEPS + 1]
    return 10 * (seen - near).square().mean(dim=(0, 1, 3)).sum()


def angle(tour: Tour) -> Tensor:
    """Never look far away from it."""
    away = 2 * torch.atan2(tour.away[..., :3].norm(dim=-1) + 1e-9, tour.away[..., 3].abs())
    return (away * torch.sigmoid(100 * (away - torch.pi / 180 * FREE_DEG))).mean()


def smooth(tour: Tour) -> Tensor:
    """Turn little."""
    return 10 * (tour.turn - tour.turn.new_tensor([0, 0, 0, 1])).square().mean()


def even(tour: Tour) -> Tensor:
    """Turn at an even rate."""
    return 200 * (tour.turn - tour.turn_before).square().mean()


def visible(tour: Tour) -> Tensor:
    """Keep the corners of the real picture in sight, also if the virtual camera turns on as it does."""
    away, inside = product(tour.away, tour.real_turn), 1 - 2 * INSET[1]
    middle, total = tour.real_ahead.shape[2] // 2, tour.turn.new_zeros(())
    for steps, weight in zip(AHEAD_STEPS, AHEAD_WEIGHTS, strict=True):
        if steps:
            away = product(tour.turn, product(tour.turn, away))
        from_real = product(away, conjugate(tour.real_ahead[:, :, middle + steps]))
        outside = (corners(from_real, 1 - 2 * INSET[0]).abs() - inside).relu() / 2
        total = total + weight * outside.square().sum(-1).amax(-1).clamp(max=1).mean()
    return 2 * total


def picture(tour: Tour) -> Tensor:
    """Keep the scene still in the output, with what optical flow shows beyond the turns."""
    points = _grid(tour.turn)
    before = _seen(tour.away_before, points)
    after = _seen(tour.away, rotated(tour.real_turn[:, :, None], points) + _flat(tour.shift))
    return 0.1 * ((after - before) / 2).square().sum(-1).mean(-1).clamp(max=1).mean()


def barrier(tour: Tour) -> Tensor:
    """Stay inside the crop, and away from its limit."""
    window = corners(conjugate(tour.away), 1 - CROP)
    room = (window.abs() - (1 - CROP)) / CROP  # 1 at the limit
    excess = (room - EASE).relu()
    return (excess.square() / (1 + excess)).sum(dim=(-1, -2)).mean()  # far outside it grows evenly


def differences(tour: Tour) -> Tensor:
    """Few and small changes of the turn, of its rate, and of that."""
    first = tour.turn[..., :3]
    second = first - tour.turn_before[..., :3]
    third = second[1:] - second[:-1]
    parts = zip(DIFFERENCE_WEIGHTS, (first, second, third), strict=True)
    return sum((weight * part.abs().mean() for weight, part in parts), start=first.new_zeros(()))


LOSSES: Mapping[str, Loss] = {
    loss.__name__: loss for loss in (follow, angle, smooth, even, visible, picture, barrier, differences)
}


def corners(turn: Tensor, share: float) -> Tensor:
    """Where four corners (..., 4, 2) of a picture lie after a turn, from -1 to 1 over the picture."""
    signs = turn.new_tensor([[-1, -1], [1, -1], [1, 1], [-1, 1]]) * turn.new_tensor([1, HALF_HEIGHT]) * share / FOCAL
    return _seen(turn, torch.cat([signs, torch.ones_like(signs[:, :1])], dim=1))


def _seen(turn: Tensor, rays: Tensor) -> Tensor:
    """Where rays (..., k, 3) lie in the picture after a turn, from -1 to 1 over the picture."""
    ray = rotated(turn[..., None, :], rays)
    return ray[..., :2] / ray[..., 2:].clamp(min=0.1) * FOCAL / ray.new_tensor([1, HALF_HEIGHT])


def _grid(like: Tensor) -> Tensor:
    """Rays (12, 3) all over the picture."""
    x, y = torch.meshgrid(torch.linspace(-0.8, 0.8, 4), torch.linspace(-0.8, 0.8, 3) * HALF_HEIGHT, indexing="xy")
    return torch.stack([x.flatten() / FOCAL, y.flatten() / FOCAL, torch.ones(12)], dim=1).to(like)


def _flat(shift: Tensor) -> Tensor:
    return torch.cat([shift, torch.zeros_like(shift[..., :1])], dim=-1)[:, :, None]
