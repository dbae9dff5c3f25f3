"""Write files atomically: to a temporary file beside the target, renamed when complete, never over an input.

What killed processes have left is removed by the next write into the same folder.
"""

import hashlib
import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from stabilize.files.collisions import File, check_distinct
from stabilize.files.errors import WriteError, reason
from stabilize.files.leftovers import SUFFIX, temporary_name
from stabilize.files.locks import IS_WINDOWS, retry_while_busy
from stabilize.files.reading import PathLike
from stabilize.notes.messages import Message, Option

TEMPORARY_NAME_BYTES = 80  # length of the target's name in the temporary one; file names are limited in bytes
SHARING_VIOLATION = 32  # Windows error code
NOT_IN_WINDOWS_NAMES = re.compile(r'[<>:"|?*]')  # after a colon, NTFS would write a hidden stream of another file
_rename_callbacks: dict[Path, Callable[[Path], None]] = {}  # by resolved target; see `before_rename`


def check_files(
    inputs: Iterable[File], outputs: Iterable[File], overwrite: bool, replaceable: Collection[PathLike] = ()
) -> None:
    """Check all files of a command, once, before any work is done.

    Args:
        inputs: Every file that the command reads, with sequences, folders and lists expanded.
        outputs: Every file that it writes.
        overwrite: Whether existing outputs may be replaced.
        replaceable: Outputs that may be replaced in any case, because the command itself wrote them earlier.

    Raises:
        SameFileError: An output is an input or another output (`check_distinct`).
        WriteError: An output exists or cannot be written (`check_target`).
    """
    outputs = list(outputs)
    check_distinct(inputs, outputs)
    for target in outputs:
        if target is not None and not isinstance(target, int):
            check_target(target, (), overwrite or target in replaceable)


def check_target(target: PathLike, inputs: Iterable[PathLike], overwrite: bool) -> None:
    """Refuse a target that is one of the inputs under any name, that already exists, or whose folder does not exist.

    Raises SameFileError for an input, WriteError for everything else.
    """
    shown = os.fspath(target) or "''"
    try:
        if not os.fspath(target):
            raise WriteError("'': is not a file name")
        file = Path(os.path.abspath(target))
        if IS_WINDOWS and (found := NOT_IN_WINDOWS_NAMES.search(file.name)):
            raise WriteError(f"{shown}: a file name on Windows cannot contain {found[0]!r}; choose another name")
        exists = _exists(file)
        if not file.parent.is_dir():
            raise WriteError(f"{shown}: its folder does not exist; create it first, or choose another folder")
    except (OSError, ValueError) as error:  # a name too long for any file, a folder that may not be entered
        raise WriteError(f"{shown}: cannot be written there ({reason(error)})") from error
    if file.is_dir():
        raise WriteError(f"{shown}: is a folder; give a file name")
    if not exists and file.is_symlink():
        raise WriteError(f"{shown}: is a broken link; remove it or choose another name")
    if exists:
        _check_existing(file, shown, inputs, overwrite)
    if not os.access(os.path.dirname(os.path.realpath(file)), os.W_OK | os.X_OK):
        raise WriteError(f"{shown}: cannot be written there (no write permission for its folder)")


def _check_existing(file: Path, shown: str, inputs: Iterable[PathLike], overwrite: bool) -> None:
    check_distinct(inputs, [shown])
    if not file.is_file():
        raise WriteError(f"{shown}: is not a regular file; choose another name")
    if not overwrite:
        raise WriteError(
            Message(
                f"{shown}: already exists: use ", Option("--overwrite", True), " to replace it, or choose another name"
            )
        )
    if IS_WINDOWS and _is_open(file):
        raise WriteError(f"{shown}: is open in another program; close it there, or choose another name")


def _is_open(file: Path) -> bool:
    """Whether a program has a file open so that Windows will not replace it. Renaming it to itself tells."""
    try:
        retry_while_busy(lambda: os.rename(file, file))
    except OSError as error:
        return getattr(error, "winerror", None) == SHARING_VIOLATION
    return False


def _exists(file: Path) -> bool:
    try:
        file.stat()
    except (FileNotFoundError, NotADirectoryError):
        return False
    return True


