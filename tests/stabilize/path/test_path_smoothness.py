"""The smoothing time, on camera paths whose intended part is known. Lengths are px at a long side of 640."""

from dataclasses import replace

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d
from scipy.signal import detrend

from stabilize.config import Config, PathConfig, load_config, to_toml, with_preset, with_settings
from stabilize.fusion.camera_path import camera_path
from stabilize.path.crop_solver.solve import solve_path
from stabilize.settings import FuseConfig
from stabilize.tuning.form import changed
from tests.stabilize.fusion.shifting_camera import motion


def times(seconds):
    return np.arange(round(30 * seconds)) / 30


def sway(time_s, amplitude):
    return amplitude * np.sin(2 * np.pi * time_s[:, None] * (0.3, 0.37) + (0, 1))


def solved(intended, swaying, config):
    """Return the path, and how far (n, 2) its output is from the intended positions."""
    jitter = gaussian_filter1d(np.random.default_rng(0).normal(0, 5, intended.shape), 1.5, axis=0)
    filmed = intended + swaying + jitter
    path = solve_path(camera_path(motion(-np.diff(filmed, axis=0) / 320), FuseConfig()), config)
    return path, filmed + 320 * path.crop_pose[:, 2:] - intended


@pytest.mark.slow
@pytest.mark.parametrize("speed", [0, 60], ids=["standing", "steady pan"])
def test_light_sway_is_removed_for_little_crop(speed):
    time_s = times(10)
    intended = np.outer(time_s, (speed, 0))
    path, left = solved(intended, sway(time_s, 5), PathConfig())
    assert detrend(left, axis=0).std(axis=0).max() < 0.2
    assert np.abs(np.polyfit(time_s, left, 1)[0]).max() < max(0.5, 0.025 * speed)  # the error of the speed, in px/s
    assert np.mean(path.width_share**2) > 0.87
    assert speed or np.ptp(left, axis=0).max() < 1


@pytest.mark.slow
def test_a_longer_time_is_smoother_and_crops_more():
    swaying = sway(times(10), 20) + sway(times(10) / 3, 80)
    paths, outputs = zip(
        *(solved(0 * swaying, swaying, PathConfig(smoothness_s=s, max_crop=0.5)) for s in (0.1, 0.4, 1, 4)), strict=True
    )
    assert (np.diff([np.diff(output, 2, axis=0).std() for output in outputs]) < 0).all()
    assert (np.diff([path.crop.mean() for path in paths]) > 0).all()


@pytest.mark.slow
def test_a_small_pan_counts_as_sway_unless_the_time_is_short():
    intended = np.outer((times(4) - 1.5).clip(0, 1), (60, 0))
    removed, kept = (np.ptp((intended + solved(intended, 0, PathConfig(smoothness_s=s))[1])[:, 0]) for s in (1, 0.5))
    assert removed < 1 and kept > 50


@pytest.mark.slow_after_first
@pytest.mark.parametrize("hold_s", [1.5, 4])
@pytest.mark.parametrize(("distance", "duration_s"), [(150, 1), (150, 3), (400, 2), (400, 7)])
@pytest.mark.ci_cases("150-1-4", "400-2-1.5", "400-7-4")
def test_a_pan_between_holds_keeps_its_timing(hold_s, distance, duration_s):
    time_s = times(2 * hold_s + duration_s)
    intended = np.outer(((time_s - hold_s) / duration_s).clip(0, 1), (distance, 0))
    output = (intended + solved(intended, 0, PathConfig())[1])[:, 0]
    for fraction in (0.25, 0.5, 0.75):
        passed_s = time_s[np.argmax(output > fraction * distance)]
        assert passed_s == pytest.approx(hold_s + fraction * duration_s, abs=0.3)
    assert np.ptp(output[time_s < hold_s - 1]) < 0.5 and np.ptp(output[time_s > hold_s + duration_s + 1]) < 0.5


@pytest.mark.slow
def test_a_long_shot_is_smoothed_beside_its_pan():
    time_s = times(30)
    intended = np.outer(((time_s - 20) / 2).clip(0, 1), (300, 0))
    left = solved(intended, sway(time_s, 5), PathConfig())[1]
    assert np.ptp(left[:540], axis=0).max() < 0.5 and np.abs(left).max() < 25


def test_a_given_time_is_fixed_however_it_is_given(tmp_path):
    (tmp_path / "old.toml").write_text("[path]\nsmoothness_s = 1.0\n")
    given = [
        PathConfig(smoothness_s=1),
        replace(PathConfig(), smoothness_s=2),
        replace(PathConfig(smoothness_s=2), smoothness_s=1),
        with_settings(Config(), ["path.smoothness_s=1"]).path,
        with_preset(Config(), "walk").path,
        load_config(tmp_path / "old.toml").path,
    ]
    assert not any(one.auto_smoothness for one in given)


def test_the_default_stays_automatic_and_a_number(tmp_path):
    (tmp_path / "new.toml").write_text(to_toml(Config()))
    again = with_settings(with_preset(Config(), "walk"), ["path.smoothness_s=auto"])
    for path in (load_config(tmp_path / "new.toml").path, replace(PathConfig(), max_crop=0.1), again.path):
        assert path.auto_smoothness and 2 * path.smoothness_s == 2


def test_the_page_applies_both_settings_in_any_order():
    walk, values = with_preset(Config(), "walk"), {"path.auto_smoothness": True, "path.smoothness_s": 1}
    assert changed(walk, values).path.auto_smoothness
    assert changed(walk, dict(reversed(values.items()))).path.auto_smoothness
    assert changed(walk, {"path.smoothness_s": 3, "path.auto_smoothness": True}).path.smoothness_s == 3


@pytest.mark.slow
def test_the_crop_limit_does_not_change_an_uncropped_output():
    swaying = sway(times(6), 5)
    paths = [solved(0 * swaying, swaying, PathConfig(border="fill", max_crop=limit))[0] for limit in (0, 0.2)]
    np.testing.assert_array_equal(paths[0].crop_pose, paths[1].crop_pose)


@pytest.mark.slow
def test_sway_too_wide_to_hold_costs_little_crop():
    path, _ = solved(np.zeros((300, 2)), sway(times(10) / 2, 100), PathConfig())
    assert np.mean(path.width_share**2) > 0.94
