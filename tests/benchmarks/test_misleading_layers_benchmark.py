"""The ground truth of the benchmark of misleading layers agrees with its pixels and with the path's own mapping."""

from dataclasses import astuple

import cv2
import numpy as np
import pytest

from benchmarks.quality.disturbances import RATE, Footage
from benchmarks.quality.misleading_layers import Result, Unsteadiness, output_unsteadiness, unsteadiness
from benchmarks.quality.robustness import analyse_encoded, encode
from benchmarks.quality.world.paths import affine_maps, camera_path
from stabilize import solve
from stabilize.notes.gain import Change, headline_text

FRAMES = 45
NOISE = np.random.default_rng(0).integers(0, 255, (22, 40), np.uint8)
WORLD = cv2.resize(NOISE, (320, 176), interpolation=cv2.INTER_CUBIC)


def test_uniform_motion_is_steady_and_alternation_is_not():
    time = np.arange(120.0)[:, None, None]
    assert unsteadiness(time * np.ones((1, 3, 2))).acceleration == pytest.approx(0)
    alternating = unsteadiness((-1) ** time * np.array([[[3.0, 4.0]]]))
    assert astuple(alternating) == pytest.approx((20, 5, 5), rel=0.1)


@pytest.mark.parametrize(
    ("after", "is_steady", "is_harmed"),
    [((0.25, 1.0), True, False), ((0.5, 1.0), False, False), ((1.2, 1.0), False, True), ((0.1, 2.4), True, True)],
)
def test_a_result_is_compared_with_the_clean_one_and_with_the_input(after, is_steady, is_harmed):
    result = Result(Unsteadiness(1.0, 2.0, 1.0), Unsteadiness(*after, 0.1), clean=Unsteadiness(0.1, 0.2, 0.1))
    assert (result.is_steady, result.is_harmed) == (is_steady, is_harmed)


@pytest.mark.parametrize(("shake_after", "is_false"), [(1.0, False), (2.0, False), (0.5, True), (0.0, True)])
def test_a_summary_may_state_only_the_reductions_that_the_scene_has(shake_after, is_false):
    summary = headline_text(Change(5.0, 0.5), Change(1.0, shake_after))
    result = Result(Unsteadiness(1.0, 2.0, 1.0), Unsteadiness(0.1, 2.1, 0.1), Unsteadiness(0.1, 0.2, 0.1), summary)
    assert result.claims_false_gain == is_false


@pytest.mark.slow
def test_points_of_the_scene_rest_in_the_output_and_points_of_the_frame_do_not():
    camera = camera_path(FRAMES, np.random.default_rng(1), "braced")
    maps = affine_maps(camera, WORLD.shape)
    images = [cv2.warpAffine(WORLD, one, WORLD.shape[::-1], borderMode=cv2.BORDER_REFLECT) for one in maps]
    path = solve(analyse_encoded(encode(Footage.of(images, [], np.zeros(0)), RATE)))
    in_scene = (maps @ np.array([[140, 160, 180], [70, 100, 88], [1, 1, 1]])).transpose(0, 2, 1)
    in_frame = np.broadcast_to(in_scene[0], in_scene.shape).copy()
    filmed = unsteadiness(in_scene).acceleration
    assert output_unsteadiness(in_scene, path).acceleration < 0.3 * filmed
    assert output_unsteadiness(in_frame, path).acceleration == pytest.approx(filmed, rel=0.25)
