"""Capture FFmpeg's log, which PyAV otherwise discards."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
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
def device_errors() -> Iterator[None]:
    """Convert FFmpeg's errors to `DeviceError`. Its log names the cause; its error codes do not."""
    # VideoToolbox logs from its own thread while PyAV waits for that thread with the GIL, which capturing needs.
    with ExitStack() as stack:
        messages = [] if sys.platform == "darwin" else stack.enter_context(captured_log(av.logging.WARNING))
        try:
            yield
        except av.FFmpegError as error:
            raise DeviceError(_reason(messages) or str(error.strerror).lower()) from error


def _reason(messages: list[tuple[int, str, str]]) -> str:
    """Return what the source of the first error has logged. NVENC names a missing capability in a warning before "No
    capable devices found", and the driver that it needs in a second error."""
    source = next((source for level, source, _ in messages if level <= av.logging.ERROR), None)
    texts = (" ".join(text.split()).rstrip(".") for _, one, text in messages if one == source)
    return ": ".join(list(dict.fromkeys(texts))[:REASON_MESSAGES_MAX])
