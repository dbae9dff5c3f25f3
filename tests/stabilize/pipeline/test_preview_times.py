"""A preview shows what the whole run shows at its place."""

import json
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.errors import UsageError
from stabilize.pipeline import preview, preview_plan
from stabilize.pipeline.preview import context_config, preview_config
from stabilize.settings import PartConfig
from stabilize.video.probe import probe
from tests.metrics import scenes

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


def test_the_context_of_a_preview_counts_times_from_its_own_start(monkeypatch):
    monkeypatch.setattr(preview, "CONTEXT_S", 1.0)
    config = with_settings(Config(), ["path.strength.x=[[2, 0], [4, 1]]", "motion.subject=160,90@2.5"])
    context = context_config(probe(CLIP), PartConfig(2, 3), config)
    assert context.part == PartConfig(1, 4) and context.motion.subject == "160,90@1.5"
    assert context.path.strength.x == ((0, 0), (1, 0), (3, 1))


@pytest.mark.slow
@pytest.mark.parametrize("case", ["short", "long and cached", "long", "short and borrowing"])
def test_a_preview_has_the_framing_of_the_whole_run(case, tmp_path, monkeypatch, capsys):
    """The first half shakes so much more that it decides the zoom. The preview shows the second half."""
    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path / "motions") if "cached" in case else "off")
    if "long" in case:
        monkeypatch.setattr(preview_plan, "WHOLE_S_MAX", 1.0)
        monkeypatch.setattr(preview, "CONTEXT_S", 0.1 if "cached" in case else 1.2)
    shake_px = 12 if "borrowing" in case else 8  # strips absorb a part of it
    offsets_px = np.random.default_rng(0).uniform(-1, 1, (60, 2)) * np.where(np.arange(60) < 30, shake_px, 1)[:, None]
    offsets_px[:9] = 0  # what lies beyond the context does not matter
    clip = scenes.write(tmp_path / "in.mkv", (scenes.small_view(scenes.similarity(*one)) for one in offsets_px))

    max_borrow, least_zoom = ("0.04", 1.04) if "borrowing" in case else ("0", 1.08)

    def render(name, *words):
        options = "--zoom", "static", "--max-borrow", max_borrow, "--json", *words
        assert run(["run", str(clip), "-o", str(tmp_path / name), *options]) == 0
        with av.open(tmp_path / name) as video:
            frames = np.array([frame.to_ndarray(format="gray") for frame in video.decode(video=0)], float)
        return json.loads(capsys.readouterr().out), frames

    (whole, all_frames), (part, frames) = render("whole.mp4"), render("preview.mp4", "--preview", "0.5@1.74")
    assert whole["zoom_range"][0] > least_zoom
    assert part["zoom_range"] == pytest.approx(whole["zoom_range"], abs=0.01)
    assert len(frames) == part["frames"] == 15
    assert "summary_scope" in [note["kind"] for note in part["notes"]]
    if case != "long":
        assert np.abs(frames - all_frames[45:]).mean() < 2.5  # A shift by 1 px gives over 5.


@pytest.mark.slow
def test_a_preview_of_a_hyperlapse_begins_with_its_first_frame(tmp_path):
    clip = scenes.write(tmp_path / "in.mkv", (scenes.small_view(scenes.similarity(x)) for x in range(30)))
    assert run(["run", str(clip), "-o", str(tmp_path / "out.mkv"), "--hyperlapse", "2", "--preview", "0.4@0.7"]) == 0
    with av.open(tmp_path / "out.mkv") as video:
        times_s = [frame.time for frame in video.decode(video=0)]
    assert times_s == pytest.approx(np.arange(6) / 30, abs=0.002)
