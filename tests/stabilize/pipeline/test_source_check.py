"""Python's `render` uses a path only for the footage and the time range that were analysed."""

import shutil

import av
import cv2
import numpy as np
import pytest

from stabilize import analyse, render, solve
from stabilize.core import Timeline
from stabilize.errors import MotionError, UsageError
from stabilize.notes.note import as_notes
from stabilize.storage.motion_file import fingerprint, load_motion, save_motion

FRAMES, RATE = 16, 4


def write_scene(file, seed, gamma=1.0):
    texture = cv2.resize(np.random.default_rng(seed).random((16, 24)), (144, 96))
    world = (255 * texture**gamma).astype(np.uint8)
    with av.open(file, "w") as container:
        stream = container.add_stream("libx264", rate=RATE, width=128, height=72)
        for index in range(FRAMES):
            image = world[index % (3 + 2 * seed) :, index % (4 - 2 * seed) :][:72, :128].copy()
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="gray")))
        container.mux(stream.encode())
    return file


def frame_count(file):
    with av.open(file) as container:
        return sum(1 for _ in container.decode(video=0))


def kinds(warnings):
    return {note.kind for note in as_notes(warnings)}


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_scene(tmp_path_factory.mktemp("source") / "clip.mp4", seed=0)


@pytest.fixture(scope="module")
def motion(clip):
    return analyse(clip, start=1, end=2.5)


@pytest.fixture(scope="module")
def path(motion):
    return solve(motion)


def test_other_footage_is_refused_unless_the_check_is_off(path, tmp_path):
    other = write_scene(tmp_path / "other.mp4", seed=1)
    with pytest.raises(MotionError):
        render(other, path, tmp_path / "out.mp4", start=1, end=2.5)
    assert list(tmp_path.iterdir()) == [other]
    render(other, path, tmp_path / "out.mp4", check_source=False)
    assert frame_count(tmp_path / "out.mp4") == 6


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.solver=online", "path.solver=rotation", "render.hyperlapse=2"])
def test_every_kind_of_path_knows_its_video(clip, motion, setting, tmp_path):
    path = solve(motion, set=[setting])
    timing = {"hyperlapse": 2} if "hyperlapse" in setting else {}
    with pytest.raises(MotionError):
        render(write_scene(tmp_path / "other.mp4", seed=1), path, tmp_path / "out.mp4", start=1, end=2.5, **timing)
    render(clip, path, tmp_path / "out.mp4", **timing)
    assert frame_count(tmp_path / "out.mp4") == len(path.timeline)


def test_a_graded_copy_gives_a_note_and_an_exact_copy_none(clip, path, tmp_path):
    graded = write_scene(tmp_path / "graded.mp4", seed=0, gamma=0.4)
    assert [note.severity for note in as_notes(render(graded, path, tmp_path / "a.mp4"))] == ["note"]
    assert not render(shutil.copy(clip, tmp_path), path, tmp_path / "b.mp4")


def test_a_saved_motion_still_knows_its_video(clip, motion, tmp_path):
    save_motion(motion, tmp_path / "motion.npz", fingerprint(clip))
    path = solve(load_motion(tmp_path / "motion.npz")[0])
    with pytest.raises(MotionError, match="check_source=False"):
        render(write_scene(tmp_path / "other.mp4", seed=1), path, tmp_path / "out.mp4")


@pytest.mark.parametrize("trim, frames", [({}, 6), ({"start": 2}, 2), ({"end": 2}, 4)])
def test_the_analysed_range_is_rendered(clip, path, trim, frames, tmp_path):
    assert "unmatched_frames" not in kinds(render(clip, path, tmp_path / "out.mp4", **trim))
    assert frame_count(tmp_path / "out.mp4") == frames


@pytest.mark.parametrize("trim", [{"start": 2.75}, {"end": 3}])
def test_an_error_names_the_analysed_range(clip, path, trim, tmp_path):
    with pytest.raises(UsageError, match=r"1\.00 .* 2\.50"):
        render(clip, path, tmp_path / "out.mp4", **trim)


def test_a_path_class_with_its_own_timeline_renders_any_video(path, tmp_path):
    class OwnPath:
        timeline = Timeline(path.timeline.pts, path.timeline.time_base)

        def __getattr__(self, name):
            return getattr(path, name)

    render(write_scene(tmp_path / "other.mp4", seed=1), OwnPath(), tmp_path / "out.mp4", start=1, end=2.5)
    assert frame_count(tmp_path / "out.mp4") == 6


def test_an_explicit_earlier_start_is_rendered_with_a_warning(clip, path, tmp_path):
    assert "unmatched_frames" in kinds(render(clip, path, tmp_path / "out.mp4", start=0.5))
    assert frame_count(tmp_path / "out.mp4") == 8
