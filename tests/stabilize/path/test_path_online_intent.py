"""The online solver against the intended move: holds rest, moves go on, and steady input passes."""

from dataclasses import replace

import numpy as np
import pytest

from benchmarks.quality.intent.cases import Case, make_shot
from benchmarks.quality.intent.paths import exact_motion
from stabilize import solve
from stabilize.config import Config, with_settings
from stabilize.core import Subject
from stabilize.path.online.parameters import OnlineParameters
from stabilize.path.online.shake import shake_speed
from tests.stabilize.path.online_solving import PX, along_x, solved, sway

FPS = 15
TIME_S = np.arange(10 * FPS) / FPS
PAN = along_x(0.4 * (1 - np.cos(np.pi * ((TIME_S - 2.5) / 2.5).clip(0, 1))))
SHAKE = sway(len(TIME_S), 1.3, (0.01, 0.006, 0.002), FPS) + sway(len(TIME_S), 3.1, (0.002, 0.003, 0), FPS)


def speed_px_s(output):
    return PX * FPS * np.linalg.norm(np.diff(output, axis=0), axis=1)


@pytest.mark.slow
@pytest.mark.parametrize("position", [PAN, along_x(0.02 * TIME_S[:40])], ids=["pan", "creep"])
def test_steady_input_passes_unchanged(position):
    np.testing.assert_allclose(solved(position, 10, FPS)[0].crop_pose - (1, 0, 0, 0), 0, atol=0.1 / PX)


@pytest.mark.slow
def test_without_look_ahead_a_steady_pan_keeps_its_timing():
    assert PX * np.abs(solved(PAN, 0, FPS)[0].crop_pose[:, 2:]).max() < 1.5


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, FPS])
@pytest.mark.ci_cases("15")
def test_the_holds_around_a_pan_rest_at_a_constant_zoom(look_ahead):
    path, output = solved(PAN + SHAKE, look_ahead, FPS)
    for hold in (slice(0, FPS), slice(6 * FPS, None)):
        assert speed_px_s(output[hold]).max() < 1.5 and np.ptp(path.crop[hold]) < 0.001


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, FPS])
@pytest.mark.ci_cases("0")
def test_a_slow_pan_does_not_stop_and_go(look_ahead):
    output = solved(along_x(6 / PX * TIME_S) + SHAKE, look_ahead, FPS)[1]
    np.testing.assert_allclose(speed_px_s(output)[4 * FPS :], 6, rtol=0.4)


@pytest.mark.slow
def test_the_room_that_a_still_camera_has_absorbs_a_knock():
    assert PX * np.ptp(solved(along_x(10 / PX * (TIME_S[:40] == 2)), 0, FPS)[1]) < 0.5


@pytest.mark.slow
@pytest.mark.parametrize(("fps", "look_ahead"), [(30, 10), (30, 30), (60, 30)])
@pytest.mark.ci_cases("30-10", "60-30")
def test_a_still_camera_makes_room_for_a_knock_that_it_sees_coming(fps, look_ahead):
    since_s = (np.arange(round(2.3 * fps)) / fps - 1.5).clip(0)
    path, output = solved(along_x(8 / PX * np.exp(-since_s / 0.2) * np.sin(38 * since_s)), look_ahead, fps)
    assert PX * np.ptp(output) < 0.5
    assert path.crop[: fps // 2].max() < 1e-9 and path.crop.max() < 0.071 and np.diff(path.crop).min() > -1e-9


@pytest.mark.slow
def test_a_fast_pan_that_slows_down_does_not_stop():
    speed = np.interp(TIME_S, (2, 3), (200, 20))
    output = solved(along_x(np.cumsum(speed) / FPS / PX) + SHAKE, 0, FPS)[1]
    assert speed_px_s(output)[FPS:].min() > 10


def test_the_measured_shake_does_not_depend_on_the_frame_rate():
    def estimate(fps):
        moves = np.diff(sway(4 * fps + 1, 0.9, (0.01, 0.005, 0.002), fps), axis=0).T + 0.05 / fps
        return shake_speed(moves * fps, 1 / fps, OnlineParameters())

    for fps in (24, 60, 240):
        np.testing.assert_allclose(estimate(fps), estimate(30), rtol=0.15)


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, 20])
@pytest.mark.ci_cases("0")
def test_a_duplicate_moves_along_the_path_unless_a_followed_subject_would_jump(look_ahead):
    motion = exact_motion(make_shot(Case("steady", "none", 24, 2.5, duplicates=True), 0))
    config = with_settings(Config(), ["path.solver=online", f"path.look_ahead={look_ahead}"])
    shift = motion.H_next_prev[:, 0, 2]
    pairs, pan_step = len(shift), abs(shift.mean())
    output_shift = shift - np.diff(solve(motion, config).crop_pose[:, 2])
    assert np.abs(np.diff(output_shift))[24:].max() < 0.3 * pan_step

    in_place = np.tile([1.0, 0, 0, 0], (pairs, 1))
    subject = Subject(in_place, np.zeros((pairs + 1, 2)), share=np.full(pairs + 1, 0.1), weight=np.ones(pairs))
    crop_shift = np.diff(solve(replace(motion, subject=subject), config).crop_pose[:, 2])
    assert not crop_shift[motion.duplicate > 0].any()
    assert np.abs(crop_shift)[24:].max() < 0.5 * pan_step
