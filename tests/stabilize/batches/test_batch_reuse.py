"""A worker process takes several clips, and none of them is affected by an earlier one."""

import os
import signal
import sys
import time

import pytest

from stabilize import Config, batch, find_jobs
from stabilize.batches import worker
from stabilize.runtime.processes import ChildProcess
from tests.stabilize.video import clipmaker

pytestmark = pytest.mark.slow


@pytest.fixture
def jobs(tmp_path):
    (tmp_path / "out").mkdir()
    return find_jobs([clipmaker.write(tmp_path / f"{name}.mp4", frames=4) for name in "ab"], tmp_path / "out", Config())


@pytest.fixture
def children(monkeypatch):
    """The worker processes that have been started."""
    started = []

    def start(**arguments):
        started.append(ChildProcess(**arguments))
        return started[-1]

    monkeypatch.setattr(worker, "ChildProcess", start)
    monkeypatch.setattr(worker, "IDLE_S", 600)
    return started


@pytest.fixture
def run():
    idle = []
    yield lambda job: worker.run_job_in_subprocess(job, lambda: False, idle=idle)
    for child in idle:
        child.close()


def test_a_batch_starts_one_process_per_worker_and_ends_it(jobs, children, tmp_path):
    with_progress = set()
    results = list(batch(jobs, tmp_path / "out", 1, lambda job, *_: with_progress.add(job.source)))
    assert [result.status for result in results] == ["done", "done"]
    assert with_progress == {job.source for job in jobs}
    assert [child.is_alive for child in children] == [False]


def test_a_clip_gets_a_new_process_if_a_used_one_dies(jobs, children, run):
    run(jobs[0])
    children[0].submit(os._exit, 1)
    assert run(jobs[1]).status == "done" and len(children) == 2


def test_a_process_ends_after_a_failed_clip(jobs, children, run):
    jobs[0].source.write_bytes(b"no video")
    assert run(jobs[0]).status == "failed" and not children[0].is_alive


def test_a_process_that_keeps_its_memory_ends(jobs, children, run):
    run(jobs[0])
    children[0].call(exec, f"import sys; sys.leak = b'x' * {worker.RETAINED_BYTES_MAX}")
    assert run(jobs[1]).status == "done" and not children[0].is_alive


@pytest.mark.skipif(sys.platform != "linux", reason="not applicable: only Linux can reset the peak")
def test_the_peak_memory_is_not_that_of_an_earlier_clip(jobs, children, run):
    run(jobs[0])
    children[0].call(exec, "b'x' * 300_000_000")
    assert run(jobs[1]).peak_memory_bytes > 300e6 > run(jobs[0]).peak_memory_bytes


def test_a_used_process_still_obeys_a_stop_signal(jobs, children, run):
    run(jobs[0])
    stop = f"lambda _: __import__('signal').raise_signal({signal.SIGTERM:d})"
    children[0].call(exec, f"from stabilize.batches import worker; worker.prepare_process = {stop}")
    run(jobs[1])
    assert not children[0].is_alive


def test_an_idle_process_ends_and_the_next_clip_gets_a_new_one(jobs, children, run, monkeypatch):
    monkeypatch.setattr(worker, "IDLE_S", 0.01)
    assert run(jobs[0]).status == "done"
    deadline_s = time.monotonic() + 30
    while children[0].is_alive:
        assert time.monotonic() < deadline_s
        time.sleep(0.01)
    assert run(jobs[1]).status == "done" and len(children) == 2
