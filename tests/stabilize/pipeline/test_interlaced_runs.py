"""Interlaced video gets a frame for each field, except where frames must match those of something else."""

import json
import os

import av
import numpy as np
import pytest
from PIL import Image

import stabilize
from stabilize.cli.boundary import run
from stabilize.pipeline.source import inspect_video
from stabilize.settings.overrides import with_settings
from tests.stabilize.video import interlaced
from tests.stabilize.video.interlaced import FRAMES

pytestmark = pytest.mark.slow
SD = (96, 480)  # only television formats are examined for combing


@pytest.fixture
def clip(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return interlaced.write(tmp_path / "in.mp4")


def frame_count(file):
    with av.open(file) as container:
        return sum(1 for _ in container.decode(video=0))


@pytest.mark.parametrize(("options", "frames"), [((), 2 * FRAMES), (("--deinterlace", "frame"), FRAMES)])
def test_saved_work_is_rendered_at_the_rate_of_its_analysis(options, frames, clip):
    """One frame per frame is what versions up to 0.8 saved by default."""
    assert run(["analyze", "in.mp4", "-o", "motion.npz", "-q", *options]) == 0
    assert run(["solve", "motion.npz", "--video", "in.mp4", "-o", "path.npz", "-q"]) == 0
    for saved in ["--motion", "motion.npz"], ["--path", "path.npz"], ["--path", "path.npz", "--no-check-source"]:
        assert run(["render", "in.mp4", *saved, "-o", "out.mp4", "-y", "-q"]) == 0
        assert frame_count("out.mp4") == frames
    assert run(["render", "out.mp4", "--path", "path.npz", "--inverse", "--video", "in.mp4", "-o", "back.mp4"]) == 0
    assert frame_count("back.mp4") == frames
    stabilize.inspect_run(clip, "panel.png", show=["crop"], at=0.2, path="path.npz")
    is_exported = run(["handover", "in.mp4", "--path", "path.npz", "-o", "a.csv", "-q"]) == 0
    assert is_exported == (frames == FRAMES)


@pytest.mark.parametrize(("options", "frames"), [({}, 2 * FRAMES), ({"deinterlace": "frame"}, FRAMES)])
def test_a_path_from_python_is_rendered_at_its_rate(options, frames, clip):
    stabilize.render(clip, stabilize.solve(stabilize.analyse(clip, **options)), "out.mp4")
    assert frame_count("out.mp4") == frames


@pytest.mark.parametrize(
    ("source", "options", "fields"),
    [("in.mp4", (), 2), ("in.ts", (), 2), ("in.y4m", (), 2), ("in.ts", ("--deinterlace", "frame"), 1)],
)
def test_live_video_gets_a_frame_for_each_field(source, options, fields, clip):
    interlaced.write(clip.with_name("in.ts"))
    woven = (interlaced.woven(number).tobytes() for number in range(FRAMES))
    clip.with_name("in.y4m").write_bytes(b"FRAME\n".join([b"YUV4MPEG2 W96 H64 F25:1 It A1:1 Cmono\n", *woven]))
    standard_input = os.dup(0)
    try:
        with open(source, "rb") as file:  # all but the MP4 are read as streams
            os.dup2(file.fileno(), 0)
        assert run(["live", source if source == "in.mp4" else "-", "-o", "out.mkv", "--crf", "4", *options]) == 0
    finally:
        os.dup2(standard_input, 0)
        os.close(standard_input)
    with av.open("out.mkv") as container:
        frames = list(container.decode(video=0))
    assert [frame.time for frame in frames] == pytest.approx(np.arange(fields * FRAMES) / (25 * fields))
    combing = np.abs(np.diff(frames[10].to_ndarray(format="gray").astype(int), axis=0))
    assert combing.mean() < 2


def test_a_table_of_frame_times_keeps_one_frame_for_each_row(clip):
    timed = with_settings(stabilize.Config(), ["gyro.frame_times=times.csv"])
    assert inspect_video(clip, timed).video.frames == FRAMES


def test_an_editor_gets_the_frames_of_the_file(clip):
    assert run(["handover", "in.mp4", "-o", "a.json", "-o", "a.trf", "--trf", "text", "-q"]) == 0
    assert len(json.loads(clip.with_name("a.json").read_text())["frames"]) == FRAMES
    assert run(["render", "in.mp4", "--motion", "a.trf", "-o", "out.mp4", "-q"]) == 0
    assert frame_count("out.mp4") == FRAMES


def test_arrays_and_numbered_images_keep_their_count(tmp_path):
    frames = np.array([interlaced.woven(number, size=SD) for number in range(FRAMES)])
    assert len(stabilize.stabilize_array(frames, fps=25).frames) == FRAMES
    for number, frame in enumerate(frames):
        Image.fromarray(frame).save(tmp_path / f"{number}.png")
    for output in "out%d.png", "out.mp4":
        assert run(["run", str(tmp_path / "%d.png"), "-o", str(tmp_path / output), "-q"]) == 0
    assert len(list(tmp_path.glob("out*.png"))) == FRAMES and frame_count(tmp_path / "out.mp4") == 2 * FRAMES
