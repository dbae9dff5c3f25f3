"""The summary of `live` states the same quantities as that of `run`, under the same keys."""

import json

import pytest

from stabilize.cli.boundary import run
from stabilize.cli.live import EVIDENCE_KEYS
from stabilize.streaming import steadiness
from tests.short_clips import SMALL, write_small

OPTIONS = "--look-ahead", "10", "--encoder-preset", "ultrafast", "-y"


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_small("walk", tmp_path_factory.mktemp("clip") / "clip.mp4", 120, SMALL)


@pytest.fixture
def summarise(live, tmp_path):
    def call(source, *words):
        code, out, said = live(source, "-o", tmp_path / "live.mkv", *OPTIONS, "--json", *words)
        assert code == 0, said
        return json.loads(out)

    return call


@pytest.mark.slow
@pytest.mark.parametrize("words", [(), ("--aspect", "1:1", "--max-crop", "0:0.05,4:0.1")], ids=["plain", "reframed"])
def test_live_predicts_what_the_online_solver_predicts_for_a_file(words, clip, summarise, tmp_path, capfd):
    found = summarise(clip, *words)
    assert run(["run", str(clip), "-o", str(tmp_path / "run.mkv"), "--solver=online", *OPTIONS, "--json", *words]) == 0
    expected = json.loads(capfd.readouterr().out)
    assert found["shake_unknown"] is None and found["vibration_after_px"] < found["vibration_before_px"] / 2
    for key in (*EVIDENCE_KEYS, "cropping_ratio"):
        assert found[key] == (None if expected[key] is None else pytest.approx(expected[key], rel=0.1)), key


@pytest.mark.slow
def test_segments_add_up_to_the_whole(clip, summarise, monkeypatch):
    whole, lengths, assess = summarise(clip), [], steadiness.Steadiness._assess

    def counted(self, segment):
        lengths.append(len(segment.frames))
        assess(self, segment)

    monkeypatch.setattr(steadiness.Steadiness, "_assess", counted)
    monkeypatch.setattr(steadiness, "SEGMENT_FRAMES_MAX", 59)
    parts = summarise(clip)
    assert lengths == [59, 59, 2] and parts["shake_unknown"] is None
    for key in ("cropping_ratio", "zoom_range", "at_crop_limit"):
        assert parts[key] == pytest.approx(whole[key]), key
    for key in ("vibration_before_px", "vibration_bound_px", "shake_before", "acceleration_ratio"):
        assert parts[key] == pytest.approx(whole[key], rel=0.2), key


@pytest.mark.slow
@pytest.mark.parametrize("frames", [1, 12])
def test_a_short_video_gets_its_crop_but_no_gain(frames, summarise, live, tmp_path):
    short = write_small("walk", tmp_path / "short.mp4", frames, SMALL)
    found = summarise(short)
    assert found["shake_unknown"] == "short" and found["vibration_after_px"] is None
    assert 0.6 < found["cropping_ratio"] <= 1
    assert found["verdict"] in live(short, "-o", tmp_path / "again.mkv", *OPTIONS)[2]
