"""Join the warps of two shots in a dissolve or a wipe, where both are visible."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

import numpy as np

from stabilize.core import Float, Float32
from stabilize.geometry.smoothing import frame_count, in_frames
from stabilize.path.crop_solver.parameters import TransitionParameters
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool


def join_transitions(
    path: SimilarityPath,
    transition: Float32 | None,
    error: Float | None = None,
    *,
    same_zoom: bool = False,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path with the warp of the more cropped shot faded into that of the other; see `Motion.transition`.

    The fade starts where the transition ends, as far as the infinite `error` (n-1,) of its steps shows that, so a still
    shot stays still while it is visible. A mean of two warps that stay inside the frame does so too. With `same_zoom`,
    joined shots first get the same crop, so that the fade does not zoom.
    """
    if transition is None or not transition.any():
        return path
    crop = path.crop
    path = _with_same_zoom(path, transition) if same_zoom and path.border == "crop" else path
    pose, wobble = path.crop_pose.copy(), spool.resized(path.camera.wobble, len(path.crop_pose))
    times_s = parameters.transitions.hold_max_s, parameters.transitions.fade_s
    hold_max, length = (frame_count(time_s, path.timeline.interval_s) for time_s in times_s)
    for first, second in pairwise(path.shots):
        if not transition[first.stop - 1]:
            continue
        if crop[second.start] > crop[first.stop - 1]:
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


def _with_same_zoom(path: SimilarityPath, transition: Float32) -> SimilarityPath:
    """Shrink the crops of shots that transitions join, each by a constant factor, until they match in size."""
    pose, scale, least = path.crop_pose.copy(), 1 - path.crop, np.empty(len(path.crop_pose))
    starts = [0, *(shot.stop for shot in path.shots[:-1] if not transition[shot.stop - 1]), len(pose)]
    for start, stop in pairwise(starts):
        least[start:stop] = scale[start:stop].min()
    for shot in path.shots:
        pose[shot, :2] *= least[shot.start] / scale[shot].min()
    return replace(path, crop_pose=pose)


def without_fades(
    shot: slice, transition: Float32 | None, interval_s: float, *, parameters: TransitionParameters
) -> slice:
    """Return the pairs of a shot that `join_transitions` cannot have changed."""
    reach = round(in_frames(parameters.hold_max_s + parameters.fade_s, interval_s))
    before, after = (
        transition is not None and 0 <= pair < len(transition) and bool(transition[pair])
        for pair in (shot.start - 1, shot.stop - 1)
    )
    start = min(shot.start + reach * before, shot.stop - 1)
    return slice(start, max(shot.stop - 1 - reach * after, start))
