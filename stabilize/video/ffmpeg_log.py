"""Capture FFmpeg's log, which PyAV otherwise discards."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from threading import RLock

import av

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
def device_errors() -> Iterator[None]:
    """Convert FFmpeg's errors to `DeviceError`. Its first logged error names the cause; its error codes do not."""
    # VideoToolbox logs from its own thread while PyAV waits for that thread with the GIL, which capturing needs.
    with ExitStack() as stack:
        messages = [] if sys.platform == "darwin" else stack.enter_context(captured_log(av.logging.ERROR))
        try:
            yield
        except av.FFmpegError as error:
            reason = messages[0][2] if messages else str(error.strerror).lower()
            raise DeviceError(" ".join(reason.split()).rstrip(".")) from error
