"""Textures with an outline, for cards that stand or move in the world: premultiplied RGBA, drawn large and reduced."""

from collections.abc import Callable

import cv2
import numpy as np
from numpy.typing import NDArray

from .textures import Float32, Rng, mural, muted, noise

GAIT_PHASES = 16
GAIT_HZ = 0.9  # double steps a second
type Point = tuple[float, float]


class _Sketch:
    """A transparent canvas of `height` texels whose drawing unit is its height; supersampled twice."""

    def __init__(self, height: int, width: int) -> None:
        self.rgba = np.zeros((2 * height, 2 * width, 4), np.float32)
        self.unit = 2 * height
        self.middle = width

    def _px(self, point: Point) -> tuple[int, int]:
        return round(self.middle + point[0] * self.unit), round(point[1] * self.unit)

    def limb(self, start: Point, end: Point, thick: float, colour: Float32) -> None:
        cv2.line(
            self.rgba, self._px(start), self._px(end), [*colour.tolist(), 255], round(thick * self.unit), cv2.LINE_AA
        )

    def blob(self, centre: Point, half: Point, colour: Float32) -> None:
        axes = (round(half[0] * self.unit), round(half[1] * self.unit))
        cv2.ellipse(self.rgba, self._px(centre), axes, 0, 0, 360, [*colour.tolist(), 255], -1, cv2.LINE_AA)

    def finished(self, grain: Float32) -> Float32:
        """Grain on the colours, colours times alpha, half the size."""
        reduced = cv2.resize(self.rgba, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)
        soft = cv2.GaussianBlur(reduced, (0, 0), 0.7)
        speckle = np.dstack([1 + grain, 1 + grain, 1 + grain, np.ones_like(grain)])
        return np.asarray(np.clip(soft * speckle, 0, 255), np.float32)


