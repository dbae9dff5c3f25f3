"""The released function that estimated the motion of one part of a video. Only the alias table refers to it."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import closing
from fractions import Fraction
from itertools import takewhile

from stabilize.core import FrameGeometry
from stabilize.motion.estimate import estimate_frames
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.stream import Keep
from stabilize.motion.tracking.view import Shown
from stabilize.settings import MotionConfig


def estimate_part(
    pictures: Iterable[Shown],
    geometry: FrameGeometry,
    time_base: Fraction,
    config: MotionConfig,
    keep: Keep | None = None,
    *,
    first_pts: int,
    number: int,
    is_last: bool,
    look_ahead_max: int | None = None,
    parameters: MotionParameters = PARAMETERS,
) -> list[FrameMotion]:
    """Return the motion of one part (`motion.parts`), the same as in `estimate_motion`.

    `pictures` start at its warm-up; `first_pts` is the timestamp of the video's first frame.
    """
    frames = estimate_frames(
        pictures,
        geometry,
        time_base,
        config,
        keep=keep,
        look_ahead_max=look_ahead_max,
        first_pts=first_pts,
        parameters=parameters,
    )
    with closing(frames):
        return [frame for _, frame in takewhile(lambda one: is_last or one[0] == number, frames)]
