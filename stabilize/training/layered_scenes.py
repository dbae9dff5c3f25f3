"""Synthetic gray image pairs with known flow, for the flow networks: layers of any shape, with a camera's defects.

Unlike `scenes`, they have many objects, thin structures, holes, plain surfaces, motion blur and compression artefacts.
"""

from functools import cache, partial

import cv2
import numpy as np
import torch

from stabilize.core import Float, Float32
from stabilize.training.scenes import Pairs, dead_leaves, gray_frames
from stabilize.training.shots import Footage, Shots
from stabilize.training.task import Batch

TEXTURE_PX, SHAPE_PX = 256, 128
VALIDATION_SEEDS, TRAINING_SEEDS = range(24), range(24, 924)  # the textures take up to 240 MB
PLAIN_FRACTION = 0.25  # of the layers: their contrast is reduced by up to 10 times
DEGRADED_FRACTION = 0.25  # of the pairs, for each of motion blur, strong noise and compression


class Materials:
    """A pool of textures and shapes. Each depends only on its seed, and is made when it is first drawn."""

    def __init__(self, shots: Shots | None, seeds: range) -> None:
        """Two thirds of the textures are patches of `shots`, if there are any."""
        self._seeds, self._texture, self._shape = seeds, cache(partial(_texture, shots)), cache(_shape)

    def texture(self, rng: np.random.Generator) -> Float32:
        """Draw a square gray image with a mean of 0."""
        return self._texture(rng.choice(self._seeds))

    def shape(self, rng: np.random.Generator) -> Float32:
        """Draw an opacity map (SHAPE_PX, SHAPE_PX), from 0 to 1."""
        return self._shape(rng.choice(self._seeds))


def split_materials(footage: Footage | None) -> tuple[Materials, Materials]:
    """Return the materials for training and for validation, which share no texture or shape."""
    train, held_out = (footage.train, footage.held_out) if footage else (None, None)
    return Materials(train, TRAINING_SEEDS), Materials(held_out, VALIDATION_SEEDS)


def _texture(shots: Shots | None, seed: int) -> Float32:
    rng = np.random.default_rng(seed)
    texture = _patch(shots, rng) if shots and seed % 3 else _painting(rng)
    return texture - texture.mean()


def _patch(shots: Shots, rng: np.random.Generator) -> Float32:
    """Return the more detailed of two patches, downscaled because video is softer than a sharp image."""
    patches = [gray_frames(shots, rng, 1, TEXTURE_PX)[0] for _ in range(2)]
    side = round(TEXTURE_PX * rng.uniform(0.5, 1))
    best = max(patches, key=lambda patch: float(np.abs(np.diff(patch[::4])).mean()))
    return np.asarray(cv2.resize(best, (side, side), interpolation=cv2.INTER_AREA), np.float32)


def _painting(rng: np.random.Generator) -> Float32:
    """Return a dead-leaves image, or a repeating pattern like those of buildings and fabric."""
    if rng.random() < 0.6:
        return dead_leaves(rng)[..., 0].astype(np.float32)
    periods = [np.repeat(rng.normal(size=rng.integers(2, 30)), rng.integers(2, 12)) for _ in range(2)]
    rows, cols = (np.resize(period, TEXTURE_PX) for period in periods)
    pattern = np.maximum(rows[:, None], rng.uniform(0, 1.5) * cols)
    pattern += rng.uniform(0, 0.7) * _fractal(rng, TEXTURE_PX, 0.3)
    return np.asarray(cv2.GaussianBlur(rng.uniform(8, 40) * pattern, (0, 0), 0.7), np.float32)


def _fractal(rng: np.random.Generator, side_px: int, slope: float) -> Float:
    """Return noise of unit variance whose amplitude grows with its wavelength to the power `slope`."""
    octaves = [rng.normal(0, n**-slope, (n, n)) for n in (4, 8, 16, 32, 64)]
    total = np.sum([cv2.resize(one, (side_px, side_px), interpolation=cv2.INTER_CUBIC) for one in octaves], axis=0)
    return np.asarray(total / total.std())


def _shape(seed: int) -> Float32:
    """Return a polygon, a ragged blob with holes, or a bundle of sticks."""
    rng = np.random.default_rng(seed)
    mask, kind = np.zeros((SHAPE_PX, SHAPE_PX), np.uint8), rng.random()
    if kind < 0.55:
        corners = rng.integers(3, 9)
        angles = (np.arange(corners) + rng.uniform(0, 0.8, corners)) * 2 * np.pi / corners
        outline = 0.5 + rng.uniform(0.25, 0.48, (corners, 1)) * np.stack([np.cos(angles), np.sin(angles)], axis=1)
        cv2.fillPoly(mask, [(SHAPE_PX * outline).astype(np.int32)], (255,), cv2.LINE_AA)
    elif kind < 0.85:
        radius = np.hypot(*(np.indices(mask.shape) / SHAPE_PX * 2 - 1))
        mask[_fractal(rng, SHAPE_PX, rng.uniform(0.6, 1.8)) > 4 * radius**3 - 1] = 255
    else:
        for ends in rng.integers(6, SHAPE_PX - 6, (rng.integers(1, 6), 2, 2)).tolist():
            cv2.line(mask, ends[0], ends[1], (255,), int(rng.integers(2, 12)), cv2.LINE_AA)
    return np.asarray(cv2.GaussianBlur(mask.astype(np.float32) / 255, (0, 0), 0.5), np.float32)


