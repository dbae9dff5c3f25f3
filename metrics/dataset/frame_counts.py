"""The progress of `score` in frames. A local worker reports its count in a temporary file."""

import math
import shutil
import tempfile
import time
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path

from stabilize.files import WriteError, write_text
from stabilize.metrics.dataset.layout import Job
from stabilize.metrics.errors import MetricsError
from stabilize.metrics.progress import Progress, Tick
from stabilize.metrics.video import expected_frames, probe

REPORT_INTERVAL_S = 1.0


def count_frames(paths: list[str]) -> list[int]:
    """Return the expected number of frames of each video; 0 for one that cannot be read."""
    counts = [0] * len(paths)
    for number, path in enumerate(paths):
        with suppress(MetricsError):  # reported when the video is measured
            counts[number] = expected_frames(probe(Path(path)))
    return counts


def reporter(file: Path | None) -> Tick | None:
    """Return the function by which a worker reports the frames of one job."""
    if file is None:
        return None
    next_s = -math.inf

    def report(frames: int) -> None:
        nonlocal next_s
        if time.monotonic() >= next_s:
            with suppress(OSError, WriteError):
                write_text(file, str(frames), overwrite=True)
            next_s = time.monotonic() + REPORT_INTERVAL_S

    return report


class FrameCounts:
    """Adds up the frames of all jobs. A job without a file, as on a cluster, counts when it is finished."""

    def __init__(self, on_frames: Progress | None) -> None:
        self._on_frames = on_frames
        self._counting: dict[Future[list[int]], list[Job]] = {}
        self._expected: dict[Job, int] = {}
        self._finished: set[Job] = set()
        self._names: dict[Job, str] = {}
        self._counts: dict[str, int] = {}  # by file name
        self._folder: Path | None = None
        if on_frames is not None:
            with suppress(OSError):
                self._folder = Path(tempfile.mkdtemp(prefix="stabilize-"))

    @property
    def is_shown(self) -> bool:
        """Whether anybody is told of the progress."""
        return self._on_frames is not None

    def expect(self, jobs: list[Job], counts: Future[list[int]]) -> None:
        """Add jobs to the total, as soon as a worker has counted their frames."""
        self._counting[counts] = jobs

    def file(self, job: Job) -> Path | None:
        """Return the file for a job's `reporter`."""
        return self._folder and self._folder / self._names.setdefault(job, str(len(self._names)))

    def finish(self, job: Job) -> None:
        """Count all frames of a job as done, even if it failed."""
        self._finished.add(job)
        if self._folder and job in self._names:
            with suppress(OSError):
                (self._folder / self._names[job]).unlink()

    def show(self) -> None:
        """Report the frames done and their total."""
        if self._on_frames is None:
            return
        for future in [future for future in self._counting if future.done()]:
            jobs = self._counting.pop(future)
            if future.exception() is None:
                self._expected.update(zip(jobs, future.result(), strict=True))
        running = self._reported()
        done = sum(
            total if job in self._finished else min(total, running.get(self._names.get(job, ""), 0))
            for job, total in self._expected.items()
        )
        self._on_frames(done, sum(self._expected.values()))

    def close(self) -> None:
        """Delete the files."""
        if self._folder is not None:
            shutil.rmtree(self._folder, ignore_errors=True)

    def _reported(self) -> dict[str, int]:
        with suppress(OSError):
            for file in self._folder.glob("[0-9]*") if self._folder else ():
                with suppress(OSError, ValueError):  # being replaced: the last count stays
                    self._counts[file.name] = int(file.read_text())
        return self._counts
