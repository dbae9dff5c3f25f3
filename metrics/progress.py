"""The progress callbacks of a measurement, which is a single stage for the reporter of all commands."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from stabilize.terminal import progress as reporter

BAR_DELAY_S = 1.0  # many measurements are shorter, and their bars would only flicker
type Tick = Callable[[int], None]  # called with the number of steps done so far
type Progress = Callable[[int, int], None]  # the same with the total, where that is not known at the start


@contextmanager
def progress(label: str, total: int | None, shown: bool) -> Iterator[Callable[..., None] | None]:
    """Yield a function that is both a `Tick` and a `Progress`, or None if progress is not `shown`."""
    with reporter.progress(shown, bar_delay_s=BAR_DELAY_S) as report:
        if report is not None:
            report(label, 0, total or 0)
        yield report and (lambda done, total=total: report(label, done, total or 0))
