"""Repetitive patterns and lone objects, which are rendered at known offsets."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

from stabilize.core import FrameGeometry
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.sources.contract import PicturePair, PointMatches
from stabilize.motion.sources.picture import prepare
from stabilize.motion.sources.rivals import resolve_rivals
from stabilize.pipeline import solve
from stabilize.reporting.advice.tracking import untracked_warnings
from stabilize.settings import MotionConfig

WIDTH, HEIGHT = 320, 180
Y, X = np.mgrid[-130:130, -400:400]
TILES = np.where((X % 24 < 3) | (Y % 24 < 3), 60, 190)
SCENES = {
    "chessboard": (X // 11 + Y // 11) % 2 * 200 + 25,
    "tiles": TILES,
    "dots": np.where(np.hypot(X % 14 - 7, Y % 14 - 7) < 3, 20, 220),
    "box": 230 * ((abs(X) < 10) & (abs(Y) < 8)),
    "planet": 230 * (np.hypot(X, Y) < 9),
}


def film(scene, offsets):
    """Return the frames of a camera at the offsets (n, 2) in px."""
    return [cv2.getRectSubPix(scene.astype(np.uint8), (WIDTH, HEIGHT), (400 + x, 130 + y)) for x, y in offsets]


def measure(frames):
    return estimate_motion(enumerate(frames), FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30), MotionConfig())


def error_px(motion, offsets):
    return np.abs(motion.H_next_prev[:, :2, 2] * WIDTH / 2 + np.diff(offsets, axis=0)).max()


def shake(count=16):
    return np.random.default_rng(0).uniform(-2.5, 2.5, (count, 2))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", SCENES)
def test_shake_is_measured(name):
    assert error_px(measure(film(SCENES[name], shake())), shake()) < 0.3


@pytest.mark.slow
def test_stains_decide_a_pan_of_a_period_per_frame():
    stains = cv2.GaussianBlur(np.random.default_rng(0).normal(0, 40, X.shape), (0, 0), 4)
    offsets = shake(10) + np.outer(np.arange(10), (22, 0))
    motion = measure(film(TILES + stains, offsets))
    assert error_px(motion, offsets) < 0.3
    assert motion.error.max() * WIDTH / 2 < 0.3


@pytest.mark.slow
def test_a_pan_is_followed_beyond_half_a_period():
    offsets = np.outer(np.cumsum(np.linspace(5, 14, 18)), (1, 0))
    assert error_px(measure(film(TILES, offsets)), offsets) < 0.3


@pytest.mark.slow
def test_a_step_of_half_a_period_is_uncertain_and_does_not_hide_the_others():
    offsets = np.outer(np.cumsum([0, 11.8, *[-2, 2] * 7]), (1, 0))
    motion = measure(film(TILES, offsets))
    assert motion.error[0] * WIDTH / 2 > 10 and motion.error[1:].max() * WIDTH / 2 < 0.3
    assert motion.H_next_prev[1:, 0, 2] * WIDTH / 2 == pytest.approx([2, -2] * 7, abs=0.3)


@pytest.mark.slow
def test_noise_in_a_plain_sky_does_not_replace_an_aircraft():
    aircraft = ((abs(X - 40) < 30) & (abs(Y) < 5)) | ((abs(X - 40) < 6) & (abs(Y) < 22))
    rng, offsets = np.random.default_rng(0), 2 * shake(24)
    frames = film(np.where(aircraft, 50, 170 + Y / 15), offsets)
    noisy = ((frame + rng.normal(0, 2, frame.shape)).astype(np.uint8) for frame in frames)
    frames = [cv2.imdecode(cv2.imencode(".jpg", frame, (cv2.IMWRITE_JPEG_QUALITY, 30))[1], 0) for frame in noisy]
    assert error_px(measure(frames), offsets) < 0.5


@pytest.mark.parametrize("has_log", [False, True])
def test_a_gyro_log_is_advised_only_if_there_is_none(has_log):
    (warning,) = untracked_warnings(measure(film(0 * X, shake(4))), None, MotionConfig(), has_log=has_log)
    assert ("gyro" in warning) != has_log


@pytest.mark.slow
def test_a_lone_object_loses_its_jitter_and_keeps_its_travel():
    travel = np.outer(np.arange(-20, 20), (4, 0))
    offsets = travel + shake(40)
    correction_px = solve(measure(film(SCENES["box"], offsets))).crop_pose[:, 2:] * WIDTH / 2
    assert np.abs(correction_px).max() < 0.05 * np.ptp(travel)
    assert np.diff(offsets + correction_px, 2, axis=0).std() < 0.2 * np.diff(offsets, 2, axis=0).std()


def test_a_wrong_period_does_not_win_by_an_error_that_is_almost_zero():
    y, x = np.indices((200, 320))
    picture = prepare(np.where((x % 32 < 2) | (y % 32 < 2), 230, 40).astype(np.uint8))
    points = np.float32(np.argwhere((x % 32 == 0) & (y % 32 == 0))[:, ::-1])
    ones = np.ones(len(points), np.float32)

    def track(start, guesses, _):
        return start + 32 * np.rint((guesses - start) / 32), ones[: len(start)], 0.025 * ones[: len(start)]

    wrong = PointMatches(points + np.float32([64, 0]), ones, 0.009 * ones)
    np.testing.assert_array_equal(resolve_rivals(PicturePair(picture, picture, points), wrong, track).points, points)
