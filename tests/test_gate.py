"""The quality gate's metrics on frames with a known motion, and its verdicts."""

import itertools
import json

import cv2
import numpy as np
import pytest

from benchmarks import gate, tracks
from benchmarks.gate import BASELINE, TOLERANCES_MIN, regressions, tolerances
from benchmarks.gate_cases import CASES, DISTURBED, GENERATED_CASES, GENERATED_DISTURBED
from tests import recordings


def measured(monkeypatch, offsets):
    world = cv2.resize(np.random.default_rng(0).integers(0, 255, (30, 50), np.uint8), None, fx=8, fy=8)
    monkeypatch.setattr(tracks, "frames", lambda _: (world[:, x : x + 320] for x in offsets))
    return tracks.track_acceleration(None)


def test_a_pan_has_no_acceleration_and_no_jitter(monkeypatch):
    found = measured(monkeypatch, range(0, 36, 3))
    assert found.worst_px < 0.05
    assert found.jitter_px(5) < 0.05


@pytest.mark.parametrize("step_px", [0, 3])
def test_travel_is_in_pixels_of_the_frame_also_in_a_region(step_px):
    world = cv2.resize(np.random.default_rng(0).integers(0, 255, (15, 30), np.uint8), None, fx=8, fy=8)
    images = [world[:, step_px * index :][:, :200] for index in range(7)]
    speeds = tracks.speeds_of(images, list(tracks.three_frame_tracks(images)), 12)
    assert 640 * speeds.travel == pytest.approx(12 * step_px, abs=0.2)
    assert (speeds.rest == (step_px == 0)).all()


def test_a_jump_of_20_px_in_one_frame_is_a_jerk_of_40(monkeypatch):
    found = measured(monkeypatch, [0, 0, 0, 20, 0, 0, 0])
    assert found.per_frame_px[1:-1] == pytest.approx([0, 20, 40, 20, 0], abs=0.1)
    assert (found.worst_px, found.mean_px) == pytest.approx((40, 16), abs=0.1)


@pytest.mark.parametrize(
    ("jitter", "view", "worse"),
    [(2.05, 0.795, []), (1.0, 0.9, []), (2.2, 0.8, ["jitter"]), (2.0, 0.78, ["view"]), (np.nan, 0.8, ["jitter"])],
)
def test_only_what_is_worse_or_unmeasured_fails(jitter, view, worse):
    lines = regressions({"jitter": jitter, "view": view}, {"jitter": [2.0, 0.1, 2.0], "view": [0.8, 0.01, 0.8]})
    assert [line.split()[0] for line in lines] == worse


def test_a_tolerance_follows_the_noise_or_its_minimum_and_ignores_faults():
    allowed = tolerances([{"acceleration": 1.0, "jitter": jitter} for jitter in (1.0, 0.8, 0.9, 40.0, 50.0)])
    assert (allowed["jitter"], allowed["acceleration"]) == pytest.approx((0.6, 0.05))


@pytest.mark.parametrize(("case", "count", "bad"), [("cup", 9, 0.64), ("dog", 5, 0.64), ("dog", 5, np.nan)])
def test_stopping_early_gives_the_verdict_of_the_majority(case, count, bad, monkeypatch):
    baseline, good = {"view": [0.92, 0.01, 0.92]}, 0.92
    for views in itertools.product((good, bad), repeat=count):
        waiting = list(views)
        monkeypatch.setattr(gate, "measure", lambda *_, waiting=waiting: {"view": waiting.pop(0)})
        passes = not gate.case_regressions(gate.measure_encodings(case, baseline), baseline)
        if case == "dog" and views[0] == good:
            assert passes and len(waiting) == count - 1
        else:
            assert passes == (views.count(good) > count / 2)


def test_a_first_encoding_that_is_better_than_the_others_hides_no_regression(monkeypatch):
    baseline, views = {"view": [0.70, 0.01, 0.75]}, iter([0.75, 0.70, 0.70, 0.70, 0.70])
    monkeypatch.setattr(gate, "measure", lambda *_: {"view": next(views) - 0.03})
    assert gate.case_regressions(gate.measure_encodings("dog", baseline), baseline)


def test_every_case_has_a_baseline_of_every_metric():
    baseline = json.loads(BASELINE.read_text())
    assert {name: tuple(metrics) for name, metrics in baseline.items()} == dict.fromkeys(CASES, tuple(TOLERANCES_MIN))


@pytest.mark.parametrize("has_data", [False, True])
@pytest.mark.parametrize("passes", [(True, True), (False, True), (True, False)])
def test_cases_are_left_out_only_without_the_test_data(has_data, passes, monkeypatch, capsys):
    measured_cases, outcomes = [], iter(passes)

    def run_cases(cases, *_, **__):
        measured_cases.extend(cases)
        return next(outcomes)

    monkeypatch.setattr(gate, "has_test_data", lambda: has_data)
    monkeypatch.setattr(gate, "_passes_baseline", run_cases)
    monkeypatch.setattr(gate, "_passes_disturbed", run_cases)
    assert gate.main([]) == (0 if all(passes) else 1)
    assert measured_cases == ([*CASES, *DISTURBED] if has_data else [*GENERATED_CASES, *GENERATED_DISTURBED])
    printed = capsys.readouterr().out
    assert ("citywalk" in printed) == (recordings.HOW_TO_GET in printed) == (not has_data)


def test_missing_recordings_are_an_error_if_they_were_asked_for(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(recordings, "TEST_DATA", tmp_path)
    assert gate.main([]) == 2
    assert f"{tmp_path} lacks" in capsys.readouterr().err
    monkeypatch.setattr(gate, "has_test_data", lambda: False)
    assert gate.main(["--cases", "sample_plain", "dog"]) == 2
    assert "needed for dog:" in capsys.readouterr().err
