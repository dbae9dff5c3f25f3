"""Gray source images for training: dead-leaves textures and patches of real footage.

`layered_scenes` builds synthetic pairs with known flow from them.
"""

from dataclasses import dataclass

import cv2
import numpy as np
import torch

from stabilize.core import Float, Float32, UInt8
from stabilize.training.shots import Footage, Shots, draw_frames

PAINTINGS, PAINTING_PX, LEAVES = 24, 256, 500


@dataclass(frozen=True, slots=True)
class Pairs:
    """The parameters of synthetic pairs."""

    side_px: int
    shift_px: tuple[float, float]
    """Range from which the typical shift is drawn log-uniformly."""
    things_max: int
    """Largest number of foreground objects."""


def textures(footage: Footage | None) -> Footage:
    """Return the textures for synthetic scenes: the footage, or dead-leaves images if there is none."""
    if footage:
        return footage
    paintings = [dead_leaves(np.random.default_rng(seed))[None] for seed in range(PAINTINGS)]
    return Footage(paintings[4:], paintings[:4])


def dead_leaves(rng: np.random.Generator) -> UInt8:
    """Draw a dead-leaves image: overlapping shapes of all sizes have natural statistics (Lee et al., IJCV 2001)."""
    gray = np.full((PAINTING_PX, PAINTING_PX), 128, np.uint8)
    contrast = rng.uniform(10, 60)
    for radius in np.sort(4 / np.sqrt(rng.uniform(0.002, 1, LEAVES)))[::-1]:
        outline = _outline(rng, rng.uniform(0, PAINTING_PX, 2), radius)
        cv2.fillPoly(gray, [outline.astype(np.int32)], (rng.normal(128, contrast),), cv2.LINE_AA)
    grained = cv2.GaussianBlur(gray + rng.normal(0, rng.uniform(0, 15), gray.shape), (0, 0), rng.uniform(0.5, 1.5))
    return np.repeat(grained.clip(0, 255).astype(np.uint8)[..., None], 3, axis=2)


def _outline(rng: np.random.Generator, centre: Float, radius: float) -> Float:
    angles = (np.arange(6) + rng.uniform(size=6)) * np.pi / 3
    return centre + radius * rng.uniform(0.4, 1.3, (6, 1)) * np.stack([np.cos(angles), np.sin(angles)], axis=1)


def gray_frames(shots: Shots, rng: np.random.Generator, count: int, side_px: int) -> Float32:
    """Draw a patch (count, side, side) of consecutive gray frames, from 0 to 255."""
    frames = draw_frames(shots, rng, count, (side_px, side_px))
    return np.stack([cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames]).astype(np.float32)


def real_pairs(shots: Shots, rng: np.random.Generator, count: int, side_px: int) -> torch.Tensor:
    """Draw patches (count, 2, side, side) of adjacent real frames."""
    return torch.from_numpy(np.stack([gray_frames(shots, rng, 2, side_px) for _ in range(count)]))
