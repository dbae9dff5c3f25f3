"""Classify the cells of the tracking grid with a small graph neural network (Gilmer et al. 2017).

A cell shows the *background*, a *rider* that travels with the camera (a logo, a mount, drops on glass), or a *mover*
in the scene (a person, a train, snow). No cell can tell that alone: one that stands still is a logo if the rest of the
frame shakes, and the background if a train passes. So in each round, a cell also receives the mean state of related
cells. `python -m pretraining layers` trains the weights, and docs/reference/networks.md describes them.
"""

from functools import cache
from pathlib import Path

import numpy as np

from stabilize.core import Float32
from stabilize.motion.layers.cell_flow import TINY
from stabilize.motion.layers.features import CellGraph

BACKGROUND, RIDER, MOVER = range(3)
WEIGHTS_FILE = Path(__file__).with_suffix(".npz")


def classify_cells(graph: CellGraph, weights: list[Float32]) -> Float32:
    """Return the unnormalised log probabilities (3, c) of the classes. The last row of each weight matrix is a bias."""
    embedding, *rounds, readout = weights
    state = _linear(graph.features, embedding).clip(0)
    for update in rounds:
        messages = graph.affinity @ state[graph.anchors]
        state += _linear(np.hstack([state, *messages]), update).clip(0)
    return _linear(state, readout).T


def class_probabilities(graph: CellGraph) -> Float32:
    """Return the probability (3, c) of each class by the bundled weights. None is quite 0."""
    logits = classify_cells(graph, bundled_weights())
    return normalise(np.asarray(np.exp(logits - logits.max(axis=0)) + TINY, np.float32))


def normalise(odds: Float32) -> Float32:
    """Return the probabilities (..., 3, c) of the classes with these odds."""
    return np.asarray(odds / odds.sum(axis=-2, keepdims=True))


def _linear(inputs: Float32, weights: Float32) -> Float32:
    return np.asarray(inputs @ weights[:-1] + weights[-1])


@cache
def bundled_weights() -> list[Float32]:
    """Load the weights that come with the package."""
    with np.load(WEIGHTS_FILE) as stored:
        return list(stored.values())
