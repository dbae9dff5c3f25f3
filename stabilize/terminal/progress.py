"""Progress on stderr: a bar on a terminal, otherwise a plain line every few seconds."""

from __future__ import annotations

import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import TYPE_CHECKING

from stabilize.notes.escaping import clean
from stabilize.runtime.progress import DOWNLOAD, RESUME, StageProgress
from stabilize.terminal.printing import complain

if TYPE_CHECKING:
    from rich.progress import Progress, TaskID


LINE_INTERVAL_S = 5.0


@contextmanager
def progress(shown: bool, unit: str = "frames", *, bar_delay_s: float = 0.0) -> Iterator[StageProgress | None]:
    """Yield a callback for the stages, or None if progress is not `shown`. It counts in `unit`."""
    if not shown or sys.stderr is None:
        yield None
        return
    with bar(unit, bar_delay_s) if on_terminal() else lines(unit) as report:

        def step(stage: str, done: int, total: int) -> None:
            if not announce(stage, done, total):
                report(clean(stage), done, total)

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


def on_terminal() -> bool:
    """Whether stderr can show a bar."""
    return sys.stderr.isatty() and os.environ.get("TERM") != "dumb"


def bar_display(label: str, *details: str) -> Progress:
    """Return a display of bars that vanishes at its end. The arguments are format strings of a `task` of rich."""
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn

    return Progress(
        TextColumn(label, markup=False),
        BarColumn(),
        MofNCompleteColumn(),
        *(TextColumn(detail, justify="right") for detail in details),
        TimeRemainingColumn(),
        console=Console(stderr=True),
        refresh_per_second=5,
        transient=True,
    )


@contextmanager
def bar(unit: str, delay_s: float = 0.0) -> Iterator[StageProgress]:
    """Show one bar per stage, with the speed and the remaining time. Work shorter than `delay_s` shows none."""
    tasks: dict[str, TaskID] = {}
    shown = bar_display("{task.description:<8}", "{task.fields[speed]}")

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

    try:
        if not delay_s:
            shown.start()
        with _repeated(shown.start, delay_s) if delay_s else nullcontext():  # only the first start has an effect
            yield report
    finally:
        shown.stop()


@contextmanager
def lines(unit: str) -> Iterator[StageProgress]:
    """Print `Lines`, also while a stage reports nothing."""
    report = Lines(unit=unit)
    with _repeated(report.print_if_due, LINE_INTERVAL_S / 5):
        yield report


@contextmanager
def _repeated(action: Callable[[], None], interval_s: float) -> Iterator[None]:
    """Call `action` in another thread after each interval, until the block ends."""
    finished = threading.Event()

    def repeat() -> None:
        while not finished.wait(interval_s):
            action()

    thread = threading.Thread(target=repeat, name="stabilize-progress", daemon=True)
    try:
        thread.start()
        yield
    finally:
        finished.set()
        if thread.is_alive():
            thread.join()


def _unit_of(stage: str, unit: str) -> str:
    return "kB" if stage.startswith(DOWNLOAD) else unit


def _rate_unit(unit: str) -> str:
    return "fps" if unit == "frames" else f"{unit}/s"


class Lines:
    """A plain line on stderr every few seconds: stage, what is done, speed, remaining time."""

    def __init__(self, clock: Callable[[], float] = time.monotonic, unit: str = "frames") -> None:
        self._unit = unit
        self._clock = clock
        self._lock = threading.Lock()
        self._stage, self._done, self._total, self._start_done = "", 0, 0, 0
        self._start_s = self._last_line_s = clock()

    def __call__(self, stage: str, done: int, total: int) -> None:
        with self._lock:
            if stage != self._stage or (done and not self._done):  # the time before the first step is start-up
                self._start_s, self._start_done = self._clock(), done
            self._stage, self._done, self._total = stage, done, total
        self.print_if_due()

    def print_if_due(self) -> None:
        """Print the latest progress, unless the last line is recent."""
        with self._lock:
            now_s = self._clock()
            if self._stage and now_s - self._last_line_s >= LINE_INTERVAL_S:
                self._last_line_s = now_s
                complain(self._line(self._done, self._total, now_s - self._start_s))

    def _line(self, done: int, total: int, elapsed_s: float) -> str:
        if not done:
            return f"{self._stage}: {elapsed_s:.0f} s so far"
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
