"""Spread the work on frames over threads. OpenCV and FFmpeg release the GIL, and results keep their order."""

from __future__ import annotations

import ctypes
import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TypeVar

from stabilize.metrics.opencv import cv2
from stabilize.metrics.spool import Spool

T = TypeVar("T")
R = TypeVar("R")

M_TRIM_THRESHOLD, M_TOP_PAD, M_MMAP_THRESHOLD = -1, -2, -3  # of glibc's malloc.h
HEAP_OPTIONS = {
    M_MMAP_THRESHOLD: 32 << 20,  # the most that glibc allows
    M_TOP_PAD: 64 << 20,  # the size of a thread's heap segment, which is then kept when it is empty
    M_TRIM_THRESHOLD: 1 << 30,
}


def prepare_process() -> None:
    """Configure a process that we own. OpenCV gets one thread, because ours fill the cores.

    Freed memory is reused: SIFT would spend a quarter of its time on page faults in a new pyramid for every frame.
    """
    cv2.setNumThreads(1)
    if sys.platform == "linux" and (mallopt := getattr(ctypes.CDLL(None), "mallopt", None)):
        for option, value in HEAP_OPTIONS.items():
            mallopt(option, value)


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

    def start(self, preparation: Callable[[], None]) -> None:
        """Run an optional preparation in the background. Nothing is done without threads, and errors are ignored."""
        if self.pool is not None:
            self.pool.submit(preparation)

    def map(self, function: Callable[[T], R], items: Iterable[T]) -> Iterator[R]:
        """Yield the function's results in order. Only a few items are taken ahead, so that memory stays bounded."""
        if self.pool is None:
            yield from map(function, items)
            return
        waiting: deque[Future[R]] = deque()
        try:
            for item in items:
                waiting.append(self.pool.submit(function, item))
                if len(waiting) > self.threads + 1:
                    yield waiting.popleft().result()
            while waiting:
                yield waiting.popleft().result()
        finally:
            for future in waiting:
                future.cancel()


@contextmanager
def working(threads: int, of_input: Spool, of_output: Spool) -> Iterator[Work]:
    """Provide a `Work` with so many threads, which end with the block."""
    if threads == 1:
        yield Work(None, 1, of_input, of_output)
        return
    pool = ThreadPoolExecutor(threads)
    try:
        yield Work(pool, threads, of_input, of_output)
    finally:
        pool.shutdown(cancel_futures=True)


def with_previous(items: Iterable[T]) -> Iterator[tuple[T | None, T]]:
    """Yield each item after its predecessor, which is None for the first."""
    previous = None
    for item in items:
        yield previous, item
        previous = item
