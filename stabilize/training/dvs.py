"""Train the network that turns a virtual camera (`nets.path.dvs.TurnNet`).

As in DVS (Shi et al., WACV 2022), without any truth: virtual cameras turn beside real ones, and are told by `losses`
what was bad. Unlike there, memory is carried on from one stretch of a recording to the next, since recordings are long.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
import torch
from torch import Tensor

from stabilize.nets.path.dvs import TURNS, Memory, TurnNet
from stabilize.training.cameras import CameraMaker, Cameras, camera_maker
from stabilize.training.losses import CROP, LOSSES, Tour, corners
from stabilize.training.quaternions import canonical, conjugate, product
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

REACH_STEPS = 10  # of the real camera that the network is told, before and after
STRETCH_STEPS = 50  # after which the weights change
STRETCHES = 6  # of a recording
CAMERAS = 64  # at a time
MEMORY = 64  # numbers that each layer remembers
RATE = 2e-3  # of learning
START_RAD = 0.06  # that a virtual camera looks away at first
LOST_RAD = 0.3  # away from the real camera, where a virtual one sees nothing of its picture any more
NOTHING = (0.0, 0.0, 0.0, 1.0)  # a turn
FLOW_NUMBERS = 2  # by which a network may be told how the scene moves

LOSS_WEIGHTS: Mapping[str, float] = dict.fromkeys(LOSSES, 0.0) | {"follow": 0.01, "even": 100.0, "barrier": 0.3}
"""By name. These three leave half the shake of the published six with a barrier: `python -m benchmarks.losses`."""

RECORDING_STEPS = STRETCH_STEPS * STRETCHES + 2 * REACH_STEPS + 1
"""Steps of the cameras that the task asks for."""


@dataclass(frozen=True, slots=True)
class Recording:
    """What the network is told of some real cameras; the first axes are (steps, cameras)."""

    ahead: Tensor
    """(21, 4) the real camera around each step, as seen from the step before."""
    shift: Tensor
    """(2) by which the scene moved in the picture besides, tangents."""

    def part(self, start: int) -> Recording:
        steps = slice(start, start + STRETCH_STEPS)
        return Recording(self.ahead[steps], self.shift[steps])


@dataclass(frozen=True, slots=True)
class Virtual:
    """Where the virtual cameras are between two steps."""

    away: Tensor
    """(cameras, 4) from the real camera to the virtual one."""
    turn: Tensor
    """(cameras, 4) of the virtual one at the last step."""
    memory: Memory | None
    """Of the network."""


def turn_task(cameras: CameraMaker, weights: Mapping[str, float], *, told_flow: bool = False) -> Task:
    """`weights` are those of the losses, by name. It is judged on made-up cameras."""
    stretches = _Stretches(cameras, [name for name, weight in weights.items() if weight])
    unseen = recorded(camera_maker([])(np.random.default_rng(HELD_OUT_SEED), CAMERAS, RECORDING_STEPS))
    return Task(
        name="dvs",
        network=lambda: first_net(4 * TURNS + FLOW_NUMBERS * told_flow),
        batch=stretches.batch,
        losses=stretches.losses,
        weights=weights,
        held_out=((unseen.ahead[: 2 * STRETCH_STEPS], unseen.shift[: 2 * STRETCH_STEPS]),),
        figure=_outside_percent,
        figure_name="time outside the crop, %",
        rate=RATE,
    )


class _Stretches:
    """Recordings, stretch by stretch, and the virtual cameras beside them. A resumed training begins with new ones."""

    def __init__(self, cameras: CameraMaker, names: list[str]) -> None:
        self._cameras, self._names = cameras, names
        self._waiting: list[Recording] = []
        self._virtual: Virtual | None = None

    def batch(self, rng: np.random.Generator) -> Batch:
        if not self._waiting:
            whole = recorded(self._cameras(rng, CAMERAS, RECORDING_STEPS))
            self._waiting, self._virtual = [whole.part(i * STRETCH_STEPS) for i in range(STRETCHES)], None
        stretch = self._waiting.pop(0)
        return stretch.ahead, stretch.shift

    def losses(self, net: TurnNet, batch: Batch) -> dict[str, Tensor]:
        tour, virtual = toured(net, Recording(*batch), self._virtual or start(CAMERAS, batch[0].device))
        self._virtual = recalled(virtual)
        return {name: LOSSES[name](tour) for name in self._names}


def _outside_percent(net: TurnNet, batch: Batch) -> Tensor:
    """An untrained camera is steady, since it hardly turns: what it has to learn is to stay in the picture."""
    tour, _ = toured(net, Recording(*batch), start(CAMERAS, batch[0].device))
    return 100 * outside(tour.away[STRETCH_STEPS:])


def outside(away: Tensor) -> Tensor:
    """Share of the time in which a corner of the crop lies outside the picture."""
    return (corners(conjugate(away), 1 - CROP).abs() > 1).any(dim=-1).any(dim=-1).float().mean()


def first_net(inputs: int) -> TurnNet:
    """A network that turns little as yet."""
    net = TurnNet(inputs, MEMORY)
    weight, bias = net.fcs[1].parameters()
    with torch.no_grad():
        weight.mul_(0.06)
        bias.copy_(torch.tensor(NOTHING))
    return net


def recorded(cameras: Cameras) -> Recording:
    """What the network is told of them, step by step."""
    real = torch.tensor(cameras.orientation, dtype=torch.float32).transpose(0, 1)
    now = torch.arange(REACH_STEPS + 1, len(real) - REACH_STEPS)
    around = real[now[:, None] + torch.arange(-REACH_STEPS, REACH_STEPS + 1)].transpose(1, 2)
    shift = torch.tensor(np.diff(cameras.shift, axis=1), dtype=torch.float32).transpose(0, 1)
    return Recording(canonical(product(around, conjugate(real[now - 1])[:, :, None])), shift[now - 1])


def start(count: int, device: torch.device | None = None) -> Virtual:
    """Virtual cameras that stand still, and look somewhere near the real ones."""
    half = START_RAD / 2 * torch.randn(count, 3).clamp(-1, 1)
    away = torch.nn.functional.normalize(torch.cat([half, torch.ones(count, 1)], dim=1), dim=1).to(device)
    return Virtual(away, away.new_tensor(NOTHING).expand(count, 4), None)


def recalled(virtual: Virtual) -> Virtual:
    """The same, but cameras that look far away are put back: from there no loss shows a way, and all learn to rest."""
    lost = virtual.away[:, :3].norm(dim=1, keepdim=True) > LOST_RAD / 2
    fresh = start(len(virtual.away), virtual.away.device)
    return Virtual(
        torch.where(lost, fresh.away, virtual.away), torch.where(lost, fresh.turn, virtual.turn), virtual.memory
    )


def toured(net: TurnNet, recording: Recording, virtual: Virtual) -> tuple[Tour, Virtual]:
    """Let the virtual cameras turn beside the real ones, and say where they are then."""
    away, turn, memory = virtual.away, virtual.turn, virtual.memory
    turns, aways = [turn], [away]
    told_flow = net.inputs > 4 * TURNS
    for ahead, shift in zip(recording.ahead, recording.shift, strict=True):
        before = canonical(away)  # seen from the real camera one step before, like all that the network is told
        told = [ahead.flatten(1), canonical(product(conjugate(turn), before)), before, *([shift] if told_flow else [])]
        turn, memory = net(torch.cat(told, dim=1), memory)
        away = product(product(turn, before), conjugate(ahead[:, REACH_STEPS]))
        turns.append(turn)
        aways.append(away)
    turn_of, away_of = torch.stack(turns), torch.stack(aways)
    tour = Tour(
        turn=turn_of[1:],
        turn_before=turn_of[:-1],
        away=away_of[1:],
        away_before=away_of[:-1],
        real_turn=recording.ahead[:, :, REACH_STEPS],
        real_ahead=recording.ahead,
        shift=recording.shift,
    )
    last = tuple((h.detach(), c.detach()) for h, c in memory or ())
    return tour, Virtual(away.detach(), turn.detach(), last)
