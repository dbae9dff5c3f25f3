"""Export networks to ONNX for any or one frame size, in float32 or int8. `onnx_runtime` describes their interface.

The graph is traced, because `torch.export` with dynamic sizes is many times slower. A trace can freeze a size, so a
graph of variable size is checked at a second one.
"""

import time
from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from types import SimpleNamespace
from typing import Any, Literal

import numpy as np
import onnx
import torch
from onnxruntime import quantization
from torch import Tensor, nn

from stabilize.core import Float32
from stabilize.errors import OutputError
from stabilize.files.leftovers import temporary_folder
from stabilize.nets.flow.estimator import FlowNetwork
from stabilize.nets.frame_network import KINDS, LAYER
from stabilize.nets.library_warnings import suppress_library_warnings
from stabilize.nets.onnx_runtime import OnnxModel, padded_side
from stabilize.nets.quantisation import HEAD_CHANNELS_MAX
from stabilize.nets.tracing import OPSET, trace
from stabilize.nets.validation import installed_network

TRACED_PX, TRIED_PX = (128, 192), (192, 320)  # height, width
ERROR_MAX = 0.01  # px or levels


@dataclass(frozen=True, slots=True)
class Exportable:
    """A network with one input and one output."""

    module: nn.Module
    output: Literal["flow", "picture"]
    multiple: int
    """Both frame dimensions must be multiples of this, in px."""
    frames: int = 2
    channels: int = 3


@dataclass(frozen=True, slots=True)
class Comparison:
    """An ONNX model compared with the PyTorch network on the same frames."""

    error: float
    """Mean end-point distance in px for flow, else the mean absolute difference, in 8-bit levels for images."""
    onnx_ms: float
    torch_ms: float


class _BothWays(nn.Module):
    def __init__(self, network: FlowNetwork) -> None:
        super().__init__()
        self.network = network

    def forward(self, frames: Tensor) -> Tensor:
        both = self.network.encode(255 * frames.squeeze(0))
        return self.network.flow(both, _swapped(both))


def _swapped(encoded: Any) -> Any:
    """Swap the two images in a batch of encoded features."""
    if isinstance(encoded, Tensor):
        return torch.cat([encoded[1:], encoded[:1]])
    if isinstance(encoded, list):
        return [_swapped(part) for part in encoded]
    return replace(encoded, **{field.name: _swapped(getattr(encoded, field.name)) for field in fields(encoded)})


class _HalfWay(nn.Module):
    def __init__(self, name: str, network: nn.Module) -> None:
        super().__init__()
        self.kind, self.network = KINDS[name], network

    def forward(self, frames: Tensor) -> Tensor:
        return self.kind.apply(self.network, frames, 0.5).clamp(0, 1)


def exportable(name: str, network: Any = None) -> Exportable:
    """Prepare a flow or image network for export. Without `network`, the installed weights of `name` are loaded.

    Raises UsageError for missing weights and InputError for damaged ones.
    """
    if network is None:
        network = installed_network(name)
    if kind := KINDS.get(name):
        return Exportable(_HalfWay(name, network).eval(), "picture", kind.multiple, kind.frames, kind.channels)
    return Exportable(_BothWays(network).eval(), "flow", network.multiple)


def to_onnx(network: Exportable, size: tuple[int, int] | None = None, opset: int = OPSET) -> bytes:
    """Return the float32 model: for any frame size, or a static graph for `size` (height, width), rounded up.

    A trace can freeze a size or a value, so the model is verified on other frames, if possible of a second size.
    Raises OutputError if its output differs from PyTorch's, and UsageError if the operator set is too old.
    """
    frames = torch.from_numpy(pattern(network, size or TRACED_PX)).flip(3)
    axes = {"frames": {3: "height", 4: "width"}, network.output: {2: "rows", 3: "cols"}}
    model = trace(network.module, {"frames": frames}, [network.output], opset, None if size else axes)
    onnx.helper.set_model_props(model, {"multiple": str(network.multiple)})
    data = model.SerializeToString()
    if not (error := compare(network, data, [pattern(network, size or TRIED_PX)]).error) < ERROR_MAX:
        raise OutputError(f"the ONNX output differs from PyTorch's by {error:.3g}, so no file was written")
    return data


def pattern(network: Exportable, size: tuple[int, int]) -> Float32:
    """Return test frames (1, n, c, h, w) with moving blobs, of at least the given size."""
    height, width = (padded_side(side, network.multiple) for side in size)
    coarse = torch.rand(1, network.channels, height // 8, width // 8, generator=torch.Generator().manual_seed(0))
    blobs = nn.functional.interpolate(coarse, (height, width), mode="bilinear")
    frames = torch.stack([blobs.roll((step, 2 * step), (2, 3)) for step in range(network.frames)], dim=1)
    if network.channels == LAYER:  # a fill network does nothing unless the frame lacks pixels that its neighbours have
        frames[:, :, 3], frames[:, 0, 3, :, : width // 3] = 1, 0
    return frames.numpy()


def to_int8(model: bytes, examples: Sequence[Float32]) -> bytes:
    """Quantise the convolutions to int8, with ranges calibrated on `examples` (1, n, c, h, w).

    Flow heads and all other layers stay float32, because motion beyond that of the examples would be clipped.
    """
    feeds = ({"frames": frames} for frames in examples)
    graph = onnx.load_from_string(model)
    narrow = {one.name for one in graph.graph.initializer if one.dims and one.dims[0] <= HEAD_CHANNELS_MAX}
    with temporary_folder() as folder, suppress_library_warnings():
        quantization.quantize_static(
            graph,
            folder / "int8.onnx",
            SimpleNamespace(get_next=lambda: next(feeds, None)),
            op_types_to_quantize=["Conv", "Relu"],
            nodes_to_exclude=[node.name for node in graph.graph.node if narrow.intersection(node.input)],
            per_channel=True,
            reduce_range=True,  # as in `nets.quantisation`
            activation_type=quantization.QuantType.QUInt8,
        )
        quantised = onnx.load(folder / "int8.onnx")
    quantised.graph.ClearField("value_info")  # the runtime infers these shapes, which can outweigh small weights
    return quantised.SerializeToString()


def compare(network: Exportable, model: bytes, examples: Sequence[Float32]) -> Comparison:
    """Compare a model with its network; times are the minimum over the examples. Raises InputError if it fails."""
    exported, rows = OnnxModel(model, "the exported network"), []
    for frames in examples:
        began_s = time.perf_counter()
        found = exported(frames)
        between_s = time.perf_counter()
        with torch.inference_mode():
            difference = found - network.module(torch.from_numpy(frames)).numpy()
        ended_s = time.perf_counter()
        error = np.linalg.norm(difference, axis=1) if network.output == "flow" else 255 * np.abs(difference)
        rows.append((error.mean(), between_s - began_s, ended_s - between_s))
    return summarise_runs(rows)


def summarise_runs(rows: Sequence[Any]) -> Comparison:
    """Return the mean error and the shortest times of runs, each given as (error, ONNX time, PyTorch time in s)."""
    errors, onnx_s, torch_s = zip(*rows, strict=True)
    return Comparison(float(np.mean(errors)), 1000 * min(onnx_s), 1000 * min(torch_s))
