"""Judge every pair of a dataset in parallel. A clip that fails becomes a row with the reason.

A task is one input with all its outputs and modes, so that each video is decoded and its features are computed once.
"""

import math
import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, BrokenExecutor, Executor, Future, wait
from contextlib import AbstractContextManager, closing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from stabilize.files.lists import relative_name
from stabilize.metrics.dataset import state
from stabilize.metrics.dataset.frame_counts import FrameCounts, count_frames, reporter
from stabilize.metrics.dataset.layout import Job
from stabilize.metrics.errors import MetricsError, VideoReadError
from stabilize.metrics.progress import Progress
from stabilize.metrics.video import stamp
from stabilize.notes.note import remark
from stabilize.runtime.memory import memory_shortage
from stabilize.runtime.processes import process_pool

POLL_S = 0.2
type Workers = Callable[[int], AbstractContextManager[Executor]]
"""workers(tasks): what runs so many tasks."""
type Result = tuple[dict[str, Any] | None, str]
"""A judgement as plain values, or the reason why there is none."""


@dataclass(frozen=True)
class Outcome:
    """Result of one job."""

    job: Job
    judgement: dict[str, Any] | None
    """The judgement as plain values; None if it failed."""
    error: str = ""
    """Why there is no judgement."""
    reused: bool = False
    """True if the judgement was stored by an earlier run."""

    @property
    def clip_key(self) -> tuple[str, str]:
        """The category and the name of the clip, which identify it among the outcomes of one method."""
        return self.job.category, self.job.clip

    @property
    def notes(self) -> Sequence[str]:
        """The remarks of the judgement."""
        texts, kinds = ((self.judgement or {}).get(key, ()) for key in ("says", "note_kinds"))
        return (*map(remark, kinds, texts, strict=False), *texts[len(kinds) :])

    def score(self, name: str) -> dict[str, Any]:
        """Return the fields of a score; empty if the clip failed or has no such score."""
        return dict((self.judgement or {}).get("scores", {}).get(name, {}))

    def reason(self, name: str) -> str:
        """Return why a score of a measured clip has no value; empty if it has one."""
        score = self.score(name)
        return str(score.get("note", "")) if score and score["value"] is None else ""

    def value(self, name: str) -> float | None:
        """Return a score's value; None if the clip failed or the score could not be measured."""
        return self.score(name).get("value")

    def relative_to(self, folder: Path) -> Outcome:
        """Return the outcome as a file in `folder` records it: with relative paths, which reveal no home folder."""
        ref, out = (Path(relative_name(video, folder)) for video in (self.job.ref, self.job.out))
        judgement, error = self.judgement, self.error
        for key, video in ("ref", ref), ("out", out):
            if judgement and judgement.get(key):
                judgement = judgement | {key: judgement[key] | {"path": str(video)}}
        for video in self.job.ref, self.job.out, *self.job.searched:
            error = error.replace(os.path.abspath(video), relative_name(video, folder))
        return replace(self, job=replace(self.job, ref=ref, out=out), judgement=judgement, error=error)


@dataclass(frozen=True)
class LocalWorkers:
    """Processes of this machine. If there are fewer tasks than cores, each task gets several threads."""

    cores: int

    def __call__(self, tasks: int) -> AbstractContextManager[Executor]:
        """Start the processes."""
        return process_pool(min(self.cores, tasks))

    def threads(self, tasks: int) -> list[int]:
        """Return the number of threads of each task.

        The last tasks get at least two, to use the cores that are left by those that end first.
        """
        last = min(tasks, tasks % self.cores or self.cores)
        threads = max(math.ceil(self.cores / max(last, 1)), min(self.cores, 2))
        return [1] * (tasks - last) + [threads] * last


def processes(count: int) -> Workers:
    """Return workers on so many cores of this machine."""
    return LocalWorkers(count)


def score_dataset(
    jobs: Iterable[Job],
    mode: str | Sequence[str],
    folder: Path,
    workers: Workers,
    tick: Callable[[int], None] | None = None,
    *,
    on_frames: Progress | None = None,
) -> tuple[Outcome, ...]:
    """Return outcomes in the order of `jobs`, each in one mode or several.

    Finished clips are stored in `folder` and not judged again.
    `tick` is called with the number of finished jobs, and `on_frames` with the measured and the total output frames.
    """
    modes = (mode,) if isinstance(mode, str) else mode
    jobs = tuple(job.in_mode(name) for job in _with_clocks(tuple(jobs)) for name in modes)
    done: dict[Job, Outcome] = {}
    with closing(FrameCounts(on_frames)) as counts:
        for outcome in _outcomes(jobs, folder, workers, counts):
            done[outcome.job] = outcome
            counts.finish(outcome.job)
            if tick is not None:
                tick(len(done))
    return tuple(done[job] for job in jobs)


def _with_clocks(jobs: tuple[Job, ...]) -> Iterator[Job]:
    """Give each input of images the frame rate of its first result video, so that all methods share one clock."""
    clocks = {job.ref: job.out for job in reversed(jobs) if os.path.isfile(job.out)}
    for job in jobs:
        has_own_rate = job.fps is not None or os.path.isfile(job.ref)
        yield job if has_own_rate else replace(job, clock=clocks.get(job.ref))


