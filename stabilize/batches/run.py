"""Schedule the clips of a batch on its workers, and record their results."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from typing import Any, Literal

from stabilize.batches.jobs import LEDGER, Job, allow_overwrite, key_with_hashes
from stabilize.batches.ledger import FAILED, STARTED, Ledger, open_ledger
from stabilize.batches.memory import memory_bytes, usable_memory_bytes
from stabilize.batches.page import is_own_page, page
from stabilize.batches.provenance import Footage, FootageCache
from stabilize.batches.tuned import TUNED
from stabilize.batches.video_states import VideoState
from stabilize.batches.worker import JobResult, Progress
from stabilize.batches.workers import Workers, cluster_workers, local_workers
from stabilize.errors import ClusterError, OutputError, StabilizeError, UsageError, file_errors
from stabilize.files.collisions import File, check_distinct
from stabilize.files.images import is_pattern
from stabilize.files.writing import check_target, write_text
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.pipeline.networks import download_motion_weights, download_render_weights
from stabilize.reporting.report import Report
from stabilize.reporting.summary import verdict
from stabilize.storage.input_files import clip_files, shared_files

PAGE = "stabilize-batch.html"
type ClipProgress = Callable[[Job, str, int, int], None]
"""Progress callback of a batch, called as `progress(job, stage, done, total)`; see `StageProgress`."""
type NotesByTarget = dict[Path, tuple[Note, ...]]
type Running = dict[Future[JobResult], _Running]
type Event = tuple[Job, Progress] | Future[JobResult]


@dataclass(frozen=True, slots=True)
class Result:
    """The outcome of one job of a batch."""

    job: Job
    """The job."""
    status: Literal["done", "kept", "failed"]
    """"done", "failed", or "kept" if an earlier batch had already written the output."""
    seconds: float = 0.0
    """Wall-clock time, in seconds."""
    report: Report | None = None
    """The results of the run if the status is "done", otherwise None."""
    verdict: str = ""
    """A one-line summary of the results."""
    error: str = ""
    """The error message if the status is "failed"."""
    is_refused: bool = False
    """Whether it failed because its output exists and may not be replaced. Running it again does not help."""
    peak_memory_bytes: int | None = None
    """Peak resident memory of the clip's process, without GPU memory; None if unknown or the status is not "done"."""
    resumed: bool = False
    """Whether it continued from checkpoints, so that time and memory cover only the remaining work."""


@dataclass(frozen=True, slots=True)
class _Running:
    job: Job
    key: str
    footage: Footage
    """The fingerprints of its videos when it started."""
    videos: list[VideoState]
    """Their times and checksums."""
    size_bytes: int
    """Memory that it needs."""


def check_jobs(jobs: Sequence[Job], folder: Path, inputs: Iterable[File] = (), logs: Path | None = None) -> None:
    """Raise UsageError if an output of a batch is another output, an input of any of its clips, or one of `inputs`.

    The gyroscope logs in the folder `logs` are inputs, too.
    An output that exists or cannot be written is not refused here: it fails only its own clip.
    """
    read = [*inputs, *shared_files(job.config for job in jobs)]
    read += (file for job in jobs for video in job.videos for file in clip_files(video, job.config, job.gyro))
    if pattern := next((job.target for job in jobs if is_pattern(job.target)), None):
        raise UsageError(f"{pattern}: a batch writes only videos; name a video file, or write images with `run`")
    written = [*(job.target for job in jobs), *(folder / name for name in (LEDGER, PAGE, TUNED))]
    if logs is not None:
        from stabilize.fusion.sync.folder import logs_at_risk

        read += logs_at_risk(logs, written)
    with file_errors():
        check_distinct(read, written)


