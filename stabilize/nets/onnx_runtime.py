"""Run the models that `stabilize export` writes with ONNX Runtime. PyTorch is not needed.

The input is `frames` (1, n, c, h, w), from 0 to 1, whose sides are multiples of the metadata entry `multiple`. The
output is `picture`, or `flow` (2, 2, h, w) in px: the forward and the backward flow between two frames.
A static graph accepts only one frame size.
"""

from pathlib import Path
from typing import Any

import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes
from stabilize.nets.devices import require_package
from stabilize.nets.weights import MAX_BYTES
from stabilize.runtime.parallel import cores

SIDE_MIN_PX = 128  # smaller frames are edge-padded, so that the coarsest level is not empty
STATIC_SIDE_MAX_PX = 4096
MULTIPLE_MAX = 256
FATAL_ONLY = 4  # log level of ONNX Runtime


def padded_side(side_px: int, multiple: int) -> int:
    """Round a frame dimension up to one that the network accepts."""
    return -(-max(side_px, SIDE_MIN_PX) // multiple) * multiple


def open_session(model: bytes, name: object) -> Any:
    """Return an inference session on the CPU. Raises InputError, mentioning `name`, if the model cannot be loaded."""
    require_package("onnxruntime", str(name))
    import onnxruntime

    options = onnxruntime.SessionOptions()
    options.log_severity_level, options.intra_op_num_threads = FATAL_ONLY, cores()
    options.add_session_config_entry("session.intra_op.allow_spinning", "0")  # our other threads have work
    try:
        return onnxruntime.InferenceSession(model, options, providers=["CPUExecutionProvider"])
    except Exception as error:  # its exceptions have no common base class
        raise InputError(f"{name}: cannot be loaded as an ONNX model ({_brief(error)})") from error


class OnnxModel:
    """An ONNX model on the CPU. Raises InputError, mentioning `name`, if it cannot be loaded or run."""

    def __init__(self, model: bytes, name: object) -> None:
        self._session = open_session(model, name)
        multiple = self._session.get_modelmeta().custom_metadata_map.get("multiple")
        if multiple not in map(str, range(1, MULTIPLE_MAX + 1)):
            raise InputError(f"{name}: is not a flow or image network that `stabilize export` wrote")
        self.name, self.multiple, self.output = name, int(multiple), self._session.get_outputs()[0].name

    def input_size(self, height: int, width: int) -> tuple[int, int]:
        """Return the height and width to which a frame must be padded. Raises InputError if the graph is too small."""
        sides = [side for tensor in self._session.get_inputs() for side in tensor.shape[3:]]
        if len(sides) != 2 or not all(isinstance(side, int) and side <= STATIC_SIDE_MAX_PX for side in sides):
            return padded_side(height, self.multiple), padded_side(width, self.multiple)
        static_height, static_width = sides
        if height > static_height or width > static_width:
            fault = f"is a static graph for {static_width}x{static_height}, but the frames have {width}x{height} px"
            raise InputError(f"{self.name}: {fault}; run `stabilize export NET --size {width}x{height}`")
        return static_height, static_width

    def __call__(self, frames: Float32) -> Float32:
        """Run the model on frames (1, n, c, h, w)."""
        try:
            return self._session.run(None, {"frames": frames})[0]
        except Exception as error:
            raise InputError(f"{self.name}: inference failed on shape {frames.shape} ({_brief(error)})") from error


def _brief(error: Exception) -> str:
    return " ".join(str(error).rpartition(" : ")[2].split())[:200]


class ExportedFlow:
    """A `FlowEstimator` that runs an ONNX file. Raises InputError, or UsageError without ONNX Runtime."""

    def __init__(self, file: Path) -> None:
        with file_errors():
            self._network = OnnxModel(read_bytes(file, MAX_BYTES, "network"), file)
        if self._network.output != "flow":
            raise InputError(f"{file}: is not an optical flow network: `stabilize export pwc-small` writes one")

    def __call__(self, first: UInt8, second: UInt8) -> tuple[Float32, Float32]:
        """Return the forward and backward flow (h, w, 2), in px, of gray (h, w) or RGB (h, w, 3) frames."""
        height, width = first.shape[:2]
        padded_height, padded_width = self._network.input_size(height, width)
        rims = [(0, padded_height - height), (0, padded_width - width)]
        planes = np.stack([np.atleast_3d(first), np.atleast_3d(second)]).transpose(0, 3, 1, 2)
        planes = np.pad(planes, [(0, 0), (0, 0), *rims], mode="edge")
        flows = self._network(np.divide(np.broadcast_to(planes, (1, 2, 3, *planes.shape[2:])), 255, dtype=np.float32))
        if flows.shape != (2, 2, *planes.shape[2:]) or not np.isfinite(flows).all():
            raise InputError(f"{self._network.name}: its flow has the wrong shape or is not finite: export it again")
        there, back = (np.stack(list(flow[:, :height, :width]), axis=-1) for flow in flows)
        return there, back
