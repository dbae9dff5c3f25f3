"""Holds and the moves between them, on paths whose intent is known. Lengths are px at a long side of 640."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.core import Timeline
from stabilize.fusion.camera_path import camera_path
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.crop_solver.windows import cross_fade, shot_windows
from stabilize.settings import FuseConfig, PathConfig
from tests.stabilize.fusion.test_fusion_fuse import motion


def times(seconds, fps=30):
    return np.arange(round(fps * seconds)) / fps


def shake(time_s):
    waves = ((0.23, 4), (0.61, 3), (1.7, 2), (4.3, 0.5))
    return sum(px * np.sin(2 * np.pi * hz * time_s[:, None] * (1, 1.2) + 9 * hz) for hz, px in waves)


def eased_pan(time_s, start_s, duration_s, distance):
    progress = ((time_s - start_s) / duration_s).clip(0, 1)
    return np.outer((1 - np.cos(np.pi * progress)) / 2, (distance, 0))


def stabilised(filmed, fps=30, **settings):
    """Return the positions (n, 2) of the output's centre in the scene, and its widths (n,) as fractions."""
    timeline = Timeline(np.arange(len(filmed)), Fraction(1, fps))
    camera = replace(camera_path(motion(-np.diff(filmed, axis=0) / 320), FuseConfig()), timeline=timeline)
    path = solve_path(camera, PathConfig(**settings))
    return filmed + 320 * path.crop_pose[:, 2:], path.width_share


@pytest.mark.slow_after_first
@pytest.mark.parametrize("settings", [{}, {"zoom": "static"}, {"border": "black"}])
def test_a_standing_shot_rests_at_a_constant_zoom(settings):
    output, width = stabilised(shake(times(6)), **settings)
    assert np.ptp(output, axis=0).max() < 0.5 and np.ptp(width) < 0.001


def test_a_given_smoothing_time_holds_nothing():
    assert np.ptp(stabilised(shake(times(6)), smoothness_s=1)[0], axis=0).min() > 2


@pytest.mark.slow
@pytest.mark.parametrize("distance", [40, 300])
def test_a_perfect_pan_passes_through(distance):
    filmed = eased_pan(times(6), 1.5, 3, distance)
    output, width = stabilised(filmed)
    assert np.abs(output - filmed).max() < 1 and width.min() ** 2 > 0.98


@pytest.mark.slow
@pytest.mark.parametrize("fps", [24, 60, 120])
def test_a_shaky_pan_starts_and_ends_at_rest(fps):
    time_s = times(10, fps)
    intended = eased_pan(time_s, 3.5, 3, 300)
    output, _ = stabilised(intended + shake(time_s), fps)
    for hold in (time_s < 3, time_s > 7):
        assert np.ptp(output[hold], axis=0).max() < 0.5
    assert np.abs(output - intended).max() < np.ptp(shake(time_s))
    assert np.abs(np.diff(output, 2, axis=0)).max() < 1.5 * np.abs(np.diff(intended, 2, axis=0)).max()


@pytest.mark.slow
def test_a_slow_pan_never_stops():
    time_s = times(20)
    output, _ = stabilised(np.outer(time_s, (6, 0)) + shake(time_s))
    assert 30 * np.diff(output[:, 0]).min() > 3


@pytest.mark.slow
@pytest.mark.parametrize("start_s", [2, 3.85])
def test_a_knock_against_a_tripod_is_removed(start_s):
    output, width = stabilised(eased_pan(times(4), start_s, 0.1, 20))
    assert np.ptp(output, axis=0).max() < 0.5 and np.ptp(width) < 0.001


@pytest.mark.parametrize("fps", [30, 60, 240])
def test_the_windows_of_a_long_shot_have_the_same_times_at_any_frame_rate(fps):
    time_s = times(250, fps)
    windows = shot_windows(slice(0, len(time_s)), 1 / fps)
    assert [window.start / fps for window in windows] == [0, 100, 200]
    np.testing.assert_allclose(cross_fade([time_s[window] for window in windows]), time_s)


@pytest.mark.slow
def test_a_long_hold_leaves_the_crop_time_to_absorb_a_large_bump():
    time_s = times(40)
    filmed = eased_pan(time_s, 20, 0.1, 60) - eased_pan(time_s, 20.1, 0.2, 60)
    output, width = stabilised(filmed)
    assert np.abs(np.diff(output, 2, axis=0)).max() < 0.05 * np.abs(np.diff(filmed, 2, axis=0)).max()
    assert np.ptp(output[time_s < 12], axis=0).max() < 0.5 and width[0] > 0.98
