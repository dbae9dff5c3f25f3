"""What comes out of `run`, and where it goes."""

from pathlib import Path

import numpy as np
import pytest

from stabilize.video.decode.reader import read_frames
from tests.stabilize.video import clipmaker, interlaced


@pytest.mark.parametrize("command", ["run a.mp4 b.mp4", "batch a.mp4 b.mp4", "run ."])
def test_several_videos_are_not_written_to_the_name_of_one(command, tmp_path, monkeypatch, cli, content):
    for name in ("a.mp4", "b.mp4"):
        clipmaker.write(tmp_path / name, frames=2)
    monkeypatch.chdir(tmp_path)
    before = content(tmp_path)
    result = cli(*command.split(), "-o", "steady.mp4")
    assert result.code == 2 and "-o steady" in result.err and result.err.count("\n") == 1
    assert content(tmp_path) == before


@pytest.mark.slow
def test_each_preview_takes_the_place_of_the_one_before(clip: Path, cli):
    preview = clip.with_name("clip_preview.mp4")
    first = cli("run", clip, "--preview", "5", "--quiet")
    size = preview.stat().st_size
    second = cli("run", clip, "--preview", "5", "--max-crop", ".05", "--crf", "40", "--quiet")
    assert (first.code, second.code) == (0, 0), second.err
    assert preview.stat().st_size != size
    named = cli("run", clip, "--preview", "5", "-o", preview)
    assert named.code == 4 and "already exists" in named.err, "a name that the user gave is not replaced"


def combs(path: Path) -> float:
    """How much neighbouring lines differ, levels; the scene itself has none."""
    frames = [np.asarray(frame.planes[0], float)[4:-4, 16:-16] for frame in read_frames(path)]
    return float(np.mean([np.abs(np.diff(frame, axis=0)).mean() for frame in frames]))


@pytest.mark.slow
def test_no_combs_are_burnt_into_the_output(tmp_path, cli):
    clip = interlaced.write(tmp_path / "in.mp4")
    assert combs(clip) > 10
    for choice, frames, limit in (((), 48, 2.0), (("--deinterlace", "frame"), 24, 2.0)):
        result = cli("run", clip, "-o", tmp_path / "out.mkv", "-y", "--codec", "ffv1", *choice)
        assert result.code == 0 and "interlaced" in result.out, result.err
        assert combs(tmp_path / "out.mkv") < limit
        assert len(list(read_frames(tmp_path / "out.mkv"))) == frames
    assert cli("run", clip, "-o", tmp_path / "off.mkv", "--deinterlace", "off", "--codec", "ffv1").code == 0
    assert combs(tmp_path / "off.mkv") > 10


@pytest.mark.slow
def test_live_makes_whole_pictures_too(tmp_path, cli):
    clip = interlaced.write(tmp_path / "in.mp4")
    result = cli("live", clip, "-o", tmp_path / "out.mkv", "--codec", "ffv1")
    assert result.code == 0, result.err
    assert combs(tmp_path / "out.mkv") < 2
