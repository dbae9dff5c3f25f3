"""DVS, Deep Online Fused Video Stabilization (Shi et al., WACV 2022): a virtual camera from gyro data and flow.

`RotationNet` has the published layout. `NarrowNet`, whose weights are bundled, has the same layers at a sixteenth of
the width, and differs in what they see:

- One set of weights serves pitch, yaw and roll, and the output is an angular acceleration.
- Angles are in units of the rotation that the crop allows about that axis, so it fits any lens and `--max-crop`.
- It is told how near each edge of the frame comes, with rolling shutter and OIS.
- It has no flow encoder: flow is added to the poses beforehand (`path/learned/dvs_narrow.py`).
"""

from collections.abc import Callable, Iterable
from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.core import Float
from stabilize.nets.blocks import named, padded_conv
from stabilize.nets.weights.state_dict import State, load_weights

TURNS = 23  # input quaternions per step: 21 of the real camera and 2 of the virtual one
CODE = 64  # size of the flow embedding
SHIFT_INPUTS = 2  # in its place, in networks that were trained with `told_flow`
MEMORY = 512
CHANNELS = (8, 16, 32, 64, 128)
LENGTH_MIN = 1e-6  # shorter outputs are treated as the identity rotation
NARROW_MEMORY = 32
WINDOW_STEPS = 9  # poses before and after the present one; interpolating the last one stays within 0.4 s
AXIS_INPUTS = 4 * WINDOW_STEPS + 5  # poses, velocity, pressure from both sides, and three flags
ACCELERATION_UNIT = 0.01  # margins per step squared: typical of a walking camera
OUTPUT_MAX = 5.0  # before the sinh, which spans a tripod and a whip pan
PRESSURE_ONSET, PRESSURE_SHARPNESS = 0.7, 6.0  # of the softplus of the fraction of the margin in use
LOST_MARGINS, LOST_GAIN = 2.0, 0.5  # beyond this deviation, a damped spring brings the virtual camera back
type Memory = tuple[tuple[Tensor, Tensor], ...]  # (h, c) of each layer


