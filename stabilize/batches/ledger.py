"""The ledger of a batch: a line of JSON for each clip that was begun, and one for how it ended.

It outlives a batch that is killed: lines are only added, and one that was cut off is no line. A clip that was begun and
whose output is there was finished, since an output gets its name when it is complete. The record of a finished
clip identifies its footage and its output (`provenance.py`).
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Annotated, Any, BinaryIO

import msgspec

from localfiles.errors import DISK_FULL
from localfiles.leftovers import LOCK_SUFFIX
from localfiles.locks import try_lock
from stabilize.batches.jobs import LEDGER, Job
from stabilize.batches.provenance import describe_footage, footage_of, has_footage, output_change, output_state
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
        self._finished = {record["target"]: record for record in records if record["status"] == DONE}
        if file.tell() and not _ends_with_newline(file):
            file.write(b"\n")

    def records(self) -> list[dict[str, Any]]:
        """The last record of each clip, but of those whose output was removed."""
        done = {name for name, record in self._last.items() if record["status"] == DONE}
        return [record for name, record in self._last.items() if name not in done or (self._folder / name).exists()]

    def _name(self, job: Job) -> str:
        return output_name(job.target, self._folder)

    def made(self, job: Job) -> bool:
        """Whether the file at a job's target is a batch's unchanged result of the same footage, and may be replaced."""
        return self._name(job) in self._finished and job.target.exists() and self.conflict(job) is None

    def conflict(self, job: Job) -> str | None:
        """Say why the file at a job's target must not be replaced by it; None if it may, or there is none."""
        record = self._finished.get(self._name(job))
        if record is None:
            return "already exists, and no batch has recorded it as its result" if job.target.is_file() else None
        if not job.target.exists():
            return None
        if change := output_change(record, job.target):
            return f"was changed after the batch wrote it ({change})"
        return None if has_footage(job, record) else describe_footage(job, record)

    def is_done(self, job: Job, key: str) -> bool:
        """Whether the output is there, was made with this key, and has not changed since."""
        if not job.target.exists():
            return False
        if record := self._intact(job):
            return bool(record["key"] == key)
        last = self._last.get(self._name(job))
        if last is None or (last["status"], last["key"]) != (STARTED, key):
            return False
        return bool(job.target.stat().st_mtime > last["time_s"] - CLOCKS_APART_S)

    def _intact(self, job: Job) -> dict[str, Any] | None:
        """The record of the finished clip whose output lies unchanged at a job's target, if there is one."""
        record = self._finished.get(self._name(job))
        return None if record is None or output_change(record, job.target) else record

    def close(self, job: Job, key: str) -> None:
        """Bring the last record of a job that `is_done` up to date.

        Its batch may have been killed before it could write one, a later attempt may have failed, the record may be of
        an earlier version, or the output may have been copied.
        """
        record = self._intact(job)
        if record is None:
            facts = {"report": None, "verdict": "finished just as the batch stopped; no metrics were saved"}
        elif record is self._last[self._name(job)] and record.get("mtime_ns") == job.target.stat().st_mtime_ns:
            return
        else:
            facts = {name: record[name] for name in ("seconds", "verdict", "report") if name in record}
        self.write(job, key, DONE, **facts, footage=footage_of(job))

    def write(self, job: Job, key: str, status: str, **facts: Any) -> None:
        """Add a line, on the disk when this returns. Raises OutputError."""
        record: dict[str, Any] = {"status": status, "source": str(job.source), "target": self._name(job), "key": key}
        record |= {"time_s": time.time()} | facts
        if status == DONE:
            record |= output_state(job.target)
            self._finished[record["target"]] = record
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
        msgspec.convert(record.get("footage", []), list[tuple[Annotated[int, msgspec.Meta(ge=0)], str]])
        return record if known and complete and isinstance(record["time_s"], float) else None
    except (ValueError, TypeError, KeyError, msgspec.ValidationError):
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
