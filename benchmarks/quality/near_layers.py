"""Draw things that ride with the camera, with random shape, cover, transparency and rattle.

Each function takes a `texture` (h, w) of the frame's size, and returns a layer that extends `MARGIN_PX` beyond the
frame. Lengths are px at a long side of 640, and times are in seconds.
"""

from collections.abc import Callable
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from ..judge import Float, Gray

type Image = NDArray[np.float32]
MARGIN_PX = 40


@dataclass(frozen=True, slots=True)
class NearLayer:
    """An image in front of the scene, and how it moves in the frame."""

    luma: Image
    opacity: Image
    pose: Callable[[float], Float]
    """Returns the affine map (2, 3) of the layer at a time."""

    def over(self, scene: Image, time_s: float) -> Image:
        """Return a frame of the scene with the layer in front of it."""
        to_frame = self.pose(time_s) - [0, 0, MARGIN_PX]
        luma, opacity = (cv2.warpAffine(one, to_frame, scene.shape[::-1]) for one in (self.luma, self.opacity))
        return np.asarray(scene + opacity * (luma - scene), np.float32)


def mount(texture: Gray, rng: Generator) -> NearLayer:
    """A handlebar, bonnet or strut: it covers 10 to 45 % of the frame from one edge, and rattles by up to 12 px."""
    luma = _padded(texture)
    y, x = np.indices(luma.shape) / np.array(luma.shape)[:, None, None]
    depth, along = [(1 - y, x), (1 - y, x), (y, x), (x, y), (1 - x, y)][rng.integers(5)]
    depth = depth + rng.uniform(0, 3) * (along - rng.uniform(0.3, 0.7)) ** 2 + 0.04 * smooth_noise(luma, 80, rng)
    return NearLayer(luma, _lowest(depth, rng.uniform(0.1, 0.45), 0.8), _rattle(luma, rng.uniform(0, 12), rng))


def dirty_glass(texture: Gray, rng: Generator) -> NearLayer:
    """Drops or dirt on 3 to 20 % of a pane that rattles by up to 3 px."""
    luma = 128 + 50 * smooth_noise(_padded(texture), rng.uniform(4, 20), rng)
    spots = _lowest(smooth_noise(luma, rng.uniform(6, 40), rng), rng.uniform(0.03, 0.2), rng.uniform(0.8, 3))
    return NearLayer(luma, rng.uniform(0.4, 1) * spots, _rattle(luma, rng.uniform(0, 3), rng))


def net(texture: Gray, rng: Generator) -> NearLayer:
    """A net or cage with meshes of 30 to 100 px, which rattles by up to 5 px."""
    luma = np.full_like(_padded(texture), rng.uniform(20, 230))
    y, x = np.indices(luma.shape) + 3 * smooth_noise(luma, 120, rng)
    phase = (x + 1j * y) * np.exp(1j * rng.uniform(0, np.pi)) / rng.uniform(30, 100)
    wires = _lowest(np.minimum(phase.real % 1, phase.imag % 1), rng.uniform(0.05, 0.15), rng.uniform(0.7, 3))
    return NearLayer(luma, rng.uniform(0.5, 1) * wires, _rattle(luma, rng.uniform(0, 5), rng))


def wiper(texture: Gray, rng: Generator) -> NearLayer:
    """A dark blade, 15 to 70 px wide, that sweeps to and fro about once a second."""
    luma = rng.uniform(0.2, 0.6) * _padded(texture)
    pivot = rng.uniform(0.3, 0.7) * luma.shape[1], len(luma)
    blade = np.abs(np.indices(luma.shape)[1] - pivot[0]) < rng.uniform(15, 70) / 2
    rate_hz, phase = rng.uniform(0.5, 1.2), rng.random()

    def pose(time_s: float) -> Float:
        return np.asarray(cv2.getRotationMatrix2D(pivot, 70 * np.sin(2 * np.pi * (rate_hz * time_s + phase)), 1), float)

    return NearLayer(luma, blade.astype(np.float32), pose)


def _rattle(layer: Image, amplitude_px: float, rng: Generator) -> Callable[[float], Float]:
    """Return a pose that oscillates slowly and quickly in x, y and roll."""
    rate_hz, phase = rng.uniform((1, 4), (3, 10), (3, 2)), rng.random((3, 2))
    centre = layer.shape[1] / 2, layer.shape[0] / 2

    def pose(time_s: float) -> Float:
        x, y, roll = amplitude_px * np.sin(2 * np.pi * (rate_hz * time_s + phase)) @ (0.7, 0.3)
        return np.asarray(cv2.getRotationMatrix2D(centre, 0.05 * roll, 1) + np.array([[0, 0, x], [0, 0, y]]))

    return pose


def _padded(texture: Gray) -> Image:
    return np.pad(texture, MARGIN_PX, "reflect").astype(np.float32)


def smooth_noise(like: Gray | Image, grain_px: float, rng: Generator) -> Image:
    """Return smooth noise with a standard deviation of about 1."""
    coarse = rng.standard_normal([round(side / grain_px) + 1 for side in like.shape], np.float32)
    return np.asarray(cv2.resize(coarse, like.shape[::-1], interpolation=cv2.INTER_CUBIC), np.float32)


def _lowest(values: NDArray[np.floating], cover: float, blur_px: float) -> Image:
    """Return a soft mask of the lowest values, on a given fraction of the frame."""
    level = np.quantile(values[MARGIN_PX:-MARGIN_PX, MARGIN_PX:-MARGIN_PX], cover)
    return np.asarray(cv2.GaussianBlur((values < level).astype(np.float32), (0, 0), blur_px), np.float32)
