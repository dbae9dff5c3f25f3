"""Keep worker processes between clips, because starting one takes as long as stabilising a short clip."""

from __future__ import annotations

import threading

from stabilize.runtime.processes import ChildProcess

IDLE_S = 2.0  # time that a process waits for its next clip; after that, its memory is worth more than its start-up


class IdleProcesses:
    """The processes that have finished a clip. Each one ends unless it is taken soon. Any thread may use this."""

    def __init__(self, idle_s: float = IDLE_S) -> None:
        self._idle_s = idle_s
        self._timers: dict[ChildProcess, threading.Timer] = {}
        self._lock = threading.Lock()

    def add(self, child: ChildProcess) -> None:
        """Take charge of a process until `take` returns it."""
        timer = threading.Timer(self._idle_s, self._expire, [child])
        timer.daemon = True
        with self._lock:
            self._timers[child] = timer
        timer.start()

    def take(self) -> ChildProcess | None:
        """Return the process that was added last, so that surplus ones expire; None if there is none."""
        with self._lock:
            if not self._timers:
                return None
            child, timer = self._timers.popitem()
        timer.cancel()
        return child

    def close(self) -> None:
        """End all waiting processes."""
        while child := self.take():
            child.close()

    def _expire(self, child: ChildProcess) -> None:
        with self._lock:
            if self._timers.pop(child, None):
                child.close()
