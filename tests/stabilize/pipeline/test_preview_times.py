"""A preview shows what the whole run shows at its place."""

from __future__ import annotations

from pathlib import Path

import pytest

from stabilize.config import Config, with_settings
from stabilize.errors import UsageError
from stabilize.pipeline.preview import preview_config
from stabilize.video.probe import probe

CLIP = Path(__file__).parents[3] / "samples" / "clips" / "walk.mp4"


def previewed(at_s, *settings):
    return preview_config(probe(CLIP), 2, at_s, with_settings(Config(), settings), None, "out.mp4")


def test_key_frames_stay_at_their_moments():
    config = previewed(4, "render.speed=[[0, 1], [2, 0.5]]", "path.strength.x=[[2, 0], [4, 1]]")
    assert config.part.start_s == 3
    assert config.render.speed == ((0, 0.5),) and config.path.strength.x == ((0, 0.5), (1, 1))


def test_the_subject_is_chosen_in_its_own_frame():
    config = previewed(None, "motion.subject=160,90@2.3")
    assert config.part.start_s == pytest.approx(2.3) and config.motion.subject == "160,90@0"
    assert previewed(3, "motion.subject=160,90@2.5").motion.subject == "160,90@0.5"
    assert previewed(3, "motion.subject=150,80,20,30@0:02.5").motion.subject == "150,80,20,30@0.5"
    with pytest.raises(UsageError, match="outside the preview"):
        previewed(6, "motion.subject=160,90@2.5")
