"""Export one step of the online solver's policy to ONNX. Its state is an input and an output.

docs/reference/training.md lists both, and what the caller has to do around them.
"""

import time

import numpy as np
import torch
from torch import Tensor, nn

from stabilize.errors import OutputError
from stabilize.nets.export import Comparison, summarise_runs
from stabilize.nets.onnx_runtime import open_session
from stabilize.nets.tracing import OPSET, trace
from stabilize.path.online.policy import SAMPLE_TIMES_S, STATE_SIZE, Observation, advise, bundled_weights

COMPARED_STEPS = 60
ERROR_MAX = 1e-5  # in units: 0.003 px at a long side of 640


class _Step(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.weights = {name: torch.tensor(one, dtype=torch.float32) for name, one in bundled_weights().items()}

    def forward(self, state: Tensor, *seen: Tensor) -> tuple[Tensor, Tensor]:
        return advise(torch, self.weights, Observation(*seen), state)


def policy_to_onnx(opset: int = OPSET) -> tuple[bytes, Comparison, str]:
    """Return the static float32 model, its comparison with the solver's own policy, and the unit of the error.

    Raises OutputError if the outputs differ, and UsageError if the operator set is too old.
    """
    example = {"state": np.zeros((3, STATE_SIZE), np.float32), **_observation(0)._asdict()}
    inputs = {name: torch.tensor(values) for name, values in example.items()}
    model = trace(_Step().eval(), inputs, ["advised_offset", "next_state"], opset).SerializeToString()
    comparison = _compare(model)
    if not comparison.error < ERROR_MAX:
        raise OutputError(
            f"the ONNX output differs from the solver's by {comparison.error:.3g}, so no file was written"
        )
    return model, comparison, "of half the long side"


def _compare(model: bytes) -> Comparison:
    """Run both on a swaying camera. Each carries its own state, so an error in the state reaches later outputs."""
    session, rows = open_session(model, "the exported policy"), []
    onnx_state = state = np.zeros((3, STATE_SIZE), np.float32)
    for frame in range(COMPARED_STEPS):
        seen = _observation(frame)
        began_s = time.perf_counter()
        found, onnx_state = session.run(None, {"state": onnx_state, **seen._asdict()})
        between_s = time.perf_counter()
        expected, state = advise(np, bundled_weights(), seen, state)
        rows.append((np.abs(found - expected).mean(), between_s - began_s, time.perf_counter() - between_s))
    return summarise_runs(rows)


def _observation(frame: int) -> Observation:
    """Return what the policy sees of a camera that sways, at 30 fps and with 0.3 s of look-ahead."""
    time_s, room, rate = (
        np.minimum(SAMPLE_TIMES_S, 0.3)[None],
        np.array([[0.2], [0.11], [0.07]]),
        np.array([[2], [5], [3]]),
    )
    phase = rate * (frame / 30 + time_s)
    offset, velocity = 0.9 * room * np.sin(phase), room * rate * np.cos(phase[:, :1])
    scalars = np.array([1 / 30, frame / 30, 0, 0])[:, None, None]
    seen = offset, np.broadcast_to(room, offset.shape), time_s, room, velocity, 0.1 * velocity, *scalars
    return Observation(*(np.array(one, np.float32) for one in seen))
