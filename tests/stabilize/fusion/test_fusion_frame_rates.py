"""The same camera motion leads to the same decisions at any frame rate."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.core import Timeline
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.rotation_from_motion import estimate_focal
from stabilize.fusion.sync.agreement import weigh_by_agreement
from tests.stabilize.fusion.shifting_camera import log, motion

pytestmark = pytest.mark.parametrize("fps", [30, 60, 240])


def circling(fps):
    """Return the steps of one second of shake at 3 Hz, with an amplitude of 3 px."""
    phase = 2 * np.pi * 3 * np.arange(fps + 1) / fps
    return np.diff(0.01 * np.column_stack([np.sin(phase), np.cos(phase)]), axis=0)


def motion_of_one_second(shift):
    return replace(motion(shift), timeline=Timeline(np.arange(len(shift) + 1), Fraction(1, len(shift))))


def test_a_log_is_used_only_if_the_image_shows_its_shake(fps):
    shift = circling(fps)
    assert (weigh_by_agreement(motion_of_one_second(shift), log(shift))[0].weight == 1).all()
    assert weigh_by_agreement(motion_of_one_second(0.1 * shift), log(shift))[0] is None


def test_the_rolling_shutter_correction_fades_within_the_same_time(fps):
    time_s = np.arange(fps + 1) / fps
    rotation = replace(log(circling(fps)), known=time_s < 0.5, capture_s=time_s)
    assert -np.diff(rotation_fields(rotation, (2, 2)).shutter_weight).min() * fps == pytest.approx(12, rel=0.1)


def test_the_focal_length_is_measured(fps):
    shift, K = circling(fps), np.diag([1.2, 1.2, 1])
    H = K @ Rotation.from_rotvec(np.pad(shift, ((0, 0), (0, 1)))).as_matrix() @ np.linalg.inv(K)
    assert estimate_focal(replace(motion_of_one_second(shift), H_next_prev=H)).focal == pytest.approx(1.2, rel=0.01)
