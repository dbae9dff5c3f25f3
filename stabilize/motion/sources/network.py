"""Dense optical flow by a network, with a forward-backward check. PyTorch is loaded when a video needs it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.geometry.flow import forward_backward_error
from stabilize.motion.sources.contract import DenseField, Follow, MotionSource, PicturePair
from stabilize.nets.devices import device_of, require_torch
from stabilize.settings import Device

BothWays = Callable[[UInt8, UInt8], tuple[Float32, Float32]]


def network(name: str, reduction: int = 1) -> MotionSource:
    """The source that asks the network of this name, about pictures smaller by a factor: quicker, and less exact.

    Opening it raises UsageError where PyTorch, its weights or the device are not here.
    """

    def check(device: Device) -> None:
        from stabilize.nets.weights import require_weights  # imported late: most runs do not need it

        require_torch(f"the network {name}")
        require_weights(name)
        if device not in ("auto", "cpu"):
            device_of(device)

    def open_on(device: Device) -> Follow:
        check(device)
        from stabilize.nets.flow.estimator import FlowEstimator

        estimator = FlowEstimator(name, device)
        return lambda pairs: [_field(estimator, pair, reduction) for pair in pairs]

    return MotionSource(open_on, check=check)


def checkpoint_network(file: Path) -> MotionSource:
    """The source that runs the flow network in a checkpoint file. Opening it raises InputError and UsageError."""

    def check(device: Device) -> None:
        require_torch(f"the network in {file}")
        if device not in ("auto", "cpu"):
            device_of(device)

    def open_on(device: Device) -> Follow:
        check(device)
        from stabilize.nets.flow.estimator import NETWORKS, FlowEstimator
        from stabilize.nets.network_file import load_network_file

        _, loaded = load_network_file(file, NETWORKS)
        estimator = FlowEstimator(loaded, device)
        return lambda pairs: [_field(estimator, pair, 1) for pair in pairs]

    return MotionSource(open_on, check=check)


def exported_network(file: Path) -> MotionSource:
    """The source that asks a file of `stabilize export`, on the CPU. Opening it raises InputError and UsageError."""

    def open_on(_: Device) -> Follow:
        from stabilize.nets.onnx_runtime import ExportedFlow

        estimator = ExportedFlow(file)
        return lambda pairs: [_field(estimator, pair, 1) for pair in pairs]

    return MotionSource(open_on)


def _field(estimator: BothWays, pair: PicturePair, reduction: int) -> DenseField:
    """Return the flow, with a confidence of 1 where it passes the forward-backward check."""
    there, back = estimator(*(_reduced(picture.gray, reduction) for picture in (pair.prev, pair.next)))
    error = forward_backward_error(there, back)
    return DenseField(there * reduction, (error < pair.parameters.tracking.forward_backward_max_px).astype(np.float32))


def _reduced(gray: UInt8, factor: int) -> UInt8:
    if factor == 1:
        return gray
    size = max(gray.shape[1] // factor, 1), max(gray.shape[0] // factor, 1)
    return np.asarray(cv2.resize(gray, size, interpolation=cv2.INTER_AREA), np.uint8)
