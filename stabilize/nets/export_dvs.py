"""Export one step of the DVS network to ONNX. The LSTM state is an input and an output, which the caller feeds back.

docs/reference/training.md lists the inputs and outputs of the narrow and the published layout.
"""

import time

import numpy as np
import torch
from torch import Tensor, nn

from stabilize.errors import OutputError
from stabilize.nets.export import Comparison, summarise_runs
from stabilize.nets.onnx_runtime import open_session
from stabilize.nets.path.dvs import NARROW_MEMORY, SHIFT_INPUTS, TURNS, WINDOW_STEPS, Dvs, Memory, NarrowDvs, Window
from stabilize.nets.tracing import OPSET, trace

CROP_LIMITS = 12  # the ends and the middle of each edge, as in `path.learned.dvs_narrow.BORDER`
NARROW_STATE_ROWS = 6  # three axes, of the motion and of its mirror image
FLOW_SHAPE = (1, 4, 270, 480)
COMPARED_STEPS = 10
ERROR_MAX = 1e-4  # in the unit of the output; 1 % of a typical acceleration
type Shapes = dict[str, tuple[int, ...]]


class _NarrowStep(nn.Module):
    output = "acceleration"
    unit = "margins per step squared"

    def __init__(self, dvs: NarrowDvs) -> None:
        super().__init__()
        self.net = dvs.net
        self.state_shape = (len(dvs.net.rnns), NARROW_STATE_ROWS, NARROW_MEMORY)
        self.shapes: Shapes = {
            "poses": (1, 2 * WINDOW_STEPS + 1, 3),
            "recorded": (1, 2 * WINDOW_STEPS + 1),
            "velocity": (1, 3),
            "slopes": (1, CROP_LIMITS, 3),
            "used": (1, WINDOW_STEPS, CROP_LIMITS),
        }

    def forward(self, hidden: Tensor, cell: Tensor, *window: Tensor) -> tuple[Tensor, ...]:
        acceleration, memory = self.net(Window(*window), _split_state(hidden, cell))
        return acceleration, *_stack_state(memory)


class _PublishedStep(nn.Module):
    output = "rotation"
    unit = "quaternion units"

    def __init__(self, dvs: Dvs) -> None:
        super().__init__()
        self.net = dvs.net
        self.encoder: nn.Module = dvs.flow_encoder or nn.Identity()
        self.state_shape = (len(dvs.net.rnns), 1, dvs.net.hidden_size)
        self.shapes: Shapes = {"poses": (1, 4 * TURNS)}
        if dvs.flow_encoder is not None:
            self.shapes["flow"] = FLOW_SHAPE
        elif dvs.needs_shift:
            self.shapes["shift"] = (1, SHIFT_INPUTS)

    def forward(self, hidden: Tensor, cell: Tensor, poses: Tensor, *image_motion: Tensor) -> tuple[Tensor, ...]:
        features = torch.cat([poses, *(self.encoder(motion) for motion in image_motion)], dim=1)
        rotation, memory = self.net(features, _split_state(hidden, cell))
        return rotation, *_stack_state(memory)


def _split_state(hidden: Tensor, cell: Tensor) -> Memory:
    return tuple(zip(hidden.unbind(), cell.unbind(), strict=True))


def _stack_state(memory: Memory) -> tuple[Tensor, Tensor]:
    return torch.stack([hidden for hidden, _ in memory]), torch.stack([cell for _, cell in memory])


def dvs_to_onnx(dvs: Dvs | NarrowDvs, opset: int = OPSET) -> tuple[bytes, Comparison, str]:
    """Return the static float32 model, its comparison with PyTorch, and the unit of the error.

    Raises OutputError if the outputs differ, and UsageError if the operator set is too old.
    """
    step: _NarrowStep | _PublishedStep = _NarrowStep(dvs) if isinstance(dvs, NarrowDvs) else _PublishedStep(dvs)
    shapes: Shapes = {"hidden": step.state_shape, "cell": step.state_shape, **step.shapes}
    inputs = {name: torch.zeros(shape) for name, shape in shapes.items()}
    model = trace(step.eval(), inputs, [step.output, "next_hidden", "next_cell"], opset).SerializeToString()
    comparison = _compare(step, model)
    if not comparison.error < ERROR_MAX:
        raise OutputError(f"the ONNX output differs from PyTorch's by {comparison.error:.3g}, so no file was written")
    return model, comparison, step.unit


def _compare(step: _NarrowStep | _PublishedStep, model: bytes) -> Comparison:
    """Run both on a random sequence. Each carries its own state, so an error in the state reaches later outputs."""
    session, generator = open_session(model, "the exported network"), torch.Generator().manual_seed(0)
    torch_hidden = torch_cell = torch.zeros(step.state_shape)
    hidden = cell = torch_hidden.numpy()
    rows = []
    for _ in range(COMPARED_STEPS):
        inputs = {name: torch.rand(shape, generator=generator) - 0.5 for name, shape in step.shapes.items()}
        if "recorded" in inputs:
            inputs["recorded"].fill_(1)
        arrays = {name: tensor.numpy() for name, tensor in inputs.items()}
        began_s = time.perf_counter()
        found, hidden, cell = session.run(None, {"hidden": hidden, "cell": cell, **arrays})
        between_s = time.perf_counter()
        with torch.inference_mode():
            expected, torch_hidden, torch_cell = step(torch_hidden, torch_cell, *inputs.values())
        ended_s = time.perf_counter()
        rows.append((np.abs(found - expected.numpy()).mean(), between_s - began_s, ended_s - between_s))
    return summarise_runs(rows)
