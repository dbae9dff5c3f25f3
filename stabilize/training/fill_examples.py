"""Training examples for border filling: part of a frame is hidden, and its neighbours show it.

Small training sets have few of the things that make filling hard, so parallax, moving objects, exposure changes and
blurred frames are added at random.
"""

from collections.abc import Callable, Sequence

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from stabilize.core import Float, Float32, UInt8
from stabilize.training.datasets import Scene
from stabilize.training.patches import Example, estimate_motions, inside_masks, random_window, sample_patches

FILL_REACH_FRAMES = 24
WITHHELD_SHARE = 0.1, 0.4  # hidden fraction of the patch size
AUGMENTED = 0.4  # probability of each augmentation
DRIFT = 0.004, 0.5  # sigma of the residual motion per frame: linear part, and translation in px
OBJECT_SPEED_PX = 0.2, 4.0  # range of an object's speed per frame, drawn on a log scale
EXPOSURE_DRIFT = 0.006  # sigma of the log gain per frame
BLUR_SIGMA_PX = 1.2  # largest blur of a neighbour

type WithFlow = Callable[[Float32, Sequence[int]], Float32]
"""See `rendering.fill.residual_flow.build_flow_layers`."""


def fill_example(scene: Scene, rng: Generator, side_px: int, *, neighbours: int, with_flow: WithFlow) -> Example:
    """Draw a frame whose edge lies inside the patch, and neighbours that extend beyond that edge."""
    own = int(rng.integers(len(scene.sharp)))
    steps = _draw_steps(rng, own, len(scene.sharp), neighbours)
    frames = scene.sharp[(own + steps).tolist()]
    places = estimate_motions(frames) @ random_window(frames, rng, side_px)
    if rng.random() < AUGMENTED:
        places = places @ _drift(rng, steps, side_px)
    views = sample_patches(frames, places, side_px)
    if rng.random() < AUGMENTED / 2:
        views = _add_object(views, frames[0], steps, rng)
    if rng.random() < AUGMENTED:
        views = _vary_exposure_and_blur(views, steps, rng)
    seen = _edges(rng, len(frames), side_px) * inside_masks(frames, places, side_px)
    layers = with_flow(np.concatenate([views, seen[..., None]], axis=3), steps[1:].tolist())
    return Example(layers, views[:1], (1 - seen[0]) * seen[1:].max(axis=0))


def _draw_steps(rng: Generator, own: int, count: int, neighbours: int) -> NDArray[np.int64]:
    """Draw the frame offsets of the neighbours, nearest first, after a 0 for the frame itself."""
    near = np.setdiff1d(np.arange(max(-own, -FILL_REACH_FRAMES), min(count - own, FILL_REACH_FRAMES + 1)), 0)
    odds = 1 / np.abs(near)  # about as the renderer chooses them
    steps = rng.choice(near, neighbours, replace=len(near) < neighbours, p=odds / odds.sum())
    return np.array([0, *steps[np.abs(steps).argsort()]])


def _edges(rng: Generator, count: int, side_px: int) -> Float32:
    """Draw (count, h, w) masks bounded by nearly vertical or horizontal edges; later ones tend to lie further out."""
    y, x = np.indices((side_px, side_px), np.float32) / side_px - 0.5
    angles = (rng.integers(4) * np.pi / 2 + rng.normal(0, 0.05, count))[:, None, None]
    first = 0.5 - rng.uniform(*WITHHELD_SHARE)
    others = np.sort(rng.uniform(first, 0.7, count - 1)) + rng.normal(0, 0.1, count - 1)
    return np.asarray(x * np.cos(angles) + y * np.sin(angles) < np.array([first, *others])[:, None, None], np.float32)


def _drift(rng: Generator, steps: NDArray[np.int64], side_px: int) -> Float:
    """Draw affine maps (n, 3, 3) that grow with time, like the parallax that the camera path does not remove."""
    rate = np.zeros((3, 3))
    rate[:2, :2] = rng.normal(0, DRIFT[0], (2, 2))
    rate[:2, 2] = rng.normal(0, DRIFT[1], 2) - rate[:2, :2].sum(axis=1) * side_px / 2
    return np.asarray(np.eye(3) + rng.random() * steps[:, None, None] * rate)


def _add_object(views: Float32, frame: UInt8, steps: NDArray[np.int64], rng: Generator) -> Float32:
    """Move a blob, with a texture from elsewhere in the frame, across the views (n, h, w, 3)."""
    side_px = views.shape[1]
    field = cv2.resize(rng.standard_normal((6, 6), np.float32), (2 * side_px,) * 2, interpolation=cv2.INTER_CUBIC)
    alpha = ((field - rng.uniform(0, 0.8)) * side_px / 4).clip(0, 1)
    texture = sample_patches(frame[None], random_window(frame[None], rng, 2 * side_px)[None], 2 * side_px)[0]
    sprite = np.dstack([texture * np.float32(rng.uniform(0.5, 1)), alpha])
    speed_px = np.exp(rng.uniform(*np.log(OBJECT_SPEED_PX)))
    velocity, acceleration = speed_px * rng.normal(0, 0.7, 2), speed_px * rng.normal(0, 0.03, 2)
    how, covered = cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP, []
    for view, step in zip(views, steps, strict=True):
        at = np.column_stack([np.eye(2), side_px / 2 + step * velocity + step**2 * acceleration])
        moved = cv2.warpAffine(sprite, at, (side_px, side_px), flags=how, borderMode=cv2.BORDER_REFLECT).clip(0, 1)
        covered.append(view + moved[..., 3:] * (moved[..., :3] - view))
    return np.asarray(covered, np.float32)


def _vary_exposure_and_blur(views: Float32, steps: NDArray[np.int64], rng: Generator) -> Float32:
    """Let the exposure of the views (n, h, w, 3) drift, and blur some neighbours along one axis."""
    rate = EXPOSURE_DRIFT * (rng.normal() + rng.normal(0, 0.2, 3))
    varied = np.asarray(views * np.exp(steps[:, None, None, None] * rate).astype(np.float32)).clip(0, 1)
    for view in varied[1:]:
        if rng.random() < AUGMENTED / 2:
            across, down = rng.permutation([rng.uniform(0.3, BLUR_SIGMA_PX), 0.3])
            view[:] = cv2.GaussianBlur(view, (0, 0), across, sigmaY=down)
    return varied