def layered_pairs(materials: Materials, rng: np.random.Generator, count: int, kind: Pairs) -> Batch:
    """Draw pairs (count, 2, h, w), their flow (count, 2, h, w) in px, and first-frame object masks (count, 1, h, w)."""
    parts = zip(*(_pair(materials, rng, kind) for _ in range(count)), strict=True)
    return tuple(torch.from_numpy(np.stack(part)) for part in parts)


def _pair(materials: Materials, rng: np.random.Generator, kind: Pairs) -> tuple[Float32, Float32, Float32]:
    side = kind.side_px
    camera = _motion(rng, side, _log_uniform(rng, *kind.shift_px))
    parallax_px = _log_uniform(rng, kind.shift_px[0], kind.shift_px[1] / 2)
    pictures, motions = _surface(materials, rng, side, camera), [camera]
    layer = np.zeros((side, side), np.uint8)
    for index in range(1, 1 + rng.integers(kind.things_max + 1)):
        motions.append(_motion(rng, side, parallax_px) @ camera)
        shape = materials.shape(rng)
        placed = _placement(rng, SHAPE_PX / 2, rng.uniform(0, side, 2), side / SHAPE_PX * _log_uniform(rng, 0.5, 2))
        opacity = _views(shape, placed, motions[-1], side, cv2.BORDER_CONSTANT)
        pictures += opacity * (_surface(materials, rng, side, motions[-1]) - pictures)
        layer[opacity[0] > 0.5] = index
    home = np.indices((side, side), np.float32)[::-1]
    H = np.array(motions, np.float32).transpose(1, 2, 0).take(layer, axis=2)
    moved = H[:, 0] * home[0] + H[:, 1] * home[1] + H[:, 2]
    return _degrade(pictures, rng), moved[:2] / moved[2] - home, (layer[None] > 0).astype(np.float32)


def _log_uniform(rng: np.random.Generator, low: float, high: float) -> float:
    return float(low * (high / low) ** rng.random())


def _motion(rng: np.random.Generator, side_px: int, shift_px: float) -> Float:
    """Return a homography: a shift of typically `shift_px` per axis, with a smaller distortion."""
    corners = side_px * np.array([[0, 0], [1, 0], [1, 1], [0, 1]], np.float32)
    moved = corners + shift_px * (rng.normal(size=2) + rng.uniform(0, 0.4) * rng.uniform(-1, 1, (4, 2)))
    return np.asarray(cv2.getPerspectiveTransform(corners, moved.astype(np.float32)), np.float64)


def _placement(rng: np.random.Generator, source_px: float | Float, target_px: float | Float, scale: float) -> Float:
    """Return a similarity with a random rotation that maps one point to another."""
    angle, H = rng.uniform(0, 2 * np.pi), np.eye(3)
    H[:2, :2] = scale * np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    H[:2, 2] = target_px - H[:2, :2] @ (source_px * np.ones(2))
    return H


def _views(source: Float32, H_first_source: Float, H_second_first: Float, side_px: int, border: int) -> Float32:
    both = H_first_source, H_second_first @ H_first_source
    return np.stack([cv2.warpPerspective(source, H, (side_px, side_px), borderMode=border) for H in both])


def _surface(materials: Materials, rng: np.random.Generator, side_px: int, H_second_first: Float) -> Float32:
    """Render both images (2, side, side) of a textured plane."""
    texture = materials.texture(rng)
    placed = _placement(rng, len(texture) * rng.uniform(0.35, 0.65, 2), side_px / 2, _log_uniform(rng, 0.8, 1.6))
    contrast = _log_uniform(rng, 0.1, 0.5) if rng.random() < PLAIN_FRACTION else rng.uniform(0.5, 1.2)
    gain = contrast if rng.random() < 0.5 else -contrast
    return _views(texture, placed, H_second_first, side_px, cv2.BORDER_REFLECT) * gain + rng.normal(128, 25)


def _degrade(pictures: Float32, rng: np.random.Generator) -> Float32:
    """Apply a change of exposure to each image (2, h, w), and sometimes motion blur, noise and JPEG compression."""
    blurred, noisy, compressed = rng.random(3) < DEGRADED_FRACTION
    blur_px, noise = rng.normal(0, 2, 2), rng.uniform(0, 6 if noisy else 1.5)
    degraded = []
    for picture in pictures:
        soft = cv2.filter2D(picture, -1, _streak(blur_px + rng.normal(0, 1, 2))) if blurred else picture
        exposed = soft * rng.normal(1, 0.02) + noise * rng.standard_normal(picture.shape, np.float32)
        levels = exposed.clip(0, 255).round().astype(np.uint8)
        if compressed:
            jpeg = cv2.imencode(".jpg", levels, (cv2.IMWRITE_JPEG_QUALITY, int(rng.integers(40, 90))))[1]
            levels = np.asarray(cv2.imdecode(jpeg, cv2.IMREAD_GRAYSCALE))
        degraded.append(levels)
    return np.array(degraded, np.float32)


def _streak(half_px: Float) -> Float32:
    """Return the kernel of a linear motion blur. It is symmetric, so it does not shift the image."""
    kernel = np.zeros((11, 11), np.float32)
    x, y = 5 + np.outer(half_px.clip(-5, 5), np.linspace(-1, 1, 20)).round().astype(int)
    np.add.at(kernel, (y, x), 1 / 20)
    return kernel
