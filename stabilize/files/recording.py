"""A file that cannot be made again, such as a live recording: whatever happens, what was written is kept."""

import os
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

from stabilize.files.contexts import GeneratorContext
from stabilize.files.locks import IS_WINDOWS
from stabilize.files.reading import PathLike
from stabilize.files.writing import pending_file, provisional_file


class Recording(GeneratorContext):
    """A context manager around a file that another writer, such as a muxer, appends to.

    The file is temporary, like a `pending_file`, only while it holds nothing but its header. With the first content it
    gets its final name, so no clean-up can take it for a stale temporary file. After an exception it is cut back to the
    last `checkpoint`. Raises like `pending_file`.

    Windows does not rename an open file, so there it is a `provisional_file` until it has content.
    """

    def __init__(self, target: PathLike, inputs: Iterable[PathLike] = (), overwrite: bool = False) -> None:
        self.path: Path
        """Where the file is now."""
        self.is_kept = False
        """Whether it has content, and its final name."""
        self._target = Path(os.path.realpath(target))
        self._pending = (provisional_file if IS_WINDOWS else pending_file)(target, inputs, overwrite)
        self._header_bytes: int | None = None
        self._valid_bytes = 0
        self._head_bytes = 0
        self._head = b""

    def _run(self) -> Iterator[None]:
        with ExitStack() as self._unnamed:
            self.path = self._unnamed.enter_context(self._pending)
            with self.path.open("r+b", buffering=0) as self._file:
                try:
                    yield
                except BaseException:
                    if self.is_kept:
                        with suppress(OSError):  # the first error is the one to report
                            self._file.truncate(self._valid_bytes)
                            self._file.seek(0)
                            self._file.write(self._head)
                    raise
                if self.is_kept:
                    os.fsync(self._file.fileno())

    def checkpoint(self) -> None:
        """Note that the file is valid up to its present end. The first call is for the header alone."""
        self._valid_bytes = os.fstat(self._file.fileno()).st_size
        if self._header_bytes is None:
            self._header_bytes = self._valid_bytes
        elif not self.is_kept and self._valid_bytes > self._header_bytes:
            self._unnamed.close()
            self.path, self.is_kept, self._head_bytes = self._target, True, self._valid_bytes

    def save_head(self) -> None:
        """Remember the start of the file, before the writer changes it to point to an index that may not fit."""
        self._file.seek(0)
        self._head = self._file.read(self._head_bytes)
