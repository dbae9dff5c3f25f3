"""The crop turns the view through the lens, so that the corners stand still too. Judged by true points."""

from dataclasses import replace
from functools import cache

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.core import FrameGeometry, Subject
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.gyro.lens import pinhole
from stabilize.geometry.grid import node_points
from stabilize.geometry.similarity import to_real
from stabilize.geometry.turn import apply_turns, steps_between_views, view_lens
from stabilize.reporting.evidence import subject_shake
from stabilize.settings import FuseConfig
from tests.stabilize.path.shaking_camera import stays_inside
from tests.stabilize.path.swaying_lens import CORNERS, FPS, HALF, SwayingCamera, corner_motion_px, exact_motion
from tests.stabilize.path.walking_subject import steps_of

PHONE, ULTRAWIDE, FISHEYE = SwayingCamera(), SwayingCamera(100), SwayingCamera(118, is_fisheye=True)
NODES = node_points((10, 17), (1, 9 / 16))
slow = pytest.mark.slow


@cache
def motion_of(camera):
    return exact_motion(camera.follow)


def remaining_px(camera, **options):
    path = stabilize.solve(motion_of(camera), **options)
    assert options.get("full_frame") or stays_inside(path)
    return corner_motion_px(camera.follow, path)


def fitted_lens(motion, known=None):
    return camera_path(motion, FuseConfig(), turns=True, known_lens=known).lens


def sliding(slant):
    """A camera that sways without turning, before a flat scene whose inverse depth grows downwards."""
    position = 8 * np.sin(np.outer(np.arange(121) / FPS, (3.1, 4.3)))
    shift = np.diff(position, axis=0)
    return lambda frame, points: points + shift[frame] * (1 + slant * points[:, 1:] / HALF[1])


@pytest.mark.parametrize("degrees", [30, 67, 120])
def test_a_turn_is_the_rotation_of_a_pinhole(degrees):
    focal, angle = 1 / np.tan(np.radians(degrees / 2)), 0.1
    lens = view_lens(np.array([[focal**-2, 0]]), NODES)
    x, y = NODES.T
    depth = focal * np.cos(angle) - x * np.sin(angle)
    rotated = focal * np.column_stack([x * np.cos(angle) + focal * np.sin(angle), y]) / depth[:, None]
    pose = np.array([[1, 0, angle * focal * lens.gain[0, 0], 0]])
    np.testing.assert_allclose(apply_turns(NODES, pose, lens)[0], rotated, atol=1e-12)


def test_the_step_between_views_includes_the_roll_of_two_turns():
    lens, step, shift = view_lens(np.tile([3.0, 0], (2, 1)), NODES), np.array([[np.exp(0.002j), 0.01j]]), 0.05
    (between,) = steps_between_views(step, np.array([shift, shift + 0.01j]), lens)
    twice = apply_turns(apply_turns(NODES, np.array([[1, 0, shift, 0]]), lens[:1]), to_real(step), lens[1:])
    once = apply_turns(NODES, to_real(np.array([[between[0], between[0] * shift + between[1]]])), lens[1:])
    assert np.abs(twice - once).max() * HALF[0] < 0.03  # 0.09 px without the roll


@pytest.mark.parametrize("camera", [PHONE, pytest.param(ULTRAWIDE, marks=slow), FISHEYE])
def test_the_sway_shows_the_lens(camera):
    lens, curvature = fitted_lens(motion_of(camera)), (HALF[0] / camera.focal(0)) ** 2
    np.testing.assert_allclose(lens.curvature, curvature, rtol=0.05)
    np.testing.assert_allclose(lens.distortion, camera.is_fisheye * curvature / 3, atol=0.05 * curvature)


def test_the_lens_follows_a_zoom():
    camera = replace(ULTRAWIDE, zoom=2)
    true = (HALF[0] / camera.focal(np.arange(120) / FPS)) ** 2
    np.testing.assert_allclose(fitted_lens(motion_of(camera)).curvature, true, rtol=0.1)


@pytest.mark.parametrize("slant", [0, 0.3])
def test_a_camera_that_does_not_turn_gets_a_shift(slant):
    lens = fitted_lens(exact_motion(sliding(slant)))
    assert lens is None or lens.curvature.max() < 0.005


def test_a_known_lens_decides_only_where_the_footage_does_not():
    known = pinhole(FrameGeometry(640, 360), 1.0)
    still = exact_motion(lambda _, points: points)
    np.testing.assert_allclose(fitted_lens(still, known).curvature, 1, rtol=0.02)
    np.testing.assert_allclose(fitted_lens(motion_of(PHONE), known).curvature, 0.44, rtol=0.05)


