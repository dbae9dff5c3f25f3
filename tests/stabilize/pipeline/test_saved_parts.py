"""A saved motion or path brings its own part of the video, and its own choice of frames."""

import json
from fractions import Fraction

import numpy as np
import pytest

from stabilize import Config
from stabilize.cli.boundary import run
from stabilize.config import with_settings
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.stages.motion import analyse_motion
from stabilize.pipeline.stages.sync import find_gyro_logs, synchronise_run
from stabilize.storage.path_file import load_path
from stabilize.tuning.log import ComparedLog
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import probe
from tests.short_clips import CLIPS, SMALL, write_small
from tests.stabilize.video import clipmaker


def stabilize(*words):
    return run([str(word) for word in words])


def lumas(file):
    return np.array([frame.planes[0] for frame in read_frames(file)]).astype(int)


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_small("walk", tmp_path_factory.mktemp("saved") / "walk.mp4", 60, (160, 96))


@pytest.fixture(scope="module")
def part(clip):
    motion, path = clip.with_name("part_motion.npz"), clip.with_name("part_path.npz")
    assert stabilize("analyse", clip, "--start", 0.5, "--end", 1, "-o", motion, "-q") == 0
    assert stabilize("solve", motion, "-o", path, "-q") == 0
    return {"--motion": motion, "--path": path}


@pytest.mark.slow
def test_render_shows_the_part_that_was_analysed(clip, part, tmp_path):
    assert stabilize("run", clip, "--start", 0.5, "--end", 1, "-o", tmp_path / "run.mp4", "-q") == 0
    expected = lumas(tmp_path / "run.mp4")
    assert len(expected) == 15
    for option, file in part.items():
        assert stabilize("render", clip, option, file, "-o", tmp_path / "out.mp4", "-qy") == 0
        np.testing.assert_array_equal(lumas(tmp_path / "out.mp4"), expected)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("words, frames", [(["--start", 0.7], 9), (["--end", 0.8], 9), (["--start", 0.49], 15)])
def test_render_takes_less_than_the_saved_part(clip, part, tmp_path, capsys, *, words, frames):
    assert stabilize("render", clip, "--path", part["--path"], *words, "-o", tmp_path / "out.mp4", "--json") == 0
    assert json.loads(capsys.readouterr().out)["frames"] == len(lumas(tmp_path / "out.mp4")) == frames


@pytest.mark.slow_after_first
@pytest.mark.parametrize("words", [["--start", 0.2], ["--end", 1.5], ["--start", 1.2], ["--end", 0.3]])
def test_render_refuses_more_than_the_saved_part(clip, part, tmp_path, capsys, words):
    assert stabilize("render", clip, "--path", part["--path"], *words, "-o", tmp_path / "out.mp4") == 2
    assert "covers 0.50 to 1.00 s" in capsys.readouterr().err


@pytest.mark.slow
def test_inverse_of_a_hyperlapse_lies_over_the_chosen_frames(clip, tmp_path):
    motion, path, fast, back = (tmp_path / name for name in ("motion.npz", "path.npz", "fast.mkv", "back.mkv"))
    assert stabilize("analyse", clip, "-o", motion, "-q") == 0
    assert stabilize("solve", motion, "--set", "render.hyperlapse=6", "-o", path, "-q") == 0
    assert stabilize("render", clip, "--path", path, "--hyperlapse", 6, "--codec", "ffv1", "-o", fast, "-q") == 0
    assert stabilize("render", fast, "--path", path, "--inverse", "--video", clip, "-o", back, "-q") == 0
    chosen = np.isin([frame.pts for frame in read_frames(clip)], load_path(path)[0].timeline.pts)
    # The edge of the frame was cropped, so it comes from the original.
    edges = [frames[:, :, [0, -1]] for frames in (lumas(back), lumas(clip)[chosen])]
    assert len(edges[0]) == 10 and np.median(np.abs(edges[0] - edges[1])) == 0


@pytest.mark.slow
@pytest.mark.parametrize("fps, frames", [(15, 10), (60, 40), (24, 16)])
@pytest.mark.ci_cases("15-10", "60-40")
def test_a_hyperlapse_keeps_its_duration_at_another_frame_rate(clip, tmp_path, capsys, fps, frames):
    assert stabilize("run", clip, "--hyperlapse", 3, "--fps", fps, "-o", tmp_path / "out.mp4", "--json") == 0
    video = probe(tmp_path / "out.mp4").video
    assert (video.frames, video.average_rate) == (frames, Fraction(fps))
    assert not any("sync" in warning for warning in json.loads(capsys.readouterr().out)["warnings"])


def test_a_hyperlapse_cannot_show_more_frames_than_there_are(clip, tmp_path, capsys):
    assert stabilize("run", clip, "--end", 0.3, "--hyperlapse", 2, "--fps", 120, "-o", tmp_path / "out.mp4") == 2
    assert "at most 60 fps" in capsys.readouterr().err


@pytest.mark.slow
def test_the_comparison_shows_a_stereo_input_at_full_size(tmp_path):
    source = clipmaker.write(tmp_path / "in.mp4", frames=3, size=(256, 96))
    words = ["--stereo", "sbs", "--output-size", "64x", "-o", tmp_path / "out.mp4", "--compare", tmp_path / "both.mp4"]
    assert stabilize("run", source, *words, "-q") == 0
    left = lumas(tmp_path / "both.mp4")[0, :, :128]
    expected = np.array(next(read_frames(source, form=(128, 48, probe(source).video.layout))).planes[0])
    assert np.abs(left - expected).mean() < 4


@pytest.mark.slow
def test_the_gyro_offset_does_not_depend_on_the_start(tmp_path):
    source, offsets_ms = write_small("walk", tmp_path / "walk.mp4", 90, SMALL), []
    for start_s in (0, 1):
        config = with_settings(Config(), [f"part.start_s={start_s}"])
        plan = plan_run(source, config, RunRequest(gyro=CLIPS / "walk.csv"))
        run = Run(plan)
        motion = analyse_motion(run, has_log=True).motion
        comparison = synchronise_run(run, motion, find_gyro_logs(run)).comparison
        offsets_ms.append(ComparedLog(motion, comparison, run.start_s(motion.timeline)).facts(0.0)["offsetMs"])
    assert offsets_ms[1] == pytest.approx(offsets_ms[0], abs=5)
