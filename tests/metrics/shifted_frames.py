"""Frames that are cut from a noise texture at whole-pixel positions."""

import cv2
import numpy as np

W, H, FPS = 160, 120, 10


def texture(seed, shape=(H + 80, W + 200)):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=shape), (0, 0), 2)
    return np.clip(128 + 45 * noise / noise.std(), 30, 255).astype(np.uint8)


def filmed(scene, places):
    return [scene[40 + y : 40 + y + H, 20 + x : 20 + x + W].copy() for x, y in places]


SCENE = texture(1)
