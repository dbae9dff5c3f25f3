"""One motion of what both eyes of a stereo camera show."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import PairMotion, PairStatus
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import PARAMETERS, MotionParameters


def of_both_eyes(left: FrameMotion, right: FrameMotion, parameters: MotionParameters = PARAMETERS) -> FrameMotion:
    """Their mean, by their support. Where one shows nothing, as behind a finger, or something else, the better."""
    if left.motion is None or right.motion is None:
        return left
    worse, better = sorted((right.motion, left.motion), key=_merit)
    apart = np.linalg.norm(better.H_next_prev[:2, 2] - worse.H_next_prev[:2, 2])
    if not worse.measured or worse.status != better.status or apart > parameters.camera.stereo_difference_max_units:
        return left if better is left.motion else right
    share = worse.coverage / ((worse.coverage + better.coverage) or 1)
    H = better.H_next_prev + share * (worse.H_next_prev - better.H_next_prev)
    mesh = (better.mesh + share * (worse.mesh - better.mesh)).astype(np.float16)
    return replace(left, motion=replace(better, H_next_prev=H, mesh=mesh, model=max(better.model, worse.model)))


def with_left_subject(left: FrameMotion, right: FrameMotion, parameters: MotionParameters = PARAMETERS) -> FrameMotion:
    """Like `of_both_eyes`, for `--subject`: it is chosen in the left eye, and the right shows something else there."""
    return replace(of_both_eyes(left, right, parameters), followed=left.followed)


def _merit(motion: PairMotion) -> tuple[bool, bool, bool, float]:
    """A cut is one where neither eye finds a motion."""
    return motion.status == PairStatus.OK, motion.measured, motion.status == PairStatus.CUT, motion.coverage
