"""The optical flow task: supervised on synthetic pairs, and unsupervised on real pairs.

The unsupervised losses are UnFlow's (Meister et al., AAAI 2018): census with a forward-backward check, and smoothness.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.nets.flow.pwc_fine import Encoder, PwcFine
from stabilize.nets.flow.pwc_small import PwcSmall
from stabilize.nets.flow.raft import SMALL, Raft
from stabilize.nets.sampling import resized_flow, warped
from stabilize.training.layered_scenes import layered_pairs, split_materials
from stabilize.training.photometric import census, masked_mean
from stabilize.training.scenes import Pairs, real_pairs
from stabilize.training.shots import Footage
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

LOSS_WEIGHTS: Mapping[str, float] = {"truth": 1.0, "census": 0.3, "smoothness": 0.1, "consistency": 0.01}
NETWORKS: Mapping[str, tuple[Callable[[], nn.Module], float, Pairs]] = {
    "pwc-small": (PwcFine, 1.5e-3, Pairs(side_px=96, shift_px=(0.4, 16.0), things_max=5)),
    "raft-small": (partial(Raft, SMALL), 1e-4, Pairs(side_px=128, shift_px=(0.4, 16.0), things_max=5)),
}
"""Name -> constructor, peak learning rate and training pairs."""
PAIRS = Pairs(side_px=128, shift_px=(0.5, 12.0), things_max=5)  # for validation
GENERATED, FILMED, HELD_OUT = 2, 1, 16  # pairs; for the same time, small batches trained better than large ones
TRAINED_LEVELS = 4  # of `PwcFine`: its levels share their weights, and coarser ones would be all border on a patch
OCCLUSION_FRACTION, OCCLUSION_PX2 = 0.01, 0.5  # UnFlow, equation 1
OCCLUDED_WEIGHT = 0.05  # above 0, because an untrained network is inconsistent everywhere and would never learn
EDGE_LEVELS = 10.0  # gray-level difference between neighbours across which the flow may change
type Network = PwcFine | PwcSmall | Raft


def flow_task(name: str, footage: Footage | None, weights: Mapping[str, float]) -> Task:
    """Return the task of a flow network. Without footage, only the supervised loss `truth` applies."""
    (train, held_out), (network, learning_rate, kind) = split_materials(footage), NETWORKS[name]
    self_supervised = footage is not None and any(weight for loss, weight in weights.items() if loss != "truth")

    def batch(rng: np.random.Generator) -> Batch:
        pairs, flow, _ = layered_pairs(train, rng, GENERATED, kind)
        real = real_pairs(footage.train, rng, FILMED, kind.side_px) if footage and self_supervised else pairs[:0]
        return pairs, flow, real

    def losses(net: Network, batch: Batch) -> dict[str, Tensor]:
        pairs, true, real = batch
        known = {"truth": level_error(_levels(net, pairs), true)} if weights["truth"] else {}
        return known | (_unsupervised_means(net, real) if self_supervised else {})

    unseen = layered_pairs(held_out, np.random.default_rng(HELD_OUT_SEED), HELD_OUT, PAIRS)
    return Task(name, network, batch, losses, weights, (unseen,), end_point_error, "end-point error, px", learning_rate)


def _encoded(net: Network, pairs: Tensor) -> list[Any]:
    return [net.encode(gray.expand(-1, 3, -1, -1)) for gray in pairs.split(1, dim=1)]


def encode_pairs(encoder: Encoder, pairs: Tensor, levels: int) -> tuple[list[Tensor], list[Tensor]]:
    """Return the feature pyramids of the first and of the second images of pairs (b, 2, h, w), from one pass."""
    features = encoder(torch.cat(pairs.split(1, dim=1)), levels)
    return [level[: len(pairs)] for level in features], [level[len(pairs) :] for level in features]


def _levels(net: Network, pairs: Tensor) -> list[Tensor]:
    if isinstance(net, PwcFine):
        return net.levels(*encode_pairs(net.encoder, pairs, TRAINED_LEVELS))
    both = _encoded(net, pairs)
    return net.levels(*both) if isinstance(net, PwcSmall) else [net.flow(*both)]


def end_point_error(net: Network, batch: Batch) -> Tensor:
    """Return the mean end-point error on synthetic pairs, in px."""
    return (net.flow(*_encoded(net, batch[0])) - batch[1]).norm(dim=1).mean()


def level_error(flows: Sequence[Tensor], true: Tensor) -> Tensor:
    """Return the multi-scale flow error, each level in its own px. The square root limits the effect of outliers."""
    errors = []
    for flow in flows:
        factor = true.shape[-1] // flow.shape[-1]
        errors.append(((flow - functional.avg_pool2d(true, factor) / factor).norm(dim=1) + 0.05).sqrt().mean())
    return torch.stack(errors).mean()


def _unsupervised_means(net: Network, pairs: Tensor) -> dict[str, Tensor]:
    """Average the unsupervised losses over all levels: census reaches 1 px, so large motion needs coarse levels."""
    both_ways, found = torch.cat([pairs, pairs.flip(1)]), []
    levels = _levels(net, both_ways)
    for level in levels:
        there = resized_flow(level.float(), pairs.shape[-1] // levels[-1].shape[-1])
        reduced = functional.avg_pool2d(both_ways, pairs.shape[-1] // there.shape[-1])
        found.append(unsupervised_losses(reduced, there, there.roll(len(pairs), dims=0)))
    return {name: torch.stack([losses[name] for losses in found]).mean() for name in found[0]}


def unsupervised_losses(pairs: Tensor, there: Tensor, back: Tensor) -> dict[str, Tensor]:
    """Return the UnFlow losses of gray pairs (b, 2, h, w), 0 to 255, and both their flows (b, 2, h, w) in px."""
    first, second = pairs.split(1, dim=1)
    returning = warped(back, there.detach())
    seen = visible(there.detach(), returning.detach()).clamp(min=OCCLUDED_WEIGHT)
    changes = [there.diff(dim=axis).abs() * (-first.diff(dim=axis).abs() / EDGE_LEVELS).exp() for axis in (2, 3)]
    return {
        "census": census(warped(second, there, "border") / 255, first / 255, seen, reach=1),
        "smoothness": changes[0].mean() + changes[1].mean(),
        "consistency": masked_mean((there + returning).abs(), seen),
    }


def visible(there: Tensor, returning: Tensor) -> Tensor:
    """Return the forward-backward check (b, 1, h, w): 1 where the flows are consistent, 0 where occluded."""
    apart, length = (there + returning).square(), there.square() + returning.square()
    return ((apart - OCCLUSION_FRACTION * length).sum(dim=1, keepdim=True) < OCCLUSION_PX2).float()
