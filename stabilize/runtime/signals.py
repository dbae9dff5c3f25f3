"""Stop signals (SIGINT, SIGTERM, SIGHUP, SIGBREAK) raise an exception, so that temporary files are removed.

They are handled from the first line of the program to the last. Signals that the parent process ignores stay ignored.
This module imports almost nothing: until `catch` is called, Ctrl-C shows a traceback.
"""

import os
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import FrameType

_NAMES = ("SIGINT", "SIGTERM", "SIGHUP", "SIGBREAK")  # Windows has no SIGHUP, but SIGBREAK for Ctrl-Break
_REPEAT_MIN_S = 5.0  # repeated signals are ignored for so long, to let the clean-up finish
_RAISE_AGAIN_S = 0.01
_ENOUGH_S = 4.0  # for what is asked to end: a container that is stopped has 10 s in all
_received: list[tuple[int, float]] = []  # (signal, time); global like the signal handlers of a process
_asked: list[Callable[[], None]] = []  # what a stop signal calls instead of raising
_caught: set[int] = set()  # the signals that `catch` has handled, and handles again after `ignore`


class Interrupted(BaseException):
    """The process received a stop signal. Not an Exception, so that only `main` catches it."""

    def __init__(self, number: int) -> None:
        super().__init__(signal.Signals(number).name)
        self.exit_code = 128 + number
        self.is_handled = False
        """Set by the code that acts on it. Otherwise, on POSIX, a discarded signal's exception is raised again."""


class _Signalled(Interrupted):
    """Raised by a signal handler, so at any place. Destructors, imports and compiled libraries may discard it."""

    def __del__(self) -> None:
        if not self.is_handled:
            _set_timer(_RAISE_AGAIN_S)


def catch() -> None:
    """From now on a stop signal raises `Interrupted` in the main thread."""
    _caught.update(_stop_signals())
    for number in _caught:
        signal.signal(number, _stop)
    sys.unraisablehook = _unraisable


def ignore() -> None:
    """Ignore stop signals until the next `catch`. Once the work is done, they could only disturb the shutdown."""
    for number in _stop_signals():
        signal.signal(number, signal.SIG_IGN)
    if _received and hasattr(signal, "setitimer"):
        signal.signal(signal.SIGALRM, signal.SIG_IGN)


@contextmanager
def asking(end: Callable[[], None]) -> Iterator[None]:
    """In this context a stop signal calls `end`, and raises `Interrupted` only if the context lasts 4 s longer."""
    _asked.append(end)
    try:
        yield
    finally:
        if _asked:
            _asked.clear()
        else:
            _set_timer(0)


def received() -> int | None:
    """Return the first stop signal received, if any. It may have caused later errors, for instance of an import."""
    return _received[0][0] if _received else None


def report(interrupt: Interrupted) -> int:
    """Write one line to stderr, without Python's streams, and return the exit code."""
    interrupt.is_handled = True
    notes = getattr(interrupt, "__notes__", None) or getattr(interrupt.__cause__, "__notes__", None)  # how to resume
    left = "; ".join(notes or ["no incomplete files are left"])
    with suppress(OSError):
        os.write(2, f"stabilize: stopped by {interrupt}; {left}\n".encode())
    return interrupt.exit_code


def _stop_signals() -> list[int]:
    numbers = [getattr(signal, name) for name in _NAMES if hasattr(signal, name)]
    return [number for number in numbers if signal.getsignal(number) is not signal.SIG_IGN]


def _stop(number: int, frame: FrameType | None) -> None:
    now = time.monotonic()
    if not _received or now - _received[-1][1] > _REPEAT_MIN_S:
        _received.append((number, now))
        if hasattr(signal, "setitimer"):
            signal.signal(signal.SIGALRM, _raise_again)
        if not _asked:
            raise _Signalled(number)
        _asked.pop()()
        _set_timer(_ENOUGH_S)


def _unraisable(unraisable: sys.UnraisableHookArgs) -> None:
    if not isinstance(unraisable.exc_value, Interrupted):
        sys.__unraisablehook__(unraisable)


def _set_timer(delay_s: float) -> None:
    """Raise the last signal's exception again after a delay, where the system can; 0 cancels that."""
    if hasattr(signal, "setitimer"):
        signal.setitimer(signal.ITIMER_REAL, delay_s)


def _raise_again(number: int, frame: FrameType | None) -> None:
    last, received_s = _received[-1]
    # Compiled code may have replaced the exception by another one, whose clean-up must finish.
    if sys.exception() is None or time.monotonic() - received_s > _REPEAT_MIN_S:
        raise _Signalled(last)
    _set_timer(_RAISE_AGAIN_S)
