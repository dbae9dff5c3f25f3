"""The ledger of a batch: a line of JSON for each clip that was begun, and one for how it ended.

It outlives a batch that is killed: lines are only added, and one that was cut off is no line. A clip that was begun and
whose output is there was finished, since an output gets its name when it is complete.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, BinaryIO

from localfiles.errors import DISK_FULL
from localfiles.leftovers import LOCK_SUFFIX
from localfiles.locks import try_lock
from stabilize.batches.jobs import LEDGER, Job
from stabilize.batches.tuned import output_name
from stabilize.errors import OutputError

STARTED, DONE, FAILED = "started", "done", "failed"
LOCK = f".batch{LOCK_SUFFIX}"  # beside the ledger while a batch runs; any later write removes that of a killed one
CLOCKS_APART_S = 0.05  # times of files come from a coarser clock


class Ledger:
    """An open ledger. Only one process at a time has it."""

    def __init__(self, file: BinaryIO, folder: Path) -> None:
        self._file = file
        self._folder = folder
        file.seek(0)
        records = [record for line in file if (record := _parsed(line))]
        self._last = {record["target"]: record for record in records}
        self._sizes = {record["target"]: record["bytes"] for record in records if record["status"] == DONE}
        if file.tell() and not _ends_with_newline(file):
            file.write(b"\n")

    def records(self) -> list[dict[str, Any]]:
        """The last record of each clip, but of those whose output was removed."""
        done = {name for name, record in self._last.items() if record["status"] == DONE}
        return [record for name, record in self._last.items() if name not in done or (self._folder / name).exists()]

    def _name(self, job: Job) -> str:
        return output_name(job.target, self._folder)

    def made(self, job: Job) -> bool:
        """Whether the file at a job's target is a batch's own, and may be replaced; any other is the user's."""
        size = self._sizes.get(self._name(job))
        return size is not None and job.target.exists() and job.target.stat().st_size == size

    def is_done(self, job: Job, key: str) -> bool:
        """Whether the output is there and was made with this key."""
        record = self._last.get(self._name(job))
        if record is None or record["key"] != key or not job.target.exists():
            return False
        return bool(
            record["status"] == DONE
            or (record["status"] == STARTED and job.target.stat().st_mtime > record["time_s"] - CLOCKS_APART_S)
        )

    def close(self, job: Job, key: str) -> None:
        """Write that a job is done where its batch was killed before it could."""
        if self._last[self._name(job)]["status"] != DONE:
            self.write(job, key, DONE, report=None, verdict="finished just as the batch stopped; no metrics were saved")

    def write(self, job: Job, key: str, status: str, **facts: Any) -> None:
        """Add a line, on the disk when this returns. Raises OutputError."""
        record: dict[str, Any] = {"status": status, "source": str(job.source), "target": self._name(job), "key": key}
        record |= {"time_s": time.time()} | facts
        if status == DONE:
            record["bytes"] = self._sizes[record["target"]] = job.target.stat().st_size
        self._last[record["target"]] = record
        with _write_errors(self._file.name):
            self._file.write(json.dumps(record).encode() + b"\n")
            self._file.flush()
            os.fsync(self._file.fileno())


def _parsed(line: bytes) -> dict[str, Any] | None:
    """A line's record; None for one that was cut off, or is not ours."""
    try:
        record = json.loads(line)
        known = all(isinstance(record[name], str) for name in ("status", "source", "target", "key"))
        complete = record["status"] != DONE or record.keys() >= {"bytes", "report", "verdict"}
        return record if known and complete and isinstance(record["time_s"], float) else None
    except (ValueError, TypeError, KeyError):
        return None


def _ends_with_newline(file: BinaryIO) -> bool:
    file.seek(-1, os.SEEK_END)
    return file.read(1) == b"\n"


@contextmanager
def open_ledger(folder: Path) -> Iterator[Ledger]:
    """The ledger of an output folder, which is made where it is missing. Raises OutputError."""
    path = folder / LEDGER
    with ExitStack() as stack:
        with _write_errors(path):
            folder.mkdir(parents=True, exist_ok=True)
            lock = try_lock(folder / LOCK)
            if lock is None:
                raise OutputError(f"{folder}: another batch is writing there; wait, or choose another folder")
            stack.enter_context(lock)
            file = path.open("a+b")
        try:
            yield Ledger(file, folder)
        finally:
            with suppress(OSError):  # closing tries again to write a line whose failure has been reported
                file.close()


@contextmanager
def _write_errors(path: object) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        advice = "; free some space and run the same command again to resume" if error.errno in DISK_FULL else ""
        raise OutputError(f"{path}: cannot be written ({error.strerror}){advice}") from error
