"""What the examples of all frame networks share: their type, and patches aligned by the camera motion."""

from collections.abc import Callable
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.random import Generator

from stabilize.core import Float, Float32, UInt8
from stabilize.training.datasets import Scene

TRACKED_PX = 320  # long side at which the camera motion is estimated
TRACKED_POINTS = 8, 6  # columns and rows
PLACES_TRIED = 2  # candidate patches per example: sky and walls carry little information


@dataclass(frozen=True, slots=True)
class Example:
    """The input and the ground truth of one example, with values from 0 to 1."""

    given: Float32
    """(n, h, w, c) input frames."""
    true: Float32
    """(k, h, w, 3) ground truth: one image or a stereo pair."""
    counts: Float32 | None = None
    """(h, w) loss mask; None means everywhere."""


type Draw = Callable[[Scene, Generator, int], Example]
"""draw(scene, rng, side in px)."""


def translation(shift_px: Float | float) -> Float:
    """Return the affine map (3, 3) of a shift (x, y), or of the same shift along both axes."""
    matrix = np.eye(3)
    matrix[:2, 2] = shift_px
    return matrix


def random_corner(frames: UInt8, rng: Generator, side_px: int) -> Float:
    """Draw a translation (3, 3) from patch to frame pixels, preferring a position with contrast."""
    tried = rng.integers([max(side - side_px, 0) + 1 for side in frames.shape[1:3]], size=(PLACES_TRIED, 2))
    corner = max(tried, key=lambda at: frames[0, at[0] : at[0] + side_px : 4, at[1] : at[1] + side_px : 4, 1].std())
    return translation(corner[::-1].astype(float))


def random_window(frames: UInt8, rng: Generator, side_px: int) -> Float:
    """Draw a patch position like `random_corner`, with a random flip and rotation by a multiple of 90 degrees."""
    turn = np.eye(3)
    turn[:2, :2] = rng.permutation(np.diag(rng.choice((-1, 1), 2)))
    turn[:2, 2] = (side_px - 1) / 2 * (1 - turn[:2, :2].sum(axis=1))
    return random_corner(frames, rng, side_px) @ turn


def estimate_motions(frames: UInt8) -> Float:
    """Estimate affine maps (n, 3, 3) from the first frame to each frame; the identity where tracking fails."""
    step = -(-max(frames.shape[1:3]) // TRACKED_PX)
    first, *others = (cv2.blur(cv2.extractChannel(frame, 1), (3, 3))[::step, ::step].copy() for frame in frames)
    sides = zip(first.shape[::-1], TRACKED_POINTS, strict=True)
    grid = np.meshgrid(*((np.arange(count) + 0.5) * side / count for side, count in sides))
    points = np.dstack(grid).reshape(-1, 2).astype(np.float32)
    motions = np.tile(np.eye(3), (len(frames), 1, 1))
    for motion, other in zip(motions[1:], others, strict=True):
        found, status, _ = cv2.calcOpticalFlowPyrLK(first, other, points, points.copy(), winSize=(16, 16))
        if (good := status[:, 0] > 0).sum() > len(points) // 4:
            affine, agreeing = cv2.estimateAffine2D(step * points[good], step * found[good], maxIters=100)
            if agreeing.sum() > len(points) // 6:
                motion[:2] = affine
    return motions


def sample_patches(frames: UInt8, places: Float, side_px: int) -> Float32:
    """Sample (n, h, w, 3) patches from the frames at `places` (n, 3, 3)."""
    how, size = cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP, (side_px, side_px)
    pairs = zip(frames, places, strict=True)
    views = [cv2.warpAffine(frame, at[:2], size, flags=how, borderMode=cv2.BORDER_REFLECT) for frame, at in pairs]
    return np.asarray(views, np.float32) / np.float32(255)


def inside_masks(frames: UInt8, places: Float, side_px: int) -> Float32:
    """Return (n, h, w) masks of the patch pixels that lie inside their frames."""
    whole, how = np.ones(frames.shape[1:3], np.uint8), cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP
    return np.asarray([cv2.warpAffine(whole, at[:2], (side_px, side_px), flags=how) for at in places], np.float32)