def batch(
    jobs: Sequence[Job],
    folder: Path,
    at_once: int | None = None,
    progress: ClipProgress | None = None,
    *,
    memory_max_bytes: int | None = None,
    scheduler: str | None = None,
) -> Iterator[Result]:
    """Stabilise many clips in parallel worker processes.

    The largest files start first, and a clip that fails does not stop the others. Finished clips are recorded in
    `folder` and skipped when the batch is run again. An HTML overview is written there at the end. This is a generator:
    nothing runs until it is iterated.

    Unless its settings have `encode.overwrite`, a clip fails if its output exists and was not written by a batch, has
    changed since, was made from other footage, or covers time that the new time range leaves out.

    Args:
        jobs: The clips, usually from `find_jobs`.
        folder: Folder for the record of finished clips and the overview.
        at_once: Maximum number of clips to process at the same time; None chooses it for the machine.
        progress: Called as `progress(job, stage, done, total)`. It is not called with a `scheduler`.
        memory_max_bytes: Limit on the estimated memory of all running clips; one clip always runs. None means the
            available memory, or no limit with a `scheduler`.
        scheduler: Address of a Dask scheduler, or "local" to start one.

    Yields:
        The result of each job, in order of completion.

    Raises:
        UsageError: An output is also an input of some clip. This is checked before any work.
        InputError: The LUT of all clips cannot be read, or the weights of a network cannot be downloaded.
        OutputError: The record cannot be written, another batch is using `folder`, or another file has the name of the
            overview.
        ClusterError: The scheduler cannot be reached, or the connection to it was lost.

    Example:
        ```python
        from pathlib import Path

        jobs = stabilize.find_jobs([Path("walk.mp4")], Path("results"), stabilize.Config())
        for result in stabilize.batch(jobs, Path("results")):
            print(result.job.source, result.status, result.error)
        ```
    """
    check_jobs(jobs, folder)
    download_notes = _prepare_settings(jobs, progress, is_local=scheduler is None)
    events: SimpleQueue[Event] = SimpleQueue()
    cache = FootageCache()
    with ExitStack() as stack:
        ledger = stack.enter_context(open_ledger(folder))
        with file_errors():
            check_target(folder / PAGE, (), _may_replace_page(jobs, folder))
        if scheduler is None:
            due = (job for job in jobs if _is_due(job, ledger, cache))
            workers = stack.enter_context(local_workers(at_once, lambda job, step: events.put((job, step)), due))
            memory_max_bytes = memory_max_bytes or usable_memory_bytes()
        else:
            workers = stack.enter_context(cluster_workers(scheduler, at_once))
        running: Running = {}
        sized = (
            (job, 0 if memory_max_bytes is None else memory_bytes(job))
            for job in sorted(jobs, key=_file_bytes, reverse=True)
        )
        waiting = next(sized, None)
        while waiting or running:
            while waiting and _has_room(waiting[1], running, workers, memory_max_bytes):
                result = _start(*waiting, ledger, workers, running, events, cache, download_notes)
                waiting = next(sized, None)
                if result is not None:
                    yield result
            if running:
                result = _handle_event(events.get(), ledger, running, progress)
                if result is not None:
                    yield result
        with file_errors():
            write_text(folder / PAGE, page(ledger.records(), folder), overwrite=_may_replace_page(jobs, folder))


def _prepare_settings(jobs: Sequence[Job], progress: ClipProgress | None, *, is_local: bool) -> NotesByTarget:
    """Read a LUT that all clips share, and download weights, so that a failure is reported once and before any work.

    The ledger's key of a clip includes its weights, so they must not arrive while it runs. Returns the notes of
    the downloads, for the first clip that needs each.
    """
    luts = {job.config.render.lut for job in jobs}
    if len(luts) == 1 and (lut := luts.pop()) is not None:
        from stabilize.rendering.filters.cube import read_cube

        read_cube(lut)
    notes: NotesByTarget = {}
    for job in jobs if is_local else ():
        step = progress and partial(progress, job)
        notes[job.target] = download_motion_weights(job.config, step) + download_render_weights(job.config, step)
    return notes


