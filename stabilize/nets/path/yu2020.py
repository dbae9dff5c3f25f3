"""From flow to warp fields, after Yu and Ramamoorthi, Learning Video Stabilization Using Optical Flow (CVPR 2020).

A convolutional network, whose channels are time, sees the flows of a window of frames and gives a warp field for each
frame between the first and the last. The layers are our own, and small. The paper's inpainting of moving things by
principal components is left out: the flow that it is given is the background's already.
"""

from __future__ import annotations

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.weights.state_dict import State, loaded

WINDOW = 20  # flows
NODES = 8  # of a field, each way
HIDDEN = 48


class Yu2020(nn.Module):
    """It has no biases and treats x and y alike: so flow may have any unit, and a still camera is left alone."""

    def __init__(self) -> None:
        super().__init__()
        self.local = nn.Conv2d(WINDOW, WINDOW - 1, 1, bias=False)
        self.common = nn.Conv2d(WINDOW, WINDOW - 1, 1, bias=False)
        self.context = nn.Sequential(
            nn.Conv2d(WINDOW, HIDDEN, 4, 2, 1, bias=False),
            nn.ReLU(),
            nn.Conv2d(HIDDEN, HIDDEN, 3, padding=1, bias=False),
            nn.ReLU(),
            nn.Conv2d(HIDDEN, WINDOW - 1, 1, bias=False),
            nn.Upsample(scale_factor=2, mode="bilinear"),
        )
        for layer in (self.local, self.common):
            nn.init.zeros_(layer.weight)

    def forward(self, flows: Tensor) -> Tensor:
        """(b, 2, 21, h, w): how far from each node of the output each frame is read, by flows (b, 2, 20, h, w)."""
        shake = (flows - torch.mean(flows, dim=2, keepdim=True)).flatten(0, 1)  # an even pan needs no warp
        warps = self.local(shake) + self.common(shake.mean(dim=(2, 3), keepdim=True)) + self.context(shake)
        return functional.pad(warps.float(), (0, 0, 0, 0, 1, 1)).unflatten(0, (-1, 2))


def yu2020(state: State) -> Yu2020:
    """The network with the tensors of `stabilize train path --net yu2020`."""
    return loaded(Yu2020(), state)
