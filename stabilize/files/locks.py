"""Locks between processes, which the system releases however the process ends.

A lock is a file of its own, never the data file: on Windows and on SMB shares locks are mandatory, so that a locked
file cannot be written through a second descriptor. `filelock` does the locking. Its `FileLock` is not used, because
that leaves its file in the user's folder on POSIX.
"""

from __future__ import annotations

import errno
import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Self, TypeVar

T = TypeVar("T")

IS_WINDOWS = sys.platform == "win32"  # where an open file can be neither renamed nor removed
BUSY_WAITS_S = (0.01, 0.03, 0.1, 0.3, 0.6)
LOCK_ATTEMPTS = 1000  # each one is lost only if another holder removes the file at that moment


class Lock:
    """A lock file that this process holds. As a context manager, it is released and removed at the end."""

    def __init__(self, path: Path, handle: int, is_enforced: bool) -> None:
        self.path = path
        self.is_enforced = is_enforced
        """False on a file system without locks, where every process gets the lock."""
        self._handle: int | None = handle

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def describe(self, text: bytes) -> None:
        """Write an explanation for the user into the lock file, if it is empty."""
        with suppress(OSError):  # a full disk
            if self._handle is not None and not os.fstat(self._handle).st_size:
                os.write(self._handle, text)

    def release(self, keep_file: bool = False) -> None:
        """Release the lock and remove its file. Later calls do nothing."""
        handle, self._handle = self._handle, None
        if handle is None:
            return
        # POSIX: remove it while it is locked, or it might be the next holder's. Windows refuses to remove that one.
        if not keep_file and not IS_WINDOWS:
            with suppress(OSError):
                self.path.unlink()
        with suppress(OSError):
            os.close(handle)
        if not keep_file and IS_WINDOWS:
            with suppress(OSError):
                self.path.unlink()


def try_lock(path: Path, create: bool = True) -> Lock | None:
    """Lock a file, or return None if it is locked already. Raises OSError if it cannot be opened or keeps changing."""
    from filelock import lock_descriptor  # not needed by commands that write nothing

    flags = os.O_RDWR | (os.O_CREAT if create else 0) | getattr(os, "O_NOFOLLOW", 0)  # NFS locks for writers only
    for _ in range(LOCK_ATTEMPTS):
        handle = retry_while_busy(lambda: os.open(path, flags, 0o666))
        try:
            is_enforced = lock_descriptor(handle, blocking=False)
        except OSError:  # no locks on this file system
            return Lock(path, handle, is_enforced=False)
        if is_enforced and _has_name(handle, path):
            return Lock(path, handle, is_enforced=True)
        os.close(handle)
        if not is_enforced:
            return None
    raise OSError(errno.EBUSY, "its lock file keeps being replaced; choose another folder", os.fspath(path))


def wait_for_lock(path: Path, poll_s: float = 0.05) -> Lock:
    """Lock a file, waiting until its holder releases it. Raises OSError if it cannot be opened."""
    while (lock := try_lock(path)) is None:
        time.sleep(poll_s)
    return lock


def _has_name(handle: int, path: Path) -> bool:
    """Whether an open file is still at its path: its last holder may have removed it before we got the lock."""
    if IS_WINDOWS:
        return True
    try:
        return os.path.samestat(os.fstat(handle), os.stat(path))
    except OSError:
        return False


def retry_while_busy(action: Callable[[], T]) -> T:
    """Call a file operation; on Windows, repeat it for a second while access is denied.

    Virus scanners and the search index briefly open every new file there, and a file that is being removed cannot be
    opened.
    """
    for wait_s in BUSY_WAITS_S if IS_WINDOWS else ():
        with suppress(PermissionError):
            return action()
        time.sleep(wait_s)
    return action()
