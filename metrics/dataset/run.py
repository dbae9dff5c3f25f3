"""Judge every pair of a dataset in parallel. A clip that fails becomes a row with the reason."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import FIRST_COMPLETED, BrokenExecutor, Executor, Future, wait
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from localfiles.memory import memory_shortage
from localfiles.processes import process_pool
from metrics.dataset import state
from metrics.dataset.layout import Job
from metrics.errors import MetricsError, VideoReadError
from metrics.video import stamp

POLL_S = 0.2
Workers = Callable[[int], AbstractContextManager[Executor]]
"""workers(clips): what judges so many clips."""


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

    def value(self, name: str) -> float | None:
        """Return a score's value; None if the clip failed or the score could not be measured."""
        score = (self.judgement or {}).get("scores", {}).get(name)
        return None if score is None else score["value"]


def processes(count: int) -> Workers:
    """At most so many processes of this machine."""
    return lambda clips: process_pool(min(count, clips))


def score_dataset(
    jobs: Iterable[Job], mode: str, folder: Path, workers: Workers, tick: Callable[[int], None] | None = None
) -> tuple[Outcome, ...]:
    """Return outcomes in the order of `jobs`. Finished clips are stored in `folder` and not judged again."""
    jobs = tuple(jobs)
    done: dict[Job, Outcome] = {}
    for outcome in _outcomes(jobs, mode, folder, workers):
        done[outcome.job] = outcome
        if tick is not None:
            tick(len(done))
    return tuple(done[job] for job in jobs)


def _outcomes(jobs: tuple[Job, ...], mode: str, folder: Path, workers: Workers) -> Iterator[Outcome]:
    todo: dict[Job, _Content] = {}
    for job in jobs:
        try:
            content = _Content.of(job, mode)
        except VideoReadError as error:
            yield Outcome(job, None, str(error))
            continue
        earlier = state.load(folder, content.key)
        if earlier is None:
            todo[job] = content
        else:
            yield Outcome(job, earlier, reused=True)
    crashed: list[Job] = []
    for outcome in _pool(list(todo), mode, workers, crashed):
        yield _stored(outcome, folder, todo[outcome.job])
    for job in list(crashed):  # one of these killed its process, and with it the pool: retry each alone
        crashed_alone: list[Job] = []
        for outcome in _pool([job], mode, workers, crashed_alone):
            yield _stored(outcome, folder, todo[outcome.job])
        if crashed_alone:
            yield Outcome(job, None, "the scoring process was killed (decoder crash or out of memory)")


@dataclass(frozen=True)
class _Content:
    """Content of a job's files."""

    key: str
    """Name under which the scores are stored."""
    stamps: tuple[tuple[int, ...], ...]
    """State of the files when they were hashed."""

    @classmethod
    def of(cls, job: Job, mode: str) -> _Content:
        stamps = _stamps(job)  # before the files are read, so that a later change is detected
        return cls(state.fingerprint(job, mode), stamps)


def _stamps(job: Job) -> tuple[tuple[int, ...], ...]:
    return stamp(job.ref), stamp(job.out)


def _stored(outcome: Outcome, folder: Path, content: _Content) -> Outcome:
    job = outcome.job
    if _stamps(job) != content.stamps:
        return Outcome(job, None, f"{job.out} or {job.ref}: changed while it was being scored; run `score` again")
    if outcome.judgement is not None:
        state.store(folder, content.key, outcome.judgement, (job.ref, job.out))
    return outcome


def _pool(jobs: list[Job], mode: str, workers: Workers, crashed: list[Job]) -> Iterator[Outcome]:
    if not jobs:
        return
    with workers(len(jobs)) as pool:
        futures = {pool.submit(_judge, os.path.abspath(job.out), os.path.abspath(job.ref), mode): job for job in jobs}
        for future in _as_completed(futures):
            job, error = futures[future], future.exception()
            if isinstance(error, BrokenExecutor):
                crashed.append(job)
            elif error is not None:
                yield Outcome(job, None, memory_shortage(error) or f"{type(error).__name__}: {error}".splitlines()[0])
            else:
                yield Outcome(job, *future.result())


def _as_completed(futures: Iterable[Future[Any]]) -> Iterator[Future[Any]]:
    """Yield futures as they finish. On Windows, Ctrl-C does not interrupt a wait, so each one is short."""
    running = set(futures)
    while running:
        finished, running = wait(running, POLL_S, FIRST_COMPLETED)
        yield from finished


def _judge(out: str, ref: str, mode: str) -> tuple[dict[str, Any] | None, str]:
    """The judgement, or the reason why there is none. A worker may run in another folder: the paths are whole."""
    from metrics.judging import judge
    from metrics.opencv import cv2

    cv2.setNumThreads(1)
    try:
        return judge(Path(out), Path(ref), mode).as_dict(), ""
    except MetricsError as error:
        return None, str(error)