class RotationNet(nn.Module):
    """An LSTM that predicts the next rotation of the virtual camera, as a unit quaternion (x, y, z, w)."""

    def __init__(self, inputs: int = 4 * TURNS + CODE, memory: int = MEMORY) -> None:
        super().__init__()
        self.inputs, self.hidden_size = inputs, memory
        self.rnns = nn.ModuleList(named("LSTM", nn.LSTMCell(size, memory)) for size in (inputs, memory))
        self.fcs = nn.ModuleList(named("fc", nn.Linear(*sizes)) for sizes in ((memory, memory // 2), (memory // 2, 4)))

    def forward(self, turns: Tensor, memory: Memory | None) -> tuple[Tensor, Memory]:
        """Advance one step from features (batch, inputs) and the previous LSTM state, which is None at first."""
        value, state = _step_layers((layer.get_submodule("LSTM") for layer in self.rnns), turns, memory)
        value = self.fcs[1](functional.relu(self.fcs[0](value))).float()
        length = value.norm(dim=1, keepdim=True)
        none = value.new_tensor([0.0, 0.0, 0.0, 1.0])
        return torch.where(length > LENGTH_MIN, value / length.clamp(min=LENGTH_MIN), none), state


def _step_layers(cells: Iterable[nn.Module], value: Tensor, memory: Memory | None) -> tuple[Tensor, Memory]:
    """Advance stacked LSTM cells by one step. Return the output of the last one, and the new state."""
    state = []
    for i, cell in enumerate(cells):
        state.append(cell(value, None if memory is None else memory[i]))
        value = state[-1][0]
    return value, tuple(state)


class Window(NamedTuple):
    """What `NarrowNet` sees at one step. Angles are in margins: the rotation that the crop allows about each axis."""

    poses: Tensor
    """(batch, 19, 3) the real camera around the present step, relative to the virtual one."""
    recorded: Tensor
    """(batch, 19) 1 for the steps that lie within the shot, else 0."""
    velocity: Tensor
    """(batch, 3) of the virtual camera, per step."""
    slopes: Tensor
    """(batch, limits, 3) fraction of each border point's margin that a deviation of the virtual camera uses."""
    used: Tensor
    """(batch, 9, limits) the fraction that rolling shutter and OIS use in the coming steps."""


class NarrowNet(nn.Module):
    """An LSTM that predicts the angular acceleration of the virtual camera about each axis."""

    def __init__(self, memory: int = NARROW_MEMORY) -> None:
        super().__init__()
        self.rnns = nn.ModuleList(nn.LSTMCell(size, memory) for size in (AXIS_INPUTS, memory))
        self.hidden = nn.Linear(memory + AXIS_INPUTS, memory)
        self.output = nn.Linear(memory, 1, bias=False)
        nn.init.zeros_(self.output.weight)

    def forward(self, window: Window, memory: Memory | None) -> tuple[Tensor, Memory]:
        """Return the acceleration (batch, 3) in margins per step squared, and the LSTM state, which is None at first.

        In evaluation mode it is averaged with that of the mirrored motion, so that a still camera stays still.
        """
        steps = torch.arange(-WINDOW_STEPS, WINDOW_STEPS + 1, device=window.poses.device)
        poses = window.poses.mT - window.velocity[..., None] * steps  # if the virtual camera kept its velocity
        inputs = _axis_inputs(window, poses, mirrored=not self.training)
        value, state = _step_layers(self.rnns, inputs, memory)
        value = self.output(functional.silu(self.hidden(torch.cat([value, inputs], dim=1)))).float()
        value = ACCELERATION_UNIT * value.clamp(-OUTPUT_MAX, OUTPUT_MAX).sinh().view(-1, 3)
        if not self.training:
            value = (value[: len(poses)] - value[len(poses) :]) / 2
        return value + LOST_GAIN * functional.softshrink(poses[..., WINDOW_STEPS + 1], LOST_MARGINS), state


def _axis_inputs(window: Window, poses: Tensor, mirrored: bool) -> Tensor:
    """Return one row of inputs per camera and axis, followed by those of the mirrored motion if that is asked for."""
    past, ahead = window.recorded[:, None, :WINDOW_STEPS], window.recorded[:, None, -WINDOW_STEPS:]
    used = window.used.mT - window.slopes @ poses[..., -WINDOW_STEPS:]
    pressure = functional.softplus(used - PRESSURE_ONSET, PRESSURE_SHARPNESS) * ahead
    sides = torch.cat([window.slopes, -window.slopes], dim=2).relu().mT @ pressure
    above, below = (2 * sides).log1p().chunk(2, dim=1)
    motion = torch.cat([poses, 10 * window.velocity[..., None]], dim=2).asinh()
    is_roll = poses.new_tensor([0, 0, 1])[:, None]
    flags = torch.cat(torch.broadcast_tensors(1 - past.mean(2, True), 1 - ahead.mean(2, True), is_roll), dim=2)
    inputs = torch.cat([motion, above, below, flags], dim=2)
    if mirrored:
        inputs = torch.cat([inputs, torch.cat([-motion, below, above, flags], dim=2)])
    return inputs.flatten(0, 1)


def is_narrow(state: State) -> bool:
    """Whether these are weights of `NarrowNet`."""
    return "rnns.0.weight_ih" in state


class NarrowDvs:
    """`NarrowNet` for one camera, with the LSTM state that it carries between steps."""

    def __init__(self, state: State) -> None:
        """Raises InputError if the weights do not fit."""
        self.net = load_weights(NarrowNet(), state)
        self._memory: Memory | None = None

    def __call__(self, *window: Float) -> Float:
        """Return the acceleration (3,) from the fields of `Window`, without their batch axis."""
        with torch.inference_mode():
            acceleration, self._memory = self.net(Window(*map(_as_batch, window)), self._memory)
            return np.asarray(acceleration[0].double().numpy())


def _as_batch(values: Float) -> Tensor:
    return torch.tensor(values, dtype=torch.float32)[None]


def _net_for(state: State) -> RotationNet:
    """Return a network sized for these weights, or of the published size if they belong to another network."""
    first = state.get("rnns.0.LSTM.weight_ih")
    return RotationNet() if first is None or first.ndim != 2 else RotationNet(first.shape[1], first.shape[0] // 4)


def _convolution(inputs: int, outputs: int) -> nn.Module:
    return named("double_conv", padded_conv(inputs, outputs), nn.ReLU())


class FlowCode(nn.Module):
    """Embeds forward and backward flow (batch, 4, 270, 480), normalised by the image size, as (batch, 64)."""

    def __init__(self) -> None:
        super().__init__()
        self.inc = _convolution(4, CHANNELS[0])
        for level in range(1, len(CHANNELS)):
            layer = _convolution(CHANNELS[level - 1], CHANNELS[level])
            self.add_module(f"down{level}", named("maxpool_conv", nn.MaxPool2d(4), layer))
        self.fc = named("fc", nn.Linear(CHANNELS[-1], CODE))

    def forward(self, flow: Tensor) -> Tensor:
        value = self.inc(flow)
        for level in range(1, len(CHANNELS)):
            value = self.get_submodule(f"down{level}")(value)
        return functional.relu(self.fc(value.flatten(1)))


class Dvs:
    """Both DVS networks, with the LSTM state that they carry between steps."""

    def __init__(self, turns: State, flow: State | None) -> None:
        """`flow` is None for weights that were trained without flow. Raises InputError if the weights do not fit."""
        self.net = load_weights(_net_for(turns), turns)
        self.flow_encoder = None if flow is None else load_weights(FlowCode(), flow)
        self._memory: Memory | None = None
        self.needs_shift = flow is None and self.net.inputs == 4 * TURNS + SHIFT_INPUTS

    def __call__(self, turns: Float, flow: Callable[[], Float]) -> Float:
        """Return the next rotation (4,) from the pose history (92,) and the bidirectional flow (4, 270, 480).

        With `needs_shift`, `flow` gives instead the image shift (2,) per step that rotation does not explain.
        """
        with torch.inference_mode():
            value = _as_batch(turns)
            if self.flow_encoder is not None:
                value = torch.cat([value, self.flow_encoder(_as_batch(flow()))], dim=1)
            elif self.needs_shift:
                value = torch.cat([value, _as_batch(flow())], dim=1)
            turn, self._memory = self.net(value, self._memory)
            return np.asarray(turn[0].double().numpy())
