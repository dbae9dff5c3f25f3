"""What the training of a fill network depends on: whether it is today's OVS, or a network of earlier versions."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial

import torch
from torch import Tensor, nn

from stabilize.nets.fill.ovs import is_earlier, is_two_band, log_distance
from stabilize.nets.frame_network import KINDS, FrameNetwork
from stabilize.nets.weights.state_dict import State
from stabilize.rendering.fill.residual_flow import build_flow_layers
from stabilize.training.fill_examples import fill_example
from stabilize.training.patches import Draw

EARLIER_NEIGHBOURS = 3  # in an example, at most
TWO_BAND_LOSSES = {"log_mse": 1.0, "gradient": 1.5}  # with a gradient weight of 0.5, noisy clips come out soft
EARLIER_LOSSES = {"rms": 1.0}  # viewers notice a few large errors, such as a misplaced object


@dataclass(frozen=True, slots=True)
class FillRecipe:
    """The examples of a network, and the loss weights that differ from those of all frame networks."""

    draw: Draw
    losses: Mapping[str, float]
    chained: bool
    """Whether the examples have chained flow, and with it the step as their last channel instead of its logarithm."""

    def adapt(self, teacher: FrameNetwork) -> FrameNetwork:
        """Return a teacher that reads the last channel of these examples correctly."""
        if is_two_band(teacher.network) == self.chained:
            return teacher
        convert = log_distance if self.chained else torch.exp

        def apply(network: nn.Module, layers: Tensor, time: float) -> Tensor:
            return teacher.kind.apply(network, torch.cat([layers[:, :, :7], convert(layers[:, :, 7:])], dim=2), time)

        return FrameNetwork(replace(teacher.kind, apply=apply), teacher.network)


def fill_recipe(name: str, start: State | None = None) -> FillRecipe:
    """Return the recipe of a fill network. `start` holds the weights that training continues, if any."""
    neighbours = KINDS[name].frames - 1
    if name == "ovs" and not (start and is_earlier(start)):
        draw = partial(fill_example, neighbours=neighbours, with_flow=partial(build_flow_layers, chained=True))
        return FillRecipe(draw, TWO_BAND_LOSSES, chained=True)
    draw = partial(fill_example, neighbours=min(neighbours, EARLIER_NEIGHBOURS), with_flow=build_flow_layers)
    return FillRecipe(draw, EARLIER_LOSSES, chained=False)
