"""The folder beside an output in which a long run keeps its finished work, so that the same command can resume.

A checkpoint is a data file and a receipt, which is written after it and holds its checksum. Both are named by their
stage, their key (`storage.keys`) and their number. Only files with such names are ever deleted.
"""

from __future__ import annotations

import os
import re
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import msgspec

from localfiles import write_bytes
from localfiles.leftovers import remove_abandoned, temporary_folder
from localfiles.locks import Lock, try_lock
from localfiles.reading import PathLike
from stabilize.errors import ClusterError, OutputError, file_errors
from stabilize.video.encode.mux import output_errors
from stabilize.video.encode.notes import NOTE

SUFFIX = ".stabilize-resume"
LOCK_NAME = "stabilize-resume.txt"
LOCK_TEXT = (
    b"This folder holds the finished work of a `stabilize` run. The same command continues from it and removes it at\n"
    b"the end. You can delete it when no run is in progress.\n"
)
RESUME_NOTE = "run the same command again to resume; the finished work is saved beside the output, in the folder {}"
KEPT_NOTE = "the finished work is saved beside the output, in the folder {}"  # after errors that would recur
DISCARDED_NOTE = NOTE + "saved work of an interrupted run was redone because the input, settings or program changed"
OWN_NAME = re.compile(r"[a-z]+-[0-9a-f]{32}-\d+\.(?:checkpoint|json)")
NAME_BYTES_MAX = 200  # of the output's name in that of the folder; file systems allow 255
_READ_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class Defects:
    """What was wrong with the input that had been read when a checkpoint was saved."""

    has_warnings: bool = False
    """Whether it causes a warning."""
    has_repaired_pts: bool = False
    """Whether timestamps were repaired. A repair may shift all later ones, which a reader that seeks would miss."""


@dataclass(frozen=True, slots=True)
class _Receipt:
    crc32: int
    defects: Defects


@dataclass(frozen=True, slots=True)
class Checkpoints:
    """The checkpoints of one stage of a run. Can be sent to a worker that sees the same folder."""

    folder: Path
    """Absolute path of the folder."""
    stage: str
    """Name of the stage, in lower-case letters."""
    key: str
    """Key of its result."""
    count: int
    """Number of checkpoints when the stage is complete."""

    def file(self, number: int) -> Path:
        """Return the path of a checkpoint's data."""
        return self.folder / f"{self.stage}-{self.key}-{number:05}.checkpoint"

    def commit(self, number: int, defects: Defects) -> None:
        """Mark a checkpoint as finished, once its data is written. Raises OutputError."""
        with output_errors(self.folder), file_errors():
            receipt = msgspec.json.encode(_Receipt(_checksum(self.file(number)), defects))
            write_bytes(self.file(number).with_suffix(".json"), receipt, overwrite=True)

    def finished(self) -> dict[int, Defects]:
        """Return the finished checkpoints by number, in order."""
        receipts = ((number, self._receipt(number)) for number in range(self.count))
        return {number: receipt.defects for number, receipt in receipts if receipt is not None}

    def has_outdated(self) -> bool:
        """Whether the folder holds finished checkpoints of this stage with another key."""
        receipts = (file.name.split("-") for file in _own_files(self.folder) if file.suffix == ".json")
        return any(stage == self.stage and key != self.key for stage, key, _ in receipts)

    def discard_invalid(self) -> None:
        """Delete this stage's checkpoints that have another key, are incomplete or fail their checksum."""
        valid = set()
        for number in range(self.count):
            receipt, file = self._receipt(number), self.file(number)
            with suppress(OSError):
                if receipt is not None and receipt.crc32 == _checksum(file):
                    valid |= {file, file.with_suffix(".json")}
        for file in _own_files(self.folder):
            if file.name.startswith(f"{self.stage}-") and file not in valid:
                file.unlink()

    def _receipt(self, number: int) -> _Receipt | None:
        try:
            return msgspec.json.decode(self.file(number).with_suffix(".json").read_bytes(), type=_Receipt)
        except (OSError, msgspec.MsgspecError):
            return None


def resume_folder(target: PathLike) -> Path:
    """Return the path of the folder for an output's checkpoints."""
    file = Path(os.path.abspath(target))
    name = os.fsencode(file.name)
    if len(name) <= NAME_BYTES_MAX:
        return file.with_name(file.name + SUFFIX)
    return file.with_name(f"{name[:NAME_BYTES_MAX].decode(errors='ignore')}-{zlib.crc32(name):08x}{SUFFIX}")


class CheckpointFolder:
    """The folder for the checkpoints of an output, as a context manager around a whole run.

    It is created on first use and removed when the context ends normally. After an exception it stays if it holds
    finished work, and the exception gets a note that says so. If another run holds it, or its name is taken by
    something else, the run uses a temporary folder and cannot be resumed.
    """

    def __init__(self, target: PathLike) -> None:
        self._target = target
        self._stack = ExitStack()
        self._path: Path | None = None
        self.notes: tuple[str, ...] = ()
        """A note for the user, once the work of an earlier run has been discarded."""

    def __enter__(self) -> CheckpointFolder:
        if os.path.lexists(resume_folder(self._target) / LOCK_NAME):
            self._open()  # so that it is removed even if this run needs no checkpoints
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: object) -> None:
        self._path = None
        self._stack.__exit__(kind, error, None)

    def stage(self, name: str, key: str, count: int) -> Checkpoints:
        """Return the valid checkpoints of a stage, and delete its others. Raises OutputError."""
        checkpoints = Checkpoints(self._path or self._open(), name, key, count)
        with output_errors(checkpoints.folder):
            if checkpoints.has_outdated():
                self.notes = (DISCARDED_NOTE,)
            checkpoints.discard_invalid()
        return checkpoints

    def _open(self) -> Path:
        folder = resume_folder(self._target)
        lock = _acquire(folder)
        with file_errors():
            self._path = self._stack.enter_context(
                temporary_folder(folder.parent) if lock is None else _held(folder, lock)
            )
        return self._path


def _acquire(folder: Path) -> Lock | None:
    """Create the folder if needed and lock it; None if it cannot be used."""
    with suppress(OSError):
        folder.mkdir(exist_ok=True)
        if not folder.is_symlink() and (lock := try_lock(folder / LOCK_NAME)):
            lock.describe(LOCK_TEXT)
            return lock
    return None


@contextmanager
def _held(folder: Path, lock: Lock) -> Iterator[Path]:
    is_kept = False
    try:
        yield folder
    except BaseException as error:
        with suppress(OSError):
            is_kept = any(file.suffix == ".json" for file in _own_files(folder))
        if is_kept:
            may_pass = isinstance(error, OutputError | ClusterError) or not isinstance(error, Exception)
            error.add_note((RESUME_NOTE if may_pass else KEPT_NOTE).format(folder.name))
        raise
    finally:
        remove_abandoned(folder)
        if is_kept:
            lock.release(keep_file=True)
        else:
            _remove(folder, lock)


def _remove(folder: Path, lock: Lock) -> None:
    """Delete the checkpoints and release the lock. The folder stays if anything else is in it."""
    with suppress(OSError):
        for file in _own_files(folder):
            file.unlink()
    lock.release()
    with suppress(OSError):
        folder.rmdir()


def _own_files(folder: Path) -> list[Path]:
    return [file for file in folder.iterdir() if OWN_NAME.fullmatch(file.name)]


def _checksum(file: Path) -> int:
    crc32 = 0
    with file.open("rb") as stream:
        while data := stream.read(_READ_BYTES):
            crc32 = zlib.crc32(data, crc32)
    return crc32
