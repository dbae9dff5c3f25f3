"""A random texture with smooth shading and corners to track."""

import cv2
import numpy as np


def textured(rng: np.random.Generator, height: int, width: int) -> np.ndarray:
    """Shades and hard-edged boxes."""
    picture = 120 + 14 * cv2.GaussianBlur(rng.normal(0, 8, (height, width)), (0, 0), 4)
    for x, y, w, h, level in rng.integers((0, 0, 8, 8, 30), (width, height, 50, 50, 226), (height * width // 3000, 5)):
        picture[y : y + h, x : x + w] = level
    return picture
