"""Quantisation-aware training: fake quantisation that matches `export --int8`, with straight-through gradients.

Ranges are measured per batch and `export` calibrates its own, so the saved weights need no extra state.
"""

from functools import partial

import torch
from torch import Tensor, nn

from stabilize.errors import UsageError
from stabilize.nets.devices import require_package
from stabilize.nets.library_warnings import suppress_library_warnings

WEIGHT_MAX = 64  # 7 bits, because sums of 8-bit products saturate on CPUs without VNNI
HEAD_CHANNELS_MAX = 4  # convolutions this narrow output flow or colours, and are not quantised


def prepare_qat(network: nn.Module) -> None:
    """Add int8 fake quantisation to the convolutions. Raises UsageError without torchao or without convolutions."""
    require_package("torchao", "train --int8")
    with suppress_library_warnings():  # about its CUDA kernels, which fake quantisation does not use
        from torchao.quantization import pt2e

    layers = [one for one in network.modules() if type(one) is nn.Conv2d and one.out_channels > HEAD_CHANNELS_MAX]
    if not layers:
        raise UsageError("--int8 quantises convolutions, but this network has none: remove the option")
    for layer in layers:
        values = pt2e.FakeQuantize(pt2e.MovingAverageMinMaxObserver, 0, 255, dtype=torch.uint8, averaging_constant=1)
        weights = pt2e.FakeQuantize(
            pt2e.MovingAveragePerChannelMinMaxObserver,
            -WEIGHT_MAX,
            WEIGHT_MAX,
            dtype=torch.int8,
            qscheme=torch.per_channel_symmetric,
            averaging_constant=1,
        )
        device = layer.weight.device
        vars(layer)["forward"] = partial(_quantised_forward, layer, values.to(device), weights.to(device))


def _quantised_forward(layer: nn.Conv2d, values: nn.Module, weights: nn.Module, given: Tensor) -> Tensor:
    return values(layer._conv_forward(values(given.float()), weights(layer.weight), layer.bias).float())
