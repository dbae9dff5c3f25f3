"""The training task of DVS networks of the published layout (`nets.path.dvs.RotationNet`); see also `dvs_narrow`.

Training is unsupervised, as in DVS (Shi et al., WACV 2022): virtual cameras follow real ones and `losses` scores them.
Unlike in the paper, the LSTM state carries over between the segments of a recording, because recordings are long.
"""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
import torch
from torch import Tensor

from stabilize.nets.path.dvs import TURNS, Memory, RotationNet
from stabilize.training.cameras import CameraMaker, Cameras, camera_maker
from stabilize.training.losses import CROP, LOSSES, Rollout, corners
from stabilize.training.quaternions import canonical, conjugate, product
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

REACH_STEPS = 10  # real camera poses that the network sees before and after each step
STRETCH_STEPS = 50  # time steps in a segment, which is one optimiser step
STRETCHES = 6  # segments per recording
CAMERAS = 64  # batch size
MEMORY = 64  # hidden size of each LSTM layer
RATE = 2e-3  # peak learning rate
START_RAD = 0.06  # initial deviation of a virtual camera
LOST_RAD = 0.3  # deviation at which a virtual camera no longer sees any of the real frame
NOTHING = (0.0, 0.0, 0.0, 1.0)  # the identity rotation
FLOW_NUMBERS = 2  # optional inputs that describe the image shift

LOSS_WEIGHTS: Mapping[str, float] = dict.fromkeys(LOSSES, 0.0) | {"follow": 0.01, "even": 100.0, "barrier": 0.3}
"""These three losses leave half the shake of the published six plus a barrier."""

RECORDING_STEPS = STRETCH_STEPS * STRETCHES + 2 * REACH_STEPS + 1
"""Time steps of camera motion that the task needs per recording."""


@dataclass(frozen=True, slots=True)
class Recording:
    """The network's inputs from a batch of real cameras. The leading axes are (steps, cameras)."""

    ahead: Tensor
    """(21, 4) real camera poses around each step, relative to the previous step."""
    shift: Tensor
    """(2) image shift that is not caused by rotation, as tangents."""

    def part(self, start: int) -> Recording:
        steps = slice(start, start + STRETCH_STEPS)
        return Recording(self.ahead[steps], self.shift[steps])


@dataclass(frozen=True, slots=True)
class Virtual:
    """The state of the virtual cameras between two steps."""

    away: Tensor
    """(cameras, 4) rotation from the real camera to the virtual one."""
    turn: Tensor
    """(cameras, 4) rotation of the virtual camera in the last step."""
    memory: Memory | None
    """The LSTM state."""


def dvs_task(cameras: CameraMaker, weights: Mapping[str, float], *, told_flow: bool = False) -> Task:
    """Return the task with these loss weights. It is validated on synthetic cameras."""
    stretches = _Stretches(cameras, [name for name, weight in weights.items() if weight])
    unseen = to_recording(camera_maker([])(np.random.default_rng(HELD_OUT_SEED), CAMERAS, RECORDING_STEPS))
    return Task(
        name="dvs",
        network=lambda: initial_network(4 * TURNS + FLOW_NUMBERS * told_flow),
        batch=stretches.batch,
        losses=stretches.losses,
        weights=weights,
        held_out=((unseen.ahead[: 2 * STRETCH_STEPS], unseen.shift[: 2 * STRETCH_STEPS]),),
        val_metric=_outside_percent,
        val_metric_name="time outside the crop, %",
        learning_rate=RATE,
    )


class _Stretches:
    """Feeds recordings segment by segment and keeps their virtual cameras. A resumed run starts new recordings."""

    def __init__(self, cameras: CameraMaker, names: list[str]) -> None:
        self._cameras, self._names = cameras, names
        self._waiting: list[Recording] = []
        self._virtual: Virtual | None = None

    def batch(self, rng: np.random.Generator) -> Batch:
        if not self._waiting:
            whole = to_recording(self._cameras(rng, CAMERAS, RECORDING_STEPS))
            self._waiting, self._virtual = [whole.part(i * STRETCH_STEPS) for i in range(STRETCHES)], None
        stretch = self._waiting.pop(0)
        return stretch.ahead, stretch.shift

    def losses(self, net: RotationNet, batch: Batch) -> dict[str, Tensor]:
        rollout, virtual = roll_out(net, Recording(*batch), self._virtual or initial_state(CAMERAS, batch[0].device))
        self._virtual = reset_lost(virtual)
        return {name: LOSSES[name](rollout) for name in self._names}


