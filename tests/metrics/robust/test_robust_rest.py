"""Rest, travel and mean zoom speed of known camera motion. 1 px of these frames is 6 px at 1920."""

import numpy as np
import pytest

from stabilize.metrics import judge
from stabilize.metrics.report.plots import path_chart
from stabilize.metrics.robust.path import CUT
from stabilize.metrics.robust.rest import KeyStep, measure_speeds
from tests.metrics.scenes import figure, similarity, view


def steps_of(position, axis=0):
    return np.outer(np.diff(position), np.eye(4)[axis])


@pytest.mark.slow
@pytest.mark.parametrize(("fps", "scale"), [(10, 3), (24, 1), (60, 1)])
@pytest.mark.ci_cases("24-1")
def test_a_hold_and_a_move_measure_the_same_in_any_format(fps, scale):
    moved_s = np.maximum(np.arange(2 * fps + 1) / fps - 1, 0)
    result = judge([view(similarity(10 * t, zoom=np.exp(0.02 * t)), scale=scale) for t in moved_s], fps=fps)
    rest_s = 1 - 1 / 6  # Later spans reach into the move.
    assert figure(result, "rest") == pytest.approx(rest_s / 2, abs=0.02)
    assert (figure(result, "travel"), figure(result, "mean_zoom_speed")) == pytest.approx((30, 1), rel=0.05)
    np.testing.assert_allclose(path_chart([result]).panels[0].marks[0].intervals, [[0, rest_s]], atol=0.05)


@pytest.mark.slow
def test_noise_and_a_slow_object_leave_a_camera_at_rest_at_240_fps():
    frames = np.tile(view(similarity()), (81, 1, 1))
    for index, frame in enumerate(frames):
        frame[40:140, 40:140] = view(similarity(500 + index / 10), (100, 100))
    noisy = (frames + np.random.default_rng(0).normal(0, 3, frames.shape)).clip(0, 255).astype(np.uint8)
    assert figure(judge(noisy, fps=240), "rest") == 1


@pytest.mark.parametrize("axis", range(4))
@pytest.mark.parametrize(("speed_px_s", "rest"), [(1.4, 1), (1.6, 0)])
def test_rest_ends_at_its_speed_limit_with_uneven_timestamps(axis, speed_px_s, rest):
    t_s = np.cumsum(np.tile([0.02, 0.05], 20))
    speeds = measure_speeds(t_s, steps_of(speed_px_s * t_s / (640 if axis < 2 else 300), axis), ())
    assert speeds.mean(speeds.rest) == rest


def test_a_vibration_that_repeats_with_the_span_is_not_rest():
    t_s = np.arange(60) / 30
    assert not measure_speeds(t_s, steps_of(2 / 640 * np.sin(6 * np.pi * t_s)), ()).rest.any()


def test_cuts_and_untracked_frames_count_neither_as_rest_nor_as_travel():
    t_s, step = np.arange(90) / 30, np.zeros((89, 4))
    step[30:, 0], step[29], step[59:] = 0.01, CUT, np.nan
    speeds = measure_speeds(t_s, step, [KeyStep(t_s[25], t_s[35], np.zeros(4))])
    np.testing.assert_array_equal(speeds.rest, np.repeat([1, 0, np.nan], 30))
    assert (speeds.mean(speeds.rest), speeds.mean(speeds.travel)) == pytest.approx((0.5, 0.15))


def test_key_frames_that_follow_an_overlay_do_not_hide_a_pan():
    t_s = np.arange(11) / 30
    assert measure_speeds(t_s, steps_of(t_s / 5), [KeyStep(0, t_s[-1], np.zeros(4))]).travel == pytest.approx(0.2)
