"""Bounded parallel work: an iterator that runs ahead of its consumer, and a parallel map."""

import math
import os
import queue
import sys
import threading
from collections import deque
from collections.abc import Callable, Generator, Hashable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress

from stabilize.runtime.resources import scheduled_cores, usable_cores

THREADS_MAX = 16  # each needs about 25 MB of memory
# The longest wait of a thread that returns from a kernel for the interpreter lock. Python's 5 ms exceed most kernels.
SWITCH_INTERVAL_S = 3e-4
_START_TIMEOUT_S = 2.0  # a thread that has not started by then never will
_processes = 0  # of ours that share the cores, once `prepare_process` has been called; global like the cores


def cores() -> int:
    """Return the number of threads for computation: this process's part of the CPU cores, at most THREADS_MAX."""
    usable = usable_cores()
    # With two, a process can use the gaps that the others leave.
    return min(usable, max(math.ceil(usable / max(_processes, 1)), 2), THREADS_MAX)


def is_own_process() -> bool:
    """Return whether this process is one of our commands, and not a program that uses the library."""
    return _processes > 0


def has_cores_alone() -> bool:
    """Return whether this process is one of our commands, and shares the cores with no other of ours."""
    return _processes == 1


def prepare_process(processes: int = 1) -> None:
    """Configure a process that we own. `processes` is the number of processes that share the cores.

    OpenCV gets one thread, which is faster because the stages run in parallel. If PyTorch is loaded later, its threads
    wait without spinning, so that they do not starve other work.
    """
    global _processes  # noqa: PLW0603
    _processes = processes
    import cv2

    from stabilize.runtime import heap

    sys.setswitchinterval(SWITCH_INTERVAL_S)
    heap.reuse()
    heap.share_between_threads()
    os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")
    if usable_cores() < scheduled_cores():  # OpenMP does not know a container's CPU quota
        os.environ.setdefault("OMP_NUM_THREADS", str(usable_cores()))
    cv2.setNumThreads(1)


class _End:
    """Marks the end of the items and holds the error that ended them, if any."""

    def __init__(self, error: BaseException | None) -> None:
        self.error = error


@contextmanager
def prefetch[T](items: Iterator[T], depth: int, wait: bool = True) -> Iterator[Iterator[T]]:
    """Iterate over `items` while another thread produces them, at most `depth` ahead.

    Leaving the context stops the thread and closes `items`. Pass `wait=False` to leave without joining the thread, if
    an item may never arrive, as with a stalled camera.
    """
    ready: queue.Queue[T | _End] = queue.Queue(depth)
    started, stop = threading.Event(), threading.Event()

    def put(item: T | _End) -> bool:
        while not stop.is_set():
            try:
                ready.put(item, timeout=0.1)
                return not stop.is_set()
            except queue.Full:
                continue
        return False

    def produce() -> None:
        error: BaseException | None = None
        started.set()
        try:
            for item in items:
                if not put(item):
                    break
        except BaseException as caught:  # noqa: BLE001 - raised again in the consumer
            error = caught
        finally:
            close = getattr(items, "close", None)
            if close:
                close()
            put(_End(error))

    def consume() -> Iterator[T]:
        while True:
            item = ready.get()
            if isinstance(item, _End):
                if item.error is not None:
                    raise item.error
                return
            yield item

    thread = threading.Thread(target=produce, name="stabilize-prefetch", daemon=True)
    try:
        thread.start()  # if a signal raises in here, the thread may run although `join` does not know it
        yield consume()
    finally:
        stop.set()
        if wait and started.wait(_START_TIMEOUT_S):
            with suppress(queue.Empty):
                ready.get_nowait()  # wakes a producer that waits for room
            thread.join()


@contextmanager
def run_meanwhile(prepare: Callable[[], object]) -> Iterator[None]:
    """Call `prepare` in another thread during the context, and wait for it at the end.

    It only saves time later, so its errors are ignored.
    """
    with ThreadPoolExecutor(1, "stabilize-meanwhile") as pool:
        pool.submit(prepare)
        yield


class Shared[K: Hashable, T]:
    """A thread-safe cache that computes each result once and holds only the last `held` results."""

    def __init__(self, held: int) -> None:
        self._held, self._lock = held, threading.Lock()
        self._results: dict[K, Future[T]] = {}

    def get(self, key: K, compute: Callable[[], T]) -> T:
        """Return the result for a key, computing it or waiting for the thread that already does."""
        with self._lock:
            found = self._results.get(key)
            result = found or self._results.setdefault(key, Future())
            while len(self._results) > self._held:
                del self._results[next(iter(self._results))]
        if found is None:
            try:
                result.set_result(compute())
            except BaseException as error:  # noqa: BLE001 - raised in every thread that asks
                result.set_exception(error)
        return result.result()


def map_in_order[S, T](function: Callable[[S], T], items: Iterable[S], workers: int) -> Generator[T]:
    """Yield `function(item)` for all items, in order, computed by `workers` threads."""
    with ThreadPoolExecutor(workers, "stabilize-worker") as pool:
        yield from map_on_pool(pool, function, items, workers)


def map_on_pool[S, T](
    pool: ThreadPoolExecutor, function: Callable[[S], T], items: Iterable[S], ahead: int
) -> Iterator[T]:
    """Yield `function(item)` for all items, in order. Unlike `pool.map`, it takes only `ahead` items in advance."""
    running: deque[Future[T]] = deque()
    try:
        for item in items:
            running.append(pool.submit(function, item))
            if len(running) > ahead:
                yield running.popleft().result()
        while running:
            yield running.popleft().result()
    finally:
        for future in running:
            future.cancel()
