"""A report tells shake from the pans that an output keeps, and from stutter."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.config import Config, RenderConfig, with_settings
from stabilize.core import Subject, Timeline
from stabilize.notes.gain import PANS_KEPT
from stabilize.path.cadence import Cadence, without_stutter
from stabilize.path.measure import Shake
from stabilize.pipeline.route import solve_motion
from stabilize.reporting.analysis import unstabilised_solution
from stabilize.reporting.summary import verdict
from stabilize.storage.path_file import load_path, save_path
from tests.stabilize.fusion.shifting_camera import motion

PX, PERCENT_PER_PX = 1 / 320, 100 / 640
FIFTH = np.arange(120) % 5 == 2


def filmed(pan_px, shake_px, shake_hz=3.0, fps=30, pan_s=2.0):
    """Return 6 s with an eased pan in the middle, and vertical shake of some RMS size."""
    time_s = np.arange(6 * fps + 1) / fps
    pan = pan_px * np.sin(np.pi * ((time_s - 3) / pan_s).clip(-0.5, 0.5)) / 2
    position = np.column_stack([pan, shake_px * np.sqrt(2) * np.sin(2 * np.pi * shake_hz * time_s)])
    timeline = Timeline(np.arange(len(time_s)), Fraction(1, fps))
    return replace(motion(np.diff(position, axis=0) * PX), timeline=timeline)


def still_shakes(solution):
    return any(note.kind == "still_shakes" for note in solution.evidence.notes)


@pytest.mark.slow
@pytest.mark.parametrize("fps", [24, 120])
def test_the_shake_without_pans_is_the_shake_that_was_added(fps):
    evidence = unstabilised_solution(filmed(300, 3, fps=fps)).evidence
    assert evidence.shake_before.shift_percent > 9 * PERCENT_PER_PX
    for shake in evidence.without_pans_before, evidence.without_pans_after:
        assert shake.shift_percent == pytest.approx(3 * PERCENT_PER_PX, rel=0.05)


def test_slow_sway_is_not_a_pan():
    evidence = unstabilised_solution(filmed(0, 10, shake_hz=1 / 3)).evidence
    assert evidence.without_pans_before == evidence.shake_before


@pytest.mark.slow
def test_a_kept_pan_counts_as_shake_but_hardly_as_vibration():
    evidence = solve_motion(filmed(300, 3), Config()).evidence
    assert evidence.shake_before.shift_percent < 1.3 * evidence.shake_after.shift_percent
    assert 2.5 < evidence.without_pans_before.shift_percent / max(evidence.without_pans_after.shift_percent, 0.08) < 7
    assert evidence.vibration_before_px == pytest.approx(3 * 1920 / 640, rel=0.05)
    assert evidence.vibration_after_px < 1
    assert PANS_KEPT in verdict(evidence)
    assert "2.0x higher" in verdict(replace(evidence, shake_after=Shake(2 * evidence.shake_before.shift_percent, 0)))


@pytest.mark.parametrize("kind", ["inserted", "lost", "skipped"])
def test_stutter_is_evened_out_and_shake_stays(kind):
    progress = {"inserted": 1 - FIFTH, "lost": 1 - FIFTH + np.roll(FIFTH, 1), "skipped": 1 + FIFTH}[kind]
    clock = np.append(0, progress.cumsum())
    steps = np.column_stack([np.ones(120), np.diff(8 * clock + 3j * np.sin(clock / 3))])
    cadence = Cadence(FIFTH & (kind != "skipped"), FIFTH & (kind == "skipped"))
    shift = without_stutter(steps, [slice(0, 120)], np.ones(120), cadence)[:, 1]
    np.testing.assert_allclose(shift.real, 8 * progress.mean(), atol=0.5)
    assert np.ptp(shift.imag.cumsum()) == pytest.approx(6, rel=0.05)


@pytest.mark.slow
def test_stutter_counts_until_it_is_interpolated_also_in_a_saved_path(tmp_path):
    subject = Subject(np.tile([1.0, 0, 0, 0], (120, 1)), np.zeros((121, 2)), np.full(121, 0.03), np.ones(120))
    followed = replace(motion(np.outer(~FIFTH, (9 * PX, 0))), duplicate=FIFTH.astype(np.float32), subject=subject)
    solution = solve_motion(followed, Config())
    assert not still_shakes(solution)
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    solution = replace(solution, evidence=load_path(tmp_path / "path.npz")[1])
    plain, interpolated = (solution.as_rendered(RenderConfig(fps=fps)).evidence for fps in (None, 30))
    assert interpolated.shake_before == plain.shake_before
    assert plain.shake_after.shift_percent > 2 * PERCENT_PER_PX > 10 * interpolated.shake_after.shift_percent
    assert plain.vibration_after_px > 5 * interpolated.vibration_bound_px


@pytest.mark.slow
@pytest.mark.parametrize("shake_px", [0, 20])
def test_a_whip_pan_is_not_reported_as_shake(shake_px):
    solution = solve_motion(filmed(1500, shake_px, pan_s=0.5), with_settings(Config(), ["path.max_crop=0"]))
    assert still_shakes(solution) == bool(shake_px)
