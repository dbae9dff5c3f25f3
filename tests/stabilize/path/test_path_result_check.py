"""The result check, on motions whose true image motion is known and whose other sources are wrong on purpose."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.core import MATCH_PARTS, Subject, Timeline
from stabilize.path.residual import residual_motion
from stabilize.pipeline import solve
from stabilize.pipeline.route import fuse_and_smooth, solve_motion
from stabilize.pipeline.solve_plan import plan_solve
from stabilize.pipeline.stages.sync import GyroResult
from stabilize.runtime import spool
from stabilize.storage.motion_file import load_motion, save_motion
from tests.stabilize.path.jittering_camera import FAULT, FRAMES, PX, SHIFT, motion_of, wrong_gyro


def true_jerk_px(path, shift=SHIFT):
    """The worst second difference of where the output's centre is in the scene."""
    centres = np.array([path.field(i, i / 30).source_px[9, 16] for i in range(FRAMES)])
    in_scene = centres - np.vstack([[0, 0], np.cumsum(shift, axis=0)]) / PX
    return np.linalg.norm(np.diff(in_scene, 2, axis=0), axis=1).max()


def wrong_mesh():
    mesh = motion_of().mesh
    mesh[FAULT, ..., 0] = 20 * PX
    return motion_of(mesh=mesh), None


def test_a_jump_of_the_subject_does_not_reach_the_output():
    step = np.column_stack([np.ones(FRAMES - 1), np.zeros(FRAMES - 1), SHIFT])
    step[FAULT, 2] += 40 * PX
    subject = Subject(step, np.zeros((FRAMES, 2)), np.full(FRAMES, 0.3), np.ones(FRAMES - 1))
    path = solve(motion_of(subject=subject), with_settings(Config(), ["path.steady=subject"]))
    assert true_jerk_px(path) <= np.linalg.norm(np.diff(SHIFT, axis=0), axis=1).max() / PX + 1


@pytest.mark.slow
def test_the_residual_is_that_of_the_warp_fields():
    """For any kind of path."""
    motion, _ = wrong_mesh()
    _, path = fuse_and_smooth(plan_solve(motion, None, Config()))

    class OnlyFields:
        geometry, margin, timeline, field = path.geometry, path.margin, path.timeline, path.field

    direct, by_fields = residual_motion(motion, path), residual_motion(motion, OnlyFields)
    assert np.nanmax(direct.jerk_after) / PX == pytest.approx(true_jerk_px(path), rel=0.02)
    assert direct.jerk_before[1:-1] == pytest.approx(np.linalg.norm(np.diff(SHIFT, axis=0), axis=1))
    assert by_fields.jerk_after == pytest.approx(direct.jerk_after, abs=0.01 * PX, nan_ok=True)


@pytest.mark.slow
def test_the_summary_is_of_the_image_motion_and_not_of_the_solver():
    """A log that shakes while the image stands still: the solver removes a shake that is not there."""
    _, rotation = wrong_gyro()
    blurred = np.where(np.arange(FRAMES) % 10, 0.01, 1).astype(np.float32)  # or the image would overrule the log
    still = motion_of(0 * SHIFT, sharpness=blurred)
    orientation = np.zeros((FRAMES, 3))
    orientation[:, 1] = 0.03 * np.sin(np.arange(FRAMES))
    config = with_settings(Config(), ["path.solver=online"])
    evidence = solve_motion(still, config, GyroResult(replace(rotation, orientation=orientation))).evidence
    assert evidence.shake_before.shift_percent == 0
    assert evidence.shake_after.shift_percent > 0.1


@pytest.mark.slow
def test_advice_names_the_time_and_an_option_that_helps():
    shift = SHIFT / 4
    shift[30:60, 0] += 28 * PX * np.cos(0.9 * np.arange(30))
    config = with_settings(Config(), ["path.max_crop=0.02"])
    solution = solve_motion(motion_of(shift), config)
    [note] = (note for note in solution.evidence.notes if note.kind == "still_shakes")
    [(start_s, end_s)] = note.ranges_s
    assert 0.5 < start_s < 1.1
    assert 1.9 < end_s < 2.5
    assert "--max-crop 0.1 " in note.remedy
    better = solve(motion_of(shift), with_settings(config, ["path.max_crop=0.1"]))
    assert true_jerk_px(better, shift) < 0.75 * true_jerk_px(solution.path, shift)


def test_advice_where_the_steady_layer_was_tracked():
    residual = np.broadcast_to(5 * SHIFT[:, None, None], (FRAMES - 1, *MATCH_PARTS, 2)).astype(np.float16)
    [note] = solve_motion(motion_of(0 * SHIFT, match_residual=residual), Config()).evidence.notes
    assert note.kind == "other_layer_shakes"


@pytest.mark.parametrize(
    ("own_shift", "columns", "claims_gain"),
    [(0 * SHIFT, 3, False), (0 * SHIFT, 0, True), (SHIFT + 4 * PX, 3, True), (np.nan * SHIFT, 3, True)],
    ids=["still layer", "no layer", "passing layer", "overlay without matches"],
)
def test_no_gain_is_claimed_if_a_large_part_of_the_frame_got_shakier(own_shift, columns, claims_gain):
    residual = np.zeros((FRAMES - 1, *MATCH_PARTS, 2), np.float16)
    residual[:, :, :columns] = (own_shift - SHIFT)[:, None, None]
    evidence = solve_motion(motion_of(match_residual=residual), Config()).evidence
    assert evidence.shake_unknown == (None if claims_gain else "ambiguous")


def test_the_residuals_of_the_matches_are_saved(tmp_path):
    residual = motion_of().match_residual
    residual[3], residual[4] = np.nan, 0.25
    save_motion(motion_of(match_residual=residual), tmp_path / "motion.npz")
    assert np.array_equal(load_motion(tmp_path / "motion.npz")[0].match_residual, residual, equal_nan=True)


@pytest.mark.slow
@pytest.mark.parametrize("fps", [30, 50, 120])
def test_the_same_shake_has_the_same_jerk_at_any_frame_rate(fps, monkeypatch):
    position = 4 * PX * np.exp(15j * np.arange(FRAMES) / fps)  # a circle, with 1 px per (1/30 s) squared
    motion = motion_of(np.diff(position)[:, None].view(float), timeline=Timeline(np.arange(FRAMES), Fraction(1, fps)))
    path = solve(motion)
    monkeypatch.setattr(spool, "CHUNK_FRAMES", 20)
    assert residual_motion(motion, path).jerk_before[4:-4] == pytest.approx(PX, rel=0.05)


@pytest.mark.slow
def test_a_good_path_is_left_as_it_is():
    path = solve(motion_of())
    assert not path.notes
    assert np.array_equal(path.crop_pose, fuse_and_smooth(plan_solve(motion_of(), None, Config()))[1].crop_pose)
