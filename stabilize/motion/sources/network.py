"""Dense optical flow by a network, with a forward-backward check. PyTorch is loaded when a video needs it."""

from collections.abc import Callable, Sequence
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.geometry.flow import forward_backward_error
from stabilize.motion.sources.contract import DenseField, Follow, MotionSource, Needs, PicturePair
from stabilize.nets.devices import device_of, require_torch
from stabilize.settings import Device

type BothWays = Callable[[Sequence[UInt8]], Sequence[tuple[Float32, Float32]]]
"""Maps frames to the forward and the backward flow of each consecutive pair."""
BATCH_PAIRS = 16  # with so many in a call, a GPU no longer waits for Python
GREYSCALE_NETWORKS = ("pwc-small", "multigrid")  # the others were trained on colour images


def network(name: str, reduction: int = 1, *, downloads: bool = True) -> MotionSource:
    """Return the source that runs a network by name.

    Opening it raises UsageError if PyTorch, the weights or the device are missing.

    Args:
        name: The network.
        reduction: The factor by which the frames are reduced first, which is faster and less accurate.
        downloads: Whether opening it may download freely licensed weights.
    """

    def check(device: Device) -> None:
        from stabilize.nets.weights import require_weights, weights_for  # imported late: most runs do not need it

        require_torch(f"the network {name}")
        (require_weights if downloads else weights_for)(name)
        if device not in ("auto", "cpu"):
            device_of(device)

    def open_on(device: Device) -> Follow:
        check(device)
        from stabilize.nets.flow.estimator import FlowEstimator
        from stabilize.nets.weights.checkpoints import parts_of
        from stabilize.nets.weights.first_use import provide_weights

        for part in parts_of(name):
            provide_weights(part)
        return _follower(FlowEstimator(name, device).along, reduction)

    return MotionSource(open_on, Needs("gray" if name in GREYSCALE_NETWORKS else "rgb", batch=BATCH_PAIRS), check)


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
        return _follower(FlowEstimator(loaded, device).along)

    return MotionSource(open_on, Needs(batch=BATCH_PAIRS), check)


def exported_network(file: Path) -> MotionSource:
    """The source that asks a file of `stabilize export`, on the CPU. Opening it raises InputError and UsageError."""

    def open_on(_: Device) -> Follow:
        from stabilize.nets.onnx_runtime import ExportedFlow

        flow = ExportedFlow(file)
        return _follower(lambda frames: [flow(*pair) for pair in pairwise(frames)])

    return MotionSource(open_on)


def _follower(estimator: BothWays, reduction: int = 1) -> Follow:
    def follow(pairs: Sequence[PicturePair]) -> list[DenseField]:
        pictures = pairs[0].prev, *(pair.next for pair in pairs)
        # Live video and the fallback of "auto" have only greyscale frames.
        images = (picture.gray if picture.rgb is None else picture.rgb for picture in pictures)
        flows = estimator([_reduced(image, reduction) for image in images])
        return [_field(*both, pair, reduction) for both, pair in zip(flows, pairs, strict=True)]

    return follow


def _field(there: Float32, back: Float32, pair: PicturePair, reduction: int) -> DenseField:
    """Return the flow, with a confidence of 1 where it passes the forward-backward check."""
    error = forward_backward_error(there, back)
    return DenseField(there * reduction, (error < pair.parameters.tracking.forward_backward_max_px).astype(np.float32))


def _reduced(image: UInt8, factor: int) -> UInt8:
    if factor == 1:
        return image
    size = max(image.shape[1] // factor, 1), max(image.shape[0] // factor, 1)
    return np.asarray(cv2.resize(image, size, interpolation=cv2.INTER_AREA), np.uint8)
