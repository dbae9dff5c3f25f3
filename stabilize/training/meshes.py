"""The task of `nets.flow.multigrid`: the published `content` and `shape` losses, and supervised `truth` and `depth`."""

from collections.abc import Mapping

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from stabilize.nets.flow.multigrid import CELLS, LEVELS, MultiGrid, MultiGridFine
from stabilize.nets.sampling import pixel_grid, resized_flow, warped
from stabilize.training.flow import encode_pairs, end_point_error, level_error
from stabilize.training.layered_scenes import layered_pairs, split_materials
from stabilize.training.photometric import charbonnier
from stabilize.training.scenes import Pairs, real_pairs
from stabilize.training.shots import Footage
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

LOSS_WEIGHTS: Mapping[str, float] = {"truth": 1.0, "content": 1.0, "shape": 0.5, "depth": 0.1}
STAGE_WEIGHTS = (16 / 21, 4 / 21, 1 / 21)  # of `content`, as published
PAIRS = Pairs(side_px=64, shift_px=(0.3, 7.0), things_max=1)
VALIDATION_PAIRS = Pairs(side_px=128, shift_px=(0.3, 14.0), things_max=0)  # a mesh cannot follow objects
GENERATED, FILMED, HELD_OUT = 4, 1, 16  # pairs
LEARNING_RATE = 2e-3


def mesh_task(footage: Footage | None, weights: Mapping[str, float]) -> Task:
    """Return the task. With footage, each batch has real pairs after the synthetic ones."""
    train, held_out = split_materials(footage)

    def batch(rng: np.random.Generator) -> Batch:
        pairs, flow, things = layered_pairs(train, rng, GENERATED, PAIRS)
        real = [real_pairs(footage.train, rng, FILMED, PAIRS.side_px)] if footage else []
        return torch.cat([pairs, *real]), flow, things

    unseen = layered_pairs(held_out, np.random.default_rng(HELD_OUT_SEED), HELD_OUT, VALIDATION_PAIRS)
    metric = end_point_error, "end-point error, px"
    return Task("multigrid", MultiGridFine, batch, _losses, weights, (unseen,), *metric, LEARNING_RATE)


def _losses(net: MultiGrid | MultiGridFine, batch: Batch) -> dict[str, Tensor]:
    pairs, true, things = batch
    first, second = pairs.split(1, dim=1)
    if isinstance(net, MultiGridFine):
        found = net.aligned(*encode_pairs(net.encoder, pairs, LEVELS))
    else:
        found = net.aligned(net.features(first), net.features(second))
    contents = [part * _content(first, second, flow) for part, flow in zip(STAGE_WEIGHTS, found.flows, strict=True)]
    off_plane = functional.avg_pool2d(things, things.shape[3] // found.off_plane.shape[3])
    return {
        "truth": level_error([flow[: len(true)] for flow in (*found.matches, *found.flows)], true),
        "content": torch.stack(contents).sum(),
        "shape": bending(found.flows[-1], found.off_plane.detach().sigmoid()),
        "depth": functional.binary_cross_entropy_with_logits(found.off_plane[: len(true)], off_plane),
    }


def _content(first: Tensor, second: Tensor, flow: Tensor) -> Tensor:
    flow = resized_flow(flow, first.shape[3] // flow.shape[3])
    return charbonnier(warped(second, flow, "border") / 255, first / 255, warped(torch.ones_like(first), flow.detach()))


def bending(flow: Tensor, depth: Tensor) -> Tensor:
    """Return the mean of 1 - cosine between consecutive mesh edges at equal `depth` (b, 1, h, w), from 0 to 1."""
    maps = torch.cat([pixel_grid(flow) + flow, depth], dim=1)
    nodes = functional.interpolate(maps, (CELLS + 1, CELLS + 1), mode="bilinear", align_corners=True)
    rows = torch.cat([nodes, nodes.mT])
    edges, same = rows[:, :2].diff(dim=3), 1 - (rows[:, 2, :, 2:] - rows[:, 2, :, :-2]).abs()
    return (same * (1 - functional.cosine_similarity(edges[..., 1:], edges[..., :-1]))).mean()
