"""An output that is too large or too long, or has an invalid size or rate, is refused before the analysis."""

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.core import Timeline
from stabilize.errors import UsageError
from stabilize.rendering.retiming.schedule import constant_rate_schedule
from stabilize.rendering.warp.size import planned_size
from stabilize.settings import PathConfig, RenderConfig
from stabilize.video.encode.limits import FRAMES_MAX, check_output_length
from stabilize.video.encode.plan import plan_output
from stabilize.video.probe import probe
from stabilize.video.retiming import retimed

CLIP = Path(__file__).parents[3] / "samples" / "clips" / "walk.mp4"
SLOWEST = ["--slow", "100", "--speed", "0.01"]


@pytest.fixture
def no_analysis(monkeypatch):
    def fail(*_, **__):
        pytest.fail("the analysis began before the refusal")

    monkeypatch.setattr("stabilize.pipeline.analysis.estimate_frames", fail)


def lasting(seconds):
    info = probe(CLIP)
    return replace(info, duration_s=seconds, video=replace(info.video, average_rate=Fraction(30), frames=30 * seconds))


@pytest.mark.slow_after_first
@pytest.mark.usefixtures("no_analysis")
@pytest.mark.parametrize(
    "options, message",
    [
        (["--fps", "0.5"], "fps must be a number from 1 to 1000"),
        (["--output-size", "0x"], "give 1280x for a width"),
        (["--output-size", "0x0"], "give 1280x for a width"),
        (["--output-size", "16384x"], "16384x9216; the limit is"),
        (["--output-size", "99999x2000"], "the limit is 16384 px"),
        ([*SLOWEST, "--fps", "1000"], "333,333 frames per input frame; the limit is"),
        ([*SLOWEST, "--fps", "1000", "--end", "0.2"], "per input frame"),
    ],
)
@pytest.mark.parametrize("output", ["out.mp4", "f%04d.png"])
def test_run_refuses(tmp_path, capsys, options, message, output):
    assert run(["run", str(CLIP), "-o", str(tmp_path / output), *options]) == 2
    assert message in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


@pytest.mark.usefixtures("no_analysis")
@pytest.mark.parametrize(
    "settings", [["render.size=16384x"], ["render.slow=100", "render.speed=0.01", "render.fps=99"]]
)
def test_the_library_refuses(tmp_path, settings):
    with pytest.raises(UsageError, match="the limit is"):
        stabilize.stabilize_video(CLIP, tmp_path / "out.mp4", with_settings(Config(), settings))


@pytest.mark.usefixtures("no_analysis")
@pytest.mark.parametrize("output", ["out.mp4", "f%04d.png"])
def test_the_length_of_the_used_part_is_checked_before_the_analysis(tmp_path, capsys, monkeypatch, output):
    monkeypatch.setattr("stabilize.video.encode.limits.FRAMES_MAX", 500)
    assert run(["run", str(CLIP), "-o", str(tmp_path / output), "--slow", "10", "--end", "2"]) == 2
    assert "would have 600 frames" in capsys.readouterr().err


def test_the_size_limit_is_that_of_inputs():
    info = probe(CLIP)
    assert planned_size(info.video, PathConfig(), RenderConfig(size="15360x")) == (15360, 8640)
    assert plan_output(info, "out.mkv", size=(16384, 8192)).size == (16384, 8192)
    for size in ((16384, 8194), (16386, 64)):  # as --frame expand makes them, after the path is solved
        with pytest.raises(UsageError, match="the limit is"):
            plan_output(info, "out.mkv", size=size)


def schedule(seconds, **settings):
    timeline = Timeline(np.arange(30 * seconds), Fraction(1, 30))
    return constant_rate_schedule(retimed(lasting(seconds), RenderConfig(**settings)), timeline)


def test_an_output_past_a_length_limit_is_not_scheduled():
    assert schedule(8, slow=100, speed=0.01) and schedule(3600, slow=100, fps=1)
    with pytest.raises(UsageError, match="10,800,000 frames; the limit is 8,388,608"):
        schedule(3600, slow=100)
    with pytest.raises(UsageError, match="hours; the limit is 100"):
        schedule(3700, slow=100, fps=1)


def test_the_length_limits_apply_only_to_what_retiming_adds():
    long = lasting(200 * 3600)
    output = retimed(long, RenderConfig(fps=25))
    check_output_length(output, long.video.frames, long.duration_s)
    assert output.video.frames > FRAMES_MAX
