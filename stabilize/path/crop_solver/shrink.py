"""Shrink the window where the solver, whose constraints are linearised, did not keep the warp within its room."""

from collections.abc import Callable
from itertools import product

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float
from stabilize.errors import SolveError
from stabilize.geometry.frame_rate import rate_factor
from stabilize.notes.messages import Message, Option
from stabilize.path.crop_solver.room import Room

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


def shrink_into_room(
    camera: CameraPath, shot: slice, pose: Float, limit: Float, room: Room, *, uniform: bool, flare: Float | None = None
) -> Float:
    """Return a shot's crop poses (n, 4) with which the window keeps a limit (n, 4) and its flare (n, 4, 3) exactly.

    Raises SolveError if that fails.
    """
    return shrink_until_inside(
        pose,
        lambda trial: (room.reached(camera, trial, shot, flare) > limit).any(axis=1),
        uniform,
        round(FADE_FRAMES * rate_factor(camera.timeline.interval_s)),
        room.scale_min[shot],
    )


def shrink_until_inside(
    pose: Float,
    is_outside: Callable[[Float], NDArray[np.bool_]],
    uniform: bool,
    fade_frames: int = FADE_FRAMES,
    scale_min: Float | float = 0.0,
) -> Float:
    """Shrink crop poses (n, 4) towards the centre until none `is_outside`. Raises SolveError if that fails.

    The change fades out over the neighbours; with `uniform`, all frames shrink alike. A window that has reached
    `scale_min` (n,) only moves, as long as that may suffice.
    """
    for least_scale, factor in product((scale_min, 0.0), SHRINK_FACTORS):
        outside = is_outside(pose)
        if not outside.any():
            return pose
        change = 1 - (1 - factor) * (np.ones(len(pose)) if uniform else _faded(outside, fade_frames))
        allowed = np.minimum(least_scale / np.hypot(pose[:, 0], pose[:, 1]), 1)
        zoom = np.maximum(change, allowed.max() if uniform else allowed)
        pose = pose * np.column_stack([zoom, zoom, change, change])
    raise SolveError(Message("the mesh correction is too large for the crop: ", LESS_WOBBLE))


def _faded(outside: NDArray[np.bool_], fade_frames: int) -> Float:
    """Return 1 (n,) in the frames that leave the image, falling to 0 within `fade_frames` on both sides."""
    around = np.convolve(outside, np.hanning(2 * fade_frames + 1))
    return np.asarray(around[fade_frames : fade_frames + len(outside)].clip(0, 1))
