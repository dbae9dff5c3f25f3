"""Where the clips of a batch run: in processes of this machine, or on the workers of a cluster.

Both give a function that takes a clip and returns the future of how it ended. Frames never travel: a worker reads the
input and writes the output by their paths.
"""

from __future__ import annotations

import logging
import os
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import CancelledError, Executor, Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any

from localfiles.installing import install_command
from localfiles.processes import process_pool
from stabilize.batches.jobs import Job, replacing
from stabilize.batches.worker import Ended, Progress, steadied
from stabilize.errors import ClusterError, StabilizeError
from stabilize.runtime.parallel import prepare_process, usable_cores
from stabilize.storage.input_files import with_absolute_files

CORES_PER_CLIP = 2  # a single clip keeps so many busy most of the time
CLUSTER_CLIPS_MAX = 100_000  # handed to a scheduler at a time
LOST_WORKERS_MAX = 3  # with a clip on them, after which it is given up: it may be what ends them
CONNECT_S = 30
LOCAL = "local"  # in place of a scheduler's address


@dataclass(frozen=True, slots=True)
class Workers:
    """What a batch needs to know of them."""

    start: Callable[[Job], Future[Ended]]
    """Start a clip."""
    clips_max: int
    """How many may be started before the first has ended."""


@contextmanager
def processes(
    clips_max: int | None, progress: Callable[[Job, Progress], None], due: Iterable[Job] = ()
) -> Iterator[Workers]:
    """Processes of this machine. If only a few jobs are `due`, each gets a larger share of the cores.

    `progress` is called in other threads. What runs at the end is stopped.
    """
    stop, most = threading.Event(), clips_max or clips_that_fit()
    run = partial(steadied, is_stopped=stop.is_set, processes=len(list(islice(due, most))) or most)
    with ThreadPoolExecutor(most, "stabilize-clip") as pool:  # each thread only waits for a process
        try:
            yield Workers(lambda job: pool.submit(run, job, progress=partial(progress, job)), most)
        finally:
            stop.set()


def clips_that_fit() -> int:
    """How many clips at a time suit the cores: two on two, for each leaves gaps; then one for every two."""
    cores = usable_cores()
    return cores if cores <= CORES_PER_CLIP else max(CORES_PER_CLIP, cores // CORES_PER_CLIP)


@contextmanager
def cluster(scheduler: str, clips_max: int | None) -> Iterator[Workers]:
    """Workers of a cluster, by its scheduler (`cluster_executor`). Each thread of a worker takes a clip."""
    with cluster_executor(scheduler, clips_max) as pool:
        yield Workers(lambda job: pool.submit(_on_worker, _repeatable(_with_whole_paths(job))), CLUSTER_CLIPS_MAX)


def process_executor(count: int) -> AbstractContextManager[Executor]:
    """Processes of this machine, for parts of one clip. They are started afresh: a program that uses them needs `if
    __name__ == "__main__":`.
    """
    return process_pool(count, partial(prepare_process, count))


@contextmanager
def cluster_executor(scheduler: str, count: int | None) -> Iterator[Executor]:
    """The workers of a scheduler of Dask, by its address; "local" starts one here, with `count` workers.

    What a lost worker had is begun again by another. Raises ClusterError, also if the scheduler is lost later.
    """
    try:
        import dask
        from distributed import Client, KilledWorker, LocalCluster
    except ImportError as error:
        raise ClusterError(f"--scheduler needs Dask: {install_command('distributed')}") from error
    for name in ("distributed", "distributed.client"):  # our error message replaces their log output
        logging.getLogger(name).setLevel(logging.CRITICAL)
    with dask.config.set({"distributed.scheduler.allowed-failures": LOST_WORKERS_MAX}), ExitStack() as stack:
        address: Any = scheduler
        if scheduler == LOCAL:
            count = count or clips_that_fit()
            address = stack.enter_context(LocalCluster(n_workers=count, threads_per_worker=1, dashboard_address=None))
        try:
            client = stack.enter_context(Client(address, timeout=CONNECT_S, set_as_default=False))
        except (OSError, ValueError) as error:
            raise ClusterError(f"{scheduler}: cannot connect to a Dask scheduler ({error})") from error
        try:
            yield client.get_executor()
        except KilledWorker as error:
            raise ClusterError(f"{scheduler}: workers died repeatedly; check that they have enough memory") from error
        except Exception as error:
            # Dask cancels the pending tasks, and refuses new ones with errors of several types.
            is_lost = isinstance(error, CancelledError) or client.status != "running"
            if is_lost and not isinstance(error, StabilizeError):
                message = "the connection to the scheduler was lost; run the same command again"
                raise ClusterError(f"{scheduler}: {message}") from error
            raise


def _with_whole_paths(job: Job) -> Job:
    """A worker runs in another folder."""
    gyro = None if job.gyro is None else _whole(job.gyro)
    config = with_absolute_files(job.config)
    source, *later = map(_whole, job.videos)
    return Job(source, _whole(job.target), config, gyro, tuple(later))


def _repeatable(job: Job) -> Job:
    """A worker may be lost after its clip got its name and before it could say so: the next one replaces that file."""
    return job if job.target.exists() else replacing(job)


def _whole(path: Path) -> Path:
    return Path(os.path.abspath(path))


def _on_worker(job: Job) -> Ended:
    """Steady a clip, until the batch no longer wants it."""
    from distributed import get_worker

    worker = get_worker()
    key = worker.get_current_task()

    def is_cancelled() -> bool:
        task = worker.state.tasks.get(key)
        return task is None or task.state == "cancelled"

    return steadied(job, is_cancelled, processes=clips_that_fit())
