"""Trace a PyTorch module into an ONNX graph. Tracing takes seconds where `torch.export` takes minutes."""

import io
from collections.abc import Mapping, Sequence
from typing import Any

import onnx
import onnxruntime
import torch
from torch import Tensor, nn

from stabilize.errors import OutputError, UsageError
from stabilize.files.leftovers import temporary_folder
from stabilize.nets.library_warnings import suppress_library_warnings
from stabilize.nets.onnx_runtime import FATAL_ONLY
from stabilize.notes.messages import Message, Option
from stabilize.terminal.installing import install_command

TESTED_TORCH = "2.13.0"
OPSET = 20  # the first that samples volumes, and the last that PyTorch's tracer writes


class _TraceableMethods(torch.overrides.TorchFunctionMode):
    """Replaces tensor methods that would turn sizes into constants, or that the exporter cannot translate."""

    def __torch_function__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        if func is Tensor.unflatten:
            tensor, axis, sizes = args
            return tensor.reshape(*tensor.shape[:axis], *sizes, *tensor.shape[axis:][1:])
        if func is Tensor.new_tensor and isinstance(args[1], list | tuple) and all(map(torch.is_tensor, args[1])):
            return torch.stack(args[1]).to(args[0].dtype)
        if func is Tensor.sinh:
            return (args[0].exp() - (-args[0]).exp()) / 2
        if func in (Tensor.asinh, torch.asinh):
            magnitude = args[0].abs()  # the formula loses precision for negative values
            scale = magnitude.clamp(min=1)  # the square of a value above 255 would overflow in float16
            x, one = magnitude / scale, 1 / scale
            return args[0].sign() * (scale.log() + (x + (x * x + one * one).sqrt()).log())
        if getattr(func, "__self__", None) is Tensor.mT:
            return args[0].transpose(-2, -1)
        return func(*args, **(kwargs or {}))


def trace(
    module: nn.Module,
    inputs: Mapping[str, Tensor],
    outputs: Sequence[str],
    opset: int,
    dynamic_axes: dict[str, dict[int, str]] | None = None,
) -> onnx.ModelProto:
    """Return the graph of a module for example inputs by name. Without `dynamic_axes`, every shape is fixed.

    Raises UsageError if the operator set is too old for the module, and OutputError if tracing fails otherwise.
    """
    _require_tracing_exporter()
    file = io.BytesIO()
    try:
        with suppress_library_warnings(), module.register_forward_hook(_disable_exporter_log), _TraceableMethods():
            torch.onnx.export(
                module,
                tuple(inputs.values()),
                file,  # type: ignore[arg-type, unused-ignore]
                input_names=list(inputs),
                output_names=list(outputs),
                dynamic_axes=dynamic_axes,
                opset_version=opset,
                dynamo=False,
            )
    except RuntimeError as error:  # PyTorch reports a failed allocation in this way too
        cause = str(error).partition("\n")[0].partition(" Please")[0][:300].rstrip(". ")
        if opset < OPSET and isinstance(error, torch.onnx.OnnxExporterError):
            advice = f" is too old for this network ({cause}); choose a later one, up to {OPSET}"
            raise UsageError(Message(Option("--opset", str(opset)), advice)) from error
        raise OutputError(f"the network cannot be traced ({cause}), so no file was written") from error
    return onnx.load_from_string(file.getvalue()) if dynamic_axes else _fold_shapes(file.getvalue())


def _disable_exporter_log(module: nn.Module, inputs: object, output: object) -> None:
    """Keep PyTorch from printing the whole graph to standard output if the export fails.

    The exporter enables its log when it starts, even with `verbose=False`. So this is a forward hook, which runs
    after that, and before the trace is converted.
    """
    if hasattr(torch._C, "_jit_set_onnx_log_enabled"):
        torch._C._jit_set_onnx_log_enabled(False)


def _require_tracing_exporter() -> None:
    """Raise UsageError if PyTorch no longer has the exporter that it calls legacy."""
    if not hasattr(torch._C, "_jit_pass_onnx"):  # the pass that converts a trace to ONNX
        install = install_command(f"torch=={TESTED_TORCH}")
        raise UsageError(
            f"ONNX export needs the TorchScript exporter, which PyTorch {torch.__version__} lacks: {install}"
        )


def _fold_shapes(model: bytes) -> onnx.ModelProto:
    """Replace computations on shapes by constants, for runtimes that need every shape in advance."""
    options = onnxruntime.SessionOptions()
    options.log_severity_level, options.intra_op_num_threads = FATAL_ONLY, 1
    # Higher levels introduce operators that only ONNX Runtime has.
    options.graph_optimization_level = onnxruntime.GraphOptimizationLevel.ORT_ENABLE_BASIC
    with temporary_folder() as folder:
        options.optimized_model_filepath = str(folder / "static.onnx")
        try:
            onnxruntime.InferenceSession(model, options, providers=["CPUExecutionProvider"])
        except Exception as error:  # its exceptions have no common base class
            raise OutputError(f"the static graph cannot be written to {folder} ({error})") from error
        folded = onnx.load(folder / "static.onnx")
    standard_opsets = [opset for opset in folded.opset_import if not opset.domain]  # it declares all that it knows
    folded.ClearField("opset_import")
    folded.opset_import.extend(standard_opsets)
    return folded
