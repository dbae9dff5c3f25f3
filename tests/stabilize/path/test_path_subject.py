"""Somebody in front of the camera: the output follows him where he gains more than the background loses."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from stabilize.core import CameraPath, Subject
from stabilize.errors import UsageError
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.online.planner import Planner
from stabilize.path.prepare.parameters import SubjectParameters
from stabilize.path.prepare.subject import with_subject
from stabilize.reporting.evidence import subject_shake
from stabilize.settings import PathConfig
from tests.stabilize.path.outlooks import outlook_at
from tests.stabilize.path.walking_subject import FRAMES, HAND, TIME_S, WALK, background_jerk_px, filmed, sway


def left(camera: CameraPath, **settings: Any) -> tuple[float, float]:
    """What is left of the shake of the background and of the person, as shares of both as filmed."""
    path = solve_path(camera, PathConfig(**settings))
    shakes = subject_shake(path)
    assert shakes is not None
    as_background = Subject(camera.step, np.zeros((FRAMES, 2)), np.ones(FRAMES), np.ones(FRAMES - 1))
    of_background = subject_shake(replace(path, camera=replace(camera, subject=as_background)))
    assert of_background is not None
    still = max(of_background[0].shift_percent, 1e-3)
    return of_background[1].shift_percent / still, shakes[1].shift_percent / shakes[0].shift_percent


STROLL = sway(0.04, 0.8, 1.0)  # calm enough to be followed without a jerk that HAND lacks


@pytest.mark.slow
def test_without_a_share_the_path_is_that_of_the_background_alone() -> None:
    camera = filmed(HAND, WALK, 0.0)
    alone = solve_path(replace(camera, subject=None), PathConfig())
    np.testing.assert_array_equal(solve_path(camera, PathConfig()).crop_pose, alone.crop_pose)
    np.testing.assert_array_equal(
        solve_path(filmed(HAND, WALK, 0.4), PathConfig(steady="background")).crop_pose, alone.crop_pose
    )


@pytest.mark.slow_after_first
@pytest.mark.parametrize("share", [0.2, 0.45, 0.7])
def test_both_are_steadier_than_filmed(share: float) -> None:
    background, person = left(filmed(HAND, STROLL, share))
    assert background < 0.95 and person < 0.95


@pytest.mark.slow
def test_the_larger_the_person_the_steadier_he_is() -> None:
    of_person = [left(filmed(HAND, WALK, share))[1] for share in (0.2, 0.45, 0.7)]
    assert of_person == sorted(of_person, reverse=True) and of_person[-1] < 0.85 * of_person[0]


def test_before_a_still_camera_the_picture_does_not_follow() -> None:
    camera = filmed(np.zeros((FRAMES, 2)), WALK, 0.5)
    path = solve_path(camera, PathConfig())
    np.testing.assert_allclose(path.crop_pose, np.tile([1.0, 0, 0, 0], (FRAMES, 1)), atol=1e-6)


def test_the_subject_alone_is_held_if_that_is_asked_for() -> None:
    background, person = left(filmed(HAND, STROLL, 0.1), steady="subject")
    assert person < 0.1 < background


def followed_fraction(relative: np.ndarray, rows: slice, cols: slice) -> float:
    """How much of its relative path (n, 2) the default blend follows, for a subject in some of 9 x 16 cells."""
    hand = sway(0.04, 0.6) + sway(0.005, 4)
    camera, cover = filmed(hand, hand + relative, 0.25), np.zeros((FRAMES, 9, 16), np.uint8)
    cover[:, rows, cols] = 255
    camera = replace(camera, subject=replace(camera.subject, cover=cover))
    added = with_subject(camera, PathConfig(), parameters=SubjectParameters()).step - camera.step
    return float(np.linalg.norm(added[:, 2:]) / np.linalg.norm(np.diff(relative, axis=0)))


def test_the_sway_of_a_face_is_followed_but_neither_a_rattle_nor_a_handlebar_of_the_same_area() -> None:
    face, handlebar = np.s_[3:, 5:11], np.s_[6:, 2:14]
    assert followed_fraction(sway(0.03, 0.45, 2), *face) > 0.3
    assert followed_fraction(sway(0.03, 5), *face) < 0.01
    assert followed_fraction(sway(0.03, 0.45, 2), *handlebar) < 0.01


def test_a_small_calm_subject_does_not_keep_the_shake_in() -> None:
    assert left(filmed(HAND, 0.02 * WALK, 0.03))[0] < 0.1


@pytest.mark.slow
def test_the_bounce_of_a_walking_person_stays_out_of_the_background() -> None:
    camera = filmed(0.2 * HAND, 0.2 * HAND + 0.5 * WALK, 0.06)
    auto, alone = (solve_path(camera, PathConfig(steady=steady)).crop_pose for steady in ("auto", "background"))
    assert np.std(auto[:, 2:] - alone[:, 2:], axis=0).max() < 0.1 * np.std(0.5 * WALK, axis=0).max()


@pytest.mark.slow_after_first
@pytest.mark.parametrize("settings", [{}, {"aspect": "9:16"}, {"center": True}])
@pytest.mark.parametrize("shake", [0.0, 0.5])
def test_a_jump_of_the_subject_is_no_jerk_of_the_background(settings: dict, shake: float) -> None:
    camera = filmed(shake * HAND, shake * HAND + np.outer(TIME_S > 2.5, (0.25, 0)), 0.05)
    pose = solve_path(camera, PathConfig(steady="subject", **settings)).crop_pose
    assert background_jerk_px(camera, pose) <= background_jerk_px(camera) + 1
    assert pose[85, 2] - pose[65, 2] > 0.03


def test_what_is_chased_is_held_while_the_background_comes_nearer() -> None:
    camera = filmed(HAND, STROLL + np.outer(TIME_S - 2.5, (0.2, 0)), 0.1)
    camera.step[:, 0] = 1.03 + 0.02 * np.sin(4 * TIME_S[1:])
    assert left(camera, steady="subject")[1] < 0.15


def test_before_a_still_camera_nothing_is_cropped_but_a_window_is_drawn_to_the_subject() -> None:
    camera = filmed(1e-16 * HAND, WALK + np.array([0.4, 0]), 0.3)
    assert not solve_path(camera, PathConfig()).crop.any()
    assert 0.25 < solve_path(camera, PathConfig(aspect="9:16")).crop_pose[:, 2].mean() < 0.55


def test_an_upright_window_is_drawn_to_the_subject() -> None:
    camera = filmed(HAND, WALK + np.array([0.4, 0]), 0.3)
    path = solve_path(camera, PathConfig(aspect="9:16"))
    assert 0.25 < path.crop_pose[:, 2].mean() < 0.55


@pytest.mark.exhaustive
def test_a_path_that_is_still_arriving_follows_as_well() -> None:
    camera = filmed(HAND, WALK, 0.5)
    config, whole = PathConfig(), outlook_at(camera, 0)

    def poses(outlook):
        planner = Planner(camera.geometry, config)
        return np.array([planner.decide(replace(outlook, position=index), config)[0] for index in range(30)])

    with_person, without = poses(whole), poses(outlook_at(replace(camera, subject=None), 0))
    assert np.abs(with_person - without).max() > 0.005


@pytest.mark.slow
def test_a_subject_is_drawn_to_the_middle_if_that_is_asked_for() -> None:
    camera = filmed(0.2 * HAND, 0.2 * HAND + np.array([0.2, 0]), 0.1)
    poses = [solve_path(camera, PathConfig(center=center)).crop_pose for center in (False, True)]
    usual, drawn = (pose[:, 2].mean() for pose in poses)
    assert abs(usual) < 0.02 and 0.05 < drawn < 0.3
    with pytest.raises(UsageError, match="remove --center"):
        _ = PathConfig(center=True, solver="rotation").output_border
