"""Unsupervised losses that keep a virtual camera stable and pointed at what the real camera records.

The first six are from DVS (Shi et al., WACV 2022, section 4), `differences` is from L1-optimal paths (Grundmann et al.,
CVPR 2011), and `barrier` enforces the crop. The function names are the names that `--loss` takes.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

import torch
from torch import Tensor
from torch.nn import functional

from stabilize.training.cameras import FOCAL
from stabilize.training.quaternions import conjugate, product, rotate

HALF_HEIGHT = 9 / 16
CROP = 0.2  # fraction of the width that may be cropped: the default of `stabilize run`
EASE = 0.7  # fraction of the crop margin that is free of cost
FOLLOWED_STEPS = 2  # real poses to follow, before and after each step
FREE_DEG = 6.0  # deviation of the virtual camera that is free of cost
INSET = 0.08, 0.04  # of the corners that must stay visible, and of the border that they must stay within
AHEAD_STEPS = (0, 2, 4, 6, 8)  # look-ahead steps at which the corners are checked, with the weights below
AHEAD_WEIGHTS = (0.072254, 0.068349, 0.057856, 0.043824, 0.029705)
DIFFERENCE_WEIGHTS = (10.0, 1.0, 100.0)  # first, second and third differences


@dataclass(frozen=True, slots=True)
class Rollout:
    """The motion of virtual and real cameras. The leading axes are (steps, cameras); rotations are quaternions."""

    turn: Tensor
    """(4) rotation of the virtual camera since the previous step."""
    turn_before: Tensor
    """(4) `turn` at the previous step."""
    away: Tensor
    """(4) rotation from the real camera to the virtual one."""
    away_before: Tensor
    """(4) `away` at the previous step."""
    real_turn: Tensor
    """(4) rotation of the real camera since the previous step."""
    real_ahead: Tensor
    """(steps, cameras, 21, 4) real poses from 10 steps before to 10 after, relative to the previous step."""
    shift: Tensor
    """(2) image shift since the previous step that is not caused by rotation, as tangents."""


type Loss = Callable[[Rollout], Tensor]


def follow(rollout: Rollout) -> Tensor:
    """Penalise the distance from the current and nearby poses of the real camera."""
    seen = product(rollout.away, rollout.real_turn)[:, :, None]
    middle = rollout.real_ahead.shape[2] // 2
    near = rollout.real_ahead[:, :, middle - FOLLOWED_STEPS : middle + FOLLOWED_STEPS + 1]
    return 10 * (seen - near).square().mean(dim=(0, 1, 3)).sum()


def angle(rollout: Rollout) -> Tensor:
    """Penalise deviations from the real camera beyond `FREE_DEG`."""
    away = 2 * torch.atan2(rollout.away[..., :3].norm(dim=-1) + 1e-9, rollout.away[..., 3].abs())
    return (away * torch.sigmoid(100 * (away - torch.pi / 180 * FREE_DEG))).mean()


def smooth(rollout: Rollout) -> Tensor:
    """Penalise angular velocity."""
    return 10 * (rollout.turn - rollout.turn.new_tensor([0, 0, 0, 1])).square().mean()


def even(rollout: Rollout) -> Tensor:
    """Penalise angular acceleration."""
    return 200 * (rollout.turn - rollout.turn_before).square().mean()


def visible(rollout: Rollout) -> Tensor:
    """Penalise corners of the real frame that leave the view, now or if the current rotation continues."""
    away, inside = product(rollout.away, rollout.real_turn), 1 - 2 * INSET[1]
    middle, total = rollout.real_ahead.shape[2] // 2, rollout.turn.new_zeros(())
    for steps, weight in zip(AHEAD_STEPS, AHEAD_WEIGHTS, strict=True):
        if steps:
            away = product(rollout.turn, product(rollout.turn, away))
        from_real = product(away, conjugate(rollout.real_ahead[:, :, middle + steps]))
        outside = (corners(from_real, 1 - 2 * INSET[0]).abs() - inside).relu() / 2
        total = total + weight * outside.square().sum(-1).amax(-1).clamp(max=1).mean()
    return 2 * total


def picture(rollout: Rollout) -> Tensor:
    """Penalise visual motion in the output, including the optical flow that rotation does not explain."""
    points = _grid(rollout.turn)
    before = _project(rollout.away_before, points)
    shift = functional.pad(rollout.shift, (0, 1))[:, :, None]
    after = _project(rollout.away, rotate(rollout.real_turn[:, :, None], points) + shift)
    return 0.1 * ((after - before) / 2).square().sum(-1).mean(-1).clamp(max=1).mean()


def barrier(rollout: Rollout) -> Tensor:
    """Penalise crop windows that approach or cross the edge of the frame."""
    window = corners(conjugate(rollout.away), 1 - CROP)
    room = (window.abs() - (1 - CROP)) / CROP  # 1 at the limit
    excess = (room - EASE).relu()
    return (excess.square() / (1 + excess)).sum(dim=(-1, -2)).mean()  # linear far outside


def differences(rollout: Rollout) -> Tensor:
    """Penalise the L1 norms of angular velocity, acceleration and jerk."""
    first = rollout.turn[..., :3]
    second = first - rollout.turn_before[..., :3]
    third = second[1:] - second[:-1]
    parts = zip(DIFFERENCE_WEIGHTS, (first, second, third), strict=True)
    return sum((weight * part.abs().mean() for weight, part in parts), start=first.new_zeros(()))


LOSSES: Mapping[str, Loss] = {
    loss.__name__: loss for loss in (follow, angle, smooth, even, visible, picture, barrier, differences)
}


def corners(turn: Tensor, share: float) -> Tensor:
    """Return the corners (..., 4, 2) of a window scaled by `share` after a rotation; the frame spans -1 to 1."""
    signs = turn.new_tensor([[-1, -1], [1, -1], [1, 1], [-1, 1]]) * turn.new_tensor([1, HALF_HEIGHT]) * share / FOCAL
    return _project(turn, functional.pad(signs, (0, 1), value=1))


def _project(turn: Tensor, rays: Tensor) -> Tensor:
    """Project rays (..., k, 3) after a rotation; the frame spans -1 to 1."""
    ray = rotate(turn[..., None, :], rays)
    return ray[..., :2] / ray[..., 2:].clamp(min=0.1) * FOCAL / ray.new_tensor([1, HALF_HEIGHT])


def _grid(like: Tensor) -> Tensor:
    """Return a grid of rays (12, 3) that covers the frame."""
    points = torch.cartesian_prod(torch.linspace(-0.8, 0.8, 4), torch.linspace(-0.8, 0.8, 3) * HALF_HEIGHT)
    return functional.pad(points / FOCAL, (0, 1), value=1).to(like)
