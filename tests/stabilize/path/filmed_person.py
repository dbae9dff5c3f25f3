"""Generated shots of a textured person before a textured scene, with the true outline of head and body."""

from dataclasses import dataclass

import cv2
import numpy as np
from scipy.ndimage import gaussian_filter1d

import stabilize

WIDTH, HEIGHT, FRAMES, FPS = 480, 270, 120, 30
TIME_S = np.arange(FRAMES) / FPS
RIM = np.column_stack([np.cos(np.arange(16) * np.pi / 8), np.sin(np.arange(16) * np.pi / 8)])


@dataclass(frozen=True)
class Shot:
    frames: np.ndarray
    head: np.ndarray
    """(n, 16, 2) points of its outline, in pixels."""
    body: np.ndarray


def texture(rng, width, height):
    layers = [cv2.resize(rng.normal(size=(height // cell, width // cell)), (width, height)) for cell in (4, 12, 30)]
    return (128 + 30 * sum(layers)).astype(np.float32)


def wander(rng, sigma_frames, size_px):
    noise = gaussian_filter1d(rng.normal(size=(FRAMES, 2)), sigma_frames, axis=0)
    return size_px * (noise - noise.mean(axis=0)) / noise.std(axis=0)


def film(rng, scene_shift, head_centre, head_radii, body_radii):
    """Film a person whose body hangs below the head. Both shifts (n, 2) include the shake."""
    scene, skin = texture(rng, 2400, 700), texture(rng, 600, 600)
    body_offset = np.array([0, 0.8 * head_radii[1] + body_radii[1]])
    shape = np.zeros((600, 600), np.float32)
    for centre, radii in ((0, 0), head_radii), (body_offset, body_radii):
        cv2.ellipse(shape, np.add(centre, (300, 100)).astype(int), np.int32(radii), 0, 0, 360, 1, -1)

    def moved(image, shift):
        return cv2.warpAffine(image, np.column_stack([np.eye(2), shift]), (WIDTH, HEIGHT))

    frames = []
    for behind, place in zip(scene_shift - (1000, 200), head_centre - (300, 100), strict=True):
        cover = moved(shape, place)
        frames.append(moved(scene, behind) * (1 - cover) + moved(skin, place) * cover)
    head = head_centre[:, None] + RIM * head_radii
    return Shot(np.clip(frames, 0, 255).astype(np.uint8), head, head_centre[:, None] + body_offset + RIM * body_radii)


def follow_shot(seed):
    """A shaky pan after a walker, who drifts towards one side of the frame and fills most of its height."""
    rng = np.random.default_rng(seed)
    shake, side = wander(rng, 1.5, 1.5) + wander(rng, 12, 13), rng.choice([-1, 1])
    pan = side * np.outer(300 * np.sin(np.pi * TIME_S / 8) ** 2 + 60 * TIME_S, (1, 0))
    drift = side * np.outer(rng.uniform(150, 185) * np.sin(np.pi * TIME_S / 4) ** 2, (-1, 0))
    return film(rng, pan + shake, drift + shake + np.array([WIDTH / 2, rng.uniform(45, 75)]), (18, 22), (36, 78))


def selfie(seed):
    """A walk with the camera at arm's length. The face is near the top or the bottom of the frame."""
    rng = np.random.default_rng(seed)
    shake = wander(rng, 1.5, 2) + wander(rng, 10, 16)
    place = (rng.uniform(170, 310), rng.choice([90, 180])) + 0.4 * shake + wander(rng, 12, 5)
    return film(rng, np.outer(80 * TIME_S, (1, 0)) + shake, place, (56, 72), (130, 120))


def whole_fraction(outline, path):
    """Return the fraction of the frames that show an outline (n, k, 2) whole, of those in which the input does."""

    def is_inside(points):
        return bool(((points >= 0) & (points < (WIDTH, HEIGHT))).all())

    shown = [frame for frame, points in enumerate(outline) if is_inside(points)]
    return np.mean([is_inside(stabilize.points_to_output(path, frame, outline[frame])) for frame in shown])
