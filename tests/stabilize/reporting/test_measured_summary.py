"""The summary states only what was measured. The motions are synthetic, so their true shake is known."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.cli.summary import seconds_line
from stabilize.config import Config, with_settings
from stabilize.core import PairStatus, Timeline
from stabilize.path.measure import Shake
from stabilize.pipeline.route import solve_motion
from stabilize.reporting.summary import evidence_rows, verdict
from stabilize.reporting.tracking import tracking_of
from stabilize.storage.motion_file import load_motion, save_motion
from stabilize.storage.path_file import load_path, save_path
from stabilize.tuning.excerpt import slice_motion
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of, wrong_gyro
from tests.stabilize.reporting.solved_evidence import PAIRS, evidence_of, fractions, losing


def kinds(evidence):
    return [note.kind for note in evidence.notes]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("motion", "cause", "warnings"),
    [
        (slice_motion(motion_of(), None, slice(0, 13))[0], "short", []),
        (slice_motion(losing(PAIRS == 20), None, slice(0, 42))[0], "short", []),
        (motion_of(SHIFT + np.array([60 * PX, 0])), "fast", []),
        (losing(PAIRS >= 0, PairStatus.DARK), "untracked", ["untracked"]),
        (losing(PAIRS % 7 == 3), "interrupted", ["tracking_unreliable"]),
        (motion_of(coverage=fractions(0.13), texture=fractions(0.2)), "texture", ["tracking_unreliable"]),
        (motion_of(coverage=fractions(0.13), texture=fractions(0.9)), "inconsistent", ["tracking_unreliable"]),
        (motion_of(ambiguity=fractions(0.9)), "ambiguous", ["other_layer_shakes"]),
    ],
)
def test_an_unknown_shake_has_its_cause_and_no_figures(motion, cause, warnings):
    evidence = evidence_of(motion)
    assert (evidence.shake_unknown, evidence.shake_fraction, kinds(evidence)) == (cause, 0, warnings)
    assert "lower" not in verdict(evidence) and "already steady" not in verdict(evidence)
    assert not any(label.startswith("predicted") for label, _ in evidence_rows(evidence, "", FRAMES, 1))


@pytest.mark.slow
def test_untracked_frames_do_not_dilute_the_shake():
    shift = np.diff(6 * PX * np.exp(1j * np.arange(FRAMES)))[:, None].view(np.float64)  # a circle of radius 6 px
    evidence = evidence_of(losing(PAIRS >= 55, shift=shift))
    whole = evidence_of(slice_motion(motion_of(shift), None, slice(0, 56))[0])
    assert evidence.shake_fraction == pytest.approx(55 / 89)
    assert evidence.shake_before.shift_percent == pytest.approx(whole.shake_before.shift_percent)
    assert evidence.shake_before.shift_percent == pytest.approx(100 * 6 / 640, rel=0.25)
    assert "62 %" in dict(evidence_rows(evidence, "", FRAMES, 1))["predicted shake"]


@pytest.mark.slow
def test_lasting_ambiguity_is_saved_and_reported_with_its_times(tmp_path):
    is_duplicate = PAIRS == 50
    ambiguity = fractions((PAIRS < 10) | (PAIRS >= 30) & (PAIRS < 75) & ~is_duplicate)
    save_motion(motion_of(ambiguity=ambiguity, duplicate=fractions(is_duplicate)), tmp_path / "motion.npz")
    notes = evidence_of(load_motion(tmp_path / "motion.npz")[0]).notes
    [note] = (note for note in notes if note.kind == "other_layer_shakes")
    np.testing.assert_allclose(note.ranges_s, [(1.0, 2.5)], atol=0.05)
    assert all(option in note.remedy for option in ("--track-region", "--ignore", "--active-area", "inspect"))


def test_a_gyro_log_decides_between_ambiguous_layers():
    motion = motion_of(ambiguity=fractions(1))
    tracking = tracking_of(motion, wrong_gyro()[1], motion.timeline)
    assert tracking.known.all() and not tracking.ambiguous


def test_the_crop_limit_is_named_only_for_measured_shake_that_is_left():
    bound = replace(evidence_of(motion_of()), at_crop_limit=1.0, shake_after=Shake(0.5, 0.02))
    assert "crop limit" in verdict(bound)
    assert "crop limit" not in verdict(replace(bound, shake_after=Shake(0.12, 0.02)))
    assert "crop limit" not in verdict(replace(bound, shake_unknown="texture"))


def test_a_gyro_log_covers_dark_frames_but_cannot_check_its_own_result():
    evidence = evidence_of(losing(PAIRS >= 0, PairStatus.DARK), rotation=wrong_gyro()[1])
    assert evidence.shake_unknown == "imprecise" and "untracked" not in kinds(evidence)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.solver=online", "path.strength.x=0.5", "render.hyperlapse=2"])
def test_untracked_frames_are_named_with_every_solver(setting):
    notes = evidence_of(losing((PAIRS >= 30) & (PAIRS < 60)), setting).notes
    [note] = (note for note in notes if note.kind == "untracked")
    assert note.ranges_s[0] == pytest.approx((1.0, 2.0), abs=0.05) and "--gyro" in note.remedy


@pytest.mark.slow
def test_a_hyperlapse_is_measured_over_its_own_frames():
    slow = motion_of(timeline=Timeline(4 * np.arange(FRAMES), motion_of().timeline.time_base))
    assert evidence_of(slow, "render.hyperlapse=3").shake_fraction == 1
    assert evidence_of(motion_of(), "render.hyperlapse=6").shake_unknown == "short"


@pytest.mark.slow
@pytest.mark.parametrize("zoom", ["static", "dynamic"])
def test_the_zoom_is_constant_only_if_the_warp_has_one_scale(zoom):
    shift = SHIFT * np.linspace(0.1, 8, FRAMES - 1)[:, None]
    shift[:, 0] += 0.05 * np.sin(np.arange(FRAMES - 1) / 15)  # A hold would have a constant zoom either way.
    settings = [f"path.zoom={zoom}"]
    solution = solve_motion(motion_of(shift), with_settings(Config(), settings))
    rows = [solution.path.field(index, index / 30).source_px[0] for index in range(FRAMES)]
    scales = [640 / np.linalg.norm(row[-1] - row[0]) for row in rows]
    assert solution.evidence.zoom_range == pytest.approx((min(scales), max(scales)), abs=0.002)
    assert ("constant zoom" in verdict(solution.evidence)) == (zoom == "static")


@pytest.mark.slow
def test_an_overlay_is_mentioned_if_it_lasts():
    assert kinds(evidence_of(motion_of(overlay=fractions(0.02)))) == ["overlay"]
    assert not evidence_of(motion_of(overlay=fractions(0.02) * (PAIRS < 10))).notes


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "setting", ["path.max_crop=0.1", "path.aspect=1:1", "path.frame=expand", "render.slow=2", "render.fill_net=ovs"]
)
def test_pinning_is_recommended_only_where_it_would_be_accepted(setting):
    notes = evidence_of(motion_of(overlay=fractions(0.02)), setting).notes
    assert [note.remedy is not None for note in notes if note.kind == "overlay"] == [setting == "path.max_crop=0.1"]


@pytest.mark.slow
def test_saved_files_keep_what_the_summary_needs(tmp_path):
    motion = replace(losing(PAIRS >= 40), overlay=fractions(0.02), texture=fractions(0.7))
    save_motion(motion, tmp_path / "motion.npz")
    solution = solve_motion(load_motion(tmp_path / "motion.npz")[0], Config())
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    loaded = load_path(tmp_path / "path.npz")[1]
    assert loaded == evidence_of(motion) and kinds(loaded) == ["untracked", "overlay"]
    assert [note.record() for note in loaded.notes] == [note.record() for note in solution.evidence.notes]


def test_a_stage_that_took_no_time_is_left_out():
    assert "gyro" not in seconds_line({"analyse": 1.0, "gyro": 1e-6, "render": 2.0}, 90)


def test_a_slow_run_gives_its_seconds_per_frame():
    assert "4.5 s" in seconds_line({"analyse": 45.0}, 10)


def test_a_black_passage_is_a_note_with_its_times():
    [note] = evidence_of(losing(PAIRS >= 55, PairStatus.DARK)).notes
    assert (note.kind, note.severity) == ("blank", "note")
    assert note.ranges_s[0] == pytest.approx((55 / 30, 89 / 30), abs=0.05)
