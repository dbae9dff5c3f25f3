"""`run -o -`: the picture stays in time, and a pipe may take no more."""

import os
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import pytest

from tests.short_clips import write_small
from tests.stabilize.cli.result import CommandResult
from tests.stabilize.video import clipmaker


@pytest.fixture
def piped(cli: Callable[..., CommandResult], tmp_path: Path) -> Callable[..., tuple[CommandResult, Any]]:
    """Run a command whose standard output is a file: the result, and what FFmpeg makes of the file."""

    def call(source: Path, *options: str) -> tuple[CommandResult, Any]:
        stdout, target = os.dup(1), tmp_path / "out.y4m"
        with target.open("wb") as file:
            os.dup2(file.fileno(), 1)
            try:
                result = cli("run", source, "-o", "-", "--max-crop", "0", "--quiet", *options)
            finally:
                os.dup2(stdout, 1)
                os.close(stdout)
        assert result.code == 0, result.err
        return result, av.open(str(target), format="yuv4mpegpipe")

    return call


@pytest.mark.slow
def test_uneven_frames_are_shown_when_they_are_due(tmp_path, piped):
    pts = [512 * i for i in (0, 1, 2, 3, 7, 8, 9, 10, 11, 12)]
    result, container = piped(clipmaker.write(tmp_path / "in.mp4", frames=10, pts=pts), "--crf", "20")
    assert container.streams.video[0].average_rate == Fraction(25)
    shown = [clipmaker.number_of(frame.to_ndarray(format="gray")) for frame in container.decode(video=0)]
    assert shown == [0, 1, 2, 3, 3, 3, 3, 4, 5, 6, 7, 8, 9]
    assert "3 frames were duplicated" in result.err
    assert "no effect on a pipe, which carries uncompressed Y4M: remove --crf\n" in result.err


@pytest.mark.parametrize("stream, code", [("full", 4), ("gone", 0)])
def test_a_full_disk_is_one_line_and_a_closed_player_none(stream, code, tmp_path, forked):
    clip = write_small("handheld", tmp_path / "clip.mp4", 12, (160, 90))  # it can be tracked, so there is no warning
    result = forked("run", clip, "-o", "-", "--quiet", out=stream)
    assert result.code == code
    assert result.err.count("\n") == int(code != 0) and "internal" not in result.err
    assert code == 0 or "no space left" in result.err or "disk is full" in result.err
