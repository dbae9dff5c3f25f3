"""The pulse of the sharpness, on a still image of which some frames are blurred, darkened or replaced."""

from collections.abc import Callable

import cv2
import numpy as np
import pytest

from stabilize.metrics.robust.detail_scores import detail_scores
from stabilize.metrics.robust.measure import measure
from stabilize.metrics.video import GrayFrame

NOISE = np.random.default_rng(0).standard_normal((96, 128), np.float32)
STILL = cv2.GaussianBlur(128 + 60 * np.sign(cv2.GaussianBlur(NOISE, (0, 0), 3)), (0, 0), 0.7)
BLURRED = cv2.blur(STILL, (7, 1))


def pulse_and_soft_frames(image_at: Callable[[int], np.ndarray], frames: int = 31, fps: int = 30) -> list[float | None]:
    pairs = [(GrayFrame(k, k / fps, np.rint(image_at(k)).astype(np.uint8)), None) for k in range(frames)]
    scores = {score.name: score.value for score in detail_scores(measure(iter(pairs), None, None), None, None).scores}
    return [scores["pulse"], scores["soft_frames"]]


@pytest.mark.parametrize("repeats", [1, 4])
def test_one_blurred_frame_in_five_has_its_known_pulse_at_any_frame_rate(repeats: int) -> None:
    def level(image: np.ndarray, axis: int) -> float:
        return np.log(np.mean(np.diff(cv2.GaussianBlur(image, (0, 0), 0.7), axis=axis) ** 2) / image.var())

    loss = np.array([level(STILL, axis) - level(BLURRED, axis) for axis in (0, 1)])
    pulse, soft = pulse_and_soft_frames(
        lambda k: BLURRED if k // repeats % 5 == 3 else STILL, 20 * repeats + 1, 30 * repeats
    )
    assert pulse == pytest.approx(np.sqrt(np.mean(loss**2) / 5), rel=0.05)
    assert soft == pytest.approx(0.2)


@pytest.mark.parametrize(
    "image_at",
    [lambda k: STILL * (0.7 if k % 3 else 1), lambda k: BLURRED if k > 15 else STILL, lambda k: 0 * STILL],
    ids=["flicker", "lasting blur", "black"],
)
def test_other_changes_are_no_pulse(image_at: Callable[[int], np.ndarray]) -> None:
    pulse, soft = pulse_and_soft_frames(image_at)
    assert pulse < 0.01
    assert soft == 0


def test_two_frames_have_no_pulse() -> None:
    assert pulse_and_soft_frames(lambda _: STILL, 2) == [None, None]
