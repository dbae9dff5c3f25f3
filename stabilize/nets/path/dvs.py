"""DVS, Deep Online Fused Video Stabilization (Shi et al., WACV 2022): a virtual camera from gyro data and flow."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.core import Float
from stabilize.nets.blocks import named
from stabilize.nets.weights.state_dict import State, load_weights

TURNS = 23  # input quaternions per step: 21 of the real camera and 2 of the virtual one
CODE = 64  # size of the flow embedding
MEMORY = 512
CHANNELS = (8, 16, 32, 64, 128)
LENGTH_MIN = 1e-6  # shorter outputs are treated as the identity rotation
Memory = tuple[tuple[Tensor, Tensor], ...]  # (h, c) of each layer


class RotationNet(nn.Module):
    """An LSTM that predicts the next rotation of the virtual camera, as a unit quaternion (x, y, z, w)."""

    def __init__(self, inputs: int = 4 * TURNS + CODE, memory: int = MEMORY) -> None:
        super().__init__()
        self.inputs = inputs
        self.rnns = nn.ModuleList(named("LSTM", nn.LSTMCell(size, memory)) for size in (inputs, memory))
        self.fcs = nn.ModuleList(named("fc", nn.Linear(*sizes)) for sizes in ((memory, memory // 2), (memory // 2, 4)))

    def forward(self, turns: Tensor, memory: Memory | None) -> tuple[Tensor, Memory]:
        """Advance one step from features (batch, inputs) and the previous LSTM state, which is None at first."""
        state, value = [], turns
        for i, layer in enumerate(self.rnns):
            state.append(layer.get_submodule("LSTM")(value, None if memory is None else memory[i]))
            value = state[-1][0]
        value = self.fcs[1](functional.relu(self.fcs[0](value))).float()
        length = value.norm(dim=1, keepdim=True)
        none = value.new_tensor([0.0, 0.0, 0.0, 1.0])
        return torch.where(length > LENGTH_MIN, value / length.clamp(min=LENGTH_MIN), none), tuple(state)


def _net_for(state: State) -> RotationNet:
    """Return a network sized for these weights, or of the published size if they belong to another network."""
    first = state.get("rnns.0.LSTM.weight_ih")
    return RotationNet() if first is None or first.ndim != 2 else RotationNet(first.shape[1], first.shape[0] // 4)


def _convolution(inputs: int, outputs: int) -> nn.Module:
    return named("double_conv", nn.Conv2d(inputs, outputs, 3, padding=1), nn.ReLU())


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
        self._turns = load_weights(_net_for(turns), turns)
        self._code = None if flow is None else load_weights(FlowCode(), flow)
        self._memory: Memory | None = None

    def __call__(self, turns: Float, flow: Callable[[], Float]) -> Float:
        """Return the next rotation (4,) from the pose history (92,) and the bidirectional flow (4, 270, 480)."""
        with torch.inference_mode():
            value = torch.tensor(turns, dtype=torch.float32)[None]
            if self._code is not None:
                value = torch.cat([value, self._code(torch.tensor(flow(), dtype=torch.float32)[None])], dim=1)
            turn, self._memory = self._turns(value, self._memory)
            return np.asarray(turn[0].double().numpy())
