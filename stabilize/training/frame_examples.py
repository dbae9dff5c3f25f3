"""Training examples for interpolation and restoration: a frame is hidden or degraded, and is the target.

An example consists of square *patches* of `side_px` pixels, one from each of several frames. They are aligned by the
camera's motion, as the renderer supplies them. An affine map `A_frame_patch` (n, 3, 3) takes the pixels of each patch
to those of its frame. The target frame comes first in all arrays, until the patches are sorted by time.
"""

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

# Interpolation
SPEED_FRACTIONS = 0.002, 0.06  # log-uniform range of the added motion per frame, relative to the patch size
CUT_OUTS_MAX = 2  # polygons that are pasted over an example as moving objects
CUT_OUT_CORNERS = 7
CUT_OUT_FRACTIONS = 0.05, 0.5  # range of their radii, relative to the patch size
SUBPIXEL_BITS = 4  # with which their corners are drawn
# Restoration
OFFSETS = np.array([0, -2, -1, 1, 2])  # of the five input frames from the target frame
BY_TIME = OFFSETS.argsort()  # the indices that sort those frames, which puts the target in the middle
TARGET_DOWNSCALING = 1.0, 1.6  # range of a factor that makes the ground truth sharper than the clip
SHAKE_PX = 4  # largest shift of the simulated camera
MISALIGNMENT_PX = 0.4  # mean motion per frame that the stabiliser leaves, as parallax does
STEREO_FACTOR = 2  # by which a stereo pair is downscaled
# Both
DEFORMATION = 0.5  # change of a motion across the patch, relative to its size
GAINS = 0.7, 1.4  # range of the random exposure
SATURATIONS = 0.3, 1.0  # range of the random saturation


def between_example(scene: Scene, rng: Generator, side_px: int, *, reach: int = 2) -> Example:
    """Draw an example for interpolation: `reach` input frames on each side of a target frame, with added motion.

    The shake of the target frame is unpredictable, so it is replaced by steady motion. Cut-outs that move on their own
    add the occlusions and large motion that a few clips do not have.
    """
    # The inputs are every second frame, at the times -3, -1, 1 and 3 for a reach of 2. The target is at 0.
    times = np.array([0, *range(1 - 2 * reach, 2 * reach, 2)])
    target = int(rng.integers(1, len(scene.sharp) - 1))
    direction = int(rng.choice((-1, 0, 0, 1)))  # the clip plays backwards, is frozen, or plays forwards
    frames = scene.sharp[[_frame_index(target, direction, time, len(scene.sharp)) for time in times.tolist()]]

    A_frame_target = estimate_motions(frames) if direction else np.eye(3)
    background_motion = _steady_motion(rng, side_px, _random_speed_px(rng, side_px), times)
    A_frame_patch = A_frame_target @ random_window(frames, rng, side_px) @ background_motion
    patches = sample_patches(frames, A_frame_patch, side_px)
    for _ in range(rng.integers(CUT_OUTS_MAX + 1)):
        own_motion = _steady_motion(rng, side_px, _random_speed_px(rng, side_px), times)
        _paste_cut_out(patches, frames[0], own_motion @ background_motion, rng)
    patches = _recolour(patches, rng)
    return Example(given=patches[1:], true=patches[:1])


def _frame_index(target: int, direction: int, time: int, frame_count: int) -> int:
    """Return the frame that is shown at a time. Beyond the scene, as in a triplet, the target's neighbour stands in."""
    index = target + direction * time
    return index if 0 <= index < frame_count else target + direction * int(np.sign(time))


def _random_speed_px(rng: Generator, side_px: int) -> float:
    """Draw the speed of an added motion, in pixels per frame."""
    return float(side_px * np.exp(rng.uniform(*np.log(SPEED_FRACTIONS))))


def _paste_cut_out(patches: Float32, frame: UInt8, A_target_patch: Float, rng: Generator) -> None:
    """Paste a random polygon of a frame over the patches (n, h, w, 3), in place. It moves by the maps (n, 3, 3)."""
    side_px = patches.shape[1]
    outline = _random_polygon(rng, side_px)
    A_frame_target = random_window(frame[None], rng, side_px)
    copies = np.broadcast_to(frame, (len(patches), *frame.shape))
    textures = sample_patches(copies, A_frame_target @ A_target_patch, side_px)
    for patch, texture, A_patch_target in zip(patches, textures, np.linalg.inv(A_target_patch), strict=True):
        corners = np.rint(2**SUBPIXEL_BITS * cv2.transform(outline[None], A_patch_target[:2])).astype(np.int32)
        mask = cv2.fillPoly(np.zeros(patch.shape[:2], np.uint8), [corners], (255,), cv2.LINE_AA, shift=SUBPIXEL_BITS)
        alpha = cv2.GaussianBlur(mask / np.float32(255), (3, 3), 0.6)  # an edge as soft as a lens makes it
        patch[:] = cv2.blendLinear(texture, patch, alpha, 1 - alpha)


