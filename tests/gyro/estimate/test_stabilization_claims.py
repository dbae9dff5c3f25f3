"""OIS and in-camera stabilisation are reported only for footage that has them, or whose priors state them."""

from dataclasses import replace

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d

from stabilize.gyro.estimate.ois.detection import LENS_STD
from stabilize.gyro.estimate.ois.model import OisModel
from stabilize.gyro.estimate.problem import SyncSettings
from stabilize.gyro.estimate.seed import find_seeds
from stabilize.gyro.estimate.sync import synchronize
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import read_log
from tests.gyro.estimate import simulate
from tests.gyro.estimate.real_tracks import matched, tracks_of
from tests.gyro.estimate.simulate import Scene
from tests.recordings import NO_TEST_DATA, TEST_DATA

pytestmark = pytest.mark.slow
needs_recordings = pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)


def decimated(log, step):
    return replace(log, time_s=log.time_s[::step], gyro_rad_s=log.gyro_rad_s[::step], accel_m_s2=None)


def test_jitter_in_a_log_with_one_row_per_frame_correlates_best_at_its_true_offset():
    rate_rad_s, time_s = np.diff(np.random.default_rng(0).normal(size=(91, 3)), axis=0), np.arange(90) / 30
    log = GyroLog("jitter", "test", time_s + 0.5, rate_rad_s)
    best = find_seeds(rate_rad_s, time_s, log, 1 / 30, max_drift=0, offset_range_s=None)[0]
    assert best.offset_s == pytest.approx(0.5, abs=0.005) and not best.improper and best.score > 0.95


@needs_recordings
def test_jitter_with_a_slow_log_is_not_taken_for_ois():
    sync = matched("violent/jitter.mp4", "violent/jitter_30hz.csv", 3)[0].sync
    assert sync.accepted and sync.ois_model is None and sync.axes == "XYZ"
    assert sync.focal_px == pytest.approx(600, rel=0.05)
    [note] = sync.notes
    assert "sample rate is only 30 Hz" in note


@needs_recordings
@pytest.mark.parametrize("step", [1, 8, 20])
@pytest.mark.ci_cases("20")
def test_a_walk_without_stabilisation_is_calibrated_at_any_log_rate(step):
    log = decimated(read_log(TEST_DATA / "real_gyro/phone/imu.csv"), step)
    sync = synchronize(tracks_of("real_gyro/phone/walk801t.mp4", 3), log)
    assert sync.accepted and not sync.evidence.steadied and len(sync.notes) == (step > 1)
    assert sync.focal_px == pytest.approx(485, rel=0.06) and sync.readout_s == pytest.approx(0.031, abs=0.006)


def test_aliasing_is_not_taken_for_stabilisation():
    scene = Scene("action", 2, features=40)
    sync = synchronize(simulate.tracks(scene), decimated(simulate.log(scene), 13))
    assert not sync.evidence.steadied and sync.focal_px == pytest.approx(scene.focal_px, rel=0.08)


def test_a_video_with_half_of_the_logged_shake_is_reported_as_stabilised():
    scene = Scene("pan", 4, features=25, translate=False)
    log = simulate.log(scene)
    slow_rad_s = gaussian_filter1d(log.gyro_rad_s, 0.25 * scene.rate_hz, axis=0)
    sync = synchronize(
        simulate.tracks(scene), replace(log, gyro_rad_s=2 * log.gyro_rad_s - slow_rad_s, may_have_ois=False)
    )
    assert sync.evidence.steadied and "stabilised in the camera" in " ".join(sync.notes)


@pytest.mark.parametrize("translate", [False, True])
def test_known_ois_is_kept_and_its_residual_shift_is_told_from_parallax(translate):
    scene = Scene("walk", 2, features=40, ois_gain=0.7, translate=translate)
    settings = SyncSettings(focal_px=scene.focal_px, focal_rel_std=0.02, ois_model=OisModel(0.7), ois_std=LENS_STD)
    sync = synchronize(simulate.tracks(scene), simulate.log(scene), settings)
    assert sync.ois_model.gain == pytest.approx(0.7, abs=0.2) and sync.has_parallax == translate
    assert sync.offset_s == pytest.approx(scene.offset_s, abs=0.003)


@pytest.mark.parametrize("std_s", [0, 0.002])
@pytest.mark.parametrize("axis", ["rows", "columns"])
def test_a_known_readout_axis_is_kept_where_the_video_hardly_shows_it(axis, std_s):
    scene = Scene("hand", 2, features=25, translate=False, readout_s=0.001, columns=axis == "columns")
    log = replace(simulate.log(scene), **{"column_readout_s" if scene.columns else "readout_s": scene.readout_s})
    sync = synchronize(simulate.tracks(scene), log, SyncSettings(readout_axis=axis, readout_std_s=std_s))
    assert sync.readout_axis == axis and sync.readout_s == pytest.approx(scene.readout_s, abs=0.0008)
    assert ("readout_s" in sync.unobservable) == (std_s == 0)
