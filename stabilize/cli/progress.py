"""Progress on stderr: a bar on a terminal, otherwise a plain line every few seconds; nothing with --quiet or --json."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from stabilize.runtime.progress import DOWNLOAD, RESUME
from stabilize.terminal.printing import complain

if TYPE_CHECKING:
    from rich.progress import TaskID

    from stabilize.runtime.progress import StageProgress

LINE_INTERVAL_S = 5.0


@contextmanager
def progress(shown: bool, unit: str = "frames") -> Iterator[StageProgress | None]:
    """A callback for the stages, None if no progress is shown. It counts in `unit`."""
    if not shown:
        yield None
    elif on_terminal():
        with bar(unit) as report:
            yield _announcing(report)
    else:
        yield _announcing(Lines(unit=unit))


def _announcing(report: StageProgress) -> StageProgress:
    """Add a line that stays, where a run resumes or starts a download."""

    def announce(stage: str, done: int, total: int) -> None:
        if stage.startswith(RESUME):
            complain(resume_message(stage, done, total))
        elif stage.startswith(DOWNLOAD) and done == total == 0:
            complain(download_message(stage))
        else:
            report(stage, done, total)

    return announce


def download_message(stage: str) -> str:
    """Return the line for the first progress call of a stage that starts with DOWNLOAD."""
    return f"downloading the weights {stage.removeprefix(DOWNLOAD)}"


def resume_message(stage: str, done: int, total: int) -> str:
    """Return the line for a progress call whose stage starts with RESUME."""
    name, percent = stage.removeprefix(RESUME), 100 * done // max(total, 1)
    state = "reusing the solved path" if name == "solve" else f"{name} is {percent} % done"
    return f"resuming an interrupted run: {state}"


def on_terminal() -> bool:
    """Whether stderr can show a bar."""
    return sys.stderr.isatty() and os.environ.get("TERM") != "dumb"


@contextmanager
def bar(unit: str) -> Iterator[StageProgress]:
    """One bar per stage, with the speed and the remaining time."""
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn

    speed = TextColumn("{task.fields[speed]}", justify="right")
    columns = (TextColumn("{task.description:<8}"), BarColumn(), MofNCompleteColumn(), speed, TimeRemainingColumn())
    tasks: dict[str, TaskID] = {}
    with Progress(*columns, console=Console(stderr=True), refresh_per_second=5, transient=True) as shown:

        def report(stage: str, done: int, total: int) -> None:
            if stage not in tasks:
                tasks[stage] = shown.add_task(stage, total=total or None, completed=done, speed="")
            speed = shown.tasks[tasks[stage]].speed
            # The total is an estimate and must not be exceeded.
            shown.update(
                tasks[stage],
                completed=done,
                total=max(done, total) if total else None,
                speed=f"{speed:.0f} {_rate_unit(_unit_of(stage, unit))}" if speed else "",
            )

        yield report


def _unit_of(stage: str, unit: str) -> str:
    return "kB" if stage.startswith(DOWNLOAD) else unit


def _rate_unit(unit: str) -> str:
    return "fps" if unit == "frames" else f"{unit}/s"


class Lines:
    """A plain line on stderr every few seconds: stage, what is done, speed, remaining time."""

    def __init__(self, clock: Callable[[], float] = time.monotonic, unit: str = "frames") -> None:
        self._unit = unit
        self._clock = clock
        self._stage = ""
        self._start_done = 0
        self._start_s = self._last_line_s = clock()

    def __call__(self, stage: str, done: int, total: int) -> None:
        now_s = self._clock()
        if stage != self._stage:
            self._stage, self._start_s, self._start_done = stage, now_s, done
        if now_s - self._last_line_s < LINE_INTERVAL_S:
            return
        self._last_line_s = now_s
        complain(self._line(done, total, now_s - self._start_s))

    def _line(self, done: int, total: int, elapsed_s: float) -> str:
        rate = (done - self._start_done) / elapsed_s if elapsed_s > 0 else 0.0
        remaining = f", {duration((total - done) / rate)} left" if rate and total > done else ""
        unit = _unit_of(self._stage, self._unit)
        speed = f", {rate:.1f} {_rate_unit(unit)}" if rate else ""
        return f"{self._stage}: {done}{f' of {total}' if total >= done else ''} {unit}{speed}{remaining}"


def duration(seconds: float) -> str:
    """1:02:03 or 2:03."""
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}:{minutes:02}:{rest:02}" if hours else f"{minutes}:{rest:02}"
