"""Some frames of a clip as a clip of their own: they are solved in the same time, however long the whole is."""

from dataclasses import fields, replace
from typing import Any

import numpy as np

from stabilize.core import Motion, Timeline
from stabilize.core.matches import no_matches
from stabilize.geometry.rotation import CameraRotation
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.route import fuse_and_smooth
from stabilize.pipeline.solve_plan import plan_solve
from stabilize.settings.config import Config
from stabilize.settings.keyframes import counted_from

SHOWN_S = 3.0
AROUND_S = 6.0  # on either side of what is shown, since a path is free at its ends; 4 s leave visible errors
DIGITS = 6  # of shifted keyframes, which users read on the command line


def frames_around(timeline: Timeline, frame: int) -> slice:
    """Those to solve for a look at the seconds from one frame on."""
    at_s = timeline.time_at(frame)
    return slice(timeline.locate(at_s - AROUND_S)[0], timeline.locate(at_s + SHOWN_S + AROUND_S)[0] + 1)


def solve_excerpt(
    motion: Motion, rotation: CameraRotation | None, config: Config, frames: slice, in_point_s: float = 0.0
) -> SolvedPath:
    """Return the path of these frames alone. The time of a lock counts from `in_point_s`.

    Raises like `pipeline.solve`.
    """
    part, rotation = slice_motion(motion, rotation, frames)
    # The tripod preset is previewed without an analysis of its own, because a few seconds hardly drift.
    part = replace(part, has_key_frames=None)
    start_s = motion.timeline.time_at(frames.start)
    config = shift_keyframes(config, start_s)
    if config.path.lock_at_s is not None:
        lock_at_s = float(np.clip(config.path.lock_at_s + in_point_s - start_s, 0, part.timeline.time_s[-1]))
        config = replace(config, path=replace(config.path, lock_at_s=lock_at_s))
    _, path = fuse_and_smooth(plan_solve(part, rotation, config))
    return path


def slice_motion(
    motion: Motion, rotation: CameraRotation | None, frames: slice
) -> tuple[Motion, CameraRotation | None]:
    """Return the motion and the gyro rotation of a range of frames."""
    timeline, count = motion.timeline, len(motion.timeline)
    if frames == slice(0, count):
        return motion, rotation
    subject = motion.subject and replace(motion.subject, **_arrays(motion.subject, frames, count))
    times = replace(timeline, pts=timeline.pts[frames])
    part = replace(motion, timeline=times, matches=no_matches(), subject=subject, **_arrays(motion, frames, count))
    return part, rotation and rotation.part(frames)


def shift_keyframes(config: Config, start_s: float) -> Config:
    """Return the settings with their keyframe times counted from `start_s`."""
    path, render = counted_from(config.path, start_s, DIGITS), counted_from(config.render, start_s, DIGITS)
    return replace(config, path=path, render=render)


def _arrays(whole: Any, frames: slice, count: int) -> dict[str, Any]:
    """The parts of a dataclass's arrays, which have a row for each of `count` frames, or for each pair."""
    pairs = slice(frames.start, frames.stop - 1)
    values = ((field.name, getattr(whole, field.name)) for field in fields(whole))
    return {name: one[frames if len(one) == count else pairs] for name, one in values if isinstance(one, np.ndarray)}
