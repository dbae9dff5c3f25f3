"""Join the warps of two shots in a dissolve or a wipe, where both are visible."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

import numpy as np

from stabilize.core import Float, Float32
from stabilize.fields.smoothing import in_frames
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool

HOLD_S_MAX, FADE_S = 1.0, 0.75


def join_transitions(path: SimilarityPath, transition: Float32 | None, error: Float | None = None) -> SimilarityPath:
    """Return the path with the warp of the more cropped shot faded into that of the other; see `Motion.transition`.

    The fade starts where the transition ends, as far as the infinite `error` (n-1,) of its steps shows that, so a still
    shot stays still while it is visible. A mean of two warps that stay inside the frame does so too.
    """
    if transition is None or not transition.any():
        return path
    pose, wobble = path.crop_pose.copy(), spool.resized(path.camera.wobble, len(path.crop_pose))
    hold_max, length = (max(round(in_frames(time_s, path.timeline.interval_s)), 1) for time_s in (HOLD_S_MAX, FADE_S))
    for first, second in pairwise(path.shots):
        if not transition[first.stop - 1]:
            continue
        if path.crop[second.start] > path.crop[first.stop - 1]:
            anchor, frames = first.stop - 1, np.arange(second.start, second.stop)
        else:
            anchor, frames = second.start, np.arange(first.start, first.stop)[::-1]
        pairs = np.minimum(frames[1:], frames[:-1])[:hold_max]
        hold = 0 if error is None else int(np.cumprod(np.isinf(error[pairs])).sum())
        frames = frames[: hold + length]
        fading = (np.arange(1, len(frames) + 1) - hold).clip(0) / (len(frames) - hold + 1)
        weight = np.cos(np.pi / 2 * fading) ** 2
        pose[frames] += weight[:, None] * (pose[anchor] - pose[frames])
        wobble[frames] += (weight[:, None, None, None] * (wobble[anchor] - wobble[frames])).astype(np.float16)
    spool.release(wobble)
    return replace(path, camera=replace(path.camera, wobble=wobble), crop_pose=pose)
