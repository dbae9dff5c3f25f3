"""Every crop keeps the subject in view, and following one is no reason to crop or to tilt."""

from dataclasses import replace
from functools import cache

import av
import numpy as np
import pytest

import stabilize
from stabilize.path.crop_solver.solve import solve_path
from stabilize.reporting.evidence import subject_shake
from stabilize.settings import PathConfig
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.path import filmed_person
from tests.stabilize.path.shaking_camera import camera_of
from tests.stabilize.path.walking_subject import FRAMES, TIME_S, background_jerk_px, filmed, steps_of, sway

needs_data = pytest.mark.skipif(not (TEST_DATA / "edge/tennis.mp4").exists(), reason=NO_TEST_DATA)


@cache
def analysed(generator, seed):
    shot = generator(seed)
    return replace(shot, frames=None), stabilize.stabilize_array(shot.frames, fps=filmed_person.FPS).motion


@pytest.mark.slow
@pytest.mark.parametrize("solver", ["least-squares", "online"])
@pytest.mark.parametrize(("generator", "seed"), [(filmed_person.follow_shot, 4), (filmed_person.selfie, 2)])
def test_a_head_that_a_free_crop_would_cut_stays_whole(generator, seed, solver):
    shot, motion = analysed(generator, seed)
    assert filmed_person.whole_fraction(shot.head, stabilize.solve(motion, solver=solver)) >= 0.99
    assert filmed_person.whole_fraction(shot.head, stabilize.solve(replace(motion, subject=None), solver=solver)) < 0.95


@pytest.mark.slow
def test_a_body_that_the_input_shows_whole_stays_whole():
    shot, motion = analysed(filmed_person.follow_shot, 2)
    assert filmed_person.whole_fraction(shot.body, stabilize.solve(motion)) >= 0.95


def standing(background, person, rows):
    """A figure that covers four of 16 columns in some of 9 rows."""
    camera, cover = filmed(background, person, 0.2), np.zeros((FRAMES, 9, 16), np.uint8)
    cover[:, rows, 6:10] = 255
    return replace(camera, subject=replace(camera.subject, cover=cover))


def test_feet_in_the_last_row_of_cells_are_kept_while_there_is_room_above():
    hand = sway(0.08, 0.8) * (1, 0.05)
    path = solve_path(standing(hand, hand, slice(3, None)), PathConfig())
    _, _, top, bottom = path.edge_crop.T
    assert bottom.max() < 0.025 and top.min() > 0.05
    assert background_jerk_px(path.camera, path.crop_pose) < 0.1 * background_jerk_px(path.camera)


def test_a_figure_that_a_pan_follows_out_and_back_is_hardly_cropped():
    out, tremor = np.outer(np.sin(np.pi * TIME_S / 5) ** 2, (1, 0)), sway(0.006, 3)
    path = solve_path(standing(tremor - 1.2 * out, tremor + 0.5 * out**2, slice(1, None)), PathConfig())
    assert stabilize.cropping_ratio(path) > 0.9 and path.edge_crop[:, 3].max() < 0.03


def test_a_subject_at_the_edge_costs_sway_but_no_vibration():
    hand = sway(0.08, 0.5) + sway(0.01, 6)
    camera = filmed(hand, hand + np.array([0.72, 0]), 0.05)
    path = solve_path(camera, PathConfig())
    right_edge = path.crop_pose[:, 2] + path.width_share
    assert (right_edge > np.minimum(camera.subject.centre[:, 0] + 0.08, 0.97)).all()
    assert background_jerk_px(camera, path.crop_pose) < 0.1 * background_jerk_px(camera)


@pytest.mark.slow
@needs_data
def test_keeping_a_face_in_view_adds_no_jerk_with_little_look_ahead():
    motion = stabilize.analyse(TEST_DATA / "clips/selfie.mp4")
    options = {"solver": "online", "look_ahead": 3, "stabilize_on": "background"}
    kept, free = (stabilize.solve(one, **options) for one in (motion, replace(motion, subject=None)))
    assert background_jerk_px(kept.camera, kept.crop_pose) < 1.5 * background_jerk_px(free.camera, free.crop_pose)


def test_the_roll_of_a_pitched_pan_does_not_tilt_the_scene():
    pan = 3 / (1 + np.exp(-5 * (TIME_S - 2.5)))
    step, shake = steps_of(np.outer(pan, (1, 0)) + sway(0.02, 1.3)), 0.01 * np.sin(9 * TIME_S)
    roll = np.diff(0.15 * pan + shake)
    step[:, :2] = np.column_stack([np.cos(roll), np.sin(roll)])
    pose = solve_path(camera_of(step), PathConfig()).crop_pose
    assert len(pose) == FRAMES
    assert np.degrees(np.abs(np.arctan2(pose[:, 1], pose[:, 0]) - shake)).max() < 1.5  # of 26 degrees


@pytest.mark.slow
@needs_data
def test_a_smooth_pan_after_a_player_keeps_him_and_most_of_the_frame():
    path = stabilize.solve(stabilize.analyse(TEST_DATA / "edge/tennis.mp4"))
    assert stabilize.cropping_ratio(path) > 0.85
    with av.open(TEST_DATA / "edge/tennis_mask.mkv") as masks:
        for frame, mask in enumerate(masks.decode(video=0)):
            covered = np.argwhere(mask.to_ndarray(format="gray") > 127)[::7, ::-1]
            points = stabilize.points_to_output(path, frame, covered)
            assert ((points >= 0) & (points < (mask.width, mask.height))).all(axis=1).mean() > 0.95  # but his shadow


@pytest.mark.slow
@needs_data
def test_a_selfie_opens_level_with_the_mouth_and_steadies_the_face():
    path = stabilize.solve(stabilize.analyse(TEST_DATA / "clips/selfie.mp4"))
    assert np.degrees(abs(np.arctan2(*path.crop_pose[0, 1::-1]))) < 1
    assert stabilize.points_to_output(path, 0, np.array([[385.0, 455.0]]))[0, 1] < 480  # model-labelled lower lip
    before, after = subject_shake(path)
    assert after.shift_percent < 0.5 * before.shift_percent


@pytest.mark.parametrize("lock_at_s", [None, 1.0])
def test_a_locked_view_undoes_the_roll_of_a_pitched_swing_too(lock_at_s):
    swing = 0.18 * np.sin(np.pi * TIME_S)
    step, roll = steps_of(np.outer(swing, (1, 0))), 0.2 * swing
    step[:, :2] = np.column_stack([np.cos(np.diff(roll)), np.sin(np.diff(roll))])
    pose = solve_path(camera_of(step), PathConfig(tripod=True, lock_at_s=lock_at_s, max_crop=0.4)).crop_pose
    assert np.degrees(np.ptp(np.arctan2(pose[:, 1], pose[:, 0]) - roll)) < 0.01
