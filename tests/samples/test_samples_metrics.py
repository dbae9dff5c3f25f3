"""The benchmarks' judge measures what is known of generated pictures."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from benchmarks import judge
from benchmarks.arguments import split_options
from samples import ClipSpec, truth
from tests.generated import generated_frames


def grays(spec: ClipSpec) -> list[np.ndarray]:
    return [cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY) for _, picture in generated_frames(spec)]


@pytest.mark.slow
def test_homography_is_the_true_one_to_a_tenth_of_a_pixel(small: ClipSpec) -> None:
    spec = replace(small, duration_s=0.1)
    pictures, corners = grays(spec), np.array([[[0, 0], [319, 0], [319, 180], [0, 180]]], float)
    for previous, following, H_true in zip(pictures[:-1], pictures[1:], truth(spec).H_next_prev, strict=True):
        H = judge.homography(previous, following)
        assert H is not None
        error = cv2.perspectiveTransform(corners, H) - cv2.perspectiveTransform(corners, H_true)
        assert np.linalg.norm(error, axis=2).mean() < 0.1


@pytest.mark.slow
def test_images_of_different_places_have_no_homography(small: ClipSpec) -> None:
    first, other = (grays(replace(small, seed=seed, duration_s=0.04))[0] for seed in (3, 4))
    assert judge.homography(first, other) is None


@pytest.mark.slow
def test_a_crop_is_registered_to_its_image(small: ClipSpec) -> None:
    picture = grays(replace(small, duration_s=0.04))[0][:180]
    crop = cv2.resize(picture[18:162, 48:304], (320, 180), interpolation=cv2.INTER_CUBIC)
    H = judge._normalised(judge.registered(np.asarray(crop, np.uint8), picture), crop.shape, picture.shape)
    assert judge.visible_share(H) == pytest.approx(0.64, abs=0.003)
    np.testing.assert_allclose(H @ [0, 0, 1] / H[2, 2], [0.15, 0.1, 1], atol=0.003)


def test_area_outside_the_input_is_not_visible() -> None:
    assert judge.visible_share(np.diag([1.0, 1.0, 0.5])) == pytest.approx(1.0)  # twice as large, from one corner
    assert judge.visible_share(np.array([[1, 0, 0.5], [0, 1, 0], [0, 0, 1.0]])) == pytest.approx(0.5)


def test_distortion_is_that_of_a_stretch_and_not_of_a_rotation() -> None:
    to_px = np.diag([640.0, 360, 1])
    rotation = np.linalg.inv(to_px) @ np.vstack([cv2.getRotationMatrix2D((100, 60), 20, 0.8), [0, 0, 1]]) @ to_px
    assert judge.isotropy(rotation, 640 / 360) == pytest.approx(1)
    assert judge.isotropy(3 * rotation @ np.diag([1, 0.9, 1]), 640 / 360) == pytest.approx(0.9)


def steps(centre: np.ndarray, roll_deg: np.ndarray) -> judge.Steps:
    """Of paths over n frames: centre (n, 2) and roll (n,)."""
    return judge.Steps(np.diff(centre, axis=0), np.diff(roll_deg), np.ones(len(centre) - 1, bool), 30.0)


def test_a_straight_path_has_neither_accel_nor_jitter_and_a_failed_pair_adds_none() -> None:
    even = steps(np.outer(np.arange(91), [3.0, -1.0]), np.zeros(91))
    step, judged = even.step_px.copy(), even.found.copy()
    step[40], judged[40] = (200.0, 50.0), False
    shake = judge.shake(replace(even, step_px=step), judged, 30)
    assert shake.accel_px < 1e-9 and shake.jitter_px < 1e-9
    assert shake.judged == pytest.approx(89 / 90)


def test_accel_jitter_and_roll_of_a_sine_are_the_textbooks() -> None:
    sine = np.sin(2 * np.pi * 3 * np.arange(601) / 30)
    moving = steps(np.stack([2 * sine, 0 * sine], axis=1), 3 * sine)
    shake = judge.shake(moving, moving.found, 30)
    rms = 2 / np.sqrt(2)
    assert shake.jitter_px == pytest.approx(rms, rel=0.01)  # a Gaussian of 0.5 s lets nothing of 3 Hz through
    assert shake.accel_px == pytest.approx(rms * (2 * np.sin(np.pi * 3 / 30)) ** 2, rel=0.01)
    assert shake.roll_deg == pytest.approx(3 / np.sqrt(2), rel=0.01)


def test_turn_and_scale_between_pictures_are_the_true_ones(small: ClipSpec) -> None:
    picture = grays(replace(small, duration_s=0.04))[0]
    turned = cv2.getRotationMatrix2D((100, 60), -0.7, 1.01)  # OpenCV counts anticlockwise, ours is as y: down
    fit = judge.motion(picture, np.asarray(cv2.warpAffine(picture, turned, picture.shape[::-1]), np.uint8))
    assert fit is not None
    step = judge._turn_and_scale(fit)
    assert np.degrees(np.angle(step)) == pytest.approx(0.7, abs=0.02)
    assert abs(step) == pytest.approx(1.01, abs=5e-4)


def test_arguments_after_two_dashes_are_for_stabilize() -> None:
    assert split_options(["--jobs", "1", "--", "--smoothness", "2"]) == (["--jobs", "1"], ["--smoothness", "2"])
    assert split_options(["--jobs", "1"]) == (["--jobs", "1"], [])
