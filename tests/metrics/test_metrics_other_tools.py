"""Results as other programs write them: with another frame rate, as folders of frames, or delayed."""

import json
import shutil

import cv2
import numpy as np
import pytest
from scipy.ndimage import gaussian_filter
from typer.testing import CliRunner

import stabilize.errors
from stabilize.cli.boundary import run
from stabilize.metrics.dataset.layout import find_jobs
from stabilize.metrics.errors import UsageError, VideoReadError
from stabilize.metrics.judging import judge
from stabilize.metrics.video import read_gray
from tests.metrics import scenes
from tests.metrics.commandline import app

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("cached_sift", "score_in_process")]
FRAMES = 50


def shaken_frames(amplitude_px):
    """A shaky pan, in which no two frames show the same view."""
    shifts = map(scenes.shake(amplitude_px), (index / 30 for index in range(FRAMES)))
    return [scenes.small_view(scenes.similarity(x + 2 * index, y)) for index, (x, y) in enumerate(shifts)]


def changing_texture():
    """A texture that changes gradually, so that a frame resembles its neighbours less than itself."""
    noise = gaussian_filter(np.random.default_rng(0).normal(size=(FRAMES, 96, 160)), (6, 2, 2))
    return list((128 + 40 * noise / noise.std()).clip(0, 255).astype(np.uint8))


def write_images(folder, frames):
    folder.mkdir(parents=True)
    for number, frame in enumerate(frames, 1):  # without leading zeros, so that their names sort wrongly
        cv2.imwrite(str(folder / f"{number}.png"), frame)
    return folder


def metrics(*words):
    return CliRunner().invoke(app(), ["metrics", *map(str, words), "--json"])


@pytest.fixture(scope="module")
def frames():
    return shaken_frames(0.5)


@pytest.fixture(scope="module")
def source(clips):
    return scenes.write(clips / "other_tools.mkv", shaken_frames(2.0))


def test_the_same_frames_get_the_same_scores_in_any_form(frames, source, tmp_path):
    expected = judge(scenes.write(tmp_path / "30.mkv", frames), source)
    folder = write_images(tmp_path / "frames", frames)
    for out in (scenes.write(tmp_path / "25.mkv", frames, fps=25), folder, folder / "%d.png"):
        found = judge(out, source)
        for name in ("stability", "shake", "worst_jerk", "cropping_ratio"):
            assert found[name].value == pytest.approx(expected[name].value, rel=0.01), (out, name)
    assert len(str(expected)) < 3000 and "stability" in str(expected)


def test_images_alone_have_the_given_frame_rate(frames, tmp_path):
    folder = write_images(tmp_path / "frames", frames)
    as_video = judge(scenes.write(tmp_path / "20.mkv", frames, fps=20))["stability"].value
    assert json.loads(metrics(folder, "--fps", 20).stdout)["scores"]["stability"]["value"] == pytest.approx(
        as_video, 0.01
    )
    assert isinstance(metrics(folder, "--csv", folder / "3.png", "--overwrite").exception, UsageError)
    (folder / "9.png").unlink()
    assert any("1 missing" in note for note in judge(folder).notes)
    cv2.imwrite(str(folder / "8.png"), frames[0][:100])
    with pytest.raises(VideoReadError, match=r"8\.png"):
        judge(folder)
    (folder / "7.png").write_text("damaged")
    with pytest.raises(VideoReadError, match=r"7\.png"):
        judge(folder)


@pytest.mark.parametrize(("delay", "suffix"), [(3, "mkv"), (3, "avi"), (14, "mkv")])  # Matroska rounds its timestamps
@pytest.mark.slow
@pytest.mark.ci_cases("14-mkv")
def test_a_delay_is_found(delay, suffix, tmp_path):
    moving = changing_texture()
    late = scenes.write(tmp_path / "late.mkv", [0 * moving[0]] * delay + moving[:-delay])
    timing = judge(late, scenes.write(tmp_path / f"in.{suffix}", moving)).timing
    assert timing.offset_s == pytest.approx(-delay / 30, abs=0.002)


def test_score_and_batch_take_folders_of_frames(frames, source, tmp_path):
    (tmp_path / "input").mkdir()
    ref, folder = shutil.copy(source, tmp_path / "input" / "a.mkv"), write_images(tmp_path / "tool" / "a", frames[:12])
    assert [(job.method, job.ref, job.out) for job in find_jobs(tmp_path)] == [("tool", ref, folder)]

    for expected in ("done", "kept"):
        [result] = stabilize.batch(stabilize.find_jobs([tmp_path / "tool"], tmp_path / "ours"), tmp_path / "ours")
        assert (result.status, result.job.target) == (expected, tmp_path / "ours" / "a.mp4"), result.error
    assert judge(tmp_path / "ours" / "a.mp4", folder).out.frames == 12


