"""Progress on stderr: a bar on a terminal, otherwise a plain line every few seconds."""

import os
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import cached_property
from typing import TYPE_CHECKING

from stabilize.notes.escaping import clean
from stabilize.runtime.progress import DOWNLOAD, RESUME, StageProgress
from stabilize.terminal.printing import complain

if TYPE_CHECKING:
    from rich.progress import Progress, Task


BAR_INTERVAL_S, LINE_INTERVAL_S = 0.2, 5.0
SPEED_WINDOW_S = 120.0  # the speed is the mean over this time, which has to hold two steps of the slowest work


@contextmanager
def progress(shown: bool, unit: str = "frames", *, bar_delay_s: float = 0.0) -> Iterator[StageProgress | None]:
    """Yield a callback for the stages, or None if progress is not `shown`.

    It counts in `unit`. Work shorter than `bar_delay_s` shows no bar.
    """
    if not shown or sys.stderr is None:
        yield None
        return
    stages = StageDisplay(unit)
    if on_terminal():
        showing = _repeated(stages.draw_bars, bar_delay_s, BAR_INTERVAL_S)
    else:
        showing = _repeated(stages.print_line, LINE_INTERVAL_S, LINE_INTERVAL_S)
    with closing(stages), showing:
        yield stages.report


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
        refresh_per_second=1 / BAR_INTERVAL_S,
        speed_estimate_period=SPEED_WINDOW_S,
        transient=True,
    )


class StageDisplay:
    """The latest progress of each stage. Another thread passes it to rich, which estimates speed and remaining time."""

    def __init__(self, unit: str = "frames") -> None:
        self._unit = unit
        self._counts: dict[str, tuple[int, int]] = {}
        self._current_stage = ""
        self._tasks: dict[str, Task] = {}
        self._has_bars = False

    @cached_property
    def _display(self) -> Progress:  # created on demand, so that a short run without a terminal does not load rich
        return bar_display("{task.description:<8}", "{task.fields[speed]}")

    def report(self, stage: str, done: int, total: int) -> None:
        """Take the arguments of a `StageProgress` call."""
        if not announce(stage, done, total):
            self._counts[stage] = done, total
            self._current_stage = stage

    def draw_bars(self) -> None:
        """Show or update a bar for each stage."""
        for stage in list(self._counts):
            self._update(stage)
        self._has_bars = True
        self._display.start()  # only the first start has an effect

    def print_line(self) -> None:
        """Print the current stage, what is done, and once they are known, its speed and remaining time."""
        if stage := self._current_stage:
            task = self._update(stage)
            count = f"{task.completed} of {task.total}" if task.total else task.completed
            remaining = f"{duration(task.time_remaining)} left" if task.time_remaining else ""
            parts = f"{stage}: {count} {task.fields['unit']}", task.fields["speed"], remaining
            complain(", ".join(filter(None, parts)))

    def close(self) -> None:
        """Remove the bars, after their last update."""
        if self._has_bars:
            self.draw_bars()
            self._display.stop()

    def _update(self, stage: str) -> Task:
        done, total = self._counts[stage]
        unit = "kB" if stage.startswith(DOWNLOAD) else self._unit
        if stage not in self._tasks:
            self._display.add_task(clean(stage), total=None, unit=unit, speed="")
            self._tasks[stage] = self._display.tasks[-1]
        task = self._tasks[stage]
        # The total is an estimate and must not be exceeded.
        self._display.update(task.id, completed=done, total=max(done, total) if total else None)
        rate_unit = "fps" if unit == "frames" else f"{unit}/s"
        self._display.update(task.id, speed=f"{task.speed:.1f} {rate_unit}" if task.speed else "")
        return task


@contextmanager
def _repeated(action: Callable[[], None], delay_s: float, interval_s: float) -> Iterator[None]:
    """Call `action` in another thread after a delay, and then after each interval, until the block ends."""
    finished = threading.Event()

    def repeat() -> None:
        finished.wait(delay_s)
        while not finished.is_set():
            action()
            finished.wait(interval_s)

    thread = threading.Thread(target=repeat, name="stabilize-progress", daemon=True)
    try:
        thread.start()
        yield
    finally:
        finished.set()
        if thread.is_alive():
            thread.join()


def duration(seconds: float) -> str:
    """1:02:03 or 2:03."""
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}:{minutes:02}:{rest:02}" if hours else f"{minutes}:{rest:02}"
