"""Turn a shot with known motion into labelled pairs of layers."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise, starmap

import numpy as np

from stabilize.geometry.similarity import Complex
from stabilize.motion.layers.flow_block import BlockPair, affine_basis, flow_block
from stabilize.motion.layers.shot_layers import on_other_layer, remaining_weight
from stabilize.motion.layers.split import Layer, split_block
from stabilize.motion.layers.traits import Traits
from stabilize.motion.layers.world import compare_layers, distinctness
from stabilize.motion.parameters import PARAMETERS

from .shots import Shot, generate_shot

ERROR_RATIO_MAX = 0.5  # A layer is the world if its error is at most this fraction of the other layer's.


@dataclass(frozen=True, slots=True)
class Example:
    """Two distinct layers, one of which is the world."""

    clip: str
    things: tuple[str, ...]
    world: Traits
    other: Traits


def label_generated_shot(seed: int) -> list[Example]:
    """Return the examples of the generated shot with this number."""
    return list(label_shot(generate_shot(seed)))


def label_shot(shot: Shot) -> Iterator[Example]:
    """Yield the layers of each block, as they look in the whole shot and, as in live video, in that block alone."""
    pairs, steps = list(starmap(BlockPair.of, pairwise(shot.views))), PARAMETERS.split.block_steps
    spans = [slice(start, start + steps) for start in range(0, len(pairs) - steps + 1, steps)]
    blocks = [(flow_block(pairs[span], 1), shot.world_flow[span]) for span in spans]
    for _ in range(PARAMETERS.world.splits_max):
        found = [(*block, split) for block in blocks if (split := split_block(block[0], PARAMETERS.split))]
        sightings = [(split.layers, distinctness(split.layers, one.grid, PARAMETERS.world)) for one, _, split in found]
        blocks = []  # what remains of them for the next split
        for (block, world_flow, split), sighting in zip(found, sightings, strict=True):
            error_px = [_error_px(layer, world_flow, block.grid) for layer in split.layers]
            is_first = error_px[0] < error_px[1]
            if min(error_px) > ERROR_RATIO_MAX * max(error_px):
                continue
            for context in (sightings, [sighting]):
                if compared := compare_layers(split.layers, context, block.grid, False, PARAMETERS.world):
                    yield Example(shot.clip, shot.things, *(compared[:2] if is_first else compared[1::-1]))
            if compared:
                weight = block.weight * remaining_weight(on_other_layer(split, is_first, PARAMETERS.world))
                blocks.append((replace(block, weight=weight), world_flow))


def _error_px(layer: Layer, world_flow: Complex, grid: tuple[int, int]) -> float:
    """Return the typical distance between a layer's flow and the world's (m, c), in the layer's cells."""
    distance = np.abs(layer.motion @ affine_basis(grid) - world_flow)
    return float(np.median(distance @ layer.occupancy) / layer.occupancy.sum())
