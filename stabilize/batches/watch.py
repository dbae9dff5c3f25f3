"""Clips of folders that are still being filled, each as soon as it is copied."""

import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from stabilize.batches.jobs import Job
from stabilize.errors import InputError
from stabilize.storage.input_files import gyro_files

LOOK_S = 3.0  # between two looks: a file that has not changed in between is complete
type State = tuple[tuple[int, int] | None, ...]
"""Size and time of change of a clip and its logs."""


def arriving(find: Callable[[], Sequence[Job]], pause: Callable[[float], None] = time.sleep) -> Iterator[list[Job]]:
    """Yield the clips that `find` finds and that have finished copying, some at a time; later also those that were
    changed, or got a log. Never ends.
    """
    seen: dict[Path, State] = {}
    taken: dict[Path, State] = {}
    while True:
        states: dict[Path, State] = {}
        ready = []
        for job in _found(find):
            state = tuple(_state(file) for file in (*job.videos, *job.logs()))
            if None in state:
                continue
            state += tuple(map(_state, gyro_files(job.config, job.videos, job.gyro)))  # a companion may be empty
            states[job.source] = state
            if state == seen.get(job.source) and state != taken.get(job.source):
                taken[job.source] = state
                ready.append(job)
        seen = states
        if ready:
            yield ready
        pause(LOOK_S)


def _found(find: Callable[[], Sequence[Job]]) -> Sequence[Job]:
    try:
        return find()
    except InputError:  # no videos yet
        return []


def _state(file: Path) -> tuple[int, int] | None:
    """Size and time of change; None where it has gone, or has nothing in it."""
    try:
        status = file.stat()
    except (OSError, ValueError):  # no name of a file
        return None
    return (status.st_size, status.st_mtime_ns) if status.st_size else None
