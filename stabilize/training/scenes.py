"""Synthetic gray image pairs with known flow: a background plane and independently moving foreground objects.

The flow networks train on `layered_scenes`, which builds on this module.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np
import torch

from stabilize.core import Float, Float32, UInt8
from stabilize.training.shots import Footage, Shots, draw_frames
from stabilize.training.task import Batch

PAINTINGS, PAINTING_PX, LEAVES = 24, 256, 500
NOISE_LEVELS_MAX = 3.0
EXPOSURE_CHANGE = 0.03  # standard deviation of the gain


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


def generated_pairs(shots: Shots, rng: np.random.Generator, count: int, kind: Pairs) -> Batch:
    """Draw pairs (count, 2, h, w), their flow (count, 2, h, w) in px, and first-frame object masks (count, 1, h, w)."""
    parts = zip(*(_pair(shots, rng, kind) for _ in range(count)), strict=True)
    return tuple(torch.from_numpy(np.stack(part)) for part in parts)


def _pair(shots: Shots, rng: np.random.Generator, kind: Pairs) -> tuple[Float32, Float32, Float32]:
    side, shift_px = kind.side_px, float(np.exp(rng.uniform(*np.log(kind.shift_px))))
    camera = _motion(rng, side, shift_px)
    pictures, flow = _layer(shots, rng, side, camera)
    things = np.zeros((2, side, side), np.uint8)
    for index in range(1, 1 + rng.integers(kind.things_max + 1)):
        H_second_first = _motion(rng, side, shift_px / 2) @ camera
        outline = _outline(rng, rng.uniform(0, side, 2), side * rng.uniform(0.15, 0.4))[None]
        for mask, corners in zip(things, (outline, cv2.perspectiveTransform(outline, H_second_first)), strict=True):
            cv2.fillPoly(mask, [corners.round().astype(np.int32)], (index,))
        shown, moved = _layer(shots, rng, side, H_second_first)
        pictures, flow = np.where(things == index, shown, pictures), np.where(things[0] == index, moved, flow)
    return jitter_exposure(pictures, rng), flow, (things[:1] > 0).astype(np.float32)


def _motion(rng: np.random.Generator, side_px: int, shift_px: float) -> Float:
    corners = side_px * np.array([[0, 0], [1, 0], [1, 1], [0, 1]], np.float32)
    moved = corners + rng.normal(0, shift_px, 2) + rng.uniform(-0.4, 0.4, (4, 2)) * shift_px
    return np.asarray(cv2.getPerspectiveTransform(corners, moved.astype(np.float32)), np.float64)


def _layer(shots: Shots, rng: np.random.Generator, side_px: int, H_second_first: Float) -> tuple[Float32, Float32]:
    """Render both images of one plane, and its flow."""
    home = np.stack(np.meshgrid(*[np.arange(side_px, dtype=np.float32)] * 2), axis=-1)
    flow = np.asarray(cv2.perspectiveTransform(home, H_second_first) - home, np.float32)
    return views(shots, rng, side_px, np.stack([np.eye(3), H_second_first])), flow.transpose(2, 0, 1)


def views(shots: Shots, rng: np.random.Generator, side_px: int, H_view_plane: Float) -> Float32:
    """Render (n, side, side) views of a plane under homographies (n, 3, 3) in px. A rotated texture blurs all alike."""
    texture = gray_frames(shots, rng, 1, 2 * side_px)[0]
    laid = np.vstack([cv2.getRotationMatrix2D((side_px, side_px), rng.uniform(0, 360), rng.uniform(0.6, 1)), [0, 0, 1]])
    laid[:2, 2] -= side_px / 2
    size = side_px, side_px
    return np.stack([cv2.warpPerspective(texture, H @ laid, size, borderMode=cv2.BORDER_REFLECT) for H in H_view_plane])


def jitter_exposure(pictures: Float32, rng: np.random.Generator) -> Float32:
    """Apply a random gain and noise to each of the images (n, h, w)."""
    noise = rng.uniform(0, NOISE_LEVELS_MAX) * rng.standard_normal(pictures.shape, np.float32)
    return pictures * rng.normal(1, EXPOSURE_CHANGE, (len(pictures), 1, 1)).astype(np.float32) + noise
