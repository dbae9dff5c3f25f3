"""Values that are needed again, kept in a temporary file so that memory does not grow with the video."""

import os
import pickle
import shutil
import tempfile
import threading
from collections.abc import Callable, Hashable
from contextlib import suppress
from typing import IO, Any

from stabilize.runtime.resources import MOUNT_TABLE, memory_file_systems

BYTES_MAX = 2 << 30  # five minutes of 30 fps at analysis size
FREE_FRACTION_MAX = 1 / 8  # of the free space: other videos are spooled at the same time
FALLBACK_FOLDER = "/var/tmp"


class Spool:
    """A cache in an unnamed temporary file, for any number of threads. When it is full, it stores nothing more."""

    def __init__(self, *, enabled: bool = True) -> None:
        self._places: dict[Hashable, tuple[int, int]] = {}  # offset and length in the file
        self._file: IO[bytes] | None = None
        self._end, self._limit = 0, BYTES_MAX if enabled else 0
        self._lock = threading.Lock()

    def __contains__(self, key: Hashable) -> bool:
        return key in self._places

    def __getitem__(self, key: Hashable) -> Any:
        offset, length = self._places[key]
        with self._lock:
            file = self._opened()
            file.seek(offset)
            data = file.read(length)
        return pickle.loads(data)  # noqa: S301  # only this object writes the file

    def store(self, key: Hashable, value: object) -> None:
        """Store a value if there is room for it."""
        if not self._limit:
            return
        data = pickle.dumps(value, pickle.HIGHEST_PROTOCOL)
        with self._lock:
            with suppress(OSError):  # a full disk or no temporary folder only costs time
                file = self._opened()
                file.seek(self._end)
                if self._end + len(data) <= self._limit and file.write(data) == len(data):
                    self._places[key] = self._end, len(data)
                    self._end += len(data)
                    return
            self._limit = 0

    def cached[T](self, key: Hashable, compute: Callable[..., T], *arguments: object) -> T:
        """Return the stored value, or else compute and store it."""
        if key in self:
            stored: T = self[key]
            return stored
        value = compute(*arguments)
        self.store(key, value)
        return value

    def close(self) -> None:
        """Delete the file."""
        self._places, self._limit = {}, 0
        if self._file is not None:
            self._file.close()

    def _opened(self) -> IO[bytes]:
        if self._file is None:
            folder = _folder_on_disk()
            self._limit = min(self._limit, int(FREE_FRACTION_MAX * shutil.disk_usage(folder).free))
            self._file = tempfile.TemporaryFile(prefix="stabilize-", buffering=0, dir=folder)  # noqa: SIM115
        return self._file


def _folder_on_disk() -> str:
    """Return a temporary folder that is not in a tmpfs, where files take memory. Raises `OSError` if there is none."""
    for folder in (tempfile.gettempdir(), FALLBACK_FOLDER):
        if os.stat(folder).st_dev not in memory_file_systems(MOUNT_TABLE):
            return folder
    raise OSError("no temporary folder is on disk")