def _outcomes(jobs: tuple[Job, ...], folder: Path, workers: Workers, counts: FrameCounts) -> Iterator[Outcome]:
    todo: dict[Job, _Content] = {}
    for job in jobs:
        try:
            stamps = _stamps(job)  # before the files are read, so that a later change is detected
            content = _Content(state.fingerprint(job, job.mode), stamps)
        except VideoReadError as error:
            yield Outcome(job, None, _missing_result(job) if job.searched else str(error))
            continue
        earlier = state.load(folder, content.key)
        if earlier is None:
            todo[job] = content
        else:
            yield Outcome(job, earlier, reused=True)
    for outcome in _pool(list(todo), workers, counts):
        yield _stored(outcome, folder, todo[outcome.job])


def _missing_result(job: Job) -> str:
    names = " or ".join(map(str, job.searched))
    return f"no result was found: looked for {names}, also with other video extensions; add or rename the file"


@dataclass(frozen=True)
class _Content:
    """Content of a job's files."""

    key: str
    """Name under which the scores are stored."""
    stamps: tuple[tuple[int, ...], ...]
    """State of the files when they were hashed."""


def _stamps(job: Job) -> tuple[tuple[int, ...], ...]:
    return stamp(job.ref), stamp(job.out)


def _stored(outcome: Outcome, folder: Path, content: _Content) -> Outcome:
    job = outcome.job
    if _stamps(job) != content.stamps:
        return Outcome(job, None, f"{job.out} or {job.ref}: changed while it was being scored; run `score` again")
    if (judgement := outcome.relative_to(folder).judgement) is not None:
        state.store(folder, content.key, judgement, (job.ref, job.out))
    return outcome


def _pool(jobs: list[Job], workers: Workers, counts: FrameCounts, *, retry: bool = True) -> Iterator[Outcome]:
    """Judge jobs on new workers. With `retry`, each job of a process that has died gets a second attempt alone."""
    if not jobs:
        return
    tasks = _by_input(jobs)
    threads = workers.threads(len(tasks)) if isinstance(workers, LocalWorkers) else [1] * len(tasks)
    lost: list[Job] = []
    with workers(len(tasks)) as pool:
        # A worker may run in another folder, and only a worker may open a video: a decoder can crash.
        outs = [[os.path.abspath(job.out) for job in task] for task in tasks]
        if counts.is_shown:
            for task, paths in zip(tasks, outs, strict=True):
                counts.expect(task, _submit(pool, count_frames, paths))
        futures = {}
        for task, paths, count in zip(tasks, outs, threads, strict=True):
            files = [counts.file(job) if isinstance(workers, LocalWorkers) else None for job in task]
            ref, modes = os.path.abspath(task[0].ref), [job.mode for job in task]
            clock = task[0].clock and Path(os.path.abspath(task[0].clock))
            judge = partial(_judge, flat=task[0].flat, fps=task[0].fps, clock=clock)
            futures[_submit(pool, judge, paths, ref, modes, count, files)] = task
        for future in _as_completed(futures, counts.show):
            task, error = futures[future], future.exception()
            if retry and isinstance(error, BrokenExecutor):
                lost += task
            else:
                results = future.result() if error is None else [(None, _reason(error))] * len(task)
                yield from (Outcome(job, *result) for job, result in zip(task, results, strict=True))
    for job in lost:  # a process dies with all outputs of its task, and one of them may be the cause
        yield from _pool([job], workers, counts, retry=False)


def _by_input(jobs: list[Job]) -> list[list[Job]]:
    """Group the jobs, with the largest files first, so that no long task is left for the end."""
    tasks: dict[tuple[Path, bool, float | None], list[Job]] = {}
    for job in jobs:
        tasks.setdefault((job.ref, job.flat, job.fps), []).append(job)
    return sorted(tasks.values(), key=lambda task: sum(sum(stamp(job.out)[2:3]) for job in task), reverse=True)


def _submit(pool: Executor, function: Callable[..., Any], *arguments: object) -> Future[Any]:
    """Submit a task. If an earlier one has already killed the pool, this one fails like those that were waiting."""
    try:
        return pool.submit(function, *arguments)
    except BrokenExecutor as error:
        failed: Future[Any] = Future()
        failed.set_exception(error)
        return failed


def _as_completed(futures: Iterable[Future[Any]], on_poll: Callable[[], None]) -> Iterator[Future[Any]]:
    """Yield futures as they finish. On Windows, Ctrl-C does not interrupt a wait, so each one is short."""
    running = set(futures)
    while running:
        finished, running = wait(running, POLL_S, FIRST_COMPLETED)
        yield from finished
        on_poll()


def _judge(
    outs: list[str],
    ref: str,
    modes: list[str],
    threads: int,
    progress_files: list[Path | None],
    *,
    flat: bool = False,
    fps: float | None = None,
    clock: Path | None = None,
) -> list[Result]:
    """Judge the outputs of one input, in a worker. The lists have an entry per job."""
    from stabilize.metrics.judging import Session, sequence_fps
    from stabilize.metrics.parallel import prepare_process

    prepare_process()
    results: list[Result] = []
    is_sphere = False if flat else None
    fps = sequence_fps([Path(ref), clock], fps)
    session = Session(Path(ref), sorted(set(modes)), len(set(outs)), threads, is_sphere=is_sphere, fps=fps)
    with closing(session):
        for out, mode, file in zip(outs, modes, progress_files, strict=True):
            try:
                results.append((session.judge(Path(out), reporter(file), mode).as_dict(), ""))
            except Exception as error:  # noqa: BLE001  # reported, and the other outputs are still scored
                results.append((None, _reason(error)))
    return results


def _reason(error: BaseException) -> str:
    if isinstance(error, MetricsError | BrokenExecutor):
        return str(error)
    return memory_shortage(error) or f"{type(error).__name__}: {error}".splitlines()[0]