def person(rng: Rng, height: int = 384) -> list[Float32]:
    """A walker seen from the front quarter, one image per phase of the gait."""
    skin, hair = muted(rng, 120, 200) * np.array([1.1, 0.9, 0.8], np.float32), muted(rng, 30, 110)
    coat, trousers, shoe = muted(rng, 50, 210, 0.5), muted(rng, 35, 110, 0.3), muted(rng, 30, 60)
    grain = 0.08 * noise(rng, height, height // 2, 0.8)
    stripe = muted(rng, 50, 230, 0.4)
    images = []
    for phase in 2 * np.pi * np.arange(GAIT_PHASES) / GAIT_PHASES:
        sketch = _Sketch(height, height // 2)
        lift = 0.012 * np.cos(2 * phase)
        _legs(sketch, phase, lift, trousers, shoe)
        swing = 0.09 * np.sin(phase)
        for side in (-1, 1):
            hand = (side * 0.12 - side * swing, 0.52 + lift)
            sketch.limb((side * 0.10, 0.24 + lift), hand, 0.05, coat * 0.85)
            sketch.blob(hand, (0.022, 0.026), skin)
        sketch.blob((0, 0.36 + lift), (0.105, 0.19), coat)
        for line in (0.27, 0.34, 0.41):
            sketch.limb((-0.075, line + lift), (0.075, line + lift), 0.018, stripe)
        sketch.blob((0, 0.095 + lift), (0.058, 0.078), skin)
        sketch.blob((0, 0.062 + lift), (0.06, 0.05), hair)
        images.append(sketch.finished(grain))
    return images


def _legs(sketch: _Sketch, phase: float, lift: float, trousers: Float32, shoe: Float32) -> None:
    for side in (-1, 1):
        swing = 0.11 * np.sin(phase) * side
        hip, knee = (side * 0.045, 0.5 + lift), (side * 0.045 + swing * 0.7, 0.72)
        foot = (side * 0.045 + swing, 0.955 - 0.05 * max(0.0, side * np.cos(phase)))
        sketch.limb(hip, knee, 0.075, trousers)
        sketch.limb(knee, foot, 0.06, trousers * 0.9)
        sketch.limb(foot, (foot[0] + 0.03, foot[1] + 0.008), 0.04, shoe)


def tree(rng: Rng, height: int = 512) -> list[Float32]:
    """A trunk and a crown of leaves."""
    sketch = _Sketch(height, height)
    trunk = muted(rng, 60, 90) * np.array([1.1, 0.95, 0.75], np.float32)
    sketch.limb((0, 0.5), (0, 1.0), 0.045, trunk)
    green = muted(rng, 70, 110, 0.05) * np.array([0.75, 1.15, 0.55], np.float32)
    for _ in range(500):
        angle, radius = rng.uniform(0, 2 * np.pi), 0.3 * np.sqrt(rng.uniform())
        centre = (1.15 * radius * np.cos(angle), 0.33 + radius * np.sin(angle))
        sketch.blob(centre, (0.028 * rng.uniform(0.6, 1.4), 0.02), green * rng.uniform(0.5, 1.5))
    return [sketch.finished(0.06 * noise(rng, height, height, 0.6))]


def sign(rng: Rng, height: int = 384) -> list[Float32]:
    """A board on a post, with a disc and lines of writing."""
    sketch = _Sketch(height, height // 2)
    sketch.limb((0, 0.3), (0, 1.0), 0.035, muted(rng, 80, 120, 0.05))
    board = muted(rng, 150, 240, 0.4)
    for line in np.linspace(0.06, 0.44, 12).tolist():
        sketch.limb((-0.2, line), (0.2, line), 0.045, board)
    sketch.blob((0, 0.15), (0.08, 0.08), muted(rng, 30, 90, 0.5))
    for line in (0.29, 0.35, 0.41):
        sketch.limb((-0.17, line), (rng.uniform(0.0, 0.17), line), 0.02, muted(rng, 20, 50))
    return [sketch.finished(0.03 * noise(rng, height, height // 2, 0.8))]


def box(rng: Rng, height: int = 512) -> list[Float32]:
    """A crate or a van's side: opaque to its edge, with a print and corners of its own."""
    image = mural(rng, height, 300)
    alpha = np.full((height, height, 1), 255, np.float32)
    edged = np.concatenate([image, alpha], axis=2)
    edged[:3] = edged[-3:] = 0
    edged[:, :3] = edged[:, -3:] = 0
    return [edged]


def dull(rng: Rng, height: int = 256) -> list[Float32]:
    """A coat seen close: large, dark, with little texture."""
    cloth = muted(rng, 40, 80) * (1 + 0.05 * noise(rng, height, height, 1.2, shortest_px=8))[..., None]
    card: NDArray[np.float32] = np.concatenate([cloth, np.full((height, height, 1), 255)], axis=2).astype(np.float32)
    card[:2] = card[-2:] = 0
    card[:, :2] = card[:, -2:] = 0
    return [card]


def torso(rng: Rng, height: int = 768) -> list[Float32]:
    """Shoulders, chest and upper arms in a checked shirt, for a head of its own; it goes on below the picture."""
    sketch = _Sketch(height, height)
    shirt = muted(rng, 120, 190, 0.35)
    sketch.blob((0, 0.22), (0.3, 0.17), shirt)
    sketch.limb((0, 0.33), (0, 0.95), 0.48, shirt)
    for side in (-1, 1):
        sketch.limb((side * 0.25, 0.24), (side * 0.36, 0.95), 0.15, shirt * 0.9)
        sketch.limb((side * 0.02, 0.06), (side * 0.11, 0.17), 0.035, shirt * 1.25)
        sketch.limb((side * 0.21, 0.3), (side * 0.235, 0.95), 0.01, shirt * 0.45)
    sketch.limb((0, 0.16), (0, 0.95), 0.022, shirt * 1.25)
    for button in np.arange(0.2, 0.95, 0.1):
        sketch.blob((0, float(button)), (0.008, 0.008), shirt * 0.3)
    sketch.limb((0.09, 0.42), (0.19, 0.42), 0.1, shirt * 0.7)
    y, x = np.mgrid[:height, :height] / height
    checks = 0.13 * np.sign(np.sin(60 * x)) + 0.13 * np.sign(np.sin(60 * y))
    folds = 0.12 * noise(rng, height, height, 1.5, shortest_px=20) + 0.06 * noise(rng, height, height, 0.6)
    return [sketch.finished(np.asarray(checks + folds, np.float32))]


def head(rng: Rng, height: int = 512) -> list[Float32]:
    """A face with hair and neck, seen from the front."""
    sketch = _Sketch(height, height)
    skin = muted(rng, 165, 205, 0.03) * np.array([1.12, 0.92, 0.8], np.float32)
    hair = muted(rng, 35, 70, 0.2)
    sketch.limb((0, 0.7), (0, 0.9), 0.2, skin * 0.75)
    sketch.blob((0, 0.33), (0.29, 0.29), hair)
    for side in (-1, 1):
        sketch.blob((side * 0.26, 0.48), (0.035, 0.07), skin * 0.85)
    sketch.blob((0, 0.47), (0.25, 0.34), skin)
    _features(sketch, skin, hair)
    for _ in range(260):
        x = rng.uniform(-0.24, 0.24)
        top = 0.13 + 1.6 * x * x
        end = (float(x * 1.1 + rng.normal(0, 0.02)), float(top + rng.uniform(0.04, 0.14)))
        sketch.limb((float(x), float(top)), end, 0.006, hair * rng.uniform(0.5, 2.2))
    return [sketch.finished(0.05 * noise(rng, height, height, 0.8))]


def _features(sketch: _Sketch, skin: Float32, hair: Float32) -> None:
    """Eyes, brows, nose, mouth and a short beard."""
    white, dark = np.full(3, 235, np.float32), np.full(3, 35, np.float32)
    sketch.blob((0, 0.7), (0.15, 0.1), np.float32(0.5) * (skin + hair))
    sketch.blob((0, 0.635), (0.1, 0.05), skin)
    for side in (-1, 1):
        sketch.blob((side * 0.1, 0.45), (0.05, 0.024), white)
        sketch.blob((side * 0.1, 0.45), (0.022, 0.024), dark)
        sketch.limb((side * 0.05, 0.395), (side * 0.155, 0.39), 0.02, hair)
        sketch.blob((side * 0.022, 0.585), (0.012, 0.008), skin * 0.4)
    sketch.limb((0.012, 0.46), (0.03, 0.57), 0.012, skin * 0.75)
    sketch.limb((-0.065, 0.67), (0.065, 0.67), 0.026, skin * np.array([0.85, 0.5, 0.5], np.float32))
    sketch.limb((-0.06, 0.67), (0.06, 0.67), 0.006, dark)


def hand(rng: Rng, height: int = 384) -> list[Float32]:
    """A forearm in a sleeve and an open hand, that gestures."""
    sketch = _Sketch(height, height)
    skin = muted(rng, 165, 205, 0.03) * np.array([1.12, 0.92, 0.8], np.float32)
    sketch.limb((0, 0.55), (0.06, 0.92), 0.13, muted(rng, 120, 190, 0.35))
    sketch.limb((0, 0.44), (0, 0.52), 0.1, skin * 0.9)
    sketch.blob((0, 0.36), (0.08, 0.1), skin)
    for finger in range(4):
        x = -0.06 + 0.04 * finger
        sketch.limb((x, 0.3), (1.5 * x, 0.12 + 0.02 * abs(finger - 1.5)), 0.03, skin * (0.85 + 0.06 * finger))
    sketch.limb((0.06, 0.38), (0.16, 0.28), 0.035, skin * 0.9)
    return [sketch.finished(0.06 * noise(rng, height, height, 0.8))]


def bird(rng: Rng, height: int = 192) -> list[Float32]:
    """A dark bird with spread wings from below; it beats them twice in a gait."""
    plumage = muted(rng, 30, 60, 0.2)
    grain = 0.15 * noise(rng, height, 2 * height, 0.6)
    images = []
    for phase in 2 * np.pi * np.arange(GAIT_PHASES) / GAIT_PHASES:
        sketch, lift = _Sketch(height, 2 * height), 0.16 * np.sin(2 * phase)
        for side in (-1, 1):
            wrist, tip = (side * 0.4, 0.42 - lift), (side * 0.85, 0.5 - 1.8 * lift)
            sketch.limb((side * 0.05, 0.48), wrist, 0.15, plumage * 1.3)
            sketch.limb(wrist, tip, 0.09, plumage)
            sketch.blob((side * 0.4, 0.47 - lift), (0.05, 0.05), plumage * 3)
        sketch.blob((0, 0.5), (0.09, 0.27), plumage * 1.6)
        sketch.blob((0, 0.22), (0.065, 0.07), plumage * 4)
        images.append(sketch.finished(grain))
    return images


CARDS: dict[str, Callable[[Rng], list[Float32]]] = {
    "person": person,
    "tree": tree,
    "sign": sign,
    "box": box,
    "dull": dull,
    "torso": torso,
    "head": head,
    "hand": hand,
    "bird": bird,
}
