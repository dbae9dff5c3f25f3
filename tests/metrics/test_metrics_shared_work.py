"""Each video is decoded once and each frame's features are computed once, whatever the threads and the spool."""

import io
import os
import sys
import tempfile
import time
import tracemalloc
from collections import Counter
from contextlib import closing
from itertools import pairwise, product
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.metrics import progress, spool
from stabilize.metrics.dataset import run
from stabilize.metrics.dataset.frame_counts import FrameCounts, reporter
from stabilize.metrics.dataset.layout import Job
from stabilize.metrics.errors import MismatchError, VideoReadError
from stabilize.metrics.inputs import footage
from stabilize.metrics.judging import Session, judge
from stabilize.metrics.papers import alignment, nndvs, sift
from stabilize.metrics.video import GrayFrame, probe
from stabilize.terminal import progress as terminal_progress
from tests.metrics import scenes

FRAMES, FPS = 36, 10
NOISE = cv2.GaussianBlur(np.random.default_rng(1).normal(size=(140, 300)), (0, 0), 2)
SCENE = np.clip(128 + 45 * NOISE / NOISE.std(), 30, 255).astype(np.uint8)


def pan(shake_px):
    return [SCENE[20 + shake_px * (i % 3) :, 4 * i :][:96, :128].copy() for i in range(FRAMES)]


@pytest.fixture(scope="module")
def videos(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shared_work")
    frames = {"input": pan(3), "steady": pan(0), "half": pan(1), "part": pan(0)[12:24]}
    frames["other"] = [np.flipud(frame).copy() for frame in pan(0)[:12]]
    return {name: scenes.write(folder / f"{name}.mkv", each, FPS) for name, each in frames.items()}


@pytest.fixture
def decoded(monkeypatch):
    counts, read_gray = Counter(), footage.read_gray

    def counting(path, *arguments):
        counts[path.stem] += 1
        return read_gray(path, *arguments)

    monkeypatch.setattr(footage, "read_gray", counting)
    return counts


def everything(judgement):
    columns = {name: values.tobytes() for name, values in (judgement.frames | judgement.extra).items()}
    return judgement.as_dict(), judgement.timing, columns


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["robust", "difrint", "nndvs"])
@pytest.mark.ci_cases("robust")
def test_shared_work_and_threads_change_no_result_and_decode_each_video_once(mode, videos, decoded, request):
    names = ["part", "steady", "half"]
    with closing(Session(videos["input"], mode, outputs=4, threads=5)) as session:
        with pytest.raises(MismatchError):
            session.judge(videos["other"])
        together = [everything(session.judge(videos[name])) for name in names]
    assert decoded == dict.fromkeys(videos, 1)
    request.getfixturevalue("cached_sift")  # only for the references, so the threads have computed their own features
    for name, expected in zip(names, together, strict=True):
        with closing(Session(videos["input"], mode, threads=1)) as session:
            assert everything(session.judge(videos[name])) == expected


@pytest.mark.parametrize("long_side, decodes", [(640, 1), (100, 2)], ids=["one size", "two sizes"])
@pytest.mark.usefixtures("cached_sift")
@pytest.mark.slow
@pytest.mark.ci_cases("two sizes")
def test_modes_share_their_frames_and_change_no_result(long_side, decodes, videos, decoded, monkeypatch):
    monkeypatch.setattr(footage.Footage, "analysis_long_side_px", long_side)
    modes = ("dvs", "robust", "difrint", "nndvs")
    with closing(Session(videos["input"], modes)) as session:
        together = [everything(session.judge(videos["steady"], mode=mode)) for mode in modes]
    assert decoded == {"input": decodes, "steady": decodes}
    assert together == [everything(judge(videos["steady"], videos["input"], mode)) for mode in modes]


@pytest.mark.slow
@pytest.mark.usefixtures("cached_sift")
def test_features_are_computed_once_across_methods_and_modes(videos, monkeypatch):
    calls = []
    monkeypatch.setattr(alignment, "detect", lambda gray: calls.append(1) or sift.detect(gray))
    with closing(Session(videos["input"], ("difrint", "difrint-v0"), outputs=2)) as session:
        for name, mode in product(("steady", "half"), session.modes):
            session.judge(videos[name], mode=mode)
    assert len(calls) == 3 * FRAMES


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["full", "no folder"])
@pytest.mark.ci_cases("full")
@pytest.mark.usefixtures("cached_sift")
def test_frames_that_cannot_be_spooled_are_decoded_again(fault, videos, decoded, monkeypatch, tmp_path):
    expected = everything(judge(videos["part"], videos["input"]))
    assert decoded == {"part": 1, "input": 1}
    if fault == "full":
        monkeypatch.setattr(spool, "BYTES_MAX", 100_000)
    else:
        monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    assert everything(judge(videos["part"], videos["input"])) == expected
    assert decoded["input"] > 2


def test_a_video_that_is_measured_alone_has_no_note_about_its_input(videos):
    assert not [note for note in judge(videos["part"]).notes if "input" in note]


