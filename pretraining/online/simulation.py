"""A differentiable simulation of the crop in its frame, in which the policy is trained."""

from collections.abc import Callable
from typing import NamedTuple

import torch
from torch import Tensor

from stabilize.path.online.policy import MEMORY, SAMPLE_TIMES_S, STATE_SIZE, Observation, Weights, advise

from .objective import Outcome

LOOK_AHEADS = {0: 6, 1: 1, 2: 4, 3: 1, 4: 1, 5: 0.7, 7: 1, 9: 2, 12: 0.7, 16: 0.7, 23: 1.5, 29: 2, 45: 0.5, 60: 0.5}
"""Known later frames, with their relative frequencies."""
HALF_SPANS = ((1, 0.5625), (1, 0.5625), (1, 0.5625), (1, 0.75), (0.5625, 1))
ROLL_ROOM = 0.5  # as `ControlParameters.roll_room`
MEMORY_GRADIENT_MAX = 0.8


class Episodes(NamedTuple):
    """The camera's motion in b episodes of n frames, and their settings."""

    step: Tensor
    """(b, n, 4) x, y, roll and log scale, into each frame. That into the first frame is 0."""
    intended: Tensor
    """(b, n, 3) the intended steps."""
    interval_s: Tensor
    """(b,)."""
    is_generated: Tensor
    """(b,) 1 or 0."""
    look_ahead: Tensor
    """(b,) known later frames."""
    crop: Tensor
    """(b, n) as a fraction of the width."""
    span: Tensor
    """(b, 2) half the frame's width and height."""
    log_smoothness: Tensor
    """(b,)."""
    tripod: Tensor
    """(b,)."""


class CropState(NamedTuple):
    """What the simulation of b episodes carries from one frame to the next."""

    offset: Tensor
    """(b, 3, 1) of the crop."""
    velocity: Tensor
    """(b, 3, 1) of the output."""
    memory: Tensor
    """(b, 3, STATE_SIZE) of the policy."""
    frame: Tensor
    """(b,) index of the next frame."""


def first_state(count: int) -> CropState:
    """Return the state at the start of some episodes."""
    offset, velocity = torch.zeros(2, count, 3, 1)
    return CropState(offset, velocity, torch.zeros(count, 3, STATE_SIZE), torch.zeros(count, dtype=torch.long))


def with_random_settings(step: Tensor, intended: Tensor, interval_s: Tensor, is_generated: Tensor) -> Episodes:
    """Give episodes a look-ahead, a crop that may change, an aspect ratio and a smoothness. Most are the defaults."""
    count, frames, _ = step.shape

    def uniform(low: float, high: float) -> Tensor:
        return torch.empty(count).uniform_(low, high)

    def sometimes(probability: float) -> Tensor:
        return (torch.rand(count) < probability).float()

    choice = torch.multinomial(torch.tensor(list(LOOK_AHEADS.values())), count, replacement=True)
    log_crop = torch.lerp(uniform(0.16, 0.24).log(), uniform(-4.5, -0.9), sometimes(0.3))
    drift = sometimes(0.2)[:, None] * torch.sin(
        uniform(0, 7)[:, None] + torch.arange(frames) * uniform(0, 0.02)[:, None]
    )
    tripod = sometimes(0.07)
    return Episodes(
        torch.cat([0 * step[:, :1], step[:, 1:]], 1),
        intended,
        interval_s,
        is_generated,
        torch.tensor(list(LOOK_AHEADS))[choice],
        (log_crop[:, None] + 0.3 * drift).exp(),
        torch.tensor(HALF_SPANS)[torch.randint(len(HALF_SPANS), (count,))],
        sometimes(0.15) * uniform(-3, 3) * (1 - tripod),
        tripod,
    )


def simulate_frame(
    weights: Weights, seen: Observation, memory: Tensor, step: Tensor, lever: Tensor
) -> tuple[Tensor, Tensor, Tensor]:
    """Return the crop's offset, the output's velocity and the policy's state after one frame.

    `seen.offset` holds the camera's travel from the frame on, and `seen.room` the crop's previous offset. `lever`
    (b, 2, 1) is the room in x and y that a radian of roll takes.
    """
    x, y, roll = seen.room.unbind(1)
    turn, growth = step[:, 2], step[:, 3]
    move = step[:, :3] + torch.stack([growth * x - turn * y, growth * y + turn * x, 0 * roll], 1)
    still = seen.room + move
    offset = still + seen.offset
    upright, roll_room = seen.scale[:, :2], seen.scale[:, 2:]
    coasting_roll = offset[:, 2:] - seen.output_velocity[:, 2:] * (seen.interval_s + seen.time_s)
    shift_room = upright - lever * torch.minimum(coasting_roll.abs(), roll_room)
    room = torch.cat([shift_room, roll_room.expand_as(coasting_roll)], 1)
    seen = seen._replace(offset=offset, room=room, camera_velocity=move / seen.interval_s)
    wanted, memory = advise(torch, weights, seen, memory)

    new_roll = wanted[:, 2:].clamp(-roll_room, roll_room)
    limit = upright - lever * new_roll.abs()
    new = torch.cat([wanted[:, :2].clamp(-limit, limit), new_roll], 1)
    return new, (still - new) / seen.interval_s * (seen.age_s > 0), memory