@contextmanager
def pending_file(target: PathLike, inputs: Iterable[PathLike] = (), overwrite: bool = False) -> Iterator[Path]:
    """Yield a new file beside `target` that is renamed to it at the end, or removed if the body raises.

    If `target` is a link, the file it points to is replaced. Raises like `check_target`, before the body and again
    before the file is renamed, and WriteError if the system refuses the file or its new name. The body must close the
    file: Windows does not rename an open one.
    """
    inputs = tuple(inputs)
    check_target(target, inputs, overwrite)
    file = Path(os.path.realpath(target))
    with ExitStack() as stack:
        with _system_errors(target):
            pending = stack.enter_context(temporary_name(file.parent, f"{_short_name(file)}.", SUFFIX))
            created = stack.enter_context(pending.open("xb", buffering=0))
        yield pending
        check_target(target, inputs, overwrite=True)  # an existing file is refused below
        with _system_errors(target):
            os.fsync(created.fileno())
            created.close()
            if callback := _rename_callbacks.get(file):
                callback(pending)
            retry_while_busy(lambda: os.replace(pending, file) if overwrite else _rename_new(pending, file))


@contextmanager
def before_rename(target: PathLike, callback: Callable[[Path], None]) -> Iterator[None]:
    """In this context, `pending_file(target)` calls `callback` with the complete temporary file before renaming it."""
    file = Path(os.path.realpath(target))
    _rename_callbacks[file] = callback
    try:
        yield
    finally:
        del _rename_callbacks[file]


@contextmanager
def provisional_file(target: PathLike, inputs: Iterable[PathLike] = (), overwrite: bool = False) -> Iterator[Path]:
    """Like `pending_file`, for a body that cannot close the file: it has the target's name from the start.

    A file that it replaces is kept as NAME.XXXXXXXX.bak, and is put back if the body raises. No clean-up removes such a
    file, so it also survives a killed process.
    """
    check_target(target, inputs, overwrite)
    file = Path(os.path.realpath(target))
    backup = file.with_name(f"{_short_name(file)}.{os.urandom(4).hex()}.bak")
    with ExitStack() as undo:
        with _system_errors(target):
            if overwrite and file.exists():
                undo.callback(_attempt, lambda: os.replace(backup, file))
                retry_while_busy(lambda: os.rename(file, backup))
            file.touch(exist_ok=False)
            undo.callback(_attempt, file.unlink)
        yield file
        undo.pop_all()
    _attempt(backup.unlink)


def _attempt(action: Callable[[], object]) -> None:
    with suppress(OSError):
        retry_while_busy(action)


def _short_name(file: Path) -> str:
    return os.fsencode(file.name)[:TEMPORARY_NAME_BYTES].decode(errors="ignore")


@contextmanager
def _system_errors(target: PathLike) -> Iterator[None]:
    try:
        yield
    except FileExistsError as error:
        message = f"{target}: was created by another program in the meantime; it was not replaced"
        raise WriteError(message) from error
    except OSError as error:
        raise WriteError(f"{target}: cannot be written there ({reason(error)})") from error


def _rename_new(pending: Path, file: Path) -> None:
    """Give the temporary file a name that is free, atomically. Raises FileExistsError if it is taken."""
    if IS_WINDOWS:
        os.rename(pending, file)  # never replaces a file there
        return
    try:
        os.link(pending, file)  # the temporary name is removed with its lock
    except FileExistsError:
        raise
    except OSError:  # no hard links on this file system (FAT, exFAT, many shares): claim the name first
        file.touch(exist_ok=False)
        try:
            os.replace(pending, file)
        except OSError:
            file.unlink()
            raise


def write_bytes(target: PathLike, data: bytes, inputs: Iterable[PathLike] = (), overwrite: bool = False) -> None:
    """Write a complete file or nothing. Raises like `check_target`, and WriteError if the disk is full."""
    try:
        with pending_file(target, inputs, overwrite) as pending:
            pending.write_bytes(data)
    except OSError as error:
        raise WriteError(f"{target}: cannot be written ({reason(error)})") from error


def write_text(target: PathLike, text: str, inputs: Iterable[PathLike] = (), overwrite: bool = False) -> None:
    """Like `write_bytes`, in UTF-8. Characters that cannot be encoded (invalid bytes of names) become escapes."""
    write_bytes(target, text.encode("utf-8", "backslashreplace"), inputs, overwrite)


def stamp_with_checksum(target: Path) -> None:
    """Set the modification time of a temporary video to a checksum of all its bytes.

    Checkpoints know a video by its ends and that time, so they then recognise it in a later run, and notice any change.
    """
    with suppress(OSError), target.open("rb") as stream:  # otherwise they do not recognise it, which costs only time
        time_s = int.from_bytes(hashlib.file_digest(stream, "sha256").digest()[:4]) >> 1
        os.utime(target, (time_s, time_s))


def copy_newest_time(sources: Iterable[PathLike], target: PathLike) -> None:
    """Give a temporary file the modification time of its newest source, so that caches recognise it in a later run."""
    with suppress(OSError):  # then they do not, which costs only time
        time_ns = max(os.stat(source).st_mtime_ns for source in sources)
        os.utime(target, ns=(time_ns, time_ns))