def test_only_frames_at_analysis_size_are_searched(videos, monkeypatch):
    info = probe(videos["input"])
    with closing(footage.Footage(info, full_size=True)) as video:
        assert video.small is video
    monkeypatch.setattr(footage.Footage, "analysis_long_side_px", 64)
    with closing(footage.Footage(info, full_size=True)) as video:
        assert video.small.scene.samples[0].gray.shape == (48, 64) and next(video.frames()).gray.shape == (96, 128)


@pytest.mark.slow
def test_spooled_frames_take_no_memory(videos, monkeypatch):
    frames = (GrayFrame(i, i / 30, np.full((360, 640), i % 256, np.uint8)) for i in range(300))
    monkeypatch.setattr(footage, "read_gray", lambda *_: frames)
    with closing(footage.Footage(probe(videos["input"]))) as video:
        tracemalloc.start()
        try:
            for _ in range(2):
                assert [frame.gray[0, 0] for frame in video.frames()] == [i % 256 for i in range(300)]
            assert tracemalloc.get_traced_memory()[1] < 20 * 360 * 640
        finally:
            tracemalloc.stop()


@pytest.mark.skipif(sys.platform != "linux", reason="reads the Linux mount table")
@pytest.mark.parametrize("kind, is_stored", [("ext4", True), ("tmpfs", False)])
def test_nothing_is_spooled_to_a_file_system_in_memory(kind, is_stored, monkeypatch, tmp_path):
    device, table = tmp_path.stat().st_dev, tmp_path / "mountinfo"
    table.write_text(f"1 0 {os.major(device)}:{os.minor(device)} / / rw - {kind} none rw\n")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(spool, "FALLBACK_FOLDER", str(tmp_path))
    monkeypatch.setattr(spool, "MOUNT_TABLE", str(table))
    with closing(spool.Spool()) as stored:
        assert stored.cached("key", lambda: 1) == 1 and ("key" in stored) == is_stored


def test_a_read_error_reaches_every_reader(videos, monkeypatch):
    def failing(*_):
        yield GrayFrame(0, 0.0, SCENE)
        raise VideoReadError("failed midway")

    monkeypatch.setattr(footage, "read_gray", failing)
    with closing(footage.Footage(probe(videos["input"]))) as video:
        for _ in range(2):
            with pytest.raises(VideoReadError, match="midway"):
                list(video.frames())


def test_spooled_features_are_exact():
    features = sift.detect(SCENE)
    with closing(spool.Spool()) as stored:
        stored.store("key", features)
        assert np.array_equal(stored["key"].descriptors, features.descriptors)
        assert np.array_equal(stored["key"].points, features.points)


def test_nndvs_tracks_from_the_last_matched_frame():
    first, lost, third = (GrayFrame(i, i / FPS, gray) for i, gray in enumerate(pan(0)[:3]))
    path = nndvs.KltPath()
    path.add(first, None)
    path.add(lost, nndvs._Step(0, None))
    path.add(third, nndvs._Step(1, nndvs.klt_homography(lost.gray, third.gray)))
    assert path.failed == 1 and path.H[0, 2] == pytest.approx(-8, abs=0.5)


@pytest.mark.parametrize(
    "cores, tasks, threads", [(8, 1, [8]), (8, 3, [3] * 3), (2, 3, [1, 1, 2]), (2, 4, [1, 1, 2, 2]), (1, 2, [1, 1])]
)
def test_few_clips_use_all_cores(cores, tasks, threads):
    assert run.LocalWorkers(cores).threads(tasks) == threads


@pytest.mark.exhaustive
def test_score_counts_frames_and_a_mismatch_loses_only_its_own_method(videos, tmp_path):
    jobs = [Job(name, "", "pan", videos["input"], videos[name]) for name in ("half", "other", "steady")]
    seen = []
    outcomes = run.score_dataset(jobs, "robust", tmp_path, run.processes(2), on_frames=lambda *now: seen.append(now))
    assert [outcome.judgement is None for outcome in outcomes] == [False, True, False]
    assert "different footage" in outcomes[1].error
    assert seen[-1] == (2 * FRAMES + 12,) * 2 and all(a[0] <= b[0] for a, b in pairwise(seen))


def test_the_frames_of_an_unfinished_job_count():
    job, seen, expected = Job("m", "", "clip", Path("in"), Path("out")), [], run.Future()
    expected.set_result([50])
    with closing(FrameCounts(lambda *now: seen.append(now))) as counts:
        counts.expect([job], expected)
        file = counts.file(job)
        reporter(file)(7)
        counts.show()
        counts.finish(job)
        counts.show()
    assert seen == [(7, 50), (50, 50)] and not file.parent.exists()


def test_progress_shows_a_total_that_comes_later(monkeypatch):
    lines = []
    monkeypatch.setattr(sys, "stderr", io.StringIO())
    monkeypatch.setattr(terminal_progress, "LINE_INTERVAL_S", 0.01)
    monkeypatch.setattr(terminal_progress, "complain", lines.append)
    with progress.progress("scoring", None, True) as tick:
        tick(7, 50)
        lines.clear()
        while len(lines) < 2:
            time.sleep(0.01)
    assert lines[-1].startswith("scoring: 7 of 50")
