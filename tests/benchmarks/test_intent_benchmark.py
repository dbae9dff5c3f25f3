"""The benchmark of the intended move, on paths and images with known answers."""

from dataclasses import replace

import numpy as np
import pytest

from benchmarks.quality.intent import shake
from benchmarks.quality.intent.__main__ import main
from benchmarks.quality.intent.cases import MOVES, Case, Shot, make_shot
from benchmarks.quality.intent.paths import solve_shot
from benchmarks.quality.intent.rendered import MeasurementError, draw_frame, measure_crop, stabilise_video
from benchmarks.quality.intent.scores import rates_agree, score
from stabilize.config import Config, with_settings

TIME_S = np.arange(301) / 30


def poses(centre=0 * TIME_S, scale=1):
    return np.column_stack(np.broadcast_arrays(scale, centre)).astype(complex)


def scores(intended, output, filmed=None, fps=30, max_crop=0.2):
    shot = Shot(fps, intended, intended if filmed is None else filmed, np.zeros(len(intended), bool))
    return score(shot, output, max_crop)


@pytest.mark.parametrize("move", MOVES)
def test_a_constant_crop_of_the_intended_move_has_no_motion_error(move):
    shot = make_shot(Case(move, "none"), 0)
    result = score(shot, shot.intended * [0.9, 1], 0.2)
    errors = [result.hold_px_s, result.velocity_error_px_s, result.false_rest, result.sway_px]
    assert np.nanmax([*errors, result.added_zoom_percent_s]) < 1e-8
    assert np.isnan(result.rest) if move in ("creep", "steady", "walk", "ramp") else result.rest == 1
    assert result.cropping_ratio == pytest.approx(0.9)
    assert result.deviation_px == pytest.approx(np.hypot(32, 18))


@pytest.mark.parametrize("fps", [24, 240])
@pytest.mark.parametrize(("speed", "rest"), [(1.4, 1), (1.6, 0)])
def test_shift_roll_and_zoom_all_count_as_motion_in_a_hold(fps, speed, rest):
    distance = speed * np.arange(3 * fps) / fps
    for output in (poses(1j * distance), poses(0, np.exp(1j * distance / 300)), poses(0, np.exp(-distance / 300))):
        result = scores(poses(0 * distance), output, fps=fps)
        assert (result.rest, result.hold_px_s) == pytest.approx((rest, speed), rel=0.01)
    assert result.added_zoom_percent_s == pytest.approx(speed / 3)


def test_a_short_hold_does_not_count():
    intended = poses(20 * np.maximum(TIME_S - 1.9, 0))
    assert np.isnan(scores(intended, intended).rest)


@pytest.mark.parametrize(("amplitude", "allowed"), [(63, True), (65, False), (35j, True), (37j, False)])
def test_the_crop_limit_decides_whether_a_hold_is_allowed(amplitude, allowed):
    filmed = poses(amplitude * np.cos(np.pi * TIME_S))
    result = scores(poses(), filmed, filmed)
    assert np.isfinite(result.rest_allowed) == allowed
    assert result.sway_px == pytest.approx(abs(amplitude) / np.sqrt(2), rel=0.01)


def test_a_pan_that_waits_and_catches_up_has_false_rest():
    result = scores(poses(10 * TIME_S), poses(20 * np.maximum(TIME_S - 5, 0)))
    assert result.false_rest == pytest.approx(0.5, abs=0.02)
    assert (result.velocity_error_px_s, result.deviation_px) == pytest.approx((10, 50))


def test_frozen_duplicates_have_a_velocity_error():
    shot = make_shot(Case("steady", "none", duplicates=True), 0)
    expected = abs(shot.intended[30, 1]) * np.sqrt(2 * shot.duplicate.mean())  # a stop, then a double step
    assert score(shot, shot.filmed, 0.2).velocity_error_px_s == pytest.approx(expected, rel=0.02)
    assert np.ptp(np.diff(np.flatnonzero(shot.duplicate))) > 0


def test_frame_rates_must_agree_in_sway_and_crop():
    first = replace(scores(poses(), poses()), sway_px=1)
    assert rates_agree([first, replace(first, sway_px=1.2, cropping_ratio=0.99)])
    assert not rates_agree([first, replace(first, sway_px=1.3)])
    assert not rates_agree([first, replace(first, cropping_ratio=0.97)])


@pytest.mark.parametrize("without_data", [False, True])
@pytest.mark.parametrize("level", shake.LEVELS)
@pytest.mark.exhaustive
def test_shake_has_its_level_and_depends_on_the_seed_but_not_the_rate(level, without_data, monkeypatch, tmp_path):
    if without_data:
        monkeypatch.setattr(shake, "TEST_DATA", tmp_path / "missing")
        assert "generated" in shake.shake_source()
    slow, fast, other = (make_shot(Case("pan", level, fps, 60), seed) for fps, seed in [(24, 0), (240, 0), (24, 1)])
    np.testing.assert_allclose(fast.filmed[::10], slow.filmed)
    assert not np.allclose(slow.filmed - slow.intended, other.filmed - other.intended)
    assert (slow.filmed - slow.intended)[:, 1].std() == pytest.approx(shake.LEVELS[level].rms_px, rel=0.25)


@pytest.mark.slow
def test_a_known_crop_is_measured_on_pixels():
    rng = np.random.default_rng(0)
    crop = 0.8 * np.exp(0.03j), 40.3 - 20.6j
    before = draw_frame((1, 0), 640, rng)
    factor, shift = measure_crop(before, draw_frame(crop, 640, rng))
    assert 300 * abs(factor - crop[0]) + abs(shift - crop[1]) < 0.1
    with pytest.raises(MeasurementError):
        measure_crop(before, np.zeros_like(before))


@pytest.mark.exhaustive
def test_a_tripod_rests_on_paths_and_on_pixels():
    shot, config = make_shot(Case("hold", "hand", 12, 2), 0), with_settings(Config(), ["path.tripod=true"])
    assert score(shot, shot.filmed, 0.2).rest < 0.1
    for output, _ in (solve_shot(shot, config), stabilise_video(shot, config, 320)):
        assert score(shot, output, 0.2).rest == 1


@pytest.mark.slow
def test_the_command_plots_and_keeps_an_existing_file(tmp_path, capsys):
    plot = tmp_path / "plot.png"
    arguments = ["--move", "tilt", "--shake", "none", "--seconds", "2", "--fps", "24", "30", "--plot", str(plot)]
    main(arguments)
    assert "tilt none" in capsys.readouterr().out
    assert plot.read_bytes().startswith(b"\x89PNG")
    with pytest.raises(SystemExit):
        main(arguments)
