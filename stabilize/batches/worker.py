"""One clip of a batch, in a process of its own: whatever becomes of it, the others go on.

`steadied` starts the process and waits for it; `main` is what that runs. The job goes in through its standard input,
which stays open: its end tells the process to stop, also where the batch was killed. Messages come out by its standard
output.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Literal, NamedTuple, NoReturn

from localfiles import check_target
from localfiles.leftovers import remove_abandoned, remove_own
from localfiles.memory import memory_shortage
from localfiles.processes import start_python
from localfiles.streams import pipe_errors
from stabilize.batches.jobs import Job
from stabilize.errors import StabilizeError, file_errors
from stabilize.reporting.report import Report
from stabilize.runtime import signals
from stabilize.runtime.parallel import prepare_process
from stabilize.runtime.progress import RESUME, StageProgress

PROGRESS_INTERVAL_S = 0.2
STOP_INTERVAL_S = 0.2  # at which a clip's owner is asked whether it is still wanted
CLEAN_UP_S = 1.0  # that a stopped process has to remove its temporary files; then its owner, or the next run, does


class Progress(NamedTuple):
    """How far a clip is."""

    stage: str
    done: int
    total: int
    """Frames; 0 if the file does not state it."""


class Ended(NamedTuple):
    """The last message about a clip."""

    status: Literal["done", "failed"]
    report: Report | None
    error: str
    seconds: float = 0.0
    """Wall time."""


def steadied(
    job: Job, is_stopped: Callable[[], bool], progress: Callable[[Progress], None] | None = None, processes: int = 1
) -> Ended:
    """Stabilise a clip in its own process, and wait for it.

    `is_stopped` says when it is no longer wanted. `processes` is the number of processes that share the cores.
    """
    start_s, over = time.monotonic(), threading.Event()
    program = (
        f"from localfiles.processes import owned_message; job = owned_message({CLEAN_UP_S}); "
        f"from stabilize.batches.worker import main; main(job, {processes})"
    )
    with start_python(program, stdout=subprocess.PIPE) as process:
        threading.Thread(target=_stop_when, args=(is_stopped, over, process), daemon=True).start()
        try:
            ended = _talk(job, process, progress)
        finally:
            over.set()
    return ended._replace(seconds=time.monotonic() - start_s)


def _talk(job: Job, process: subprocess.Popen[bytes], progress: Callable[[Progress], None] | None) -> Ended:
    assert process.stdin is not None
    assert process.stdout is not None
    try:
        message = pickle.dumps(job)
        with pipe_errors():
            process.stdin.write(b"%d\n%s" % (len(message), message))
            process.stdin.flush()
        while True:
            message = pickle.load(process.stdout)  # noqa: S301 - of our own process
            if isinstance(message, Ended):
                return message
            if progress:
                progress(message)
    except (EOFError, BrokenPipeError, pickle.UnpicklingError):
        code = process.wait()
        remove_abandoned(job.target.parent)
    reason = f"with signal {-code}, possibly for lack of memory" if code < 0 else f"with exit code {code}"
    return Ended("failed", None, f"{job.source}: its process ended {reason}")


def _stop_when(is_stopped: Callable[[], bool], over: threading.Event, process: subprocess.Popen[bytes]) -> None:
    while not over.wait(STOP_INTERVAL_S):
        if is_stopped():
            assert process.stdin is not None
            with suppress(OSError, ValueError):
                process.stdin.close()
            if not over.wait(CLEAN_UP_S):
                process.kill()
            return


def main(message: bytes, processes: int = 1) -> None:
    """Steady the clip of a message, and say by standard output how far it is and how it ended."""
    try:
        signals.catch()  # from here on, any line may raise Interrupted
        prepare_process(processes)
        _answer(message)
    except signals.Interrupted:
        remove_own()
        os._exit(1)


def _answer(message: bytes) -> NoReturn:
    """Exit without the interpreter's shutdown: threads of a library may still run, and the files are closed."""
    out = os.fdopen(os.dup(sys.stdout.fileno()), "wb")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # what a library prints is no message
    try:
        ended = _run(pickle.loads(message), out)  # noqa: S301 - of the batch that started this process
        signals.ignore()  # once the batch has the answer, it closes the input, which is no reason to stop any more
        _send(out, ended)
    except (BrokenPipeError, EOFError):
        os._exit(1)
    os._exit(0)


def _send(out: BinaryIO, message: Progress | Ended) -> None:
    with pipe_errors():
        pickle.dump(message, out)
        out.flush()


def _stabilize(job: Job, progress: StageProgress) -> Report:
    from stabilize.pipeline.clip import Clip
    from stabilize.pipeline.plan import plan_run
    from stabilize.pipeline.request import Request

    def write(source: Path) -> Report:  # not `stabilize_video`, whose errors name Python's keywords
        return Clip(plan_run(source, job.config, Request(job.target, gyro=job.gyro)), progress).write()

    if not job.later_chapters:
        return write(job.source)
    from stabilize.video.chapters.joining import join

    with file_errors():  # before the chapters are copied
        check_target(job.target, job.videos, job.config.encode.overwrite)
    with join(job.videos, job.target.absolute().parent, progress=progress) as video:
        return write(video)


def _run(job: Job, out: BinaryIO) -> Ended:
    from gyro.errors import GyroError

    last_s = 0.0

    def progress(stage: str, done: int, total: int) -> None:
        nonlocal last_s
        now_s = time.monotonic()
        if now_s - last_s > PROGRESS_INTERVAL_S or stage.startswith(RESUME):
            last_s = now_s
            _send(out, Progress(stage, done, total))

    try:
        return Ended("done", _stabilize(job, progress), "")
    except (StabilizeError, GyroError) as error:
        return Ended("failed", None, str(error))
    except Exception as error:  # noqa: BLE001 - a fault of ours in one clip must not end the others
        return Ended("failed", None, memory_shortage(error) or f"internal error: {type(error).__name__}: {error}")
