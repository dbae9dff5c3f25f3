"""A large scene with detail at all scales, for tests of blur and rolling shutter."""

from functools import cache

import cv2
import numpy as np


@cache
def scene(seed: int) -> np.ndarray:
    """Soft blobs of all sizes with hard-edged boxes, 1000 x 720."""
    rng = np.random.default_rng(seed)
    picture = np.full((720, 1000), 120.0)
    for sigma in (4, 12, 40):
        noise = cv2.GaussianBlur(rng.normal(0, 1, picture.shape), (0, 0), sigma)
        picture += 16 * noise / noise.std()
    for x, y, w, h, level in rng.integers((0, 0, 10, 10, 30), (960, 680, 60, 60, 226), (90, 5)):
        picture[y : y + h, x : x + w] = level
    return picture
