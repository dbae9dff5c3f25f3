"""Join the warps of two shots in a dissolve or a wipe, where both are visible."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

import numpy as np

from stabilize.core import Float32
from stabilize.fields.smoothing import in_frames
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool

FADE_S = 0.5


def join_transitions(path: SimilarityPath, transition: Float32 | None) -> SimilarityPath:
    """Return the path with the warp of the more cropped shot faded into that of the other; see `Motion.transition`.

    A mean of two warps that stay inside the frame does so too.
    """
    if transition is None or not transition.any():
        return path
    pose, wobble = path.crop_pose.copy(), spool.resized(path.camera.wobble, len(path.crop_pose))
    length = max(round(in_frames(FADE_S, path.timeline.interval_s)), 1)
    for first, second in pairwise(path.shots):
        if not transition[first.stop - 1]:
            continue
        if path.crop[second.start] > path.crop[first.stop - 1]:
            anchor, frames = first.stop - 1, np.arange(second.start, min(second.start + length, second.stop))
        else:
            anchor, frames = second.start, np.arange(max(first.stop - length, first.start), first.stop)[::-1]
        weight = np.cos(np.pi / 2 * np.arange(1, len(frames) + 1) / (len(frames) + 1)) ** 2
        pose[frames] += weight[:, None] * (pose[anchor] - pose[frames])
        wobble[frames] += (weight[:, None, None, None] * (wobble[anchor] - wobble[frames])).astype(np.float16)
    spool.release(wobble)
    return replace(path, camera=replace(path.camera, wobble=wobble), crop_pose=pose)
