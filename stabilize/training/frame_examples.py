"""Training examples for interpolation and restoration: a frame is hidden or degraded, and is the target.

The frames are aligned by the camera motion, as the renderer supplies them.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.random import Generator

from stabilize.core import Float, Float32, UInt8
from stabilize.errors import InputError
from stabilize.training.datasets import Scene
from stabilize.training.degradations import degrade, to_uint8
from stabilize.training.patches import (
    Example,
    estimate_motions,
    random_corner,
    random_window,
    sample_patches,
    translation,
)

SPEED_FRACTIONS = 0.002, 0.06  # log-uniform range of the added motion per frame, relative to the patch size
CUT_OUTS_MAX = 2
CUT_OUT_FRACTIONS = 0.05, 0.5  # range of their radii, relative to the patch size
OFFSETS = np.array([0, -2, -1, 1, 2])  # of five frames from the middle one, which comes first
IN_ORDER = OFFSETS.argsort()
TARGET_DOWNSCALING = 1.0, 1.6  # makes the ground truth sharper than the clip
SHAKE_PX = 4
MISALIGNMENT_PX = 0.4  # mean motion per frame that the stabiliser leaves, as parallax does
DEFORMATION = 0.5  # change of a motion across the patch, relative to its size
GAINS, SATURATIONS = (0.7, 1.4), (0.3, 1.0)
STEREO_FACTOR = 2


def between_example(scene: Scene, rng: Generator, side_px: int, *, reach: int = 2) -> Example:
    """Draw `reach` frames on each side of a target frame, with added motion. A triplet repeats the inner two.

    The shake of the target frame is unpredictable, so it is replaced by steady motion. Cut-outs that move on their own
    add the occlusions and large motion that a few clips do not have.
    """
    count, times = len(scene.sharp), np.array([0, *range(1 - 2 * reach, 2 * reach, 2)])
    middle, step = int(rng.integers(1, count - 1)), int(rng.choice((-1, 0, 0, 1)))  # 0 shows a frozen scene
    frames = scene.sharp[[middle + step * (k if 0 <= middle + k * step < count else k // 3) for k in times.tolist()]]
    motions = estimate_motions(frames) if step else np.eye(3)
    background = _steady_motion(rng, side_px, _speed_px(rng, side_px), times)
    views = sample_patches(frames, motions @ random_window(frames, rng, side_px) @ background, side_px)
    for _ in range(rng.integers(CUT_OUTS_MAX + 1)):
        motion = _steady_motion(rng, side_px, _speed_px(rng, side_px), times) @ background
        _paste_cut_out(views, frames[0], motion, rng)
    views = _recolour(views, rng)
    return Example(views[1:], views[:1])


def _speed_px(rng: Generator, side_px: int) -> float:
    return float(side_px * np.exp(rng.uniform(*np.log(SPEED_FRACTIONS))))


def _paste_cut_out(views: Float32, frame: UInt8, motion: Float, rng: Generator) -> None:
    """Paste a random polygon of a frame over the views (n, h, w, 3), moved by the affine maps (n, 3, 3)."""
    side_px = views.shape[1]
    angles = (np.arange(7) + rng.random(7)) * 2 * np.pi / 7
    radii = side_px * rng.uniform(0.5, 1, (7, 1)) * rng.uniform(*CUT_OUT_FRACTIONS, 2)
    outline = rng.uniform(0, side_px, 2) + radii * np.stack([np.cos(angles), np.sin(angles)], axis=1)
    window = random_window(frame[None], rng, side_px)
    textures = sample_patches(np.broadcast_to(frame, (len(views), *frame.shape)), window @ motion, side_px)
    for view, texture, inverse in zip(views, textures, np.linalg.inv(motion), strict=True):
        corners = np.rint(16 * cv2.transform(outline[None], inverse[:2])).astype(np.int32)
        mask = cv2.fillPoly(np.zeros(view.shape[:2], np.uint8), [corners], (255,), cv2.LINE_AA, shift=4)
        alpha = cv2.GaussianBlur(mask / np.float32(255), (3, 3), 0.6)
        view[:] = cv2.blendLinear(texture, view, alpha, 1 - alpha)


def restore_example(scene: Scene, rng: Generator, side_px: int) -> Example:
    """Draw five degraded frames: the dataset's blurred ones, or else as `degradations.degrade` makes them."""
    count = len(scene.sharp)
    indices = (rng.integers(count) + OFFSETS).clip(0, count - 1).tolist()
    if scene.blurred is None:
        return _degraded_example(scene.sharp[indices], rng, side_px)
    frames, true = scene.blurred[indices], scene.sharp[indices[:1]]
    if true.shape[1:] != frames.shape[1:]:
        raise InputError(f"{scene.blurred.folder}: its images differ in size from the sharp ones")
    places = estimate_motions(frames) @ random_window(frames, rng, side_px)
    return Example(sample_patches(frames, places, side_px)[IN_ORDER], sample_patches(true, places[:1], side_px))


