"""Progress on stderr: a bar on a terminal, otherwise a plain line every few seconds. Short jobs show nothing."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Protocol

from stabilize.terminal.bars import bar_display, on_terminal
from stabilize.terminal.printing import complain
from stabilize.text.escaping import clean

ESTIMATE_FRAMES_MIN = 10  # the time of the first ones is mostly start-up
BAR_DELAY_S = 1.0  # before the bar appears, even if no step is done yet
LINE_INTERVAL_S = 5.0
Tick = Callable[[int], None]  # called with the number of steps done so far


class Progress(Protocol):
    """A `Tick` that also takes the total, where that is not known at the start."""

    def __call__(self, done: int, total: int | None = None, /) -> None:
        """Report the number of steps done."""


@contextmanager
def progress(label: str, total: int | None, shown: bool) -> Iterator[Progress | None]:
    """Yield a function to call with the number of frames done, or None if progress is not `shown`."""
    if not shown or sys.stderr is None:
        yield None
        return
    with (_bar if on_terminal() else _lines)(clean(label), total or None) as tick:
        yield tick


@contextmanager
def _bar(label: str, total: int | None) -> Iterator[Progress]:
    bar = bar_display("{task.description}")
    task = bar.add_task(label, total=total)
    delayed_start = threading.Timer(BAR_DELAY_S, bar.start)
    delayed_start.daemon = True
    delayed_start.start()
    try:
        yield lambda done, total=None: bar.update(task, completed=done, total=total or None)
    finally:
        delayed_start.cancel()
        delayed_start.join()  # it may be about to start the bar
        bar.stop()


@contextmanager
def _lines(label: str, total: int | None) -> Iterator[Progress]:
    done, finished, start_s = 0, threading.Event(), time.monotonic()

    def tick(steps: int, new_total: int | None = None) -> None:
        nonlocal done, total
        done, total = steps, new_total or total

    def report() -> None:
        while not finished.wait(LINE_INTERVAL_S):
            complain(_line(label, done, total, time.monotonic() - start_s))

    reporter = threading.Thread(target=report, daemon=True)
    reporter.start()
    try:
        yield tick
    finally:
        finished.set()
        reporter.join()


def _line(label: str, done: int, total: int | None, elapsed_s: float) -> str:
    if not done:
        return f"{label}: {elapsed_s:.0f} s so far"
    if total is None or done >= total:
        return f"{label}: {done} frames done"
    if done < ESTIMATE_FRAMES_MIN:
        return f"{label}: {done} of {total} frames"
    return f"{label}: {done} of {total} frames, about {elapsed_s / done * (total - done):.0f} s left"
