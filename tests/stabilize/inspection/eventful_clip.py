"""A motion with a cut, a duplicate frame and a dark frame, and its solved path."""

from dataclasses import replace

import numpy as np

from stabilize.config import Config, with_settings
from stabilize.core import MotionModel, PairStatus
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import GyroResult
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of

CUT, DUPLICATE, DARK = 60, 20, 30  # frames


def eventful_motion():
    shift = SHIFT.copy()
    shift[[CUT - 1, DUPLICATE - 1, DARK - 1]] = 0
    motion = motion_of(shift, error=np.full(FRAMES - 1, 0.1 * PX, np.float32))
    motion.status[[CUT - 1, DARK - 1]] = PairStatus.CUT, PairStatus.DARK
    motion.model[[CUT - 1, DARK - 1]] = MotionModel.NONE
    return replace(motion, duplicate=(np.arange(1, FRAMES) == DUPLICATE).astype(np.float32))


def solved(motion, *settings, rotation=None):
    return solve_motion(motion, with_settings(Config(), settings), GyroResult(rotation))
