"""A colour texture, and a shaky training scene that is cut from it."""

import cv2
import numpy as np

from stabilize.training.datasets import Scene


def texture(side: int = 200) -> np.ndarray:
    noise = cv2.GaussianBlur(np.random.default_rng(3).normal(size=(side, side, 3)), (0, 0), 2.5)
    return np.asarray((128 + 40 * noise / noise.std()).clip(0, 255), np.uint8)


def shaken() -> Scene:
    world = texture()
    return Scene(
        np.stack([world[y : y + 180, x : x + 180] for x, y in np.random.default_rng(1).integers(6, size=(7, 2))])
    )
