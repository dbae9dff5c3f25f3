"""The task of `nets.flow.multigrid`: the published `content` and `shape` losses, and supervised `truth` and `depth`."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from stabilize.nets.flow.multigrid import CELLS, MultiGrid
from stabilize.nets.flow.pwc_small import STRIDE
from stabilize.nets.sampling import pixel_grid, resized_flow, warped
from stabilize.training.flow import end_point_error, level_error
from stabilize.training.photometric import charbonnier
from stabilize.training.scenes import Pairs, generated_pairs, real_pairs, textures
from stabilize.training.shots import Footage
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

LOSS_WEIGHTS: Mapping[str, float] = {"truth": 1.0, "content": 1.0, "shape": 0.5, "depth": 0.1}
STAGE_SHARES = (16 / 21, 4 / 21, 1 / 21)  # of `content`, as published
PAIRS = Pairs(side_px=96, shift_px=(0.3, 14.0), things_max=1)
GENERATED, FILMED, HELD_OUT = 4, 1, 32  # pairs
RATE = 3e-3


def mesh_task(footage: Footage | None, weights: Mapping[str, float]) -> Task:
    """Return the task. With footage, each batch has real pairs after the synthetic ones."""
    scenes = textures(footage)

    def batch(rng: np.random.Generator) -> Batch:
        pairs, flow, things = generated_pairs(scenes.train, rng, GENERATED, PAIRS)
        filmed = [real_pairs(footage.train, rng, FILMED, PAIRS.side_px)] if footage else []
        return torch.cat([pairs, *filmed]), flow, things

    unseen = generated_pairs(scenes.held_out, np.random.default_rng(HELD_OUT_SEED), HELD_OUT, PAIRS)
    return Task(
        "multigrid", MultiGrid, batch, _losses, weights, (unseen,), end_point_error, "end-point error, px", RATE
    )


def _losses(net: MultiGrid, batch: Batch) -> dict[str, Tensor]:
    pairs, true, things = batch
    first, second = pairs.split(1, dim=1)
    found = net.aligned(net.pyramid(first), net.pyramid(second))
    contents = [share * _content(first, second, flow) for share, flow in zip(STAGE_SHARES, found.flows, strict=True)]
    off_plane = functional.avg_pool2d(things, STRIDE)
    return {
        "truth": level_error([flow[: len(true)] for flow in (*found.matches, *found.flows)], true),
        "content": torch.stack(contents).sum(),
        "shape": bending(found.flows[-1], found.off_plane.detach().sigmoid()),
        "depth": functional.binary_cross_entropy_with_logits(found.off_plane[: len(true)], off_plane),
    }


def _content(first: Tensor, second: Tensor, flow: Tensor) -> Tensor:
    flow = resized_flow(flow, STRIDE)
    return charbonnier(warped(second, flow, "border") / 255, first / 255, warped(torch.ones_like(first), flow.detach()))


def bending(flow: Tensor, depth: Tensor) -> Tensor:
    """Return the mean of 1 - cosine between consecutive mesh edges at equal `depth` (b, 1, h, w), from 0 to 1."""
    maps = torch.cat([pixel_grid(flow) + flow, depth], dim=1)
    nodes = functional.interpolate(maps, (CELLS + 1, CELLS + 1), mode="bilinear", align_corners=True)
    rows = torch.cat([nodes, nodes.mT])
    edges, same = rows[:, :2].diff(dim=3), 1 - (rows[:, 2, :, 2:] - rows[:, 2, :, :-2]).abs()
    return (same * (1 - functional.cosine_similarity(edges[..., 1:], edges[..., :-1]))).mean()
