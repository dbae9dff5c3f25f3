"""Spread the work on frames over threads. OpenCV and FFmpeg release the GIL, and results keep their order."""

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field

from stabilize.metrics.opencv import cv2
from stabilize.metrics.spool import Spool
from stabilize.runtime import heap
from stabilize.runtime.parallel import map_on_pool


def prepare_process() -> None:
    """Configure a process that we own. OpenCV gets one thread, because ours fill the cores.

    Freed memory is reused: SIFT would spend a quarter of its time on page faults in a new pyramid for every frame.
    """
    cv2.setNumThreads(1)
    heap.reuse_pyramids()


@dataclass(frozen=True)
class Work:
    """The threads of a measurement, and what it shares with those of other outputs and modes. By default, neither."""

    pool: ThreadPoolExecutor | None = None
    """None computes in the calling thread."""
    threads: int = 1
    """Size of the pool."""
    of_input: Spool = field(default_factory=lambda: Spool(enabled=False))
    """Results that depend only on the input, by a name and the indices of their frames."""
    of_output: Spool = field(default_factory=lambda: Spool(enabled=False))
    """The same for the output, which several modes may measure."""

    def map[T, R](self, function: Callable[[T], R], items: Iterable[T]) -> Iterator[R]:
        """Yield the function's results in order. Only a few items are taken ahead, so that memory stays bounded."""
        if self.pool is None:
            yield from map(function, items)
        else:
            yield from map_on_pool(self.pool, function, items, self.threads + 1)


@contextmanager
def working(threads: int, of_input: Spool, of_output: Spool) -> Iterator[Work]:
    """Provide a `Work` with so many threads, which end with the block."""
    pool = ThreadPoolExecutor(threads)  # it starts no thread until it is used
    try:
        yield Work(pool if threads > 1 else None, threads, of_input, of_output)
    finally:
        pool.shutdown(cancel_futures=True)


def with_previous[T](items: Iterable[T]) -> Iterator[tuple[T | None, T]]:
    """Yield each item after its predecessor, which is None for the first."""
    previous = None
    for item in items:
        yield previous, item
        previous = item
