"""Temporary files and folders beside a target; where their process was killed, the next run removes them.

A process holds a lock on each, which the system releases however the process ends.
"""

from __future__ import annotations

import os
import secrets
import shutil
import stat
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from localfiles.errors import WriteError, reason

try:
    import fcntl
except ImportError:  # Windows: what killed processes leave remains
    fcntl = None  # type: ignore[assignment]

SUFFIX = ".stabilize.part"
FOLDER_SUFFIX = ".stabilize.parts"


def create_file(path: Path) -> int:
    """Create a temporary file, whose name ends in SUFFIX, and return its descriptor, which holds the lock."""
    while True:
        # Not mkstemp: the result gets the default permissions of a new file.
        handle = os.open(path, os.O_CREAT | os.O_EXCL | os.O_RDWR, 0o666)
        if _lock_new(handle, path):
            return handle


@contextmanager
def temporary_folder(parent: Path | None = None) -> Iterator[Path]:
    """A new folder in `parent`, None: in the system's for temporary files. It is removed at the end.

    Raises WriteError if it cannot be created.
    """
    try:
        parent = Path(tempfile.gettempdir()) if parent is None else parent
        remove_abandoned(parent)
        folder = parent / f".{secrets.token_hex(4)}{FOLDER_SUFFIX}"
        handle = _create_folder(folder)
    except OSError as error:
        raise WriteError(f"{parent or 'TMPDIR'}: no temporary folder can be created there ({reason(error)})") from error
    try:
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)
        if handle is not None:
            os.close(handle)


def _create_folder(folder: Path) -> int | None:
    while True:
        folder.mkdir(0o700)
        if fcntl is None:
            return None
        handle = os.open(folder, os.O_RDONLY)
        if _lock_new(handle, folder):
            return handle


def _lock_new(handle: int, path: Path) -> bool:
    """Lock what was just created; False, and closed, where another process took it for abandoned before that."""
    if fcntl is not None:
        with suppress(OSError):  # no locks on this file system
            fcntl.flock(handle, fcntl.LOCK_EX)
    if os.path.lexists(path):
        return True
    os.close(handle)
    return False


def open_lock(path: Path, text: bytes) -> int | None:
    """Lock a file, which is created with `text` if needed, and return the descriptor that holds the lock.

    Returns None if the file is locked already or cannot be opened. On a system without locks, it is only opened.
    """
    try:
        handle = os.open(path, os.O_CREAT | os.O_RDWR | getattr(os, "O_NOFOLLOW", 0), 0o666)
    except OSError:
        return None
    with suppress(OSError):
        # Its last holder may have deleted it between `open` and the lock.
        if _try_lock(handle) and os.path.samestat(os.fstat(handle), os.stat(path)):
            with suppress(OSError):  # a full disk
                os.write(handle, b"" if os.fstat(handle).st_size else text)
            return handle
    os.close(handle)
    return None


def _try_lock(handle: int) -> bool:
    try:
        if fcntl is not None:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        return not isinstance(error, BlockingIOError)  # other errors: no locks on this file system
    return True


def remove_abandoned(folder: Path) -> None:
    """Remove what killed processes have left in a folder, and in that of the system for temporary files."""
    if fcntl is None:
        return
    with suppress(OSError):
        for entry in [*os.scandir(folder), *os.scandir(tempfile.gettempdir())]:
            if entry.name.startswith(".") and entry.name.endswith((SUFFIX, FOLDER_SUFFIX)):
                with suppress(OSError):
                    _remove_if_abandoned(Path(entry.path))


def _remove_if_abandoned(path: Path) -> None:
    """Remove what is named like ours, is ours, and is not locked. Raises OSError."""
    is_folder = path.name.endswith(FOLDER_SUFFIX)
    access = os.O_RDONLY | os.O_DIRECTORY if is_folder else os.O_RDWR  # network file systems lock for writers only
    handle = os.open(path, access | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        status = os.fstat(handle)
        if status.st_uid == os.geteuid() and (is_folder or stat.S_ISREG(status.st_mode)):
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
            shutil.rmtree(path) if is_folder else path.unlink()
    finally:
        os.close(handle)
