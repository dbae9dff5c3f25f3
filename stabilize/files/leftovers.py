"""Temporary files and folders beside a target; where their process was killed, the next run removes them.

Each has a lock file beside it, which is locked before it is created and removed after it. It is stale only if that
lock can be taken. On a file system without locks nothing is ever taken for stale.
"""

import errno
import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from stabilize.files.errors import WriteError, reason
from stabilize.files.locks import IS_WINDOWS, retry_while_busy, try_lock

SUFFIX = ".stabilize-tmp.part"
FOLDER_SUFFIX = ".stabilize-tmp.parts"
LOCK_SUFFIX = ".stabilize-tmp.lock"
NAME_ATTEMPTS = 20
_reserved: set[Path] = set()  # the lock files of this process; global like its stop signals


@contextmanager
def temporary_name(folder: Path, prefix: str, suffix: str) -> Iterator[Path]:
    """Reserve a hidden name that ends in SUFFIX or FOLDER_SUFFIX, and at the end remove what has it. Raises OSError."""
    remove_abandoned(folder)
    for _ in range(NAME_ATTEMPTS):  # another process's clean-up may be first to lock the new file
        stem = f".{prefix}{os.urandom(4).hex()}"
        lock_file = folder / (stem + LOCK_SUFFIX)
        _reserved.add(lock_file)
        lock = try_lock(lock_file)
        if lock is not None:
            break
        _remove(lock_file)
    else:
        raise OSError(errno.EBUSY, "no new file can be locked; choose another folder", os.fspath(folder))
    path = folder / (stem + suffix)
    try:
        if not lock.is_enforced:
            lock.release()  # a process whose locks do work there would take it for stale
        yield path
    finally:
        lock.release(keep_file=not _remove(path))  # with the lock file, a later run tries again
        _reserved.discard(lock_file)


def remove_own() -> None:
    """Remove the temporary files that this process still has, before it exits without the interpreter's clean-up.

    A signal can raise between the creation of a file and the `with` block that would remove it.
    """
    for lock_file in list(_reserved):
        if _remove_protected(lock_file):
            _remove(lock_file)


@contextmanager
def temporary_folder(parent: Path | None = None) -> Iterator[Path]:
    """A new folder in `parent`, None: in the system's for temporary files. It is removed at the end.

    The system's folder is open to all users, so there it is private. Elsewhere it lies beside an output and follows the
    umask as that does, because the workers of a cluster may read it as another user. Raises WriteError if it cannot be
    created.
    """
    mode = 0o700 if parent is None else 0o777
    with ExitStack() as stack:
        try:
            parent = Path(tempfile.gettempdir()) if parent is None else parent
            folder = stack.enter_context(temporary_name(parent, "", FOLDER_SUFFIX))
            folder.mkdir(mode)
        except OSError as error:
            message = f"{parent or 'TMPDIR'}: no temporary folder can be created there ({reason(error)})"
            raise WriteError(message) from error
        yield folder


def remove_abandoned(folder: Path) -> None:
    """Remove what killed processes have left in a folder, and in that of the system for temporary files."""
    with suppress(OSError):
        for entry in [*os.scandir(folder), *os.scandir(tempfile.gettempdir())]:
            with suppress(OSError):
                if entry.name.startswith(".") and entry.name.endswith(LOCK_SUFFIX):
                    _remove_if_abandoned(Path(entry.path))


def _remove_if_abandoned(lock_file: Path) -> None:
    """Remove a lock file that nobody holds, and what it protects. Raises OSError."""
    lock = try_lock(lock_file) if _is_own_file(lock_file) else None
    if lock is None:
        return
    is_removed = False
    try:
        is_removed = lock.is_enforced and _remove_protected(lock_file)
    finally:
        lock.release(keep_file=not is_removed)


def _remove_protected(lock_file: Path) -> bool:
    """Remove the file or folder that belongs to a lock file, and return whether it is gone."""
    stem = lock_file.name.removesuffix(LOCK_SUFFIX)
    return all(_remove(lock_file.with_name(stem + suffix)) for suffix in (SUFFIX, FOLDER_SUFFIX))


def _is_own_file(path: Path) -> bool:
    """Return whether it is a regular file of this user (on Windows, permissions decide that)."""
    if path.is_symlink() or not path.is_file():
        return False
    return IS_WINDOWS or path.stat().st_uid == os.geteuid()


def _remove(path: Path) -> bool:
    """Remove a file or folder if possible, and return whether it is gone."""
    if os.path.isdir(path):
        shutil.rmtree(path, ignore_errors=True)
    else:
        with suppress(OSError):
            retry_while_busy(path.unlink)
    return not os.path.lexists(path)
