"""Jerks that are not the stabiliser's: what remains of a bump, and the error of tracks in a smeared frame."""

import cv2
import numpy as np
import pytest

from stabilize.metrics.judging import judge
from stabilize.metrics.robust.jerk import added_jerks
from stabilize.metrics.verdict import verdict
from tests.metrics import scenes

pytestmark = pytest.mark.slow
FRAMES, MIDDLE = 21, 10
PERCENT_PER_PX = 100 / scenes.SMALL[0]


def film(path, y_px):
    return scenes.write(path, (scenes.small_view(scenes.similarity(0, y)) for y in y_px))


def test_a_bump_that_is_spread_over_its_neighbours_counts_as_reduced(tmp_path):
    bump, spread = np.zeros((2, FRAMES))
    bump[MIDDLE - 1 : MIDDLE + 2] = 16  # jerks of 16 px at its ends, and none in its middle
    spread[MIDDLE - 2 : MIDDLE + 3] = 2, 6, 9, 6, 2  # a jerk of 6 px in the middle
    found = judge(film(tmp_path / "out.mkv", spread), film(tmp_path / "in.mkv", bump))
    assert found["worst_jerk"].input == pytest.approx(16 * PERCENT_PER_PX, rel=0.05)
    assert found["worst_jerk"].value == pytest.approx(6 * PERCENT_PER_PX, rel=0.05)
    assert found["added_jerk"].value == 0 and "jerk" not in verdict(found)


@pytest.mark.parametrize("fps", [10, 30, 120])
@pytest.mark.parametrize("delay_s, size, is_added", [(0.1, 0.03, False), (0.1, 0.09, True), (0.6, 0.03, True)])
def test_a_jerk_of_the_input_excuses_only_smaller_ones_near_it(fps, delay_s, size, is_added):
    t_s, (of_input, of_output) = np.arange(2 * fps) / fps, np.zeros((2, 2 * fps))
    of_input[fps], of_output[fps + round(delay_s * fps)] = 0.06, size
    assert np.isfinite(added_jerks(t_s, of_output, of_output, of_input)).any() == is_added


@pytest.mark.parametrize("is_smeared", [True, False])
def test_a_smeared_frame_is_no_jerk_but_a_displaced_one_is(is_smeared, tmp_path):
    """A light and fine texture in a still scene. The streaks are centred, but brighter at one end."""
    noise = np.random.default_rng(0).normal(size=(3, 260, 320)).astype(np.float32)
    fine, coarse = cv2.GaussianBlur(noise[0], (0, 0), 1.2), cv2.GaussianBlur(noise[1], (0, 0), 3)
    scene = 110 + np.where(np.arange(320) < 64, 400 * coarse, 40 * fine)
    frames = [scene[34:226]] * FRAMES
    if is_smeared:
        exposure = np.where(np.arange(-12, 13) == 12, 12.0, 1.0)
        frames[MIDDLE] = np.average([scene[34 + y : 226 + y] for y in range(-12, 13)], axis=0, weights=exposure)
    else:
        frames[MIDDLE] = scene[46:238]
    video = scenes.write(tmp_path / "clip.mkv", (frame.clip(16, 235).astype(np.uint8) for frame in frames))
    assert 3.2 * judge(video)["worst_jerk"].value == pytest.approx(0 if is_smeared else 24, abs=0.5)
