"""The corrections of `--quality high`, on exact flows of scenes whose motion is known."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.core import Subject, Timeline
from stabilize.fusion.depth.parameters import DepthParameters
from stabilize.fusion.depth.refinement import refine as refining
from stabilize.fusion.depth.refinement.parallax import low_pass, slow_bending
from stabilize.fusion.depth.refinement.refine import refine
from tests.stabilize.fusion.depth.parallax_scene import (
    BOARD,
    FOCAL,
    FRAMES,
    PX,
    SHAPE,
    ExactMeter,
    X,
    Y,
    camera,
    walk,
    wave,
)

INNER = np.s_[12:-12, 1:-1, 1:-1]  # the ends of a shot are smoothed from one side only
ON_BOARD = (np.abs(X - 0.3) < 0.2) & (np.abs(Y) < 0.2)
BESIDE_BOARD = X < -0.3


def correction_px(displacement, trajectory=None, path=None, dense=True, shape=SHAPE):
    path = path or camera(len(displacement))
    refined = refine(ExactMeter(path, displacement, shape), range(len(displacement)), trajectory, dense=dense)
    return refined.wobble.astype(float) @ (1, 1j) / PX


def rms(values):
    return np.sqrt(np.mean(np.abs(values) ** 2))


@pytest.mark.slow
@pytest.mark.parametrize("line", [X, Y], ids=["columns", "rows"])
def test_the_vibration_of_a_rolling_shutter_is_removed(line):
    jello = 3 * PX * (1 + 0.5j) * (wave(6, phase=1) * line + wave(7) * line**2 / 2)
    assert rms((correction_px(jello) - jello / PX)[INNER]) < 0.12 * rms(jello / PX)


@pytest.mark.slow
def test_the_jitter_of_the_cameras_zoom_is_removed():
    size, path = 0.004 * wave(6), camera()
    path.step[:, 0] = np.exp(np.diff(size.ravel()))
    expected = size * (X + 1j * Y) / PX
    assert rms((correction_px(0 * size, path=path) - expected)[INNER]) < 0.12 * rms(expected)


@pytest.mark.slow
def test_the_steady_acceleration_of_an_approaching_wall_is_kept():
    approach = 0.05 * PX * X * (np.arange(FRAMES)[:, None, None] - FRAMES / 2) ** 2
    assert np.abs(correction_px(approach)).max() < 0.3


def test_constant_velocity_at_a_lower_frame_rate_is_no_acceleration():
    pts = np.cumsum(np.where(np.arange(FRAMES) < 30, 1, 2))
    path = replace(camera(), timeline=Timeline(pts, Fraction(1, 30)))
    path.step[:, 3] = 3 * PX * np.diff(pts)
    assert np.abs(correction_px(2 * PX * Y * pts[:, None, None], path=path)).max() < 0.1


def test_an_object_that_shakes_by_itself_does_not_drag_the_background():
    assert np.abs(correction_px(4 * PX * wave(6) * BOARD)[INNER]).max() < 0.1


@pytest.mark.slow
def test_frames_whose_tracks_are_noise_are_not_warped():
    noise = np.zeros((20, 28, 49), complex)  # the real grid, whose neighbouring nodes cannot move apart
    noise[7:13] = 3 * PX * np.random.default_rng(0).normal(size=(6, 28, 49, 2)) @ (1, 1j)
    assert np.abs(correction_px(noise, shape=(28, 49))).max() < 0.6


def test_nothing_is_corrected_before_a_camera_that_stands():
    assert not correction_px(0.3 * PX * wave(6) * np.ones(SHAPE), path=camera(shake_px=0)).any()


def test_each_depth_layer_loses_its_own_bob_and_keeps_its_shape():
    bob = 0.005 * wave(2.2)
    parallax = -1j * FOCAL * bob * np.where(BOARD, 1.0, -0.3)
    left = (correction_px(parallax, walk(bob), dense=False) - parallax / PX)[12:-12]
    assert rms(left[:, ON_BOARD]) < 0.15 * rms(parallax[:, ON_BOARD] / PX)
    assert rms(left[:, BESIDE_BOARD]) < 0.15 * rms(parallax[:, BESIDE_BOARD] / PX)
    assert np.ptp(left[:, ON_BOARD].imag, axis=1).max() < 0.25


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "trajectory",
    [
        walk(0.005 * wave(5)),
        walk(0.005 * wave(2.2), forward=0),
        replace(walk(0.005 * wave(2.2)), confidence=np.zeros(FRAMES)),
    ],
    ids=["a wrong trajectory", "a camera that does not travel", "no confidence"],
)
def test_an_object_that_bobs_is_left_alone_unless_the_camera_explains_it(trajectory):
    bobbing = 2j * PX * wave(2.2) * BOARD
    assert rms(correction_px(bobbing, trajectory, dense=False)[12:-12, ON_BOARD]) < 0.1 * rms(2 * wave(2.2))


@pytest.mark.slow
def test_a_subject_is_not_bent_with_the_background():
    jello = 3 * PX * wave(6) * np.cos(3 * Y)
    cover = np.zeros((FRAMES, 4, 7), np.uint8)
    cover[:, :, 3] = 255
    still = np.tile([1.0, 0, 0, 0], (FRAMES - 1, 1))
    subject = Subject(still, np.zeros((FRAMES, 2)), np.full(FRAMES, 0.2), np.ones(FRAMES - 1), cover)
    bends = (np.diff(correction_px(jello, path=replace(camera(), subject=one))[..., 14], 2) for one in (subject, None))
    assert rms(next(bends)) < 0.1 * rms(next(bends))


def test_a_violent_correction_does_not_fold_the_frame():
    rng = np.random.default_rng(0)
    field = refining._limit_correction(
        (40 * PX * rng.normal(size=(5, *SHAPE, 2)) @ (1, 1j)).astype(np.complex64), (1, 9 / 16), DepthParameters()
    )
    nodes = X + 1j * Y + field
    across, down = np.diff(nodes, axis=2), np.diff(nodes, axis=1)
    for one in (across[:, 1:], across[:, :-1]):
        for other in (down[..., 1:], down[..., :-1]):
            assert ((one.conj() * other).imag > 0).all()


@pytest.mark.slow
def test_windows_leave_no_seam(monkeypatch):
    bob = 0.005 * wave(2.2, 150)
    scene = -1j * FOCAL * bob * BOARD + 2 * PX * wave(6, 150) * Y
    whole = correction_px(scene, walk(bob))
    monkeypatch.setattr(refining, "WINDOW_FRAMES", 65)
    assert np.abs(correction_px(scene, walk(bob)) - whole).max() < 0.05


def test_short_shots_keep_their_wobble():
    path = camera(9, shots=(slice(0, 1), slice(1, 3), slice(3, 6), slice(6, 9)))
    path.wobble[..., 0] = 2 * PX
    trajectory = replace(walk(np.zeros(9)), segments=path.shots)
    np.testing.assert_allclose(correction_px(np.zeros((9, 1, 1)), trajectory, path), 2, atol=0.01)


def test_the_low_pass_keeps_a_steady_walk_and_halves_its_cut_off():
    time_s = np.arange(300) / 30
    np.testing.assert_allclose(low_pass(3 * time_s + 1, 1 / 30), 3 * time_s + 1, atol=1e-8)
    sine = np.sin(2 * np.pi * 1.3 * time_s)
    np.testing.assert_allclose(low_pass(sine, 1 / 30)[60:-60], sine[60:-60] / 2, atol=1e-3)


def test_a_homography_is_no_bending():
    points = np.stack([X, Y, np.ones(SHAPE)], axis=-1)
    image = points @ (np.eye(3) + 0.003 * np.random.default_rng(0).normal(size=(3, 3)))
    wobble = np.tile(image[..., :2] / image[..., 2:] - points[..., :2], (5, 1, 1, 1))
    assert np.abs(slow_bending(wobble, (1, 9 / 16), 1 / 30)).max() < 0.02 * PX
    wobble[..., 0] += 10 * PX * Y**2
    assert np.abs(slow_bending(wobble, (1, 9 / 16), 1 / 30)).max() > PX


@pytest.mark.slow
def test_the_dense_correction_does_not_follow_a_rattling_layer():
    meter = ExactMeter(camera(30), PX * wave(7, 30) * np.ones(SHAPE))
    clear, behind_net = (refine(meter, range(30), None, rattle=np.full(29, area, np.float32)) for area in (0, 0.3))
    assert np.abs(clear.wobble).max() > 0.3 * PX and not behind_net.wobble.any()
