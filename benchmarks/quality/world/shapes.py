"""Random outlines and textures of the `things`, each of the size of an image `like` it."""

import cv2
import numpy as np
from numpy.random import Generator

from ...judge import Gray
from ..near_layers import Image, smooth_noise
from .paths import log_uniform


def text_page(like: Gray, rng: Generator) -> Gray:
    """Return a page of random letters, dark on bright or the other way round."""
    paper, ink = rng.permutation([int(rng.integers(200, 256)), int(rng.integers(80))]).tolist()
    page, line_px = np.full_like(like, paper), int(rng.integers(12, 26))
    for baseline in range(line_px, len(page), line_px):
        line = "".join(rng.choice(list("abcdefghkmnoprstuw    "), rng.integers(15, 90)))
        cv2.putText(page, line, (8, baseline), cv2.FONT_HERSHEY_SIMPLEX, line_px / 38, ink, 1, cv2.LINE_AA)
    return page


def detailed(texture: Gray, rng: Generator) -> Image:
    """Return a texture with another brightness, and often with a grain that gives every cell a strong corner."""
    grain = max(rng.uniform(-20, 45), 0) * smooth_noise(texture, rng.uniform(2, 8), rng)
    return np.asarray(rng.uniform(0.6, 1.3) * texture + grain, np.float32)


def rectangle(like: Gray, rng: Generator) -> Image:
    """Return the outline of a screen within the frame, which may be seen at a slight angle."""
    size = np.minimum(rng.uniform(0.42, 0.8) * rng.uniform(0.88, 1.12, 2), 0.88)
    origin = rng.uniform(0.02, 0.98 - size)
    corners = origin + size * np.array([[0, 0], [1, 0], [1, 1], [0, 1]]) + rng.normal(0, 0.02, (4, 2)) * rng.integers(2)
    outline = np.zeros(like.shape, np.float32)
    cv2.fillConvexPoly(outline, np.rint(corners * like.shape[::-1]).astype(np.int32), 1)
    return outline


def body(like: Gray, rng: Generator) -> Image:
    """Return a large outline with the scene on both sides. It often spans the frame's height."""
    if rng.random() < 0.5:
        return blob(like, rng, rng.uniform(0.35, 0.75))
    y, x = np.indices(like.shape) / np.array(like.shape)[:, None, None]
    width = rng.uniform(0.35, 0.78)
    across = x + rng.normal(0, 0.05) * y + rng.uniform(0, 0.02) * smooth_noise(like, 80, rng)
    is_inside = np.abs(across - 0.5 - rng.uniform(-0.35, 0.35) * (1 - width)) < width / 2
    return np.asarray(is_inside & (y > rng.uniform(-0.5, 0.25)), np.float32)


def ragged_foreground(like: Gray, rng: Generator) -> Image:
    """Return the lower part of the frame, up to a ragged edge."""
    y, x = np.indices(like.shape) / np.array(like.shape)[:, None, None]
    depth = y + rng.normal(0, 0.1) * x + rng.uniform(0, 0.04) * smooth_noise(like, rng.uniform(15, 80), rng)
    return np.asarray(depth > np.quantile(depth, rng.uniform(0.42, 0.78)), np.float32)


def relief_map(like: Gray, rng: Generator) -> Image:
    """Return a random `Sheet.relief`."""
    depth_px = rng.uniform(0, 30)
    return np.array([axis + depth_px * smooth_noise(like, 160, rng) for axis in np.indices(like.shape, "f4")[::-1]])


def blob(like: Gray, rng: Generator, cover: float) -> Image:
    """Return a roundish outline near the centre that covers this fraction of the frame."""
    y, x = np.indices(like.shape) / np.array(like.shape)[:, None, None] - rng.normal(0.5, 0.13, (2, 1, 1))
    distance = np.hypot(x * log_uniform(rng, 0.6, 2), y) + 0.03 * smooth_noise(like, 80, rng)
    return np.asarray(distance < np.quantile(distance, cover), np.float32)


def band(like: Gray, rng: Generator, cover_min: float, cover_max: float) -> Image:
    """Return an outline along one side, which covers a fraction of the frame within these limits."""
    y, x = np.indices(like.shape) / np.array(like.shape)[:, None, None]
    depth = [y, -y, y, -y, x][rng.integers(5)] + rng.normal(0, 0.2) * x + 0.02 * smooth_noise(like, 80, rng)
    return np.asarray(depth < np.quantile(depth, rng.uniform(cover_min, cover_max)), np.float32)
