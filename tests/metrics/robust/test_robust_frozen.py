"""An image that the encoder has frozen is no evidence of a steady camera."""

import numpy as np
import pytest

from stabilize.metrics.judging import judge
from tests.metrics import scenes

pytestmark = pytest.mark.slow


def dark_frames(amplitude_px, contrast):
    at, rng = scenes.shake(amplitude_px), np.random.default_rng(0)
    views = (scenes.view(scenes.similarity(*at(index / 30))) for index in range(45))
    return [(8 + contrast * view + rng.normal(0, 0.7, view.shape)).astype(np.uint8) for view in views]


def test_shake_that_the_encoder_froze_is_not_measurable(tmp_path):
    frames = dark_frames(0.8, contrast=0.03)
    found = judge(scenes.write(tmp_path / "frozen.mp4", frames, codec="libx264", options={"crf": "34"}))
    assert found["vibration"].value is None and found["shake"].value is None


@pytest.mark.parametrize("amplitude_px", [0, 0.8])
def test_dark_footage_with_detail_is_measured(amplitude_px, tmp_path):
    frames = dark_frames(amplitude_px, contrast=0.25)
    found = judge(scenes.write(tmp_path / "dark.mp4", frames, codec="libx264", options={"crf": "18"}))
    true_px = amplitude_px * np.sqrt(len(scenes.SHAKE_HZ)) * 1920 / scenes.SIZE[0]
    assert found["vibration"].value == pytest.approx(true_px, rel=0.15, abs=0.5)
