"""Optical flow between two pictures by a network: arrays in, arrays out."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Protocol, Self

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from stabilize.core import Float32, UInt8
from stabilize.nets.devices import device_of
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
    """What the networks have in common."""

    multiple: int
    """Of which both sides of a picture must be, px."""
    scaled: bool
    """Whether pictures are brought to such a size by scaling, as their authors do, or by repeating their edge."""

    def to(self, device: torch.device) -> Self:
        """Move it to a device."""

    def encode(self, picture: Tensor) -> Any:
        """What is computed once of pictures (b, 3, h, w), RGB from 0 to 255."""

    def flow(self, first: Any, second: Any) -> Tensor:
        """(b, 2, h, w) displacement, px, between encoded pictures."""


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
"""From the tensors of each file that `parts_of` names to the network."""


def flow_network(name: str) -> FlowNetwork:
    """With the weights that are here. Raises UsageError where there are none, InputError for damaged ones."""
    return NETWORKS[name](*(load(weights_for(part)) for part in parts_of(name)))


class FlowEstimator:
    """Flow there and back. What is computed of a picture serves both of its pairs, if they come one after the other."""

    def __init__(self, name: str, device: Device = "cpu") -> None:
        """Raises UsageError where the weights or the device are not there, InputError for damaged weights."""
        self._device = device_of(device)
        self._network = flow_network(name).to(self._device)
        self._last: tuple[UInt8, Any] | None = None

    def __call__(self, first: UInt8, second: UInt8) -> tuple[Float32, Float32]:
        """(h, w, 2) displacements, px, from the first picture to the second, and back.

        Both are gray (h, w) or RGB (h, w, 3).
        """
        with torch.inference_mode():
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
        """The flow (1, 2, h, w) of what `_encoded` made, for the picture itself."""
        height, width = picture.shape[:2]
        if not self._network.scaled:
            return flow[..., :height, :width]
        scale = flow.new_tensor([width / flow.shape[3], height / flow.shape[2]])
        return _resized(flow, (height, width)) * scale[:, None, None]


def _resized(values: Tensor, size: tuple[int, int]) -> Tensor:
    return functional.interpolate(values, size, mode="bilinear", align_corners=False, antialias=True)


def _array(flow: Tensor) -> Float32:
    return np.ascontiguousarray(flow[0].permute(1, 2, 0).cpu().numpy())
