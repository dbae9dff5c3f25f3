"""Route the records of the logger "stabilize": to standard error in a command, and from a child process to its parent.

Handlers are installed only in our own processes. A program that uses the library configures `logging` itself.
"""

import logging
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from stabilize.notes.escaping import clean

LOGGER_NAME = "stabilize"
type RecordFields = dict[str, Any]
"""The attributes of a `logging.LogRecord`, in a form that can be pickled."""


class _CallbackHandler(logging.Handler):
    """A handler that passes each record to a function."""

    def __init__(self, on_record: Callable[[logging.LogRecord], None]) -> None:
        super().__init__()
        self._on_record = on_record

    def emit(self, record: logging.LogRecord) -> None:
        try:
            self._on_record(record)
        except Exception:  # noqa: BLE001 - as in the standard handlers, a failure to log must not end the run
            self.handleError(record)


@contextmanager
def log_to_stderr(verbosity: int) -> Iterator[None]:
    """Print the records of the block on standard error: from INFO for a verbosity of 1, and from DEBUG for more."""
    start_s = time.time()

    def print_record(record: logging.LogRecord) -> None:
        # `sys.stderr` is looked up each time, because a progress bar replaces it in order to print lines above itself.
        sys.stderr.write(_format_record(record, start_s) + "\n")
        sys.stderr.flush()

    logger = logging.getLogger(LOGGER_NAME)
    handler = _CallbackHandler(print_record)
    previous_level = logger.level
    logger.setLevel(logging.INFO if verbosity == 1 else logging.DEBUG)
    logger.addHandler(handler)
    try:
        yield
    finally:
        logger.removeHandler(handler)
        logger.setLevel(previous_level)


def _format_record(record: logging.LogRecord, start_s: float) -> str:
    """Return one line with the elapsed time, the stage, the clip of a batch, and the message. Controls are escaped."""
    stage = record.name.removeprefix(f"{LOGGER_NAME}.").partition(".")[0]
    clip = getattr(record, "clip", "")
    origin = f"{stage} ({clip})" if clip else stage
    return clean(f"[{record.created - start_s:6.2f} s] {origin}: {record.getMessage()}")


def logger_levels() -> dict[str, int]:
    """Return the level of the logger "stabilize", and of each logger below it that has its own, by name."""
    levels = {LOGGER_NAME: logging.getLogger(LOGGER_NAME).getEffectiveLevel() or logging.DEBUG}
    for name, logger in logging.root.manager.loggerDict.copy().items():
        if name.startswith(f"{LOGGER_NAME}.") and isinstance(logger, logging.Logger) and logger.level:
            levels[name] = logger.level
    return {name: int(level) for name, level in levels.items()}


def forward_records(levels: Mapping[str, int], send: Callable[[RecordFields], None]) -> None:
    """In a child process, adopt the parent's `logger_levels`, and pass every record to `send` from now on."""

    def send_record(record: logging.LogRecord) -> None:
        # The message is formatted here, because its arguments and a traceback may not survive pickling.
        send(vars(record) | {"msg": record.getMessage(), "args": None, "exc_info": None})

    for name, level in levels.items():
        logging.getLogger(name).setLevel(level)
    logger = logging.getLogger(LOGGER_NAME)
    logger.addHandler(_CallbackHandler(send_record))
    logger.propagate = False  # a handler that another library gives the root logger would print each record again


def handle_forwarded_record(fields: RecordFields, clip: str = "") -> None:
    """In the parent, pass a child's record to the handlers. A `clip` name becomes the record's attribute `clip`."""
    record = logging.makeLogRecord(fields | {"clip": clip} if clip else fields)
    logger = logging.getLogger(record.name)
    if logger.isEnabledFor(record.levelno):
        logger.handle(record)
