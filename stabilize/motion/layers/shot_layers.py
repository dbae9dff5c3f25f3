"""Remember the layers of a shot's blocks, and assign the matches of each block in the light of all of them.

A block is split in two. If one part rides with the camera, the rest is split again: behind a dashboard there may be
drops on the windscreen, and only then the world.
"""

from __future__ import annotations

import logging
from collections import deque
from dataclasses import replace

import numpy as np

from stabilize.core import Float32
from stabilize.motion.layers.flow_block import FlowBlock
from stabilize.motion.layers.split import Split, split_block
from stabilize.motion.layers.world import LayerPair, WorldChoice, choose_world, distinctness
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
                if choice is None or choice.confidence * choice.rides < RIDER_MAX:
                    break
                block = replace(block, weight=block.weight * remaining_weight(self._rider(splits[-1], choice)))
            if (split := split_block(block, self._parameters.split)) is None:
                break
            first, second = (replace(layer, new_from=new_from) for layer in split.layers)
            layers = first, second
            seen.append((layers, distinctness(layers, self._grid, self._parameters.world)))
            splits.append(replace(split, layers=layers))
        return splits

    def assign(self, splits: list[Split]) -> list[Assignment]:
        """Return the assignment of each step of a block that was added; nothing if it has no distinct layers."""
        if not splits:
            return []
        evidence, rider = np.zeros((2, *splits[0].in_first.shape), np.float32)
        ambiguities, rattle = [], 0.0
        for depth, split in enumerate(splits):
            if (choice := self._choose(split, depth)) is None:
                break
            logger.debug("two layers: %s", choice)
            preference = split.contrast * (2 * _in_world(split, choice) - 1)
            preference = np.minimum(preference, preference * split.agreement)  # A third layer is not the world either.
            evidence += choice.confidence * remaining_weight(rider) * (preference - evidence)
            rider = np.maximum(rider, self._rider(split, choice))
            ambiguities.append(choice.ambiguity)
            rattle = max(rattle, choice.confidence * choice.rides * choice.shaking_area)
            if choice.confidence * choice.rides < RIDER_MAX:
                break
        if not ambiguities:
            return []
        return [Assignment(evidence[step], rider[step], max(ambiguities), rattle) for step in range(len(rider))]

    def _choose(self, split: Split, depth: int) -> WorldChoice | None:
        return choose_world(split.layers, self._seen[depth], self._grid, self._lies_on_its_side, self._parameters.world)

    def _rider(self, split: Split, choice: WorldChoice) -> Float32:
        """Return the probability (m, c) of a rider. Away from its cells, a match can only resemble it by chance."""
        rider = split.layers[1 if choice.is_first else 0]
        is_present = np.interp(rider.occupancy, self._parameters.world.rider_occupancies, (0, 1))
        return np.asarray(choice.confidence * choice.rides * is_present * (1 - _in_world(split, choice)), np.float32)


def _in_world(split: Split, choice: WorldChoice) -> Float32:
    return split.in_first if choice.is_first else 1 - split.in_first
