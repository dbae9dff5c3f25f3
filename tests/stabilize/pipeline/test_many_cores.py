"""More cores bring more threads and processes, and change no result."""

from concurrent.futures import wait
from dataclasses import asdict
from fractions import Fraction
from itertools import islice

import av
import numpy as np
import psutil
import pytest

from stabilize import Config
from stabilize.config import with_settings
from stabilize.pipeline import analyse, analysis, stabilize_video
from stabilize.pipeline.checkpoints import helper_processes, parts
from stabilize.pipeline.source import select_video
from stabilize.pipeline.source_check import with_source_video
from stabilize.runtime import parallel
from stabilize.runtime.processes import ChildProcess
from stabilize.storage.checkpoints import CheckpointFolder
from stabilize.video.decode import frame_reader, reader
from stabilize.video.decode.open_input import reopen
from stabilize.video.probe import probe
from tests.stabilize.pipeline.walk_clip import FRAMES, write_walk
from tests.stabilize.runtime.child_tasks import die


@pytest.fixture(scope="module")
def long_clip(tmp_path_factory):
    """Over two minutes, so three parts, at one frame in two seconds."""
    return write_walk(tmp_path_factory.mktemp("long") / "walk.mp4", Fraction(1, 2))


@pytest.fixture
def pretend_cores(monkeypatch):
    def pretend(count, processes=1):
        monkeypatch.setattr(parallel, "usable_cores", lambda: count)
        monkeypatch.setattr(parallel, "_processes", processes)

    monkeypatch.setattr(frame_reader, "_PIXELS_PER_THREAD", 1000)
    monkeypatch.setattr(helper_processes, "total_memory_bytes", lambda: 32 << 30)
    monkeypatch.setattr(analysis, "total_memory_bytes", lambda: 32 << 30)
    return pretend


def measure_in_parts(clip, folder, progress=None):
    with CheckpointFolder(folder / "out.mp4") as checkpoints:
        return parts.measure_in_parts(select_video(clip, Config()), Config(), progress, True, folder=checkpoints)[0]


@pytest.mark.slow
def test_the_output_does_not_depend_on_the_cores(tmp_path, pretend_cores):
    clip, config = write_walk(tmp_path / "walk.mp4", Fraction(30)), with_settings(Config(), ["encode.codec=ffv1"])
    outputs = []
    for count in (1, 16):
        pretend_cores(count)
        stabilize_video(clip, tmp_path / f"{count}.mkv", config)
        frames = reader.read_frames(tmp_path / f"{count}.mkv")
        outputs.append([plane.tobytes() for frame in frames for plane in frame.planes])
    assert len(outputs[0]) == 3 * FRAMES and outputs[0] == outputs[1]


@pytest.mark.slow
@pytest.mark.timeout(60)
def test_a_decoder_with_many_threads_can_stop_at_any_frame(long_clip, pretend_cores):
    pretend_cores(16)
    for wanted in range(FRAMES):
        with reader.read_frames(long_clip) as frames:
            assert len(list(islice(frames, wanted))) == wanted


@pytest.mark.slow
@pytest.mark.parametrize("from_end", [1, 2, 3, 5, 8, 20])
@pytest.mark.parametrize("is_shared", [False, True])
@pytest.mark.ci_cases("False-1", "False-5", "True-1", "True-3")
def test_a_bad_packet_costs_the_same_frames_with_many_threads(long_clip, tmp_path, pretend_cores, from_end, is_shared):
    with av.open(str(long_clip)) as container:
        start, size = [(packet.pos, packet.size) for packet in container.demux(video=0) if packet.size][-from_end]
    data, damaged = bytearray(long_clip.read_bytes()), tmp_path / "damaged.mp4"
    data[start : start + size] = bytes(size)
    damaged.write_bytes(data)
    results = []
    for count in (1, 16):
        pretend_cores(count)
        with reopen(probe(damaged)) as source, reader.read_frames(source if is_shared else damaged) as frames:
            results.append(([frame.pts for frame in frames], frames.report.lost))
    assert results[0] == results[1] and 0 < results[0][1] == FRAMES - len(results[0][0])


@pytest.mark.slow
def test_helpers_measure_the_motion_of_one_process(long_clip, tmp_path, pretend_cores, monkeypatch):
    pretend_cores(1)
    alone = analyse(long_clip, Config())
    pretend_cores(9)
    monkeypatch.setattr(parts.Analyser, "estimate", None)  # only the helpers can do the work
    counts = []
    found = measure_in_parts(long_clip, tmp_path, lambda stage, done, total: counts.append(done))
    np.testing.assert_equal(asdict(with_source_video(found, select_video(long_clip, Config()))), asdict(alone))
    assert counts == sorted(counts) and counts[-1] == FRAMES


@pytest.mark.slow
@pytest.mark.parametrize(("count", "interval_s"), [(2, Fraction(1, 30)), (16, Fraction(1, 30)), (16, Fraction(2))])
def test_stages_in_helpers_measure_the_same_motion(tmp_path, pretend_cores, monkeypatch, count, interval_s):
    clip = write_walk(tmp_path / "walk.mp4", 1 / interval_s)
    pretend_cores(1)
    alone = analyse(clip, Config())
    pretend_cores(count)
    submit, calls = ChildProcess.submit, []

    def submit_and_wait(helper, function, *args):  # so that the stages move at once, however slow the machine is
        calls.append((helper, function.__name__))
        wait([future := submit(helper, function, *args)])
        return future

    monkeypatch.setattr(analysis, "OFFLOADED_FRAMES_MIN", FRAMES)
    monkeypatch.setattr(ChildProcess, "submit", submit_and_wait)
    np.testing.assert_equal(asdict(analyse(clip, Config())), asdict(alone))
    working = {helper for helper, name in calls if name == "_push"}
    assert len(working) == min(count // 2, 2) and not any(helper.is_alive for helper in working)


@pytest.mark.slow
def test_the_work_of_a_helper_that_fails_is_done_without_it(long_clip, tmp_path, pretend_cores, monkeypatch):
    pretend_cores(9)
    monkeypatch.setattr(helper_processes, "_work_in_helper", die)
    assert len(measure_in_parts(long_clip, tmp_path).timeline) == FRAMES


@pytest.mark.slow
def test_helpers_end_with_an_interrupted_run(long_clip, tmp_path, pretend_cores):
    before, helpers = set(psutil.Process().children()), set()

    def interrupt(stage, done, total):
        helpers.update(set(psutil.Process().children()) - before)
        if helpers:  # the stage is announced before they start
            raise KeyboardInterrupt

    pretend_cores(9)
    with pytest.raises(KeyboardInterrupt):
        measure_in_parts(long_clip, tmp_path, interrupt)
    assert len(helpers) == 3 and not any(helper.is_running() for helper in helpers)


@pytest.mark.parametrize(
    ("usable", "processes", "threads", "helpers"),
    [(1, 1, 1, 0), (2, 2, 2, 0), (16, 0, 16, 0), (16, 1, 16, 5), (16, 8, 2, 0), (128, 1, 16, 5)],
)
def test_processes_share_the_cores(pretend_cores, usable, processes, threads, helpers):
    pretend_cores(usable, processes)
    assert (parallel.cores(), helper_processes.helper_count()) == (threads, helpers)
