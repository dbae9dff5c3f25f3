"""The folder beside an output in which a long run keeps its finished work, so that the same command can resume.

A checkpoint is a data file and a receipt, which is written after it and holds its checksum. Both are named by their
stage, their key (`storage.keys`) and their number. Only files with such names are ever deleted.
"""

import math
import os
import re
import stat
import zlib
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import msgspec

from stabilize.errors import ClusterError, OutputError, file_errors
from stabilize.files import write_bytes
from stabilize.files.leftovers import remove_abandoned, temporary_folder
from stabilize.files.locks import Lock, try_lock
from stabilize.files.reading import PathLike
from stabilize.notes import files as notes
from stabilize.notes.note import Note
from stabilize.video.encode.mux import output_errors

SUFFIX = ".stabilize-resume"
LOCK_NAME = "stabilize-resume.txt"
LOCK_TEXT = (
    b"This folder holds the finished work of a `stabilize` run. The same command continues from it and removes it at\n"
    b"the end. You can delete it when no run is in progress.\n"
)
RESUME_NOTE = "run the same command again to resume; the finished work is saved beside the output, in the folder {}"
KEPT_NOTE = "the finished work is saved beside the output, in the folder {}"  # after errors that would recur
DELETED_NOTE = notes.checkpoints_deleted().text  # for a run that ends without a report
DISCARDED_NOTE = notes.checkpoints_outdated()
OUTPUT_STAGE = "output"  # its checkpoint says that the output is complete, and only the comparison is missing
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
    measurements: tuple[float | None, ...] = ()  # JSON has null for NaN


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

    def commit(self, number: int, defects: Defects, measurements: Iterable[float] = ()) -> None:
        """Mark a checkpoint as finished once its data is written, with numbers for the report. Raises OutputError."""
        with output_errors(self.folder), file_errors():
            receipt = msgspec.json.encode(_Receipt(checksum(self.file(number)), defects, tuple(measurements)))
            write_bytes(self.file(number).with_suffix(".json"), receipt, overwrite=True)

    def finished(self) -> dict[int, Defects]:
        """Return the finished checkpoints by number, in order."""
        receipts = ((number, self._receipt(number)) for number in range(self.count))
        return {number: receipt.defects for number, receipt in receipts if receipt is not None}

    def measurements(self, number: int) -> list[float]:
        """Return the numbers that were committed with a checkpoint; none if it is not finished."""
        receipt = self._receipt(number)
        return [math.nan if value is None else value for value in receipt.measurements] if receipt else []

    def has_outdated(self) -> bool:
        """Whether the folder holds finished checkpoints of this stage with another key."""
        receipts = (file.name.split("-") for file in _own_files(self.folder) if file.suffix == ".json")
        return any(stage == self.stage and key != self.key for stage, key, _ in receipts)

    def is_valid(self, number: int) -> bool:
        """Whether a checkpoint is finished and passes its checksum."""
        receipt = self._receipt(number)
        try:
            return receipt is not None and receipt.crc32 == checksum(self.file(number))
        except OSError:
            return False

    def discard_invalid(self) -> None:
        """Delete this stage's checkpoints that have another key, are incomplete or fail their checksum."""
        valid = {self.file(number).stem for number in range(self.count) if self.is_valid(number)}
        for file in _own_files(self.folder):
            if file.name.startswith(f"{self.stage}-") and file.stem not in valid:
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


def saved_receipts(target: PathLike) -> set[Path]:
    """Return the receipts of the finished checkpoints beside an output."""
    try:
        return {file for file in _own_files(resume_folder(target)) if file.suffix == ".json"}
    except (OSError, ValueError):
        return set()


def saved_stages(target: PathLike) -> set[str]:
    """Return the stages that have finished checkpoints beside an output."""
    return {file.name.partition("-")[0] for file in saved_receipts(target)}


class CheckpointFolder:
    """The folder for the checkpoints of an output, as a context manager around a whole run.

    It is created on first use and removed when the context ends normally. After an exception it stays if it holds
    finished work, and the exception gets a note that says so, and another if work of an earlier run was deleted. If
    another run holds it, or its name is taken by something else, the run uses a temporary folder and cannot be resumed.

    Args:
        target: The output.
        is_temporary: Whether to use a temporary folder in any case, and leave the output's checkpoints alone.
        is_shared: Whether workers write checkpoints, possibly as another user. Whoever may write beside the output may
            then write in the folder.
    """

    def __init__(self, target: PathLike, *, is_temporary: bool = False, is_shared: bool = False) -> None:
        self._target, self._is_temporary, self._is_shared = target, is_temporary, is_shared
        self._stack = ExitStack()
        self._path: Path | None = None
        self._unused: set[str] = set()  # stages of an earlier run that this one has not asked for
        self._has_outdated = False

    def __enter__(self) -> CheckpointFolder:
        if not self._is_temporary and os.path.lexists(resume_folder(self._target) / LOCK_NAME):
            self._open()  # so that it is removed even if this run needs no checkpoints
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: object) -> None:
        self._path = None
        if error is not None and (self._has_outdated or not self._unused <= saved_stages(self._target)):
            error.add_note(DELETED_NOTE)
        self._stack.__exit__(kind, error, None)

    @property
    def notes(self) -> tuple[Note, ...]:
        """What becomes of the unused work of an earlier run, if this one ends without asking for another stage."""
        if self._is_temporary:
            return (notes.checkpoints_kept(resume_folder(self._target)),) if saved_stages(self._target) else ()
        if self._has_outdated:
            return (DISCARDED_NOTE,)
        return (notes.checkpoints_deleted(),) if self._unused else ()

    def stage(self, name: str, key: str, count: int, includes: Iterable[str] = ()) -> Checkpoints:
        """Return the valid checkpoints of a stage, and delete its others. Raises OutputError.

        `includes` are earlier stages whose work is part of this one's result, so that they need not be asked for.
        """
        checkpoints = Checkpoints(self._path or self._open(), name, key, count)
        self._unused -= {name, *includes}
        with output_errors(checkpoints.folder):
            self._has_outdated |= checkpoints.has_outdated()
            checkpoints.discard_invalid()
        return checkpoints

    def keep_only(self, stage: str) -> None:
        """Delete the checkpoints of all other stages."""
        with suppress(OSError):
            for file in _own_files(self._path) if self._path else ():
                if not file.name.startswith(f"{stage}-"):
                    file.unlink()

    def _open(self) -> Path:
        folder = resume_folder(self._target)
        lock = None if self._is_temporary else _acquire(folder)
        with file_errors():
            self._path = self._stack.enter_context(
                temporary_folder(folder.parent) if lock is None else _held(folder, lock)
            )
        if lock is not None:
            self._unused = saved_stages(self._target)
        if self._is_shared:
            with suppress(OSError):  # a file system without permissions, or a folder of another user
                self._path.chmod(stat.S_IMODE(self._path.stat().st_mode | folder.parent.stat().st_mode))
        return self._path


def _acquire(folder: Path) -> Lock | None:
    """Create the folder if needed and lock it; None if it cannot be used."""
    with suppress(OSError):
        folder.mkdir(exist_ok=True)
        if not folder.is_symlink():
            return try_lock(folder / LOCK_NAME, LOCK_TEXT)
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


def checksum(file: Path) -> int:
    """Return the CRC-32 of a whole file. Raises OSError."""
    crc32 = 0
    with file.open("rb") as stream:
        while data := stream.read(_READ_BYTES):
            crc32 = zlib.crc32(data, crc32)
    return crc32
