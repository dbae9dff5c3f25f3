"""Estimate optical flow between two frames with a network, on NumPy arrays."""

import sys
from collections.abc import Callable, Sequence
from dataclasses import fields, is_dataclass, replace
from functools import partial
from typing import Any, Protocol, Self

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from stabilize.core import Float32, UInt8
from stabilize.nets.cost import allowed_bytes, memory_of
from stabilize.nets.devices import device_lock, device_of
from stabilize.nets.flow.ca_udhn import ca_udhn
from stabilize.nets.flow.dut import DutFlow
from stabilize.nets.flow.flownet2 import FlowNet2, FlowNetC, FlowNetS, FlowNetSD, flownet2
from stabilize.nets.flow.gmflow import gmflow
from stabilize.nets.flow.multigrid import multigrid
from stabilize.nets.flow.pwc import pwc
from stabilize.nets.flow.pwc_small import pwc_small
from stabilize.nets.flow.raft import raft_large, raft_small
from stabilize.nets.onnx_runtime import padded_side
from stabilize.nets.weights import load, weights_for
from stabilize.nets.weights.checkpoints import parts_of
from stabilize.settings import Device


class FlowNetwork(Protocol):
    """The interface of all flow networks."""

    multiple: int
    """Both image dimensions must be multiples of this, in px."""
    scaled: bool
    """Whether images are resized to such dimensions, following the authors, rather than edge-padded."""

    def to(self, device: torch.device) -> Self:
        """Move the network to a device."""

    def encode(self, picture: Tensor) -> Any:
        """Compute the reusable features of RGB images (b, 3, h, w), from 0 to 255.

        They are tensors whose first dimension is b, in any nesting of lists, tuples and dataclasses.
        """

    def flow(self, first: Any, second: Any) -> Tensor:
        """Return the flow (b, 2, h, w), in px, between encoded images."""


NETWORKS: dict[str, Callable[..., FlowNetwork]] = {
    "raft-small": raft_small,
    "raft": raft_large,
    "pwc": pwc,
    "gmflow": gmflow,
    "flownet2": partial(flownet2, FlowNet2),
    "flownet2-s": partial(flownet2, FlowNetS),
    "flownet2-sd": partial(flownet2, FlowNetSD),
    "flownet2-c": partial(flownet2, FlowNetC),
    "ca-udhn": ca_udhn,
    "dut": DutFlow,
    "pwc-small": pwc_small,
    "multigrid": multigrid,
}
"""Name -> builder, which takes the state dict of each file that `parts_of` lists."""


def flow_network(name: str) -> FlowNetwork:
    """Load a network with its installed weights. Raises UsageError if they are missing, InputError if damaged."""
    return NETWORKS[name](*(load(weights_for(part)) for part in parts_of(name)))


