"""Networks as ONNX files for frames of any size, in float32 or int8. `exported` says what they take and give."""

from __future__ import annotations

import io
import logging
import time
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, fields, replace
from types import SimpleNamespace
from typing import Any, Literal

import numpy as np
import onnx
import torch
from onnxruntime import quantization
from torch import Tensor, nn

from localfiles.leftovers import temporary_folder
from stabilize.core import Float32
from stabilize.errors import OutputError
from stabilize.nets.flow.estimator import FlowNetwork, flow_network
from stabilize.nets.frame_network import KINDS, picture_network
from stabilize.nets.onnx_runtime import Exported, padded_side
from stabilize.nets.quantisation import HEAD_CHANNELS_MAX

OPSET = 20  # the first that samples volumes
TRACED_PX, TRIED_PX = (128, 192), (192, 320)  # height, width
ERROR_MAX = 0.01  # px or levels


@dataclass(frozen=True, slots=True)
class Exportable:
    """A network with one input and one output."""

    module: nn.Module
    output: Literal["flow", "picture"]
    multiple: int
    """Of which both sides of the frames must be, px."""
    frames: int = 2
    channels: int = 3


@dataclass(frozen=True, slots=True)
class Comparison:
    """A file in ONNX Runtime beside the network in PyTorch, on the same frames."""

    error: float
    """Mean distance of the flows, px, or difference of the pictures, in levels of 255."""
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
    """Of two pictures in the other order."""
    if isinstance(encoded, Tensor):
        return torch.cat([encoded[1:], encoded[:1]])
    if isinstance(encoded, list):
        return [_swapped(part) for part in encoded]
    return replace(encoded, **{field.name: _swapped(getattr(encoded, field.name)) for field in fields(encoded)})


class _HalfWay(nn.Module):
    def __init__(self, name: str) -> None:
        super().__init__()
        self.kind, self.network = KINDS[name], picture_network(name).network

    def forward(self, frames: Tensor) -> Tensor:
        return self.kind.apply(self.network, frames, 0.5).clamp(0, 1)


def exportable(name: str) -> Exportable:
    """Raises UsageError where its weights are not here, InputError for damaged ones."""
    if kind := KINDS.get(name):
        return Exportable(_HalfWay(name).eval(), "picture", kind.multiple, kind.frames, kind.channels)
    network = flow_network(name)
    return Exportable(_BothWays(network).eval(), "flow", network.multiple)


class _OpenSizes(torch.overrides.TorchFunctionMode):
    """Two methods would make constants of the sizes in a trace: others do their work."""

    def __torch_function__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        if func is Tensor.unflatten:
            tensor, axis, sizes = args
            return tensor.reshape(*tensor.shape[:axis], *sizes, *tensor.shape[axis:][1:])
        if func is Tensor.new_tensor and isinstance(args[1], list | tuple) and all(map(torch.is_tensor, args[1])):
            return torch.stack(args[1]).to(args[0].dtype)
        return func(*args, **(kwargs or {}))


@contextmanager
def _silenced() -> Iterator[None]:
    """The libraries' advice is for those who write networks; what counts is checked here."""
    before = logging.root.manager.disable
    logging.disable(logging.WARNING)
    try:
        with warnings.catch_warnings(action="ignore"):
            yield
    finally:
        logging.disable(before)


def to_onnx(network: Exportable) -> bytes:
    """The file in float32. Raises OutputError if it does not say what the network says.

    By tracing, which takes seconds where `torch.export` takes minutes. A trace may take a size for a constant, so the
    file is tried at another.
    """
    file = io.BytesIO()
    with _silenced(), _OpenSizes():
        torch.onnx.export(
            network.module,
            (torch.from_numpy(pattern(network, TRACED_PX)),),
            file,  # type: ignore[arg-type, unused-ignore]
            input_names=["frames"],
            output_names=[network.output],
            dynamic_axes={"frames": {3: "height", 4: "width"}, network.output: {2: "rows", 3: "cols"}},
            opset_version=OPSET,
            dynamo=False,
        )
    model = onnx.load_from_string(file.getvalue())
    onnx.helper.set_model_props(model, {"multiple": str(network.multiple)})
    data = model.SerializeToString()
    if not (error := compare(network, data, [pattern(network, TRIED_PX)]).error) < ERROR_MAX:
        raise OutputError(f"the exported network differs from PyTorch's by {error:.3g}, and was not written")
    return data


def pattern(network: Exportable, size: tuple[int, int]) -> Float32:
    """Frames (1, n, c, h, w) of at least this size, in which blobs move."""
    height, width = (padded_side(side, network.multiple) for side in size)
    coarse = torch.rand(1, network.channels, height // 8, width // 8, generator=torch.Generator().manual_seed(0))
    blobs = nn.functional.interpolate(coarse, (height, width), mode="bilinear")
    return torch.stack([blobs.roll((step, 2 * step), (2, 3)) for step in range(network.frames)], dim=1).numpy()


def to_int8(model: bytes, examples: Sequence[Float32]) -> bytes:
    """The same with convolutions in integers, for the ranges that values have on these frames (1, n, c, h, w).

    Those that give flow stay float32, like all else: motion beyond that of the examples would be cut off.
    """
    feeds = ({"frames": frames} for frames in examples)
    graph = onnx.load_from_string(model)
    narrow = {one.name for one in graph.graph.initializer if one.dims and one.dims[0] <= HEAD_CHANNELS_MAX}
    with temporary_folder() as folder, _silenced():
        quantization.quantize_static(
            graph,
            folder / "int8.onnx",
            SimpleNamespace(get_next=lambda: next(feeds, None)),
            op_types_to_quantize=["Conv", "Relu"],
            nodes_to_exclude=[node.name for node in graph.graph.node if narrow.intersection(node.input)],
            per_channel=True,
            reduce_range=True,  # as `training.rounding`
            activation_type=quantization.QuantType.QUInt8,
        )
        quantised = onnx.load(folder / "int8.onnx")
    quantised.graph.ClearField("value_info")  # shapes that the runtime finds itself: more bytes than small weights
    return quantised.SerializeToString()


def compare(network: Exportable, model: bytes, examples: Sequence[Float32]) -> Comparison:
    """Times are the shortest of all examples. Raises InputError if the file cannot be run."""
    exported, rows = Exported(model, "the exported network"), []
    for frames in examples:
        began_s = time.perf_counter()
        found = exported(frames)
        between_s = time.perf_counter()
        with torch.inference_mode():
            difference = found - network.module(torch.from_numpy(frames)).numpy()
        ended_s = time.perf_counter()
        error = np.linalg.norm(difference, axis=1) if network.output == "flow" else 255 * np.abs(difference)
        rows.append((error.mean(), between_s - began_s, ended_s - between_s))
    errors, onnx_s, torch_s = zip(*rows, strict=True)
    return Comparison(float(np.mean(errors)), 1000 * min(onnx_s), 1000 * min(torch_s))
