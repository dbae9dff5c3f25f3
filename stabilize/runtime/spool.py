"""Large arrays in memory-mapped temporary files, so that memory does not grow with the length of a video.

A spooled array is an ordinary array whose memory the system may reclaim; `release` returns it immediately. The files
are never in a tmpfs, as /tmp often is, since that takes memory too.
"""

import mmap
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
from numpy.typing import DTypeLike, NDArray

from stabilize.files.reading import PathLike
from stabilize.notes.motion import no_temporary_folder
from stabilize.runtime.resources import MOUNT_TABLE, memory_file_systems

SPOOLED_BYTES_MIN = 1 << 18  # smaller arrays are not worth a file
CHUNK_FRAMES = 1024  # frames processed before their memory is released
WRITE_BYTES = 1 << 20  # written at a time on systems without posix_fallocate
FALLBACK_FOLDER = "/var/tmp"
_output_folder: ContextVar[Path | None] = ContextVar("output_folder", default=None)


@contextmanager
def use_folder_of(target: PathLike) -> Iterator[None]:
    """Allow temporary files in the folder of `target` as well, if the system's temporary folder is not on disk."""
    token = _output_folder.set(Path(target).absolute().parent)
    try:
        yield
    finally:
        _output_folder.reset(token)


def folders() -> list[Path]:
    """Return the folders on disk for temporary files, in order of preference.

    The candidates are the system's temporary folder (TMPDIR), the folder of the output, and /var/tmp.
    """
    try:
        system = [Path(tempfile.gettempdir())]
    except OSError:  # none is writable
        system = []
    candidates = [*system, *filter(None, [_output_folder.get()]), Path(FALLBACK_FOLDER)]
    memory = memory_file_systems(MOUNT_TABLE)
    return [folder for folder in dict.fromkeys(candidates) if folder.is_dir() and folder.stat().st_dev not in memory]


def zeros(shape: tuple[int, ...], dtype: DTypeLike) -> NDArray[Any]:
    """Return an array of zeros, a large one in a file that is deleted with it.

    If there is no space for the file, the array is in memory, and `memory_warning` tells so.
    """
    size = int(np.prod(shape, dtype=np.int64)) * np.dtype(dtype).itemsize
    for folder in folders() if size >= SPOOLED_BYTES_MIN else ():
        try:
            with tempfile.TemporaryFile(prefix="stabilize-", dir=folder) as file:
                _reserve(file, size)
                return np.asarray(np.memmap(file, dtype, "r+", shape=shape))
        except OSError:
            continue
    return np.zeros(shape, dtype)


def _reserve(file: BinaryIO | Any, size: int) -> None:
    """Allocate the space on disk: writing to a hole of a sparse file on a full disk would be a bus error."""
    if hasattr(os, "posix_fallocate"):
        os.posix_fallocate(file.fileno(), 0, size)
        return
    for start in range(0, size, WRITE_BYTES):
        file.write(bytes(min(WRITE_BYTES, size - start)))
    file.flush()


def memory_warning(*arrays: NDArray[Any]) -> tuple[str, ...]:
    """Return a warning for the user if one of the arrays is not in a file, else nothing."""
    if all(_file_of(array) is not None for array in arrays if array.nbytes >= SPOOLED_BYTES_MIN):
        return ()
    return (no_temporary_folder([str(folder) for folder in folders()]),)


def resized(array: NDArray[Any], length: int) -> NDArray[Any]:
    """Return a spooled copy of an array with `length` rows, truncated or padded with zeros."""
    copy = zeros((length, *array.shape[1:]), array.dtype)
    for part in chunks(min(length, len(array)), array, copy):
        copy[part] = array[part]
    return copy


def chunks(count: int, *arrays: NDArray[Any] | None, size: int = CHUNK_FRAMES, start: int = 0) -> Iterator[slice]:
    """Yield slices that cover the indices from `start` up to `count`; release the arrays after each."""
    for first in range(start, count, size):
        yield slice(first, min(first + size, count))
        for array in arrays:
            release(array)


def release(array: NDArray[Any] | None) -> None:
    """Return the memory of a spooled array, or of one that it is a view of, to the system. Its values remain."""
    file = _file_of(array)
    if file is not None and hasattr(mmap, "MADV_DONTNEED"):
        file.madvise(mmap.MADV_DONTNEED)


def _file_of(array: NDArray[Any] | None) -> mmap.mmap | None:
    """Return the mapped file that an array, or its base, is in; None if it is in memory."""
    base: Any = array
    while base is not None and not isinstance(base, mmap.mmap):
        base = getattr(base, "base", None)
    return base
