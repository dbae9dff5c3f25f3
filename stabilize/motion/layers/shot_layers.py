"""Remember the layers of a shot's blocks, and assign the matches of each block in the light of all of them.

A block is split in two. If one part is clearly not the world, the rest is split again: behind a dashboard there may be
drops on the windscreen, and only then the world.
"""

from __future__ import annotations

import logging
from collections import deque
from dataclasses import replace
from itertools import islice
from operator import itemgetter

import numpy as np

from stabilize.core import Float32
from stabilize.motion.layers.flow_block import FlowBlock
from stabilize.motion.layers.split import Split, split_block
from stabilize.motion.layers.world import LayerPair, WorldChoice, choose_world, compare_layers, distinctness
from stabilize.motion.layers.world_parameters import WorldParameters
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.tracking.view import Assignment

logger = logging.getLogger(__name__)
RIDER_MAX = 0.5  # probability of a rider at which a match has lost all of its weight


def remaining_weight(rider: Float32) -> Float32:
    """Return the factor on the weight of matches that have these probabilities of lying on a rider."""
    return np.asarray(np.maximum(1 - rider / RIDER_MAX, 0), np.float32)


class ShotLayers:
    """The layers of one shot, on a `grid` of (rows, cols) cells whose rows players may show as columns."""

    def __init__(self, grid: tuple[int, int], lies_on_its_side: bool, parameters: MotionParameters) -> None:
        self._grid, self._lies_on_its_side, self._parameters = grid, lies_on_its_side, parameters
        remembered = parameters.world.earlier_blocks + 1 + parameters.world.later_blocks
        self._seen: list[deque[tuple[LayerPair, float]]] = [
            deque(maxlen=remembered) for _ in range(parameters.world.splits_max)
        ]

    def add(self, block: FlowBlock, new_from: int) -> list[Split]:
        """Return the successive splits of the next block, whose steps before `new_from` repeat the previous one's."""
        splits: list[Split] = []
        for depth, seen in enumerate(self._seen):
            if splits:
                choice = self._choose(splits[-1], depth - 1)
                if choice is None or choice.confidence < RIDER_MAX:
                    break
                block = replace(block, weight=block.weight * remaining_weight(self._excluded(splits[-1], choice)))
            if (found := self._split(block, new_from)) is None:
                break
            seen.append((found[0].layers, found[1]))
            splits.append(found[0])
        return splits

    def revise(self, block: FlowBlock, splits: list[Split]) -> list[Split]:
        """Return better splits of a block that was added, if it has missed layers that a block beside it shows."""
        if not splits:
            return splits
        seen, distinct_min = self._seen[0], self._parameters.world.mean_distinctness[1]
        own = next(index for index, (layers, _) in enumerate(seen) if layers is splits[0].layers)
        clearest, its_distinctness = max(islice(seen, max(own - 1, 0), None), key=itemgetter(1))
        if not seen[own][1] < distinct_min < its_distinctness:
            return splits
        found = self._split(block, splits[0].layers[0].new_from, clearest)
        if found is None or found[1] < distinct_min:
            return splits
        seen[own] = found[0].layers, found[1]
        return [found[0]]

    def assign(self, splits: list[Split]) -> list[Assignment]:
        """Return the assignment of each step of a block that was added; nothing if it has no distinct layers."""
        if not splits:
            return []
        evidence, excluded, rider, drag = np.zeros((4, *splits[0].in_first.shape), np.float32)
        ambiguities, rattle = [], 0.0
        for depth, split in enumerate(splits):
            if (choice := self._choose(split, depth)) is None:
                break
            logger.debug("two layers: %s", choice)
            preference = split.contrast * (2 * _in_world(split, choice) - 1)
            preference = np.minimum(preference, preference * split.agreement)  # A third layer is not the world either.
            evidence += choice.confidence * remaining_weight(excluded) * (preference - evidence)
            on_other = self._excluded(split, choice)
            excluded, rider = np.maximum(excluded, on_other), np.maximum(rider, choice.rides * on_other)
            drag = np.hypot(drag, choice.confidence * choice.rides * split.drag[not choice.is_first])
            ambiguities.append(choice.ambiguity)
            rattle = max(rattle, choice.confidence * choice.rides * choice.shaking_area)
            if choice.confidence < RIDER_MAX:
                break
        if not ambiguities:
            return []
        weight = remaining_weight(rider) / (1 + (drag / self._parameters.world.drag_ratio) ** 2)
        return [Assignment(evidence[i], rider[i], max(ambiguities), rattle, weight[i]) for i in range(len(rider))]

    def _split(self, block: FlowBlock, new_from: int, like: LayerPair | None = None) -> tuple[Split, float] | None:
        """Return the result of `split_block` with its distinctness."""
        if (split := split_block(block, self._parameters.split, like)) is None:
            return None
        first, second = (replace(layer, new_from=new_from) for layer in split.layers)
        split = replace(split, layers=(first, second))
        return split, distinctness(split.layers, self._grid, self._parameters.world)

    def _choose(self, split: Split, depth: int) -> WorldChoice | None:
        parameters = self._parameters.world
        compared = compare_layers(split.layers, self._seen[depth], self._grid, self._lies_on_its_side, parameters)
        return None if compared is None else choose_world(*compared, parameters)

    def _excluded(self, split: Split, choice: WorldChoice) -> Float32:
        """Return the probability (m, c) that a match lies on the layer that is not the world."""
        return choice.confidence * on_other_layer(split, choice.is_first, self._parameters.world)


def on_other_layer(split: Split, first_is_world: bool, parameters: WorldParameters) -> Float32:
    """Return the probability (m, c) of the layer that is not the world. Outside its cells, a match fits by chance."""
    other, membership = (split.layers[1], 1 - split.in_first) if first_is_world else (split.layers[0], split.in_first)
    is_present = np.interp(other.occupancy, parameters.rider_occupancies, (0, 1))
    return np.asarray(is_present * membership * split.explained, np.float32)


def _in_world(split: Split, choice: WorldChoice) -> Float32:
    return split.in_first if choice.is_first else 1 - split.in_first
