"""The rule by which fusion and the online solver freeze a duplicate frame instead of shifting it along the path."""

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.parameters import SubjectJumpParameters
from stabilize.settings import PathConfig


def subject_would_jump(
    in_frame: Float | float, against_background: Float | float, config: PathConfig, parameters: SubjectJumpParameters
) -> NDArray[np.bool_]:
    """Return where shifting a duplicate would make a followed subject jump, from its mean speeds in units per pair."""
    # A crop that follows the subject keeps it in place, however it moves in the input.
    jump_if_frozen = 0.0 if config.center or config.aspect is not None else in_frame
    is_followed = jump_if_frozen < parameters.followed_speed_ratio * against_background
    return np.asarray(is_followed & (against_background > parameters.subject_jump_min))
