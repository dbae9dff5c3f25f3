"""A batch on a cluster: a scheduler and two workers as processes of this machine, one of which is lost, or both."""

import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import Executor, Future
from contextlib import nullcontext
from importlib.util import find_spec
from pathlib import Path

import av
import pytest

from stabilize import Config
from stabilize.batches.jobs import LEDGER, Job, find_jobs
from stabilize.batches.ledger import DONE
from stabilize.batches.run import batch
from stabilize.batches.worker import JobResult, run_job_in_subprocess
from stabilize.errors import ClusterError
from tests.stabilize.video import clipmaker

pytestmark = pytest.mark.skipif(find_spec("distributed") is None, reason="Dask is not installed")
ROOT = Path(__file__).parents[3]
CLIPS = 3


class Cluster:
    """A scheduler and two workers, each with one thread."""

    def __init__(self, folder: Path) -> None:
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            port = free.getsockname()[1]
        self.address = f"tcp://127.0.0.1:{port}"
        self._log = (folder / "cluster.log").open("wb")
        self.scheduler = self._start("scheduler", "--host", "127.0.0.1", "--port", str(port))
        self.workers = [self._start("worker", self.address, "--nthreads", "1", "--no-nanny") for _ in range(2)]

    def _start(self, kind: str, *words: str) -> subprocess.Popen[bytes]:
        program = [sys.executable, "-m", f"distributed.cli.dask_{kind}", *words, "--no-dashboard"]
        environment = os.environ | {"PYTHONPATH": str(ROOT)}
        return subprocess.Popen(program, cwd=ROOT, env=environment, stderr=self._log, stdout=self._log)

    def stop(self) -> None:
        for process in (*self.workers, self.scheduler):
            process.kill()
            process.wait()
        self._log.close()


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    started = Cluster(tmp_path)
    yield started
    started.stop()


@pytest.fixture
def card(tmp_path: Path) -> Path:
    (tmp_path / "card").mkdir()
    clipmaker.write(tmp_path / "card" / "0.mp4")
    for i in range(1, CLIPS):
        (tmp_path / "card" / f"{i}.mp4").write_bytes((tmp_path / "card" / "0.mp4").read_bytes())
    return tmp_path / "card"


def frames(file: Path) -> int:
    with av.open(str(file)) as container:
        return sum(1 for _ in container.decode(video=0))


def times_done(folder: Path) -> list[int]:
    lines = [json.loads(line) for line in (folder / LEDGER).read_text().splitlines()]
    return sorted(Counter(line["target"] for line in lines if line["status"] == DONE).values())


@pytest.mark.slow
def test_a_clip_of_a_lost_worker_is_done_by_another(cluster: Cluster, card: Path, tmp_path: Path) -> None:
    out = tmp_path / "steady"
    results = batch(find_jobs([card], out, Config()), out, scheduler=cluster.address)
    first = next(results)
    cluster.workers[0].kill()
    assert {(result.status, result.error) for result in (first, *results)} == {("done", "")}
    assert times_done(out) == [1] * CLIPS
    assert len({frames(out / f"{i}.mp4") for i in range(CLIPS)}) == 1
    assert {result.status for result in batch(find_jobs([card], out, Config()), out)} == {"kept"}


@pytest.mark.slow
def test_a_clip_that_was_finished_by_a_worker_lost_before_it_said_so_is_done_again(
    card: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class LostOnce(Executor):
        """The scheduler's view of such a worker: the same clip goes to another one."""

        def submit(self, _: object, /, job: Job) -> Future[JobResult]:  # type: ignore[override]
            if job.target.name == "2.mp4":
                job.target.write_text("saved while the clip was queued")
            run_job_in_subprocess(job, lambda: False)
            future = Future[JobResult]()
            future.set_result(run_job_in_subprocess(job, lambda: False))
            return future

    monkeypatch.setattr("stabilize.batches.workers.cluster_executor", lambda *_: nullcontext(LostOnce()))
    out = tmp_path / "steady"
    out.mkdir()
    (out / "1.mp4").write_text("somebody's own")
    results = list(batch(find_jobs([card / f"{i}.mp4" for i in range(3)], out, Config()), out, scheduler="any"))
    assert {result.job.target.name: result.error for result in results if result.error == ""} == {"0.mp4": ""}
    assert (out / "1.mp4").read_text() == "somebody's own"
    assert (out / "2.mp4").read_text() == "saved while the clip was queued"


@pytest.mark.slow
def test_a_scheduler_that_disappears_ends_the_batch_which_can_go_on(
    cluster: Cluster, card: Path, tmp_path: Path
) -> None:
    out = tmp_path / "steady"
    results = batch(find_jobs([card], out, Config()), out, scheduler=cluster.address)
    next(results)
    cluster.scheduler.send_signal(signal.SIGKILL)
    with pytest.raises(ClusterError, match="the connection to the scheduler was lost"):
        list(results)
    for _ in range(300):  # its workers end, and their clips with them
        if all(worker.poll() is not None for worker in cluster.workers) and not list(out.rglob("*.part")):
            break
        time.sleep(0.1)
    assert not list(out.rglob("*.part"))
    assert {result.status for result in batch(find_jobs([card], out, Config()), out)} <= {"done", "kept"}
    assert len({frames(out / f"{i}.mp4") for i in range(CLIPS)}) == 1
    assert times_done(out) == [1] * CLIPS


@pytest.mark.slow
def test_an_address_without_a_scheduler_is_said(
    card: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, refusing_host: str
) -> None:
    monkeypatch.setattr("stabilize.batches.workers.CONNECT_S", 1)
    jobs = find_jobs([card], tmp_path / "steady", Config())
    with pytest.raises(ClusterError, match="cannot connect to a Dask scheduler"):
        list(batch(jobs, tmp_path / "steady", scheduler=f"tcp://{refusing_host}"))
