"""Losses on the flow inside FILM and STTN, which their output does not show."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.sampling import pixel_grid, warped
from stabilize.training.photometric import charbonnier


@dataclass(frozen=True, slots=True)
class FlowLoss:
    """A loss on the output of a network's flow estimator."""

    estimator: str
    """Name of that submodule."""
    compute: Callable[[Any, Tensor], Tensor]
    """compute(its output, the network's input frames)."""
    weight: float
    """Default weight."""

    @contextmanager
    def record(self, network: nn.Module) -> Iterator[list[Any]]:
        """Yield a list that collects the estimator's outputs. The network may be inside a wrapper."""
        outputs: list[Any] = []
        estimator = next(one for name, one in network.named_modules() if name.rpartition(".")[2] == self.estimator)
        with estimator.register_forward_hook(lambda _, __, output: outputs.append(output)):
            yield outputs


def pyramid_warp_loss(flows: Sequence[Tensor], pair: Tensor) -> Tensor:
    """Compare each frame with the other one warped onto it, at every scale, so that coarse scales learn large motion.

    `flows` are bidirectional (2 b, 2, h, w), from fine to coarse, and `pair` holds square patches (b, 2, 3, h, w).
    Pixels that leave the patch are ignored.
    """
    pictures, losses = torch.cat(pair.unbind(1)), []
    for flow in flows:
        pictures = functional.avg_pool2d(pictures, pictures.shape[-1] // flow.shape[-1])
        targets = pixel_grid(flow) + flow.detach()
        inside = ((targets > -0.5) & (targets < flow.shape[-1] - 0.5)).all(dim=1, keepdim=True)
        losses.append(charbonnier(warped(pictures.roll(len(pair), 0), flow, "border"), pictures, inside))
    return torch.stack(losses).mean()


def flow_magnitude_loss(flow: Tensor, frames: Tensor) -> Tensor:
    """Return the mean squared flow.

    Without it, STTN's flow can run off the patch, where it has no gradient, and the neighbours are ignored for good.
    """
    return flow.float().square().mean()