def _outside_percent(net: RotationNet, batch: Batch) -> Tensor:
    """Measure the time outside the crop: an untrained camera is stable already, but does not stay in the frame."""
    rollout, _ = roll_out(net, Recording(*batch), initial_state(CAMERAS, batch[0].device))
    return 100 * outside(rollout.away[STRETCH_STEPS:])


def outside(away: Tensor) -> Tensor:
    """Return the fraction of the time in which a corner of the crop lies outside the frame."""
    return (corners(conjugate(away), 1 - CROP).abs() > 1).any(dim=-1).any(dim=-1).float().mean()


def initial_network(inputs: int) -> RotationNet:
    """Return a new network whose output is close to the identity rotation."""
    net = RotationNet(inputs, MEMORY)
    weight, bias = net.fcs[1].parameters()
    with torch.no_grad():
        weight.mul_(0.06)
        bias.copy_(torch.tensor(NOTHING))
    return net


def to_recording(cameras: Cameras) -> Recording:
    """Convert camera motion to the network's inputs at each step."""
    real = torch.tensor(cameras.orientation, dtype=torch.float32).transpose(0, 1)
    now = torch.arange(REACH_STEPS + 1, len(real) - REACH_STEPS)
    around = real[now[:, None] + torch.arange(-REACH_STEPS, REACH_STEPS + 1)].transpose(1, 2)
    shift = torch.tensor(np.diff(cameras.shift, axis=1), dtype=torch.float32).transpose(0, 1)
    return Recording(canonical(product(around, conjugate(real[now - 1])[:, :, None])), shift[now - 1])


def initial_state(count: int, device: torch.device | None = None) -> Virtual:
    """Return stationary virtual cameras with small random deviations from the real ones."""
    half = START_RAD / 2 * torch.randn(count, 3).clamp(-1, 1)
    away = torch.nn.functional.normalize(torch.cat([half, torch.ones(count, 1)], dim=1), dim=1).to(device)
    return Virtual(away, away.new_tensor(NOTHING).expand(count, 4), None)


def reset_lost(virtual: Virtual) -> Virtual:
    """Reset the cameras that deviate too far: there no loss has a useful gradient, and all would learn to rest."""
    lost = virtual.away[:, :3].norm(dim=1, keepdim=True) > LOST_RAD / 2
    fresh = initial_state(len(virtual.away), virtual.away.device)
    return Virtual(
        torch.where(lost, fresh.away, virtual.away), torch.where(lost, fresh.turn, virtual.turn), virtual.memory
    )


def roll_out(net: RotationNet, recording: Recording, virtual: Virtual) -> tuple[Rollout, Virtual]:
    """Run the network over a recording. Return the rollout and the final state of the virtual cameras."""
    away, turn, memory = virtual.away, virtual.turn, virtual.memory
    turns, aways = [turn], [away]
    told_flow = net.inputs > 4 * TURNS
    for ahead, shift in zip(recording.ahead, recording.shift, strict=True):
        before = canonical(away)  # relative to the previous real pose, like all the inputs
        inputs = [ahead.flatten(1), canonical(product(conjugate(turn), before)), before]
        turn, memory = net(torch.cat([*inputs, shift] if told_flow else inputs, dim=1), memory)
        away = product(product(turn, before), conjugate(ahead[:, REACH_STEPS]))
        turns.append(turn)
        aways.append(away)
    turn_of, away_of = torch.stack(turns), torch.stack(aways)
    rollout = Rollout(
        turn=turn_of[1:],
        turn_before=turn_of[:-1],
        away=away_of[1:],
        away_before=away_of[:-1],
        real_turn=recording.ahead[:, :, REACH_STEPS],
        real_ahead=recording.ahead,
        shift=recording.shift,
    )
    last = tuple((h.detach(), c.detach()) for h, c in memory or ())
    return rollout, Virtual(away.detach(), turn.detach(), last)
