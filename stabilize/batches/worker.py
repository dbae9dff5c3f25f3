"""Stabilise one clip of a batch in a child process, so that a crash does not affect the other clips.

A process goes on to another clip only if it has succeeded and has released its memory.

Starting a worker takes as long as stabilising a short clip. Workers are reused instead of forked, because Windows
cannot fork, and on macOS it is unsafe.
"""

import gc
import os
import time
from collections.abc import Callable
from concurrent.futures import wait
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from typing import Literal, NamedTuple

from stabilize.batches.jobs import Job, allow_overwrite
from stabilize.batches.receipts import matches_receipt, write_receipt
from stabilize.errors import StabilizeError, file_errors
from stabilize.files import check_target
from stabilize.files.images import sequence_at
from stabilize.files.leftovers import remove_abandoned, remove_own, temporary_folder
from stabilize.files.writing import before_rename
from stabilize.notes.messages import Message
from stabilize.notes.note import as_notes, merge_notes
from stabilize.reporting.report import Report
from stabilize.runtime import heap, signals
from stabilize.runtime.child import send_event
from stabilize.runtime.memory import memory_shortage
from stabilize.runtime.parallel import prepare_process
from stabilize.runtime.processes import POLL_S, ChildExitError, ChildProcess
from stabilize.runtime.progress import RESUME, StageProgress
from stabilize.runtime.resources import peak_memory_bytes, reset_peak_memory, resident_memory_bytes

PROGRESS_INTERVAL_S = 0.2
CLEAN_UP_S = 1.0  # time for a stopped process to remove its temporary files; after that, its parent removes them
IDLE_S = 2.0  # time that a process waits for its next clip; after that, its memory is worth more than its start-up
# A process that holds more memory between clips is replaced, because the next clip's estimate does not include it.
# The modules of a default run take half of this, and PyTorch exceeds it.
RETAINED_BYTES_MAX = 256 << 20


class Progress(NamedTuple):
    """The progress of a clip, as the arguments of a `StageProgress` callback."""

    stage: str
    done: int
    total: int
    """Number of frames; 0 if the file does not state it."""


class JobResult(NamedTuple):
    """What a worker returns for a clip."""

    status: Literal["done", "failed"]
    report: Report | None
    error: str
    seconds: float = 0.0
    """Wall-clock time."""
    peak_memory_bytes: int | None = None
    resumed: bool = False
    is_process_reusable: bool = False


def run_job_in_subprocess(
    job: Job,
    is_stopped: Callable[[], bool],
    progress: Callable[[Progress], None] | None = None,
    processes: int = 1,
    idle: list[ChildProcess] | None = None,
) -> JobResult:
    """Stabilise a clip in a child process, and wait for the result.

    Args:
        job: The clip.
        is_stopped: Polled while the clip runs. If it returns True, the process is stopped and the clip fails.
        progress: Called in another thread.
        processes: Number of processes that share the cores.
        idle: Processes that have finished a clip, shared between threads. One is taken, and added again afterwards.
    """
    start_s = time.monotonic()
    used_child = _take_process(idle) if idle else None
    with ExitStack() as ownership:
        child = ownership.enter_context(used_child or ChildProcess(clean_up_s=CLEAN_UP_S, idle_s=IDLE_S))
        child.on_event, child.clip = progress, job.source.name
        future = child.submit(_run_until_stopped, job, processes)
        while not future.done() and not is_stopped():
            wait([future], POLL_S)
        if idle is not None and future.done() and not future.exception() and future.result().is_process_reusable:
            idle.append(child)
            ownership.pop_all()
    try:
        result = future.result()
    except ChildExitError as error:
        remove_abandoned(job.target.parent)
        if used_child and not is_stopped():  # an earlier clip may be the cause, so this one gets a new process
            return run_job_in_subprocess(job, is_stopped, progress, processes)
        result = JobResult("failed", None, f"{job.source}: {error}")
    return result._replace(seconds=time.monotonic() - start_s)


def _take_process(idle: list[ChildProcess]) -> ChildProcess | None:
    """Remove and return the living process that was added last, so that surplus ones expire; None if there is none."""
    with suppress(IndexError):
        while True:
            if (child := idle.pop()).is_alive:
                return child
    return None


def _run_until_stopped(job: Job, processes: int) -> JobResult:
    """Run a job in the child. A stop signal removes the temporary files and ends the process."""
    try:
        signals.catch()  # from here on, any line may raise Interrupted
        prepare_process(processes)
        result = _run_job(job)
        signals.ignore()
    except signals.Interrupted:
        remove_own()
        os._exit(1)
    if result.status != "done":
        return result
    _forget_clip()
    return result._replace(is_process_reusable=resident_memory_bytes() <= RETAINED_BYTES_MAX)


def _forget_clip() -> None:
    """Release what a finished clip has left in this process."""
    from stabilize.video.encode.selection import forget_trials

    forget_trials()
    gc.collect()
    heap.trim()
    reset_peak_memory()


def _run_job(job: Job) -> JobResult:
    """Stabilise a clip, send its progress to the parent, and turn any error into a result."""

    last_sent_s, resumed = 0.0, False

    def send_progress(stage: str, done: int, total: int) -> None:
        nonlocal last_sent_s, resumed
        resumed = resumed or stage.startswith(RESUME)
        now_s = time.monotonic()
        if now_s - last_sent_s > PROGRESS_INTERVAL_S or stage.startswith(RESUME):
            last_sent_s = now_s
            send_event(Progress(stage, done, total))

    try:
        report = _stabilize(job, send_progress)
        return JobResult("done", report, "", peak_memory_bytes=peak_memory_bytes(), resumed=resumed)
    except StabilizeError as error:
        return JobResult("failed", None, str(Message(error)))  # with flags, not the keywords of `stabilize_video`
    except Exception as error:  # noqa: BLE001 - a fault of ours in one clip must not end the others
        return JobResult("failed", None, memory_shortage(error) or f"internal error: {type(error).__name__}: {error}")


def _stabilize(job: Job, progress: StageProgress) -> Report:
    from stabilize.pipeline import stabilize_video

    if matches_receipt(job.target):  # a cluster repeats the job of a worker that was lost before it could report
        job = allow_overwrite(job)

    video, config, notes, parent = job.source, job.config, job.notes, job.target.absolute().parent
    with file_errors(), ExitStack() as stack:
        if images := sequence_at(job.source):
            from stabilize.video.image_sequence import converts_to_srgb, sequence_warnings, write_sequence_video

            video = stack.enter_context(temporary_folder(parent)) / f"{images.stem}.mov"
            converts_colour = converts_to_srgb(job.target, config.render)
            notes += write_sequence_video(images, config.decode.fps, video, progress, converts_colour=converts_colour)
            # The video now has this rate. Left in the settings, it would ask for the video to be retimed.
            config = replace(config, decode=replace(config.decode, fps=None))
            notes += sequence_warnings(images, job.target)
        elif job.later_chapters:
            from stabilize.video.chapters.joining import join

            check_target(job.target, job.videos, config.encode.overwrite)  # before the chapters are copied
            video = stack.enter_context(join(job.videos, parent, progress=progress))
        with before_rename(job.target, partial(write_receipt, job.target)):
            report = stabilize_video(video, job.target, config, progress, job.gyro)
    notes = as_notes((*notes, *report.notes))
    source = str(job.source) if images else report.source  # not the temporary video
    return replace(report, source=source, notes=notes, warnings=merge_notes(notes))