class _BoundedGradient(torch.autograd.Function):
    """The identity, whose gradient is scaled down in the episodes where it explodes.

    A policy can chatter at the limit of its room, which multiplies the gradient in every frame. The gradient of the
    memory shows this best, because it has no unit.
    """

    @staticmethod
    def forward(_: object, *state: Tensor) -> tuple[Tensor, ...]:
        return tuple(one.clone() for one in state)

    @staticmethod
    def backward(_: object, *gradients: Tensor) -> tuple[Tensor, ...]:
        of_memory = gradients[-1][..., -2 * MEMORY :]
        norm = len(of_memory) * of_memory.norm(dim=(1, 2), keepdim=True)  # the loss is a mean over the episodes
        return tuple(one / (norm / MEMORY_GRADIENT_MAX).clamp(min=1) for one in gradients)


def simulate(
    weights: Weights,
    episodes: Episodes,
    state: CropState,
    count: int,
    frame_function: Callable[..., tuple[Tensor, Tensor, Tensor]] = simulate_frame,
) -> tuple[Outcome, CropState]:
    """Continue episodes from a state for a number of frames."""
    rows, frames = torch.arange(len(state.frame))[:, None], state.frame[:, None] + torch.arange(count)
    interval_s = episodes.interval_s[:, None, None]
    sample_s = torch.tensor(SAMPLE_TIMES_S, dtype=torch.float32)
    time_s = torch.minimum(sample_s, episodes.look_ahead[:, None, None] * interval_s)
    travel = _travel(episodes.step[..., :3].cumsum(1), frames, time_s / interval_s)
    crop, span = episodes.crop[rows, frames][..., None], episodes.span[:, None]
    upright, lever = crop * span, (1 - crop) * span.flip(-1)
    scale = torch.cat([upright, ROLL_ROOM * (upright / lever).amin(-1, keepdim=True)], -1)
    per_frame = (travel, scale[..., None], episodes.step[rows, frames][..., None], lever[..., None])
    ages_s = frames[..., None, None] * interval_s[..., None]
    settings = episodes.log_smoothness[:, None, None], episodes.tripod[:, None, None]

    # Copies give every frame's inputs the same layout, so that one compiled function serves them all.
    offset, velocity, memory = (one.detach().clone().requires_grad_() for one in state[:3])
    offsets, velocities = [], []
    for ahead, size, step, arm, age_s in zip(*(_by_frame(one) for one in (*per_frame, ages_s)), strict=True):
        seen = Observation(ahead, offset, time_s, size, None, velocity, interval_s, age_s, *settings)
        offset, velocity, memory = frame_function(weights, seen, memory, step, arm)
        offsets.append(offset)
        velocities.append(velocity)
        if len(offsets) % 2 == 0:
            offset, velocity, memory = _BoundedGradient.apply(offset, velocity, memory)
    output = torch.stack(velocities, 1)[..., 0]
    first = torch.where(state.frame[:, None, None] == 0, output[:, 1:2], output[:, :1])  # a shot may begin in a pan
    magnification = torch.cat([1 / (1 - crop), 1 / (1 - crop), torch.ones_like(crop)], -1)
    outcome = Outcome(
        torch.cat([first, output[:, 1:]], 1) * magnification,
        episodes.intended[rows, frames] / interval_s * magnification,
        torch.stack(offsets, 1)[..., 0] / scale,
        episodes.interval_s,
        episodes.is_generated,
        episodes.log_smoothness,
        episodes.tripod,
    )
    return outcome, CropState(offset.detach(), velocity.detach(), memory.detach(), state.frame + count)


def _by_frame(values: Tensor) -> list[Tensor]:
    return [one.clone(memory_format=torch.contiguous_format) for one in values.unbind(1)]


def _travel(position: Tensor, frames: Tensor, ahead: Tensor) -> Tensor:
    """Return how far (b, m, 3, k) paths (b, n, 3) move from the `frames` (b, m) to some frames `ahead` (b, 1, k)."""
    rows, index = torch.arange(len(position))[:, None, None], frames[..., None] + ahead.long()
    later = torch.lerp(position[rows, index], position[rows, index + 1], ahead.frac()[..., None])
    return (later - later[:, :, :1]).transpose(2, 3)
