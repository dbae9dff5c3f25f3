"""Quantisation-aware training: convolutions round as they will after `export --int8`, and gradients pass through.

The ranges of values are those of each batch; `export` measures its own. So the file of weights is like any other.
"""

from __future__ import annotations

from functools import partial

import torch
from torch import Tensor, nn

from stabilize.errors import UsageError
from stabilize.nets.devices import require_package

WEIGHT_MAX = 64  # 7 bits: on processors without VNNI, sums of products of 8 bits saturate
HEAD_CHANNELS_MAX = 4  # of a convolution that gives flow or colours, not features: it is not rounded


def round_as_int8(network: nn.Module) -> None:
    """Change the network's convolutions. Raises UsageError without torchao, or if it has none."""
    require_package("torchao", "train --int8", "export")
    from torchao.quantization import pt2e

    layers = [one for one in network.modules() if type(one) is nn.Conv2d and one.out_channels > HEAD_CHANNELS_MAX]
    if not layers:
        raise UsageError("--int8 rounds convolutions, and this network has none: leave it out")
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
        vars(layer)["forward"] = partial(_rounded, layer, values.to(device), weights.to(device))


def _rounded(layer: nn.Conv2d, values: nn.Module, weights: nn.Module, given: Tensor) -> Tensor:
    return values(layer._conv_forward(values(given.float()), weights(layer.weight), layer.bias).float())
