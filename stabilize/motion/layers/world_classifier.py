"""Weigh the traits of two layers against each other, with weights that were fitted to shots of known motion.

A perceptron with one hidden layer scores each layer in view of the other. The log odds are the difference of the two
scores, so the order of the layers does not matter. `python -m benchmarks.quality.world` fits the weights.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, fields
from functools import cache
from pathlib import Path

import numpy as np

from stabilize.core import Float
from stabilize.motion.layers.traits import Traits

WEIGHTS_FILE = Path(__file__).with_suffix(".json")
TRAIT_NAMES = tuple(field.name for field in fields(Traits))
LENGTH_FLOOR_PX = 0.04  # Shorter lengths are tracking noise, and count as nearly equal.


def trait_vector(traits: Traits) -> Float:
    """Return t inputs: the TRAIT_NAMES, with lengths as logarithms and areas as square roots, and three ratios."""
    values = {name: getattr(traits, name) for name in TRAIT_NAMES}
    values |= {name: np.log(value + LENGTH_FLOOR_PX) for name, value in values.items() if name.endswith("_px")}
    values |= {name: np.sqrt(value) for name, value in values.items() if name.endswith("area")}
    travel_per_shake = values["travel_px"] - values["shake_px"]  # low for a rattle
    sway_per_speed = values["sway_px"] - values["speed_px"]  # low for a train or a ticker
    shake_per_scatter = values["shake_px"] - values["scatter_px"]  # low for snow or a dancer
    return np.array([*values.values(), travel_per_shake, sway_per_speed, shake_per_scatter])


@dataclass(frozen=True, slots=True)
class WorldClassifier:
    """The weights of h hidden units."""

    own: Float
    """(h, t) weights of the traits of the layer that is scored."""
    other: Float
    """(h, t) weights of the other layer's traits."""
    bias: Float
    """(h,)"""
    output: Float
    """(h,) weight of each unit in the score."""

    def log_odds(self, first: Traits, second: Traits) -> float:
        """Return the logarithm of the odds that the first layer is the world, and not the second."""
        both = np.array([trait_vector(first), trait_vector(second)])
        scores = np.tanh(both @ self.own.T + both[::-1] @ self.other.T + self.bias) @ self.output
        return float(scores[0] - scores[1])


@cache
def bundled_classifier() -> WorldClassifier:
    """Load the weights that come with the package."""
    stored = json.loads(WEIGHTS_FILE.read_text(encoding="utf-8"))
    return WorldClassifier(**{name: np.array(weights) for name, weights in stored.items()})
