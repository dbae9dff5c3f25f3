"""Estimate optical flow between two frames with a network, on NumPy arrays."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Protocol, Self

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from stabilize.core import Float32, UInt8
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
        """Compute the reusable features of RGB images (b, 3, h, w), from 0 to 255."""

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

    def __call__(self, first: UInt8, second: UInt8) -> tuple[Float32, Float32]:
        """Return the forward and backward flow (h, w, 2), in px, of gray (h, w) or RGB (h, w, 3) frames."""
        with device_lock(self._device), torch.inference_mode():
            a = self._last[1] if self._last is not None and self._last[0] is first else self._encoded(first)
            b = self._encoded(second)
            self._last = second, b
            there, back = (self._fitted(self._network.flow(*pair), first) for pair in ((a, b), (b, a)))
            return _array(there), _array(back)

    def _encoded(self, picture: UInt8) -> Any:
        colours = np.atleast_3d(picture)
        pixels = torch.from_numpy(colours.copy()).to(self._device).permute(2, 0, 1)[None].float().expand(-1, 3, -1, -1)
        below, right = (padded_side(side, self._network.multiple) for side in picture.shape[:2])
        if self._network.scaled:
            return self._network.encode(_resized(pixels, (below, right)))
        padding = (0, right - picture.shape[1], 0, below - picture.shape[0])
        return self._network.encode(functional.pad(pixels, padding, mode="replicate"))

    def _fitted(self, flow: Tensor, picture: UInt8) -> Tensor:
        """Crop or resize a flow (1, 2, h, w) from the network's input size to the frame's size."""
        height, width = picture.shape[:2]
        if not self._network.scaled:
            return flow[..., :height, :width]
        scale = flow.new_tensor([width / flow.shape[3], height / flow.shape[2]])
        return _resized(flow, (height, width)) * scale[:, None, None]


def _resized(values: Tensor, size: tuple[int, int]) -> Tensor:
    return functional.interpolate(values, size, mode="bilinear", align_corners=False, antialias=True)


def _array(flow: Tensor) -> Float32:
    return np.ascontiguousarray(flow[0].permute(1, 2, 0).cpu().numpy())
