"""Keep arrays of varying size for each frame in a temporary file, so that memory does not grow with the video."""

import json
import os
import tempfile
import weakref
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from threading import Lock
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.errors import OutputError
from stabilize.runtime import spool


class ArrayStore:
    """Lists of arrays by timestamp. Several threads may use it. Raises OutputError if the disk is full."""

    def __init__(self) -> None:
        self._folder = next((folder for folder in spool.folders() if os.access(folder, os.W_OK)), None)
        with self._disk_errors():
            self._file = tempfile.TemporaryFile(prefix="stabilize-", dir=self._folder)  # noqa: SIM115
        self._close_file = weakref.finalize(self, self._file.close)
        self._offsets: dict[int, int] = {}
        self._lock = Lock()

    def put(self, pts: int, arrays: Sequence[NDArray[Any]]) -> None:
        """Store the arrays of a frame."""
        header = json.dumps([(array.dtype.str, array.shape, array.nbytes) for array in arrays])
        with self._lock, self._disk_errors():
            offset = self._file.seek(0, os.SEEK_END)
            self._file.writelines([f"{header}\n".encode(), *(array.tobytes() for array in arrays)])
            self._file.flush()
            self._offsets[pts] = offset

    def get(self, pts: int) -> list[NDArray[Any]] | None:
        """Return the read-only arrays of a frame, or None if it has none."""
        with self._lock:
            if pts not in self._offsets:
                return None
            self._file.seek(self._offsets[pts])
            header = json.loads(self._file.readline())
            return [np.frombuffer(self._file.read(size), dtype).reshape(shape) for dtype, shape, size in header]

    def close(self) -> None:
        """Forget all arrays and remove the file."""
        with self._lock, suppress(OSError):  # closing repeats a write that has failed
            self._offsets.clear()
            self._close_file()

    @contextmanager
    def _disk_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise OutputError(
                f"{self._folder or 'the temporary folder'}: cannot hold the tracks and the flow ({error.strerror}); "
                "set TMPDIR to a folder with more space"
            ) from error