def _may_replace_page(jobs: Sequence[Job], folder: Path) -> bool:
    return is_own_page(folder / PAGE) or {job.config.encode.overwrite for job in jobs} == {True}


def _identify(job: Job, cache: FootageCache) -> tuple[str, Footage]:
    """Return the key and the footage of a job. Raises InputError."""
    footage = cache.get(job)
    return key_with_hashes(job, [sha256 for _, sha256 in footage]), footage


def _is_due(job: Job, ledger: Ledger, cache: FootageCache) -> bool:
    try:
        key, _ = _identify(job, cache)
        return not ledger.is_done(job, key)
    except (StabilizeError, OSError):  # reported when its turn comes
        return False


def _file_bytes(job: Job) -> int:
    try:
        return sum(video.stat().st_size for video in job.videos)
    except (OSError, ValueError):  # reported when its turn comes
        return 0


def _has_room(size_bytes: int, running: Running, workers: Workers, memory_max_bytes: int | None) -> bool:
    """Whether a clip of this size may start beside the running ones; a single one always may."""
    if not running or len(running) >= workers.clips_max or memory_max_bytes is None:
        return len(running) < workers.clips_max
    return sum(one.size_bytes for one in running.values()) + size_bytes <= memory_max_bytes


def _start(  # noqa: PLR0917
    job: Job,
    size_bytes: int,
    ledger: Ledger,
    workers: Workers,
    running: Running,
    events: SimpleQueue[Event],
    cache: FootageCache,
    download_notes: NotesByTarget,
) -> Result | None:
    """Start a clip and return None, or return its result at once if it is already done or cannot be started."""
    key, conflict = "", None
    try:
        key, footage = _identify(job, cache)
        if ledger.is_done(job, key):
            ledger.refresh(job, key, footage)
            return Result(job, "kept")
        if not job.config.encode.overwrite and (conflict := ledger.conflict(job, footage)):
            remedy = Message("choose another output folder, or use ", Option("--overwrite", True), " to replace it")
            raise OutputError(Message(f"{job.target}: {conflict}; ", remedy))
        is_replaced = ledger.may_replace(job, footage)
        videos = ledger.video_states(job)
        job.target.parent.mkdir(parents=True, exist_ok=True)
    except (StabilizeError, OSError) as error:
        ledger.write(job, key, FAILED, error=str(error))
        return Result(job, "failed", error=str(error), is_refused=conflict is not None)
    ledger.write(job, key, STARTED, footage=footage, videos=videos)
    with_notes = replace(job, notes=(*job.notes, *notes)) if (notes := download_notes.get(job.target)) else job
    future = workers.start(allow_overwrite(with_notes) if is_replaced else with_notes)
    running[future] = _Running(job, key, footage, videos, size_bytes)
    future.add_done_callback(events.put)
    return None


def _handle_event(event: Event, ledger: Ledger, running: Running, progress: ClipProgress | None) -> Result | None:
    """Pass on the progress of a clip, or record and return its result."""
    if not isinstance(event, Future):
        if progress:
            progress(event[0], *event[1])
        return None
    if event.cancelled():
        advice = "run the same command again to resume"
        raise ClusterError(f"the connection to the scheduler was lost; {advice}")
    clip, error = running.pop(event), event.exception()
    # A worker that was lost too often, or one that has another version
    outcome = event.result() if error is None else JobResult("failed", None, f"{clip.job.source}: {error}")
    report = None if outcome.report is None else outcome.report.record()
    summary = "" if outcome.report is None else verdict(outcome.report)
    facts = {"seconds": outcome.seconds, "verdict": summary, "report": report, "error": outcome.error}
    usage: dict[str, Any] = {"peak_memory_bytes": outcome.peak_memory_bytes, "resumed": outcome.resumed}
    ledger.write(clip.job, clip.key, outcome.status, **facts, **usage, footage=clip.footage, videos=clip.videos)
    return Result(clip.job, outcome.status, outcome.seconds, outcome.report, summary, outcome.error, **usage)