def _degraded_example(frames: UInt8, rng: Generator, side_px: int) -> Example:
    """Record patches of the frames with a shaky camera, degrade them, and stabilise them again.

    The shake gives each frame its own pixel grid and compression blocks, as in a real clip.
    """
    wide_px, zoom = side_px + 2 * SHAKE_PX, rng.uniform(*TARGET_DOWNSCALING)
    window = random_window(frames, rng, round(zoom * wide_px)) @ np.diag([zoom, zoom, 1])
    shake = np.stack([translation(shift) for shift in rng.uniform(0, 2 * SHAKE_PX, (len(frames), 2))])
    misalignment = _steady_motion(rng, wide_px, rng.exponential(MISALIGNMENT_PX), OFFSETS)
    places = estimate_motions(frames) @ window @ misalignment @ np.linalg.inv(shake) @ translation(SHAKE_PX)
    sharp = _recolour(sample_patches(frames, places, wide_px), rng)[IN_ORDER]
    degraded = degrade(sharp, rng)
    to_degraded = translation(-0.5) @ np.diag([*[degraded.shape[1] / wide_px] * 2, 1]) @ translation(0.5)
    given = sample_patches(degraded, to_degraded @ shake[IN_ORDER], side_px)
    return Example(given, sample_patches(to_uint8(sharp[2:3]), shake[:1], side_px))


def _steady_motion(rng: Generator, side_px: int, speed_px: float, times: Float) -> Float:
    """Draw affine maps (n, 3, 3) of a patch that moves and deforms at a constant rate; the identity at time 0."""
    rate = np.zeros((3, 3))
    rate[:2] = speed_px * rng.standard_normal((2, 3)) * (DEFORMATION / side_px, DEFORMATION / side_px, 1)
    return np.asarray(np.eye(3) + times[:, None, None] * rate @ translation(-side_px / 2))


def _recolour(patches: Float32, rng: Generator) -> Float32:
    """Change the hue, saturation and exposure, so that a few clips do not teach their palette."""
    saturation = rng.uniform(*SATURATIONS)
    matrix = (saturation * rng.permutation(np.eye(3)) + (1 - saturation) / 3) * rng.uniform(*GAINS)
    recoloured = cv2.transform(patches.reshape(-1, *patches.shape[2:]), matrix)
    return np.asarray(recoloured.reshape(patches.shape).clip(0, 1), np.float32)


def stereo_example(scene: Scene, rng: Generator, side_px: int) -> Example:
    """Draw a stereo pair and halve its size. It is not rotated, so disparity stays horizontal."""
    eyes = scene.sharp[[0, 1]]
    true = sample_patches(eyes, np.stack([random_corner(eyes, rng, side_px)] * 2), side_px)
    small = [cv2.resize(eye, (side_px // STEREO_FACTOR,) * 2, interpolation=cv2.INTER_AREA) for eye in true]
    return Example(np.asarray(small, np.float32), true)