class FlowEstimator:
    """Bidirectional optical flow. Consecutive pairs reuse the features of the frame that they share."""

    def __init__(self, name: str | FlowNetwork, device: Device = "cpu") -> None:
        """Use the installed weights of a network name, or a given network.

        Raises UsageError for missing weights or a missing device, and InputError for damaged weights.
        """
        self._device = device_of(device)
        with device_lock(self._device):
            self._network = (flow_network(name) if isinstance(name, str) else name).to(self._device)
        self._last: tuple[UInt8, Any] | None = None
        self._pair_bytes: dict[tuple[int, ...], float] = {}  # the memory that one pair takes, by the frames' shape
        self._pairs_max = sys.maxsize  # per call; it is lowered whenever the memory runs out

    def __call__(self, first: UInt8, second: UInt8) -> tuple[Float32, Float32]:
        """Return the forward and backward flow (h, w, 2), in px, of gray (h, w) or RGB (h, w, 3) frames."""
        return self.along([first, second])[0]

    def along(self, frames: Sequence[UInt8]) -> list[tuple[Float32, Float32]]:
        """Return both flows of each pair of consecutive frames. A GPU computes many pairs at once."""
        flows: list[tuple[Float32, Float32]] = []
        with device_lock(self._device), torch.inference_mode():
            while remaining := frames[len(flows) + 1 :]:
                batch = remaining[: min(self._pairs_per_call(frames), self._pairs_max)]
                try:
                    flows += self._flows(frames[len(flows)], batch)
                except torch.OutOfMemoryError:  # Other programs, or other clips of a batch, may share the GPU.
                    if len(batch) == 1:
                        raise
                    self._pairs_max = len(batch) // 2
        return flows

    def _pairs_per_call(self, frames: Sequence[UInt8]) -> int:
        """A GPU waits for Python unless a call has several pairs. On a CPU, they would only take more memory."""
        if self._device.type != "cuda" or len(frames) == 2:
            return 1
        shape = frames[0].shape
        if shape not in self._pair_bytes:
            self._pair_bytes[shape] = memory_of(lambda: self._flows(frames[0], frames[1:2]))
        return max(1, int(allowed_bytes(self._device) / self._pair_bytes[shape]))

    def _flows(self, previous: UInt8, frames: Sequence[UInt8]) -> list[tuple[Float32, Float32]]:
        """Return both flows between each frame and the one before it, with one batch for each direction."""
        start = self._last[1] if self._last is not None and self._last[0] is previous else self._encoded([previous])
        later = self._encoded(frames)
        earlier = _map_tensors(lambda first, rest: torch.cat([first, rest[:-1]]), start, later)
        self._last = frames[-1], _map_tensors(lambda batch: batch[-1:], later)
        there = self._fitted(self._network.flow(earlier, later), previous)
        back = self._fitted(self._network.flow(later, earlier), previous)
        return list(zip(_arrays(there), _arrays(back), strict=True))

    def _encoded(self, frames: Sequence[UInt8]) -> Any:
        stacked = torch.from_numpy(np.stack([np.atleast_3d(frame) for frame in frames]))
        pixels = stacked.to(self._device).permute(0, 3, 1, 2).float().expand(-1, 3, -1, -1)
        height, width = pixels.shape[2:]
        below, right = (padded_side(side, self._network.multiple) for side in (height, width))
        if self._network.scaled:
            return self._network.encode(_resized(pixels, (below, right)))
        return self._network.encode(functional.pad(pixels, (0, right - width, 0, below - height), mode="replicate"))

    def _fitted(self, flow: Tensor, picture: UInt8) -> Tensor:
        """Crop or resize flows (b, 2, h, w) from the network's input size to the frame's size."""
        height, width = picture.shape[:2]
        if not self._network.scaled:
            return flow[..., :height, :width]
        scale = flow.new_tensor([width / flow.shape[3], height / flow.shape[2]])
        return _resized(flow, (height, width)) * scale[:, None, None]


def _resized(values: Tensor, size: tuple[int, int]) -> Tensor:
    return functional.interpolate(values, size, mode="bilinear", align_corners=False, antialias=True)


def _arrays(flows: Tensor) -> Float32:
    """Return flows (b, 2, h, w) as (b, h, w, 2) in main memory. The device reorders them, which is faster."""
    return flows.permute(0, 2, 3, 1).contiguous().cpu().numpy()


def _map_tensors(function: Callable[..., Tensor], *encoded: Any) -> Any:
    """Apply a function to the corresponding tensors of results of `FlowNetwork.encode`, and keep their structure."""
    first = encoded[0]
    if isinstance(first, Tensor):
        return function(*encoded)
    if isinstance(first, list | tuple):
        return type(first)(_map_tensors(function, *parts) for parts in zip(*encoded, strict=True))
    if is_dataclass(first) and not isinstance(first, type):
        parts = {field.name: [getattr(one, field.name) for one in encoded] for field in fields(first)}
        return replace(first, **{name: _map_tensors(function, *values) for name, values in parts.items()})
    return first
