"""The ledger of a batch: a line of JSON when a clip starts, and another one with its result.

It survives a killed batch, because lines are only appended and an incomplete line is ignored. The record of a finished
clip identifies its footage, time range and output (`provenance.py`). If the batch was killed before it could write that
record, the worker's receipt supplies it (`receipts.py`). Paths are relative to the ledger (`record_paths.py`).
"""

import json
import os
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Annotated, Any, BinaryIO

import msgspec

from stabilize.batches.jobs import LEDGER, Job
from stabilize.batches.provenance import (
    Footage,
    TimeRange,
    describe_footage,
    describe_lost_range,
    footage_of,
    has_footage,
    output_change,
    output_state,
    time_range_of,
)
from stabilize.batches.receipts import matches_receipt, read_receipt, remove_receipt
from stabilize.batches.record_paths import with_relative_paths
from stabilize.batches.tuned import output_name
from stabilize.batches.video_states import VideoState, VideoStates, is_edited
from stabilize.errors import OutputError
from stabilize.files.errors import DISK_FULL
from stabilize.files.leftovers import LOCK_SUFFIX
from stabilize.files.locks import try_lock

STARTED, DONE, FAILED = "started", "done", "failed"
LOCK = f".batch{LOCK_SUFFIX}"  # beside the ledger while a batch runs; any later write removes that of a killed one


class Ledger:
    """An open ledger. Only one process at a time has it."""

    def __init__(self, file: BinaryIO, folder: Path) -> None:
        self._file = file
        self._folder = folder
        self._video_states = VideoStates()
        file.seek(0)
        lines = file.readlines()
        records = [record for line in lines if (record := _parse_record(line))]
        self._last = {record["target"]: record for record in records}
        self._finished = {record["target"]: record for record in records if record["status"] == DONE}
        if lines and not lines[-1].endswith(b"\n"):
            file.write(b"\n")
        for name in list(self._last):
            self._recover(name)

    def records(self) -> list[dict[str, Any]]:
        """Return the last record of each clip, except for finished clips whose output was removed."""
        return [one for name, one in self._last.items() if one["status"] != DONE or (self._folder / name).exists()]

    def _name(self, job: Job) -> str:
        return output_name(job.target, self._folder)

    def video_states(self, job: Job) -> list[VideoState]:
        """Return the states of a job's videos. Those that are new or have other times are read. Raises InputError."""
        return self._video_states.get(job, self._finished.get(self._name(job), {}).get("videos", ()))

    def _is_edited(self, job: Job, record: dict[str, Any]) -> bool:
        """Records up to version 0.8 have no states. They are never current, because the key includes the version."""
        return "videos" in record and is_edited(self.video_states(job), record["videos"])

    def _source(self, record: dict[str, Any]) -> str:
        """Return the path of a record's input. Up to version 0.8, it was recorded as the command had named it."""
        source: str = record["source"]
        return os.path.normpath(self._folder / source) if "videos" in record else source

    def may_replace(self, job: Job, footage: Footage | None = None) -> bool:
        """Whether the file at a job's target is a batch's unchanged result of the same footage, and may be replaced."""
        return self._name(job) in self._finished and job.target.exists() and self.conflict(job, footage) is None

    def conflict(self, job: Job, footage: Footage | None = None) -> str | None:
        """Say why the file at a job's target must not be replaced by it; None if it may, or there is none."""
        record = self._finished.get(self._name(job))
        if record is None:
            return "already exists, and no batch has recorded it as its result" if job.target.is_file() else None
        if not job.target.exists():
            return None
        if change := output_change(record, job.target):
            return f"was changed after the batch wrote it ({change})"
        is_same = has_footage(job, record, footage or ()) and not self._is_edited(job, record)
        return describe_lost_range(job, record) if is_same else describe_footage(job, record, self._source(record))

    def is_done(self, job: Job, key: str) -> bool:
        """Whether the output is there, was made with this key, and neither it nor the videos have changed since."""
        record = self._finished.get(self._name(job))
        if record is None or record["key"] != key or not job.target.exists():
            return False
        return output_change(record, job.target) is None and not self._is_edited(job, record)

    def refresh(self, job: Job, key: str, footage: Footage | None = None) -> None:
        """Bring the last record of a job that `is_done` up to date.

        A later attempt may have failed, the record may be of an earlier version, or files may have been copied.
        """
        record = self._finished[self._name(job)]
        is_last = record is self._last[self._name(job)]
        videos = self.video_states(job)
        has_same_videos = "videos" in record and list(map(VideoState._make, record["videos"])) == videos
        if is_last and has_same_videos and record.get("mtime_ns") == job.target.stat().st_mtime_ns:
            return
        results = ("seconds", "peak_memory_bytes", "resumed", "verdict", "report")
        facts = {name: record[name] for name in results if name in record}
        remove_receipt(job.target)  # it would be that of another attempt
        self.write(job, key, DONE, **facts, footage=footage or footage_of(job), videos=videos)

    def write(self, job: Job, key: str, status: str, **facts: Any) -> None:
        """Append a record, which is on the disk when this returns. Raises OutputError."""
        record: dict[str, Any] = {"status": status, "key": key, "time_s": time.time(), "range_s": time_range_of(job)}
        record = with_relative_paths(record | facts, job, self._folder)
        if status == DONE:
            record |= read_receipt(job.target) or output_state(job.target)
        else:
            self._recover(record["target"])  # a worker may have died just after it finished its output
        self._append(record)
        remove_receipt(job.target)

    def _recover(self, name: str) -> None:
        """Record a started clip as done if a receipt proves that its output was finished."""
        started, target = self._last.get(name), self._folder / name
        if started is not None and started["status"] == STARTED and matches_receipt(target):
            verdict = "finished just as the batch stopped; no metrics were saved"
            self._append(started | {"status": DONE, "report": None, "verdict": verdict} | output_state(target))
            remove_receipt(target)

    def _append(self, record: dict[str, Any]) -> None:
        self._last[record["target"]] = record
        if record["status"] == DONE:
            self._finished[record["target"]] = record
        with _write_errors(self._file.name):
            self._file.write(json.dumps(record).encode() + b"\n")
            self._file.flush()
            os.fsync(self._file.fileno())


def _parse_record(line: bytes) -> dict[str, Any] | None:
    """Return the record of a line, or None if the line is incomplete or invalid."""
    try:
        record = json.loads(line)
        known = all(isinstance(record[name], str) for name in ("status", "source", "target", "key"))
        complete = record["status"] != DONE or record.keys() >= {"bytes", "report", "verdict"}
        msgspec.convert(record.get("footage", []), list[tuple[Annotated[int, msgspec.Meta(ge=0)], str]])
        msgspec.convert(record.get("videos", []), list[tuple[int, int, int, int]])
        msgspec.convert(record.get("range_s", (0, None)), TimeRange)
        return record if known and complete and isinstance(record["time_s"], float) else None
    except (ValueError, TypeError, KeyError, msgspec.ValidationError):
        return None


@contextmanager
def open_ledger(folder: Path) -> Iterator[Ledger]:
    """Lock and open the ledger of an output folder, creating both if necessary. Raises OutputError."""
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
