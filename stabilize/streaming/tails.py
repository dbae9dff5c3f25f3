"""Read what has been written so far to a growing file, a named pipe or a serial port, without waiting."""

import os
import queue
import select
import stat
import threading
import time
from pathlib import Path
from typing import Protocol

from stabilize.errors import InputError

CHUNK_BYTES = 1 << 16  # that one call returns, about a thousand samples
QUEUED_READS_MAX, READ_BYTES = 4096, 4096  # of a pipe that wait; then its writer has to
RETRY_S = 0.02  # between looks at a pipe without a writer
RECENT_S = 2.0  # A file that has changed within this time is still being written.


class Tail(Protocol):
    """A source of bytes that may continue."""

    def read(self) -> bytes | None:
        """Return the next bytes, which may be none. None means that a writer has left, so its last line is over."""

    @property
    def is_written(self) -> bool:
        """Whether more is expected."""

    def close(self) -> None:
        """Stop reading."""


def open_tail(path: Path) -> Tail:
    """Open a file, pipe or device. Raises InputError."""
    try:
        return FileTail(path) if stat.S_ISREG(path.stat().st_mode) else PipeTail(path)
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error


class FileTail:
    """A regular file. If its writer starts it anew, it is read from its start again."""

    def __init__(self, path: Path) -> None:
        self._path, self._file = path, path.open("rb", buffering=0)

    @property
    def is_written(self) -> bool:
        """Whether the file has changed lately."""
        return abs(time.time() - os.fstat(self._file.fileno()).st_mtime) < RECENT_S

    def read(self) -> bytes | None:
        """See `Tail.read`."""
        try:
            if data := self._file.read(CHUNK_BYTES):
                return data
            now = self._path.stat()
            if now.st_size >= self._file.tell() and os.path.samestat(now, os.fstat(self._file.fileno())):
                return b""
            replaced, self._file = self._file, self._path.open("rb", buffering=0)
        except OSError:  # It may be between its removal and its replacement.
            return b""
        replaced.close()
        return None

    def close(self) -> None:
        """Close the file."""
        self._file.close()


class PipeTail:
    """A pipe or device, which a thread empties so that its writer need not wait for the video. Writers may change."""

    def __init__(self, path: Path) -> None:
        self._reads: queue.Queue[bytes | None] = queue.Queue(QUEUED_READS_MAX)
        self._closed, self._has_left, self._ends_line = threading.Event(), False, False
        flags = os.O_RDONLY | sum(getattr(os, name, 0) for name in ("O_NONBLOCK", "O_NOCTTY", "O_BINARY"))
        threading.Thread(target=self._empty, args=(os.open(path, flags),), name="stabilize-log", daemon=True).start()

    @property
    def is_written(self) -> bool:
        """Whether a writer is there or has yet to come, or its data still wait."""
        return not (self._has_left and self._reads.empty())

    def read(self) -> bytes | None:
        """See `Tail.read`."""
        data = b""
        while len(data) < CHUNK_BYTES and not (self._ends_line or self._reads.empty()):
            piece = self._reads.get()
            data, self._ends_line = data + (piece or b""), piece is None
        if self._ends_line and not data:
            self._ends_line = False
            return None
        return data

    def close(self) -> None:
        """Let the thread end."""
        self._closed.set()

    def _empty(self, descriptor: int) -> None:
        has_writer = False
        while not self._closed.is_set():
            data = _read_some(descriptor)
            if data or (data is not None and has_writer):
                self._put(data or None)
                has_writer, self._has_left = bool(data), not data
            elif data is not None:
                self._closed.wait(RETRY_S)
        os.close(descriptor)

    def _put(self, piece: bytes | None) -> None:
        while self._reads.full() and not self._closed.wait(RETRY_S):
            pass
        if not self._closed.is_set():
            self._reads.put(piece)


def _read_some(descriptor: int) -> bytes | None:
    """Return the next bytes, none if there is no writer, or None if its bytes are still to come."""
    try:
        return os.read(descriptor, READ_BYTES)
    except BlockingIOError:
        select.select([descriptor], [], [], 5 * RETRY_S)
        return None
    except OSError:  # a device was unplugged
        return b""
