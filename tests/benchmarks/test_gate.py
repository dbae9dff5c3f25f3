"""The quality gate's metrics on frames with a known motion, and its verdicts."""

import json
from functools import cache

import cv2
import numpy as np
import pytest

from benchmarks import gate, tracks
from benchmarks.gate import BASELINE, CORPUS, TRUE_RUNS
from benchmarks.gate_cases import (
    CASES,
    CORPUS_SAMPLE,
    DISTURBED,
    GENERATED_CASES,
    GENERATED_DISTURBED,
    MORE_DISTURBED,
    REPEATED_CASES,
)
from benchmarks.quality import depth_truth, ground_truth
from benchmarks.quality.corpus.__main__ import parse_version
from benchmarks.quality.corpus.comparing import regressions
from benchmarks.quality.ground_truth import TRUE_CLIPS, measure_true_clip
from stabilize import Parameters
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
    speeds = tracks.speeds_of(images, 12)
    assert 640 * speeds.travel == pytest.approx(12 * step_px, abs=0.2)
    assert (speeds.rest == (step_px == 0)).all()


def test_a_jump_of_20_px_in_one_frame_is_a_jerk_of_40(monkeypatch):
    found = measured(monkeypatch, [0, 0, 0, 20, 0, 0, 0])
    assert found.per_frame_px[1:-1] == pytest.approx([0, 20, 40, 20, 0], abs=0.1)
    assert (found.worst_px, found.mean_px) == pytest.approx((40, 16), abs=0.1)


def test_every_case_has_a_baseline():
    baseline = json.loads(BASELINE.read_text())
    assert list(baseline) == [*TRUE_RUNS, *CORPUS, *CASES]
    assert all({"shake", "acceleration", "worst_jerk", "cropping_ratio"} <= set(one) for one in baseline.values())
    assert all({"withheld_acceleration", "withheld_jerk"} <= set(baseline[name]) for name in CORPUS)


def test_a_case_that_is_left_to_releases_repeats_one_that_always_runs():
    assert set(REPEATED_CASES) <= set(CASES) and set(REPEATED_CASES.values()) <= set(gate.DEFAULT_CASES)


SOFT_MESH = f"parameters.motion.mesh.stiffness={Parameters().motion.mesh.stiffness / 100}"
# Each regression, a clip of the core that shows it, and the metric that exceeds its limit there.
PLANTED = {
    "soft mesh": (SOFT_MESH, "true_crowd", "line_bend"),
    "no mesh": ("parameters.motion.mesh.ridge=1e9", "true_vibration_columns", "pinhole"),
    "jello left": ("fuse.wobble_limit=0.01", "true_vibration_columns", "acceleration"),
    "late log": ("gyro.nudge_ms=10", "true_blackout", "worst_jerk"),
    "sway left": ("parameters.path.objective.crop_price=1000", "true_compression", "shake"),
}
SHOWN_WITH_LOG = {"no mesh", "late log"}
cached_scene_tracks = cache(depth_truth.scene_tracks)


@pytest.mark.slow
@pytest.mark.parametrize("regression", PLANTED)
@pytest.mark.ci_cases("soft mesh")
def test_the_core_catches_a_planted_regression(regression, monkeypatch):
    change, clip, metric = PLANTED[regression]
    monkeypatch.setattr(depth_truth, "scene_tracks", cached_scene_tracks)
    if regression not in SHOWN_WITH_LOG:  # synchronising the log would take half of the time
        monkeypatch.setattr(ground_truth, "run_names", lambda name: (name,))
    baseline = json.loads(BASELINE.read_text())
    results = measure_true_clip(clip, parse_version([change]))
    # This is the limit for a single clip, so no gain on the other clips could make up for it.
    assert any(line.startswith(f"{metric}: {clip}") for line in regressions(baseline, results))


@pytest.mark.exhaustive
def test_a_mesh_that_fits_noise_raises_the_true_acceleration():
    results = measure_true_clip("true_noise", parse_version([SOFT_MESH]))
    assert any(line.startswith("acceleration:") for line in regressions(json.loads(BASELINE.read_text()), results))


@pytest.mark.parametrize("options", [[], ["--all"]])
@pytest.mark.parametrize("has_data", [False, True])
@pytest.mark.parametrize("passes", [(True, True), (False, True), (True, False)])
def test_cases_are_left_out_only_without_the_test_data(has_data, passes, options, monkeypatch, capsys):
    measured_cases, outcomes = [], iter(passes)

    def run_cases(cases, *_, **__):
        measured_cases.extend(cases)
        return next(outcomes)

    monkeypatch.setattr(gate, "has_test_data", lambda: has_data)
    monkeypatch.setattr(gate, "_passes_baseline", run_cases)
    monkeypatch.setattr(gate, "_passes_disturbed", run_cases)
    assert gate.main(options) == (0 if all(passes) else 1)
    rendered = [name for name in CASES if options or name not in REPEATED_CASES]
    with_data = [*(CORPUS if options else CORPUS_SAMPLE), *rendered, *DISTURBED, *(MORE_DISTURBED if options else ())]
    assert measured_cases == [*TRUE_CLIPS, *(with_data if has_data else [*GENERATED_CASES, *GENERATED_DISTURBED])]
    printed = capsys.readouterr().out
    assert ("hallway" in printed) == (recordings.HOW_TO_GET in printed) == (not has_data)


def test_a_selection_says_how_few_cases_have_passed(monkeypatch, capsys):
    monkeypatch.setattr(gate, "_passes_baseline", lambda *_, **__: True)
    assert gate.main(["--cases", "true_pan", "true_noise"]) == 0
    assert {"2", str(len(gate.ALL_CASES))} <= set(capsys.readouterr().out.splitlines()[-1].split())


def test_missing_recordings_are_an_error_if_they_were_asked_for(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(recordings, "TEST_DATA", tmp_path)
    assert gate.main([]) == 2
    assert f"{tmp_path} lacks" in capsys.readouterr().err
    monkeypatch.setattr(gate, "has_test_data", lambda: False)
    assert gate.main(["--cases", "sample_plain", "dog"]) == 2
    assert "needed for dog:" in capsys.readouterr().err