def test_fps_in_a_batch_is_the_rate_of_images_and_the_output_rate_of_videos(frames, tmp_path):
    folder = write_images(tmp_path / "images", frames[:12])
    video = scenes.write(tmp_path / "video.mkv", frames[:12])  # at 30 fps
    assert run(["batch", str(folder), str(video), "-o", str(tmp_path / "ours"), "--fps", "15", "-q"]) == 0
    for name, frame_count in (("images.mp4", 12), ("video.mkv", 6)):
        times_s = [frame.t_s for frame in read_gray(tmp_path / "ours" / name)]
        assert times_s == pytest.approx(np.arange(frame_count) / 15, abs=0.002)


@pytest.mark.exhaustive
def test_a_batch_takes_one_rate_for_images_and_another_for_their_output(frames, tmp_path):
    folder = write_images(tmp_path / "images", frames[:12])
    assert run(["batch", str(folder), "-o", str(tmp_path / "ours"), "--fps", "15", "--output-fps", "30", "-q"]) == 0
    times_s = [frame.t_s for frame in read_gray(tmp_path / "ours" / "images.mp4")]
    assert times_s == pytest.approx(np.arange(24) / 30, abs=0.002)


def test_the_tables_say_which_clips_were_scored_only_in_part(frames, source, tmp_path):
    (tmp_path / "input").mkdir()
    (tmp_path / "tool").mkdir()
    scenes.write(tmp_path / "input" / "a.mkv", frames[:35])
    shutil.copy(source, tmp_path / "tool" / "a.mkv")
    assert run(["score", str(tmp_path / "input"), str(tmp_path / "tool"), "-o", str(tmp_path / "scores"), "-q"]) == 0
    assert "skipped: tool 1/1" in (tmp_path / "scores" / "robust_summary.md").read_text()


def test_the_tables_say_which_clips_were_measured_at_another_speed(tmp_path):
    moving = changing_texture()
    for method, shown in (("input", moving), ("fast", moving[::2]), ("same", moving)):
        write_images(tmp_path / method / "a", shown)
    folders = [str(tmp_path / method) for method in ("input", "fast", "same")]
    assert run(["score", *folders, "-o", str(tmp_path / "scores"), "-q"]) == 0
    (note,) = (line for line in (tmp_path / "scores" / "robust_summary.md").read_text().splitlines() if "speed" in line)
    assert "fast 1/1" in note and "same 1/1" not in note


def test_figures_beside_videos_are_no_clips(frames, source, tmp_path):
    for folder in ("figures", "ours/debug/a"):
        write_images(tmp_path / folder, frames[:2])
    (tmp_path / "theirs").mkdir()
    for name in ("a.mkv", "ours/a.mkv", "theirs/a.mkv"):
        shutil.copy(source, tmp_path / name)
    assert [(job.method, job.clip) for job in find_jobs(tmp_path)] == [("ours", "a"), ("theirs", "a")]


def test_a_batch_does_not_write_over_its_images(frames, tmp_path):
    folder = write_images(tmp_path / "frames", frames[:12])
    before = {file: file.read_bytes() for file in folder.iterdir()}
    config = stabilize.with_options(overwrite=True)
    with pytest.raises(stabilize.errors.UsageError):
        list(stabilize.batch([stabilize.Job(folder, folder / "%d.png", config)], tmp_path))
    assert before == {file: file.read_bytes() for file in folder.iterdir()}


def test_the_input_is_the_file_with_the_recorded_fingerprint(frames, tmp_path, monkeypatch):
    (tmp_path / "other").mkdir()
    original, ours = scenes.write(tmp_path / "a.mkv", shaken_frames(2.0)[:10]), tmp_path / "other" / "ours.mp4"
    stabilize.stabilize_video(original, ours)
    scenes.write(tmp_path / "other" / "a.mkv", frames[:10])  # another program's result
    monkeypatch.chdir(tmp_path)
    assert original.samefile(json.loads(metrics(ours).stdout)["ref"]["path"])


def test_two_matching_inputs_need_ref(frames, source, tmp_path):
    shutil.copy(source, tmp_path / "a.mkv")
    scenes.write(tmp_path / "a.avi", frames)
    assert isinstance(metrics(scenes.write(tmp_path / "a_stabilized.mkv", frames)).exception, UsageError)