def _random_polygon(rng: Generator, side_px: int) -> Float:
    """Draw the corners (k, 2) of an irregular ellipse anywhere in a patch, one in each sector around its centre."""
    angles = (np.arange(CUT_OUT_CORNERS) + rng.random(CUT_OUT_CORNERS)) * 2 * np.pi / CUT_OUT_CORNERS
    irregularity = rng.uniform(0.5, 1, (CUT_OUT_CORNERS, 1))
    radii_px = side_px * irregularity * rng.uniform(*CUT_OUT_FRACTIONS, 2)
    centre = rng.uniform(0, side_px, 2)
    return centre + radii_px * np.stack([np.cos(angles), np.sin(angles)], axis=1)


def restore_example(scene: Scene, rng: Generator, side_px: int) -> Example:
    """Draw an example for restoration: five degraded frames, and the sharp version of the middle one.

    The degraded frames are the dataset's blurred ones if it has any, and otherwise come from `degradations.degrade`.
    """
    frame_count = len(scene.sharp)
    indices = (rng.integers(frame_count) + OFFSETS).clip(0, frame_count - 1).tolist()
    if scene.blurred is None:
        return _degraded_example(scene.sharp[indices], rng, side_px)
    blurred, sharp_target = scene.blurred[indices], scene.sharp[indices[:1]]
    if sharp_target.shape[1:] != blurred.shape[1:]:
        raise InputError(f"{scene.blurred.folder}: its images differ in size from the sharp ones")
    A_frame_patch = estimate_motions(blurred) @ random_window(blurred, rng, side_px)
    return Example(
        given=sample_patches(blurred, A_frame_patch, side_px)[BY_TIME],
        true=sample_patches(sharp_target, A_frame_patch[:1], side_px),
    )


def _degraded_example(frames: UInt8, rng: Generator, side_px: int) -> Example:
    """Record parts of the frames with a simulated shaky camera, degrade those recordings, and stabilise them again.

    The shake gives each frame its own pixel grid and compression blocks, as in a real clip.
    """
    # A recording is larger than a patch, which lies in it at a random position.
    recording_px = side_px + 2 * SHAKE_PX
    downscaling = rng.uniform(*TARGET_DOWNSCALING)
    window = random_window(frames, rng, round(downscaling * recording_px)) @ np.diag([downscaling, downscaling, 1])
    A_recording_patch = np.stack([translation(shift) for shift in rng.uniform(0, 2 * SHAKE_PX, (len(frames), 2))])
    misalignment = _steady_motion(rng, recording_px, rng.exponential(MISALIGNMENT_PX), OFFSETS.astype(float))
    shake = np.linalg.inv(A_recording_patch) @ translation(SHAKE_PX)
    A_frame_recording = estimate_motions(frames) @ window @ misalignment @ shake

    sharp = _recolour(sample_patches(frames, A_frame_recording, recording_px), rng)
    degraded = degrade(sharp[BY_TIME], rng)

    # The degradation may change the resolution. Pixel centres are integers, so the scale applies about (-0.5, -0.5).
    scale = degraded.shape[1] / recording_px
    A_degraded_recording = translation(-0.5) @ np.diag([scale, scale, 1]) @ translation(0.5)
    return Example(
        given=sample_patches(degraded, A_degraded_recording @ A_recording_patch[BY_TIME], side_px),
        true=sample_patches(to_uint8(sharp[:1]), A_recording_patch[:1], side_px),
    )


def _steady_motion(rng: Generator, side_px: int, speed_px: float, times: Float) -> Float:
    """Draw affine maps (n, 3, 3) of a patch that moves and deforms at a constant rate; the identity at time 0."""
    # The velocity at a point p from the patch's centre is rate @ (p, 1): a deformation and a shift.
    column_scale = DEFORMATION / side_px, DEFORMATION / side_px, 1
    rate = np.zeros((3, 3))
    rate[:2] = speed_px * rng.standard_normal((2, 3)) * column_scale
    from_centre = translation(-side_px / 2)
    return np.asarray(np.eye(3) + times[:, None, None] * rate @ from_centre)


def _recolour(patches: Float32, rng: Generator) -> Float32:
    """Change the hue, saturation and exposure, so that the network does not learn the palette of a few clips."""
    saturation = rng.uniform(*SATURATIONS)
    channel_swap, to_gray = rng.permutation(np.eye(3)), (1 - saturation) / 3
    colour_matrix = (saturation * channel_swap + to_gray) * rng.uniform(*GAINS)
    as_one_image = patches.reshape(-1, *patches.shape[2:])
    return np.asarray(cv2.transform(as_one_image, colour_matrix).reshape(patches.shape).clip(0, 1), np.float32)


def stereo_example(scene: Scene, rng: Generator, side_px: int) -> Example:
    """Draw a stereo pair and its downscaled version. It is not rotated, so disparity stays horizontal."""
    views = scene.sharp[[0, 1]]
    A_frame_patch = random_corner(views, rng, side_px)
    sharp = sample_patches(views, np.stack([A_frame_patch, A_frame_patch]), side_px)
    small_size = side_px // STEREO_FACTOR, side_px // STEREO_FACTOR
    small = [cv2.resize(view, small_size, interpolation=cv2.INTER_AREA) for view in sharp]
    return Example(given=np.asarray(small, np.float32), true=sharp)
