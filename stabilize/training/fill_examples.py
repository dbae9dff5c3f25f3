"""Training examples for border filling: part of a frame is hidden, and its neighbours show it."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np
from numpy.random import Generator

from stabilize.core import Float32
from stabilize.training.datasets import Scene
from stabilize.training.patches import (
    Example,
    estimate_motions,
    inside_masks,
    random_window,
    sample_patches,
)

FILL_REACH_FRAMES = 24
WITHHELD_SHARE = 0.15, 0.55  # hidden fraction of the patch size

WithFlow = Callable[[Float32, Sequence[int]], Float32]
"""See `rendering.neighbour_flow.with_flow`."""


def fill_example(scene: Scene, rng: Generator, side_px: int, *, neighbours: int, with_flow: WithFlow) -> Example:
    """Draw a frame whose edge lies inside the patch, and neighbours that extend beyond that edge."""
    count = len(scene.sharp)
    own = int(rng.integers(count))
    near = np.setdiff1d(np.arange(max(-own, -FILL_REACH_FRAMES), min(count - own, FILL_REACH_FRAMES + 1)), 0)
    liking = 1 / np.sqrt(np.abs(near))
    steps = rng.choice(near, neighbours, replace=len(near) < neighbours, p=liking / liking.sum())
    steps = steps[np.abs(steps).argsort()]
    frames = scene.sharp[[own, *(own + steps).tolist()]]
    places = estimate_motions(frames) @ random_window(frames, rng, side_px)
    views = sample_patches(frames, places, side_px)
    seen = _edges(rng, len(frames), side_px) * inside_masks(frames, places, side_px)
    layers = with_flow(np.concatenate([views, seen[..., None]], axis=3), steps.tolist())
    return Example(layers, views[:1], (1 - seen[0]) * seen[1:].max(axis=0))


def _edges(rng: Generator, count: int, side_px: int) -> Float32:
    """Draw (count, h, w) masks bounded by nearly vertical or horizontal edges, each further out than the last."""
    y, x = np.indices((side_px, side_px), np.float32) / side_px - 0.5
    angles = (rng.integers(4) * np.pi / 2 + rng.normal(0, 0.05, count))[:, None, None]
    first = 0.5 - rng.uniform(*WITHHELD_SHARE)
    reach = np.array([first, *np.sort(rng.uniform(first, 0.8, count - 1))])[:, None, None]
    return np.asarray(x * np.cos(angles) + y * np.sin(angles) < reach, np.float32)
