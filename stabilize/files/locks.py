"""Locks between processes, which the system releases however the process ends.

A lock is a file of its own, never the data file: on Windows and on SMB shares locks are mandatory, so that a locked
file cannot be written through a second descriptor. `filelock` does the locking. It leaves its file in the user's folder
on POSIX, so `Lock` removes that.
"""

import errno
import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from filelock import BaseFileLock


IS_WINDOWS = sys.platform == "win32"  # where an open file can be neither renamed nor removed
BUSY_WAITS_S = (0.01, 0.03, 0.1, 0.3, 0.6)
NO_LOCK_SUPPORT = (errno.ENOLCK, errno.ENOSYS, errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL)


class Lock:
    """A lock file that this process holds. As a context manager, it is released and removed at the end."""

    def __init__(self, lock: BaseFileLock) -> None:
        self.is_enforced = lock.is_locked
        """False on a file system without locks, where every process gets the lock."""
        self._lock: BaseFileLock | None = lock

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def release(self, keep_file: bool = False) -> None:
        """Release the lock and remove its file. Later calls do nothing."""
        lock, self._lock = self._lock, None
        if lock is None:
            return
        # POSIX: remove it while it is locked, or it might be the next holder's. Windows refuses to remove that one.
        steps: list[Callable[[], None]] = [] if keep_file else [partial(os.unlink, lock.lock_file)]
        steps.append(lock.release)
        for step in reversed(steps) if IS_WINDOWS else steps:
            with suppress(OSError):
                step()


def try_lock(path: Path, text: bytes = b"") -> Lock | None:
    """Lock a file like `acquire_lock`, or return None if it is locked already."""
    from filelock import Timeout

    try:
        return acquire_lock(path, text, blocking=False)
    except Timeout:
        return None


def acquire_lock(path: Path, text: bytes = b"", blocking: bool = True) -> Lock:
    """Lock a file once it is free, and write a `text` for the user into it. Raises OSError if it cannot be opened."""
    from filelock import FileLock  # not needed by commands that write nothing

    def write_text(descriptor: int) -> None:
        with suppress(OSError):  # a full disk
            os.write(descriptor, text)

    path.parent.stat()  # a missing folder is an error, but `FileLock` would create it
    lock = FileLock(path, thread_local=False, preserve_lock_file=True, on_acquired=write_text)
    try:
        lock.acquire(blocking=blocking)
    except OSError as error:
        if error.errno not in NO_LOCK_SUPPORT:
            raise
    return Lock(lock)


def retry_while_busy[T](action: Callable[[], T]) -> T:
    """Call a file operation; on Windows, repeat it for a second while access is denied.

    Virus scanners and the search index briefly open every new file there, and a file that is being removed cannot be
    opened.
    """
    for wait_s in BUSY_WAITS_S if IS_WINDOWS else ():
        with suppress(PermissionError):
            return action()
        time.sleep(wait_s)
    return action()
