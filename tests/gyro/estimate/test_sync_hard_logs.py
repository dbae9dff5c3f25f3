"""What an ordinary model of camera and log leaves out: blur, slow and coarse logs, a lens that moves or zooms."""

from functools import cache

import numpy as np
import pytest

from stabilize.gyro.estimate.compare import compare
from stabilize.gyro.estimate.problem import SyncSettings, log_during
from stabilize.gyro.estimate.result import SyncResult
from stabilize.gyro.estimate.sync import synchronize
from stabilize.gyro.lens import simple_lens
from tests.gyro.estimate import simulate
from tests.gyro.estimate.simulate import Scene

pytestmark = pytest.mark.slow
SCENE = Scene(motion="hand", duration_s=8.0, features=80, focal_px=560.0, readout_s=0.01, translate=False, seed=3)


@cache
def found(**fields: object) -> SyncResult:
    """A synchronisation that accepts the log, with its offset right within 3 standard errors."""
    scene = simulate.changed(SCENE, **fields)
    result = synchronize(simulate.tracks(scene), simulate.log(scene))
    assert result.accepted
    off = float(result.log_time(np.array(result.mid_s))) - result.mid_s - scene.offset_s
    assert abs(off) < 3 * result.mid_offset_std_s
    return result


@pytest.mark.parametrize("fields", [{"exposure_s": 0.03}, {"rate_hz": 25.0}, {"rate_hz": 417.0, "clock_step_s": 0.01}])
def test_blur_and_slow_or_coarse_logs_do_not_change_lens_and_readout(fields: dict[str, object]) -> None:
    result = found(**fields)
    assert abs(result.focal_px / 560 - 1) < min(0.015, 3 * result.std["focal_px"] / 560)
    assert abs(result.readout_s - 0.01) < min(0.5e-3, 3 * result.std["readout_s"])
    assert not {"focal_px", "readout_s"} & set(result.unobservable)


def test_the_exposure_is_told_from_the_blur() -> None:
    assert np.sqrt(found(exposure_s=0.03).blur_s2) == pytest.approx(0.03, rel=0.15)


def test_a_coarse_clock_shows_in_the_error_of_the_offset() -> None:
    assert found(clock_step_s=0.01).mid_offset_std_s > 1e-3 > 5 * found().mid_offset_std_s


@pytest.mark.parametrize(("gain", "translate"), [(0.6, True), (0.92, False)])
@pytest.mark.exhaustive
def test_a_camera_is_calibrated_behind_a_lens_that_is_no_leaky_integrator(gain: float, translate: bool) -> None:
    result, scene = found(ois_gain=gain, translate=translate), SCENE
    assert result.accepted and result.ois_model.gain == pytest.approx(gain, abs=0.2)
    assert result.offset_s == pytest.approx(scene.offset_s, abs=0.001)
    assert result.focal_px == pytest.approx(scene.focal_px, abs=min(result.std["focal_px"], 0.15 * scene.focal_px))
    assert result.readout_s == pytest.approx(scene.readout_s, abs=0.002)


def test_a_lens_that_zooms_is_told() -> None:
    result = found(zoom=1.6)
    assert "focal_px" in result.unobservable
    assert any("the lens zooms" in note for note in result.notes)


@pytest.mark.parametrize("motion", ["walk", "pan", "action"])
@pytest.mark.ci_cases("walk")
def test_an_ordinary_lens_is_neither(motion: str) -> None:
    result = found(motion=motion, translate=True)
    assert not any("lens" in note for note in result.notes)


@pytest.mark.parametrize("start_s, log_seed", [(0, 0), (3, 1)])
def test_a_log_of_30_percent_of_the_video_is_accepted_only_if_it_is_its_own(start_s, log_seed):
    scene = Scene("hand", 10, features=20)
    whole = simulate.log(simulate.changed(scene, seed=log_seed))
    log = log_during(whole, scene.offset_s + start_s, scene.offset_s + start_s + 3)
    sync = compare(simulate.tracks(scene), log, SyncSettings()).sync
    if log_seed == scene.seed:
        assert sync.accepted and sync.log_time(sync.mid_s) == pytest.approx(sync.mid_s + scene.offset_s, abs=0.002)
    else:
        assert "3.0 s" in sync.refusal


def test_a_lens_of_another_size_gives_the_focal_length_in_pixels_of_the_video():
    scene = Scene("hand", 1.5, translate=False, features=25)
    lens = simple_lens(2 * scene.width, 2 * scene.height, 2 * scene.focal_px)
    result = synchronize(simulate.tracks(scene), simulate.log(scene), SyncSettings(lens=lens))
    assert result.focal_px == pytest.approx(scene.focal_px, rel=0.02)


def test_the_logged_flow_is_known_with_the_lens_shift_model():
    scene = Scene("hand", 1.5, translate=False, features=25, ois_gain=0.8)
    tracks = simulate.tracks(scene)
    result = synchronize(tracks, simulate.log(scene))
    step_rad = simulate.World(scene).rate(tracks.time_s)[:, :2] / scene.fps
    assert result.kind == "shifts"
    assert result.evidence.flow_px == pytest.approx(result.focal_px * np.sqrt(np.mean(step_rad**2)), rel=0.15)


@pytest.mark.parametrize(("focal_px", "is_measured"), [(520, False), (1500, True)])
def test_a_focal_length_that_a_calm_clip_cannot_measure_stays_at_its_prior(focal_px, is_measured, monkeypatch):
    """The gyroscope's noise pulls a free fit of the normal lens to 385 px. A long lens shows enough motion."""
    monkeypatch.setitem(simulate.RMS_DEG, "hand", 0.02)
    noise = {"noise_deg_s_rthz": 0.05, "noise_px": 0.05}
    scene = simulate.Scene("hand", 3, focal_px=focal_px, features=40, translate=False, seed=2, **noise)
    sync = synchronize(simulate.tracks(scene), simulate.log(scene))
    assert sync.accepted and ("focal_px" in sync.unobservable) != is_measured
    assert sync.focal_px == pytest.approx(focal_px, rel=0.3 if is_measured else 0.15)
