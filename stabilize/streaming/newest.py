"""Items that another thread draws from a source: of one that does not wait, what is too old is dropped."""

import threading
import time
from collections import deque
from collections.abc import Callable, Iterator

LOOK_S = 0.1  # between looks at whether somebody still wants more


class SilenceError(Exception):
    """Nothing has come for too long."""


class Newest[T]:
    """Iterates over `items`, which another thread draws as they come; of those that wait the oldest are dropped.

    While `drops` returns False none is, and the source has to wait. Where `is_over` says so, those that wait are the
    last. Raises what the source raises, after the items before, and SilenceError where nothing comes for `patience_s`.
    A source that fell silent is given to `release` as soon as no thread waits in it any more.
    """

    def __init__(
        self,
        items: Iterator[T],
        waiting_max: int = 2,
        *,
        drops: Callable[[], bool] = lambda: True,
        patience_s: float = threading.TIMEOUT_MAX,
        is_over: Callable[[], bool] = lambda: False,
        release: Callable[[], None] = lambda: None,
    ) -> None:
        self._items, self._most, self._drops = items, waiting_max, drops
        self._patience_s, self._is_over, self._release = patience_s, is_over, release
        self._waiting: deque[T] = deque()
        self._error: BaseException | None = None
        self._ended = self._left = self._is_silent = False
        self._changed = threading.Condition()
        threading.Thread(target=self._draw, name="stabilize-source", daemon=True).start()

    def _draw(self) -> None:
        error: BaseException | None = None
        try:
            for item in self._items:
                if not self._put(item):
                    break
        except BaseException as caught:  # noqa: BLE001 - raised again where the items are wanted
            error = caught
        with self._changed:
            self._is_silent |= isinstance(error, SilenceError)
            if self._is_silent:
                self._release()
            self._error, self._ended = error, True
            self._changed.notify_all()

    def _put(self, item: T) -> bool:
        """False where nobody wants it any more."""
        with self._changed:
            while len(self._waiting) == self._most and not (self._left or self._is_over()):
                if self._drops():
                    self._waiting.popleft()
                else:
                    self._changed.wait(LOOK_S)
            self._waiting.append(item)
            self._changed.notify_all()
            return not self._left

    def __iter__(self) -> Iterator[T]:
        return self

    def __next__(self) -> T:
        since_s = time.monotonic()
        with self._changed:
            while not (self._waiting or self._ended) and not self._is_over():
                if time.monotonic() - since_s > self._patience_s:
                    self._is_silent = True
                    self._leave()
                    raise SilenceError
                self._changed.wait(LOOK_S)
            if self._is_over():
                self._leave()
            if self._waiting:
                item = self._waiting.popleft()
                self._changed.notify_all()
                return item
            if self._error is not None:
                raise self._error
            raise StopIteration

    def _leave(self) -> None:
        """Let the thread end with the next item, if there is one."""
        self._left = True
        self._changed.notify_all()
