"""The holds of the summary and the timeline are those of the output's tracked motion."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.charts.panels import Spans
from stabilize.config import Config, with_settings
from stabilize.core import PairStatus, Timeline
from stabilize.geometry.smoothing import true_runs
from stabilize.inspection.drawing import WHITE
from stabilize.inspection.hold_strip import BAR_COLOUR, HELD_COLOUR, draw_hold_strip
from stabilize.inspection.path_plot import path_image, path_page
from stabilize.inspection.timeline import HELD, frame_events, run_panels
from stabilize.path.residual import residual_motion
from stabilize.pipeline.route import solve_motion
from stabilize.reporting.analysis import unstabilised_solution
from stabilize.reporting.holds import output_holds
from stabilize.reporting.summary import evidence_rows
from stabilize.storage.path_file import load_path, save_path
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of
from tests.stabilize.reporting.solved_evidence import PAIRS, evidence_of, fractions, losing

STILL = np.zeros_like(SHIFT)


@pytest.mark.parametrize("fps", [24, 120])
@pytest.mark.parametrize(("speed_px_s", "held"), [(1.4, 1), (1.6, 0)])
def test_the_speed_limit_is_the_same_at_any_frame_rate(fps, speed_px_s, held):
    timeline = Timeline(np.arange(FRAMES), Fraction(1, fps))
    motion = motion_of(STILL + np.array([speed_px_s * PX / fps, 0]), timeline=timeline)
    assert unstabilised_solution(motion).evidence.held_fraction == held


@pytest.mark.parametrize("frequency_hz", [0.4, 3])
def test_sway_and_vibration_are_not_holds(frequency_hz):
    position = 3 * PX * np.sin(2 * np.pi * frequency_hz * np.arange(FRAMES) / 30)
    assert unstabilised_solution(motion_of(np.outer(np.diff(position), (1, 0)))).evidence.held_fraction == 0


@pytest.mark.parametrize(("speed_px_s", "held"), [(1.2, 1), (2, 0)])
@pytest.mark.parametrize("kind", ["shear", "keystone", "top left", "top right", "bottom left", "bottom right"])
def test_a_still_centre_is_no_hold_while_a_corner_moves(kind, speed_px_s, held):
    motion, step = motion_of(STILL), speed_px_s * PX / 30
    corner = np.array([280, 150]) * PX
    if kind == "shear":  # symmetric, so that its nearest similarity is the identity
        motion.H_next_prev[:, [0, 1], [1, 0]] = step / np.hypot(*corner)
    elif kind == "keystone":
        motion.H_next_prev[:, 2, 0] = step / (corner[0] * np.hypot(*corner))
    else:
        rows, cols = (slice(3) if word in ("top", "left") else slice(-3, None) for word in kind.split())
        motion.mesh[:, rows, cols, 0] = step
    assert unstabilised_solution(motion).evidence.held_fraction == held


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.solver=least-squares", "path.solver=online", "path.tripod=true"])
def test_untracked_frames_are_not_held(setting):
    evidence = evidence_of(losing((PAIRS >= 30) & (PAIRS < 60), shift=STILL), setting)
    np.testing.assert_allclose(evidence.holds_s, [(0, 1), (2, 89 / 30)])
    assert "66 %" in dict(evidence_rows(evidence, "", FRAMES, 1))["held still"]


def test_nothing_is_claimed_without_reliable_tracking():
    for motion in losing(PAIRS >= 0, PairStatus.DARK), motion_of(STILL, coverage=fractions(0.13)):
        assert unstabilised_solution(motion).evidence.held_fraction is None


@pytest.mark.slow
def test_a_locked_path_is_held_only_if_it_cancels_the_tracked_motion():
    solution = solve_motion(motion_of(), with_settings(Config(), ["path.tripod=true"]))
    assert solution.evidence.held_fraction == 1
    assert output_holds(solution.path, residual_motion(motion_of(SHIFT + PX), solution.path)) == ()


@pytest.mark.slow
def test_the_timeline_of_a_saved_path_shows_its_holds_on_both_sides_of_a_cut(tmp_path):
    solution = unstabilised_solution(losing(PAIRS == 30, PairStatus.CUT, STILL))
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    path, evidence, _ = load_path(tmp_path / "path.npz")
    assert evidence == solution.evidence and evidence.held_fraction == 1
    assert np.flatnonzero(~frame_events(path, None, evidence.holds_s)[HELD]).tolist() == [30, 89]
    panels = run_panels(replace(solution, evidence=evidence), start_s=10)
    spans = next(mark for panel in panels for mark in panel.marks if isinstance(mark, Spans))
    np.testing.assert_allclose(spans.intervals, 10 + np.array([(0, 30), (31, 89)]) / 30)
    assert HELD in path_page({"a": path}, evidence={"a": evidence})
    assert HELD.encode() in path_image({"a": path}, {}, ".svg", evidence={"a": evidence})


def test_the_strip_of_a_sheet_marks_the_holds_and_the_current_frame():
    strip = np.zeros((20, 640, 3), np.uint8)
    draw_hold_strip(strip, ((8, 11), (12, 13)), (10, 14), 11.5)
    cursor = np.flatnonzero((strip[0] == WHITE).all(axis=1))[0]
    is_held, is_moving = ((strip[10] == colour).all(axis=1) for colour in (HELD_COLOUR, BAR_COLOUR))
    _, first, second = true_runs(is_held)  # after the legend
    columns = [first.stop, cursor, second.start, second.stop]
    time_s = np.interp(columns, (first.start, np.flatnonzero(is_moving)[-1]), (10, 14))
    np.testing.assert_allclose(time_s, [11, 11.5, 12, 13], atol=0.02)
