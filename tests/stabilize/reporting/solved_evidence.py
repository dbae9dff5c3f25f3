"""The evidence that the solver reports for a motion, also with unmeasured frame pairs."""

import numpy as np

from stabilize.config import Config, with_settings
from stabilize.core import MotionModel, PairStatus
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import GyroResult
from tests.stabilize.path.jittering_camera import FRAMES, SHIFT, motion_of

PAIRS = np.arange(FRAMES - 1)


def fractions(value):
    return np.full(FRAMES - 1, value, np.float32)


def losing(lost, status=PairStatus.NO_CONSENSUS, shift=SHIFT):
    """The motion without an estimate for the pairs `lost`."""
    return motion_of(
        np.where(lost[:, None], 0, shift),
        status=np.where(lost, status, PairStatus.OK).astype(np.uint8),
        model=np.where(lost, MotionModel.NONE, MotionModel.TRANSLATION).astype(np.uint8),
    )


def evidence_of(motion, *settings, rotation=None):
    return solve_motion(motion, with_settings(Config(), list(settings)), GyroResult(rotation)).evidence
