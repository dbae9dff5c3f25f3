"""A hand before the lens: what is followed there is the hand, beside pairs that show nothing at all."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

import numpy as np

from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.gyroscope.fuse import camera_path
from stabilize.settings import FuseConfig

PAIRS, COVERED = 60, slice(28, 36)


def hand_held(support: float) -> Motion:
    """A camera that drifts by .002 units a frame. In the middle nothing is found in every other pair, and a hand's
    motion, ten times the way, with some support in the others.
    """
    H = np.tile(np.eye(3), (PAIRS, 1, 1))
    H[:, 0, 2] = 0.002
    status, coverage = np.full(PAIRS, PairStatus.OK, np.uint8), np.full(PAIRS, 0.8, np.float32)
    H[COVERED, 1, 2], coverage[COVERED] = 0.06, support
    lost = np.arange(COVERED.start, COVERED.stop, 2)
    H[lost], status[lost], coverage[lost] = np.eye(3), PairStatus.NO_CONSENSUS, 0
    return Motion(
        Timeline(np.arange(PAIRS + 1, dtype=np.int64), Fraction(1, 30)),
        FrameGeometry(640, 360),
        H,
        np.zeros((PAIRS, 10, 17, 2), np.float16),
        status,
        np.where(coverage > 0, MotionModel.SIMILARITY, MotionModel.NONE).astype(np.uint8),
        coverage,
        np.zeros(PAIRS, np.float32),
    )


def test_what_a_hand_does_is_no_motion_of_the_camera():
    path = camera_path(hand_held(support=0.2), FuseConfig())
    np.testing.assert_allclose(path.step[:, 2:], np.tile([0.002, 0], (PAIRS, 1)), atol=1e-6)


def test_a_blow_that_all_of_the_picture_shows_is_one():
    path = camera_path(hand_held(support=0.8), FuseConfig())
    assert path.step[COVERED.start + 1, 3] > 0.05


def test_without_lost_pairs_fast_ones_are_believed():
    motion = hand_held(support=0.2)
    model = np.full(PAIRS, MotionModel.SIMILARITY, np.uint8)
    whole = replace(motion, status=np.zeros(PAIRS, np.uint8), model=model)
    assert camera_path(whole, FuseConfig()).step[COVERED.start + 1, 3] > 0.05
