"""Run the clips of a batch in processes of this machine, or on the workers of a cluster.

Both provide a function that starts a job and returns the future of its result. No frames are sent: a worker reads the
input and writes the output by their paths.
"""

import logging
import os
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import CancelledError, Executor, Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any

from stabilize.batches.jobs import Job
from stabilize.batches.worker import JobResult, Progress, run_job_in_subprocess
from stabilize.errors import ClusterError, StabilizeError
from stabilize.notes.messages import Message, Option
from stabilize.runtime.parallel import prepare_process
from stabilize.runtime.processes import ChildExitError, ChildProcess, process_pool
from stabilize.runtime.resources import usable_cores
from stabilize.storage.input_files import with_absolute_files
from stabilize.terminal.installing import install_command

CORES_PER_CLIP = 2  # cores that one clip keeps busy most of the time
CLUSTER_CLIPS_MAX = 100_000  # clips that are submitted to a scheduler at once
LOST_WORKERS_MAX = 3  # a clip fails after this many workers have died with it, because it may be the cause
CONNECT_S = 30  # timeout for the connection to a scheduler
LOCAL = "local"  # in place of a scheduler's address
_hosted = ExitStack()  # holds a local cluster, in the child process that hosts it
_idle_on_dask_worker: list[ChildProcess] = []  # global, because the tasks of a worker share nothing else


@dataclass(frozen=True, slots=True)
class Workers:
    """The interface between a batch and the processes that run its clips."""

    start: Callable[[Job], Future[JobResult]]
    """Start a clip."""
    clips_max: int
    """Maximum number of clips that are started and not yet finished."""


@contextmanager
def local_workers(
    clips_max: int | None, progress: Callable[[Job, Progress], None], due: Iterable[Job] = ()
) -> Iterator[Workers]:
    """Run each clip in a process of this machine. If only a few jobs are `due`, each gets more of the cores.

    `progress` is called in other threads. Clips that still run at the end of the block are stopped.
    """
    stop, count = threading.Event(), clips_max or default_worker_count()
    processes = len(list(islice(due, count))) or count
    idle: list[ChildProcess] = []
    run = partial(run_job_in_subprocess, is_stopped=stop.is_set, processes=processes, idle=idle)
    pool = ThreadPoolExecutor(count, "stabilize-clip")  # each thread only waits for a process
    try:
        yield Workers(lambda job: pool.submit(run, job, progress=partial(progress, job)), count)
    finally:
        stop.set()
        pool.shutdown()
        for child in idle:
            child.close()


def default_worker_count() -> int:
    """Return how many clips to run at once: one per two cores, but two on two cores, where one leaves idle time."""
    cores = usable_cores()
    return cores if cores <= CORES_PER_CLIP else max(CORES_PER_CLIP, cores // CORES_PER_CLIP)


@contextmanager
def cluster_workers(scheduler: str, clips_max: int | None) -> Iterator[Workers]:
    """Run the clips on a Dask cluster (see `cluster_executor`), one in each thread of a worker."""
    with cluster_executor(scheduler, clips_max) as pool:
        yield Workers(lambda job: pool.submit(_run_on_dask_worker, _with_absolute_paths(job)), CLUSTER_CLIPS_MAX)


def process_executor(count: int) -> AbstractContextManager[Executor]:
    """Return a pool of processes of this machine, for the parts of one clip."""
    return process_pool(count, partial(prepare_process, count))


@contextmanager
def cluster_executor(scheduler: str, count: int | None) -> Iterator[Executor]:
    """Connect to the Dask scheduler at an address. "local" starts one on this machine, with `count` workers.

    Another worker repeats the tasks of a lost one. Raises ClusterError, also if the scheduler is lost later.
    """
    try:
        import dask
        from distributed import Client, KilledWorker
    except ImportError as error:
        raise ClusterError(Message(Option("--scheduler"), f" needs Dask: {install_command('distributed')}")) from error
    _silence_dask()
    with ExitStack() as stack:
        address = scheduler
        if scheduler == LOCAL:
            address = stack.enter_context(_local_cluster(count or default_worker_count(), dask.config.config))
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


@contextmanager
def _local_cluster(count: int, dask_config: dict[str, Any]) -> Iterator[str]:
    """Host a cluster in a child process, and yield its address.

    Dask starts its workers with `multiprocessing`, which from this process would import modules of the current folder.
    """
    with ChildProcess() as host:
        try:
            address = host.call(_start_cluster, count, dask_config)
        except ChildExitError as error:
            raise ClusterError(f"the local Dask cluster did not start: {error}") from error
        try:
            yield address
        finally:
            with suppress(ChildExitError):
                host.call(_stop_cluster)


def _start_cluster(count: int, dask_config: dict[str, Any]) -> str:
    import dask
    from distributed import LocalCluster

    _silence_dask()
    dask.config.update(dask.config.config, dask_config)
    dask.config.set({"distributed.scheduler.allowed-failures": LOST_WORKERS_MAX})
    # Dask logs a warning for each task that Ctrl-C cancels.
    # Without a dashboard, it still serves HTTP, and warns if another cluster has its usual port.
    scheduler = {"dashboard_address": "127.0.0.1:0"}
    cluster = LocalCluster(
        n_workers=count,
        threads_per_worker=1,
        dashboard_address=None,
        scheduler_kwargs=scheduler,
        silence_logs=logging.ERROR,
    )
    _hosted.enter_context(cluster)
    return str(cluster.scheduler_address)


def _stop_cluster() -> None:
    _hosted.close()


def _silence_dask() -> None:
    for name in ("distributed", "distributed.client"):  # our error message replaces their log output
        logging.getLogger(name).setLevel(logging.CRITICAL)


def _with_absolute_paths(job: Job) -> Job:
    """Make the paths of a job absolute, because a worker has another current folder."""
    gyro = None if job.gyro is None else _absolute(job.gyro)
    config = with_absolute_files(job.config)
    source, *later = map(_absolute, job.videos)
    return Job(source, _absolute(job.target), config, gyro, tuple(later), notes=job.notes)


def _absolute(path: Path) -> Path:
    return Path(os.path.abspath(path))


def _run_on_dask_worker(job: Job) -> JobResult:
    """Stabilise a clip, and stop if the batch cancels its task."""
    from distributed import get_worker

    worker = get_worker()
    key = worker.get_current_task()

    def is_cancelled() -> bool:
        task = worker.state.tasks.get(key)
        return task is None or task.state == "cancelled"

    return run_job_in_subprocess(job, is_cancelled, processes=default_worker_count(), idle=_idle_on_dask_worker)
