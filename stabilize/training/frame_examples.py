"""Training examples for interpolation and restoration: a frame is hidden or degraded, and is the target.

The frames are aligned by the camera motion, as the renderer supplies them.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.random import Generator

from localfiles.old_names import keep_old_names
from stabilize.core import Float, Float32
from stabilize.errors import InputError
from stabilize.training.datasets import Scene
from stabilize.training.patches import (
    Example,
    estimate_motions,
    random_corner,
    random_window,
    sample_patches,
)

EVEN_SHARE = 0.05  # motion per frame, as a fraction of the patch size
BLUR_PX = 10.0  # longest motion blur
ENLARGED = 1.0, 1.6  # range of the upscaling caused by a crop
NOISE_LEVELS = 2.0  # largest noise sigma
UNSPOILT_SHARE = 0.25  # probability of no blur, and of no upscaling: sharp input must stay sharp
STEREO_FACTOR = 2


def between_example(scene: Scene, rng: Generator, side_px: int) -> Example:
    """Draw two frames on each side of a target frame. A triplet repeats the inner two."""
    count = len(scene.sharp)
    middle, step = int(rng.integers(1, count - 1)), int(rng.choice((-1, 1)))
    around = [middle + k * step if 0 <= middle + k * step < count else middle + k // 3 * step for k in (-3, -1, 1, 3)]
    frames = scene.sharp[[middle, *around]]
    window, motions = random_window(frames, rng, side_px), estimate_motions(frames)
    # The shake of the target frame is unpredictable, so it is replaced by uniform motion.
    even = np.zeros((3, 3))
    even[:2, 2] = rng.normal(0, EVEN_SHARE * side_px, 2) * rng.random()
    views = sample_patches(frames, (motions - np.array([0, -3, -1, 1, 3])[:, None, None] * even) @ window, side_px)
    return Example(views[1:], views[:1])


def restore_example(scene: Scene, rng: Generator, side_px: int) -> Example:
    """Draw five degraded frames: the dataset's blurred ones, or else with synthetic blur and upscaling."""
    count = len(scene.sharp)
    indices = (rng.integers(count) + np.array([0, -2, -1, 1, 2])).clip(0, count - 1).tolist()
    frames = (scene.sharp if scene.blurred is None else scene.blurred)[indices]
    places = estimate_motions(frames) @ random_window(frames, rng, side_px)
    given = sample_patches(frames, places, side_px)[[1, 2, 0, 3, 4]]
    if scene.blurred is None:
        return Example(_degrade(given, rng), given[2:3])
    true = scene.sharp[indices[:1]]
    if true.shape[1:] != frames.shape[1:]:
        raise InputError(f"{scene.blurred.folder}: its images differ in size from the sharp ones")
    return Example(given, sample_patches(true, places[:1], side_px))


def stereo_example(scene: Scene, rng: Generator, side_px: int) -> Example:
    """Draw a stereo pair and halve its size. It is not rotated, so disparity stays horizontal."""
    eyes = scene.sharp[[0, 1]]
    true = sample_patches(eyes, np.stack([random_corner(eyes, rng, side_px)] * 2), side_px)
    small = [cv2.resize(eye, (side_px // STEREO_FACTOR,) * 2, interpolation=cv2.INTER_AREA) for eye in true]
    return Example(np.asarray(small, np.float32), true)


def _degrade(frames: Float32, rng: Generator) -> Float32:
    longest_px = rng.uniform(0, BLUR_PX) * (rng.random() > UNSPOILT_SHARE)
    factor = rng.uniform(*ENLARGED) if rng.random() > UNSPOILT_SHARE else 1.0
    noise, side_px = rng.uniform(0, NOISE_LEVELS) / 255, frames.shape[1]
    # The blur follows the camera's velocity, which changes smoothly as in hand-held video.
    velocity = rng.normal(0, 0.5, 2) + np.cumsum(rng.normal(0, 0.35, (len(frames), 2)), axis=0)
    spoilt = []
    for frame, way_px in zip(frames, longest_px * velocity.clip(-1, 1), strict=True):
        blurred = cv2.filter2D(frame, -1, _streak(way_px))
        small = cv2.resize(blurred, (round(side_px / factor),) * 2, interpolation=cv2.INTER_AREA)
        noisy = small + noise * rng.standard_normal((*small.shape[:2], 1), np.float32)
        spoilt.append(cv2.resize(noisy, (side_px, side_px), interpolation=cv2.INTER_CUBIC))
    return np.asarray(spoilt, np.float32).clip(0, 1)


def _streak(way_px: Float) -> Float:
    """Return the blur kernel of a linear motion by (x, y) px."""
    reach = int(np.abs(way_px).max() / 2) + 1
    at = np.linspace(-0.5, 0.5, 32)[:, None] * way_px
    across, down = (1 - np.abs(at.T[..., None] - np.arange(-reach, reach + 1))).clip(0)
    return np.asarray(down.T @ across / len(at))


keep_old_names(__name__)
