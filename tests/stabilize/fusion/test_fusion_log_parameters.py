"""`LogParameters` reach the code that uses them, and the logger explains what happened to each gyro log."""

import logging
from dataclasses import replace

import numpy as np
import pytest

from stabilize.fusion.gyro.horizon import horizon_notes
from stabilize.fusion.gyro.parameters import (
    AgreementParameters,
    HorizonParameters,
    LogParameters,
    MatchingParameters,
    SelfCalibrationParameters,
)
from stabilize.fusion.parameters import FusionParameters
from stabilize.fusion.rotation_from_motion import estimate_visual_rotation
from stabilize.fusion.sync.find import candidate_logs
from stabilize.fusion.sync.match import compare_logs
from stabilize.fusion.sync.synchronised import rotation_from_comparison
from stabilize.geometry.rotation import StatedLens
from stabilize.gyro.log import OisLog
from stabilize.gyro.readers import Candidate
from stabilize.pipeline.stages.sync import synchronise_logs
from stabilize.settings import FuseConfig, GyroConfig, PathConfig
from tests.stabilize.fusion.logged_clip import CLIP, GYRO, logged, true_motion

pytestmark = pytest.mark.slow
SPEC = replace(CLIP, duration_s=2, gyro=replace(GYRO, accel=True))


@pytest.fixture(scope="module")
def motion():
    return true_motion(SPEC)


@pytest.fixture(scope="module")
def comparison(motion, tmp_path_factory):
    return compare_logs(motion, [Candidate(logged(SPEC, tmp_path_factory.mktemp("log")))], GyroConfig())


def test_no_log_is_accepted_if_no_match_has_the_required_weight(motion, comparison):
    parameters = LogParameters(matching=MatchingParameters(match_weight_min=2))
    logs = iter([Candidate(comparison.match.log)])
    assert comparison.match.sync.accepted
    assert synchronise_logs(motion, logs, GyroConfig(), parameters=FusionParameters(log=parameters)).rotation is None


def test_a_wide_tolerance_keeps_a_log_with_a_wrong_offset(motion, comparison):
    parameters = LogParameters(agreement=AgreementParameters(tolerance_units=1, prior_log_odds=4))
    by_default, _ = rotation_from_comparison(motion, comparison, 100)
    assert by_default is None or not by_default.in_use.all()
    assert (rotation_from_comparison(motion, comparison, 100, parameters=parameters)[0].agreement == 1).all()


def test_the_horizon_is_out_of_view_below_the_required_length(motion, comparison):
    parameters = LogParameters(horizon=HorizonParameters(up_length_min=2))
    rotation, _ = rotation_from_comparison(motion, comparison, 0)
    assert rotation.horizon_error is not None
    assert rotation_from_comparison(motion, comparison, 0, parameters=parameters)[0].horizon_error is None
    level = PathConfig(horizon_deg=0.0)
    assert horizon_notes(level, rotation, parameters=parameters) != horizon_notes(level, rotation)


def test_self_calibration_falls_back_to_the_given_focal_length(motion):
    self_calibration = SelfCalibrationParameters(relative_error_max=0.0, focal_typical_units=3.0)
    parameters = FusionParameters(log=LogParameters(self_calibration=self_calibration))
    assert estimate_visual_rotation(motion, StatedLens(), FuseConfig(), parameters=parameters).lens.focal == 3.0


def test_frames_far_from_an_ois_sample_are_not_covered(motion, comparison, caplog):
    caplog.set_level(logging.INFO, "stabilize")
    ois = OisLog(GYRO.offset_s + np.linspace(0, 0.98, 50), np.zeros((50, 2)))
    match = replace(comparison.match, log=replace(comparison.match.log, ois=ois))
    parameters = LogParameters(matching=MatchingParameters(ois_gap_max_s=0.5))
    rotation_from_comparison(motion, replace(comparison, match=match), 0, parameters=parameters)
    assert "OIS is logged: 50 samples" in caplog.text
    assert "the log has samples in 45 of 60 frames (0.00-1.47 s); the image disagrees in no frame" in caplog.text


def test_the_logger_explains_each_candidate(motion, tmp_path, caplog):
    log = logged(SPEC, tmp_path)
    noise = replace(log, source="noise", gyro_rad_s=np.random.default_rng(0).normal(size=log.gyro_rad_s.shape))
    video = tmp_path / "log.mp4"
    video.write_bytes(bytes(100))
    caplog.set_level(logging.DEBUG, "stabilize")
    synchronise_logs(motion, iter([Candidate(noise), *candidate_logs(video, None, GyroConfig())]), GyroConfig())
    decisions = [record.getMessage() for record in caplog.records if record.levelno == logging.INFO]
    for expected in ("found log.csv", "refused noise: ", f"accepted {log.source}", "focal length"):
        assert any(expected in decision for decision in decisions), expected
    assert len(decisions) <= 10 and "candidate offset" in caplog.text
