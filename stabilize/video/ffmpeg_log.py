"""Capture FFmpeg's log, which PyAV otherwise discards."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from itertools import takewhile
from threading import RLock

import av

REASON_MESSAGES_MAX = 3
_LOG_LEVEL_LOCK = RLock()  # the log level is global, so threads take turns


class DeviceError(Exception):
    """A hardware encoder or decoder does not work. The message is the reason, as a phrase."""


@contextmanager
def captured_log(level: int) -> Iterator[list[tuple[int, str, str]]]:
    """Collect (level, source, text) of the messages of all threads, down to a level. Nothing is printed."""
    with _LOG_LEVEL_LOCK, av.logging.Capture(local=False) as messages:
        before, skips = av.logging.get_level(), av.logging.get_skip_repeated()
        av.logging.set_skip_repeated(False)
        av.logging.set_level(level)
        try:
            yield messages
        finally:
            av.logging.set_level(before)
            av.logging.set_skip_repeated(skips)


@contextmanager
def explained_errors(level: int = av.logging.ERROR) -> Iterator[None]:
    """Add FFmpeg's log, down to a level, to its errors (see `failure_reason`). Error codes do not name the cause."""
    with captured_log(level) as messages:
        try:
            yield
        except av.FFmpegError as error:
            if reason := _reason(messages):
                error.add_note(reason)
            raise


def failure_reason(error: BaseException) -> str:
    """Return the cause of an error as a phrase: what `explained_errors` has added, or else the text of its code."""
    logged: list[str] = getattr(error, "__notes__", [])
    return logged[0] if logged else str(getattr(error, "strerror", None) or error).lower()


@contextmanager
def device_errors() -> Iterator[None]:
    """Convert FFmpeg's errors to `DeviceError`, with their cause."""
    # VideoToolbox logs from its own thread while PyAV waits for that thread with the GIL, which capturing needs.
    try:
        with nullcontext() if sys.platform == "darwin" else explained_errors(av.logging.WARNING):
            yield
    except av.FFmpegError as error:
        raise DeviceError(failure_reason(error)) from error


def _reason(messages: list[tuple[int, str, str]]) -> str:
    """Return what the source of the first error has logged. NVENC names a missing capability in a warning before "No
    capable devices found", and the driver that it needs in a second error."""
    source = next((source for level, source, _ in messages if level <= av.logging.ERROR), None)
    texts = (" ".join(text.split()).rstrip(".") for _, one, text in messages if one == source)
    before_lists = takewhile(lambda text: not text.endswith(":"), texts)  # such as all that an encoder supports
    return ": ".join(list(dict.fromkeys(before_lists))[:REASON_MESSAGES_MAX])
