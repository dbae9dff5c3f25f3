"""Warp fields from flow, after Yu and Ramamoorthi, Learning Video Stabilization Using Optical Flow (CVPR 2020).

A convolutional network with time as its channels maps the flows of a window to a warp field for each inner frame. The
layers are our own and small. The input is not dense flow but the tracked flow of the background at 8 x 8 vertices, so
the paper's PCA inpainting of moving objects is omitted.
"""

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.weights.state_dict import State, load_weights

WINDOW = 20  # flows per window
NODES = 8  # grid nodes per side
HIDDEN = 48


class Yu2020(nn.Module):
    """A bias-free network that treats x and y alike, so flow may have any unit and a static camera gets no warp."""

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
        """Map flows (b, 2, 20, h, w) to the sampling offsets (b, 2, 21, h, w) of each frame's output nodes."""
        shake = (flows - torch.mean(flows, dim=2, keepdim=True)).flatten(0, 1)  # a constant pan needs no warp
        warps = self.local(shake) + self.common(shake.mean(dim=(2, 3), keepdim=True)) + self.context(shake)
        return functional.pad(warps.float(), (0, 0, 0, 0, 1, 1)).unflatten(0, (-1, 2))


def yu2020(state: State) -> Yu2020:
    """Build the network from weights saved by `stabilize train path --net yu2020`."""
    return load_weights(Yu2020(), state)
