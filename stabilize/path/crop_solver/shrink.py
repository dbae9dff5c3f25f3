"""Shrink the crop where the solver's constraint did not keep the warp inside the frame."""

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import margins
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.warp import Margin
from stabilize.notes.messages import Message, Option

# These are applied in turn, and few frames need a second. They grow slowly, because the last one mostly crops too much.
SHRINK_FACTORS = 1 - np.geomspace(5e-4, 0.15, 16)
FADE_FRAMES = 30  # on each side of a frame that shrinks, at 30 fps
LESS_WOBBLE = Message(
    "raise ",
    Option("--max-crop"),
    ", or turn it off with ",
    Option("--set", "fuse.wobble_limit=0"),
    " (with a gyro log, also ",
    Option("--set", "gyro.use=off"),
    ")",
)


def shrink_into_frame(
    camera: CameraPath, frames: slice, pose: Float, uniform: bool = False, window: Margin = (0, 0)
) -> Float:
    """Shrink the crop poses (n, 4) of some frames towards the centre until the warp stays inside.

    The change fades out over the neighbours; with `uniform`, all frames shrink alike. Raises SolveError if that fails.
    """
    fade_frames = round(FADE_FRAMES * rate_factor(camera.timeline.interval_s))
    return shrink_until_inside(pose, lambda trial: margins(camera, trial, frames, window)[1] > 0, uniform, fade_frames)


def centre_into_frame(camera: CameraPath, frames: slice, pose: Float, window: Margin) -> Float:
    """Move crop poses (n, 4) towards the centre until the warp stays inside, or as far as `SHRINK_FACTORS` go.

    Their scale stays, and with it the crop limit.
    """
    fade_frames, pose = round(FADE_FRAMES * rate_factor(camera.timeline.interval_s)), pose.copy()
    for factor in SHRINK_FACTORS:
        if not (outside := margins(camera, pose, frames, window)[1] > 0).any():
            break
        pose[:, 2:] *= 1 - _faded(outside, fade_frames)[:, None] * (1 - factor)
    return pose


def shrink_until_inside(
    pose: Float, leaves_frame: Callable[[Float], NDArray[np.bool_]], uniform: bool, fade_frames: int = FADE_FRAMES
) -> Float:
    """Like `shrink_into_frame`, with any test of which poses (n, 4) reach beyond the frame."""
    for factor in SHRINK_FACTORS:
        outside = leaves_frame(pose)
        if not outside.any():
            return pose
        amount = np.ones(len(pose)) if uniform else _faded(outside, fade_frames)
        pose = pose * (1 - amount[:, None] * (1 - factor))
    if leaves_frame(pose).any():
        raise SolveError(Message("the mesh correction is too large for the crop: ", LESS_WOBBLE))
    return pose


def _faded(outside: NDArray[np.bool_], fade_frames: int) -> Float:
    """Return 1 (n,) in the frames that leave the image, falling to 0 within `fade_frames` on both sides."""
    around = np.convolve(outside, np.hanning(2 * fade_frames + 1))
    return np.asarray(around[fade_frames : fade_frames + len(outside)].clip(0, 1))
