"""Progress on stderr: a bar on a terminal, otherwise a plain line every few seconds; nothing with --quiet or --json."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import TYPE_CHECKING

from stabilize.runtime.progress import DOWNLOAD, RESUME, StageProgress
from stabilize.terminal.bars import bar_display, on_terminal
from stabilize.terminal.printing import complain

if TYPE_CHECKING:
    from rich.progress import TaskID


LINE_INTERVAL_S = 5.0


@contextmanager
def progress(shown: bool, unit: str = "frames") -> Iterator[StageProgress | None]:
    """A callback for the stages, None if no progress is shown. It counts in `unit`."""
    if not shown:
        yield None
        return
    with bar(unit) if on_terminal() else nullcontext(Lines(unit=unit)) as report:

        def step(stage: str, done: int, total: int) -> None:
            if not announce(stage, done, total):
                report(stage, done, total)

        yield step


def announce(stage: str, done: int, total: int, prefix: str = "") -> bool:
    """Print a line that stays if a progress call resumes a run or starts a download, and return whether it does.

    `prefix` names the run that resumes.
    """
    if stage.startswith(RESUME):
        complain(prefix + resume_message(stage, done, total))
    elif stage.startswith(DOWNLOAD) and done == total == 0:
        complain(f"downloading the weights {stage.removeprefix(DOWNLOAD)}")
    else:
        return False
    return True


def resume_message(stage: str, done: int, total: int) -> str:
    """Return the line for a progress call whose stage starts with RESUME."""
    name, percent = stage.removeprefix(RESUME), 100 * done // max(total, 1)
    state = "reusing the solved path" if name == "solve" else f"{name} is {percent} % done"
    return f"resuming an interrupted run: {state}"


@contextmanager
def bar(unit: str) -> Iterator[StageProgress]:
    """One bar per stage, with the speed and the remaining time."""
    tasks: dict[str, TaskID] = {}
    with bar_display("{task.description:<8}", "{task.fields[speed]}") as shown:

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
