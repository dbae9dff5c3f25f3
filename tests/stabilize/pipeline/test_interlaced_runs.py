"""Interlaced video gets a frame for each field, except where frames must match those of something else."""

import json

import av
import numpy as np
import pytest
from PIL import Image

import stabilize
from stabilize.cli.boundary import run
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
