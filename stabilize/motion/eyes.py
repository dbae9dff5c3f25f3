"""Combine the motion of the left and right views (eyes) of a stereoscopic video into one camera motion."""

from dataclasses import replace

import numpy as np

from stabilize.core import PairMotion, PairStatus
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import PARAMETERS, MotionParameters


def combine_views(left: FrameMotion, right: FrameMotion, parameters: MotionParameters = PARAMETERS) -> FrameMotion:
    """Combine the two views' estimates of a frame's motion.

    Estimates that agree are averaged. If they do not, for example because a finger covers one lens or one view
    follows a moving object, only the more reliable one is used.

    Args:
        left: The motion of the left view, which is preferred if both are equally reliable.
        right: The motion of the right view in the same frame.
        parameters: Gives the largest difference at which the views agree.

    Returns:
        `left` with the averaged motion, or the more reliable view unchanged. If either has no motion, as in the
        first frame, it is `left`.
    """
    if left.motion is None or right.motion is None:
        return left

    is_right_better = _reliability(right.motion) > _reliability(left.motion)
    better = right.motion if is_right_better else left.motion
    worse = left.motion if is_right_better else right.motion

    if _motions_agree(better, worse, parameters.camera.stereo_difference_max_units):
        return replace(left, motion=_average_motions(better, worse))
    return right if is_right_better else left


def combine_views_with_subject(
    left: FrameMotion, right: FrameMotion, parameters: MotionParameters = PARAMETERS
) -> FrameMotion:
    """Combine two views like `combine_views`, but always take the tracked subject from the left one.

    The user selects the subject in the left view. Because of disparity, the same position in the right view may show
    something else.
    """
    combined = combine_views(left, right, parameters)
    return replace(combined, followed=left.followed)


def _reliability(motion: PairMotion) -> tuple[int, float]:
    """Return a key that orders estimates by their status, and then by their coverage. Higher is better.

    A cut ranks below every measurement, so it is reported only if neither view could be tracked.
    """
    status_ranks = {PairStatus.OK: 3, PairStatus.FAINT: 2, PairStatus.CUT: 1}
    return status_ranks.get(motion.status, 0), motion.coverage


def _motions_agree(first: PairMotion, second: PairMotion, difference_max_units: float) -> bool:
    """Return whether both motions were measured, with the same status and nearly the same translation."""
    if not first.measured or first.status != second.status:
        return False
    translation_difference = first.H_next_prev[:2, 2] - second.H_next_prev[:2, 2]
    return bool(np.linalg.norm(translation_difference) <= difference_max_units)


def _average_motions(better: PairMotion, worse: PairMotion) -> PairMotion:
    """Average two motions, weighted by their coverage. The result has the quality measures of `better`."""
    total_coverage = better.coverage + worse.coverage
    worse_weight = worse.coverage / total_coverage if total_coverage else 0.0
    # The homographies are nearly equal, so their entries can be interpolated.
    H_next_prev = better.H_next_prev + worse_weight * (worse.H_next_prev - better.H_next_prev)
    mesh = better.mesh + worse_weight * (worse.mesh - better.mesh)
    more_general_model = max(better.model, worse.model)
    return replace(better, H_next_prev=H_next_prev, mesh=mesh.astype(np.float16), model=more_general_model)