@slow
@pytest.mark.parametrize("readout_s", [0, 0.02])
@pytest.mark.parametrize("camera", [SwayingCamera(30), PHONE, SwayingCamera(120), FISHEYE])
def test_a_hold_stands_still_at_the_corners(camera, readout_s):
    assert remaining_px(replace(camera, readout_s=readout_s)) < 0.15


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "options",
    [
        {},
        {"tripod": True},
        {"tripod": True, "lock_at": 1},
        {"full_frame": True},
        {"model": "homography"},
        {"zoom": "static"},
    ],
    ids=str,
)
def test_every_route_holds_a_wide_lens(options):
    assert remaining_px(ULTRAWIDE, **options) < 0.15


@slow
@pytest.mark.parametrize(("options", "limit_px"), [({}, 0.25), ({"tripod": True}, 0.15)], ids=str)
def test_the_rendered_corners_of_a_filmed_hold_stand_still(options, limit_px):
    output = stabilize.stabilize_array(ULTRAWIDE.film(), fps=FPS, **options).frames[15:-15].astype(np.float32)
    for x, y in (CORNERS + HALF - 32).astype(int):
        patches = output[:, y : y + 64, x : x + 64]
        shifts = [cv2.findTransformECC(patches[0], patch, None, cv2.MOTION_TRANSLATION)[1][:, 2] for patch in patches]
        assert np.hypot(*np.std(shifts, axis=0)) < limit_px


@slow
@pytest.mark.parametrize("camera", [ULTRAWIDE, FISHEYE])
def test_an_even_pan_is_even_at_the_corners(camera):
    assert remaining_px(replace(camera, pan_px_s=50)) < 0.35


@slow
def test_a_zoom_leaves_less_than_a_shift_would():
    camera = replace(ULTRAWIDE, zoom=1.5)
    assert remaining_px(camera) < 0.5 * remaining_px(camera, model="similarity")


@slow
@pytest.mark.parametrize(("camera", "ratio"), [(PHONE, 0.5), (ULTRAWIDE, 0.6)])  # which also waits for the zoom
def test_the_online_solver_leaves_less_than_a_shift_would(camera, ratio):
    parameters = stabilize.Parameters()
    no_lens = replace(parameters.fusion.lens, curvature_max=0.0)
    shifting = replace(parameters, fusion=replace(parameters.fusion, lens=no_lens))
    assert remaining_px(camera, solver="online") < ratio * remaining_px(camera, solver="online", parameters=shifting)


@slow
def test_the_online_solver_holds_a_fisheye_as_well_as_a_long_lens():
    assert remaining_px(FISHEYE, solver="online") < 1.2 * remaining_px(SwayingCamera(5), solver="online")


@slow
@pytest.mark.parametrize("options", [{}, {"solver": "online"}, {"aspect": "9:16"}], ids=str)
def test_a_tight_crop_limit_stays_hard(options):
    path = stabilize.solve(motion_of(SwayingCamera(120)), max_crop=0.06, **options)
    assert stays_inside(path)
    assert np.hypot(*path.crop_pose[:, :2].T).min() > 0.94 - 1e-3


@pytest.mark.slow_after_first
@pytest.mark.parametrize("model", ["similarity", "translation", "affine"])
def test_a_simpler_model_keeps_parallel_lines(model):
    path = stabilize.solve(motion_of(ULTRAWIDE), model=model)
    for frame in range(0, 120, 17):
        a, b, c, d = stabilize.points_to_input(path, frame, CORNERS + HALF)
        np.testing.assert_allclose(b - a, d - c, atol=0.05)


def test_the_reported_shake_of_a_followed_subject_allows_for_the_turn():
    person = 0.03 * np.sin(np.outer(np.arange(120) / FPS, (5, 6)))
    subject = Subject(steps_of(person), person, np.full(120, 0.3), np.ones(119))
    path = stabilize.solve(replace(motion_of(ULTRAWIDE), subject=subject), stabilize_on="subject")
    shown_px = [stabilize.points_to_output(path, frame, HALF + HALF[0] * person[frame]) for frame in range(15, 105, 5)]
    assert np.std(shown_px, axis=0).max() < 0.02 * HALF[0] * 0.03
    before, after = subject_shake(path)
    assert after.shift_percent < 0.05 * before.shift_percent


@slow
def test_a_pan_that_cannot_be_locked_gets_no_keystone_from_the_attempt():
    path = stabilize.solve(motion_of(replace(PHONE, pan_px_s=55)), tripod=True)
    for frame in 0, 119:
        top_left, top_right, bottom_left, bottom_right = stabilize.points_to_input(path, frame, CORNERS + HALF)
        assert np.hypot(*(bottom_left - top_left)) / np.hypot(*(bottom_right - top_right)) == pytest.approx(1, abs=0.13)
