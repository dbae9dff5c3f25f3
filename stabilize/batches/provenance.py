"""Compare a finished clip's record in the ledger with the files: is its output unchanged, and of the same footage?

Files count by their content, so folders may be moved or copied.
"""

import math
import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from stabilize.batches.jobs import Job
from stabilize.batches.old_keys import key_in_version_0_4
from stabilize.errors import InputError
from stabilize.storage.checkpoints import checksum
from stabilize.storage.motion_file import fingerprint
from stabilize.video.probe import MediaInfo, probe

type Record = Mapping[str, Any]
type Footage = list[list[Any]]
"""Size and hash of each video file of a clip, as JSON holds them."""
type TimeRange = tuple[float, float | None]
"""Start and end in seconds; None is the end of the footage."""
LENGTH_TOLERANCE_FRAMES = 2  # per file; headers round their lengths


def footage_of(job: Job) -> Footage:
    """Return what identifies the videos of a job. Raises InputError."""
    return [[found.size_bytes, found.sha256] for found in map(fingerprint, job.files)]


class FootageCache:
    """The footage of the jobs of one batch. Images are hashed in full, so they are read again only after a change."""

    def __init__(self) -> None:
        self._by_state: dict[tuple[tuple[Path, ...], int], Footage] = {}

    def get(self, job: Job) -> Footage:
        """Return `footage_of(job)`. Raises InputError."""
        state = job.videos, hash(tuple(map(_file_state, job.files)))
        if state not in self._by_state:
            self._by_state[state] = footage_of(job)
        return self._by_state[state]


def _file_state(file: Path) -> tuple[int, ...]:
    with suppress(OSError, ValueError):  # `fingerprint` reports these
        status = file.stat()
        return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns
    return ()


def output_state(target: Path) -> dict[str, int]:
    """Return the fields of a record by which `output_change` recognises an output. Raises OSError."""
    status = target.stat()
    state = {"bytes": status.st_size, "mtime_ns": status.st_mtime_ns}
    with suppress(PermissionError):  # a worker may have written it as another user
        state["crc32"] = checksum(target)
    return state


def output_change(record: Record, target: Path) -> str | None:
    """Describe how an output differs from what its record states; None if it does not. Raises OSError."""
    status = target.stat()
    if status.st_size != record["bytes"]:
        return f"it has {status.st_size} bytes instead of {record['bytes']}"
    if "crc32" in record and status.st_mtime_ns != record.get("mtime_ns") and checksum(target) != record["crc32"]:
        return "it has the same size, but other content"
    return None


def has_footage(job: Job, record: Record, known: Sequence[list[Any]] = ()) -> bool:
    """Return whether a job's videos hold all the footage of a record's output, so that replacing that loses nothing.

    They may hold more: further chapters, or the rest of a file that was still being copied. `known` is the job's
    footage, if the caller has it; files that agree with the record there are not read again.
    """
    try:
        if "footage" not in record:
            return _resembles_source(job, record)
        return len(record["footage"]) <= len(job.files) and all(
            # Version 0.6.0 recorded only the ends of an image.
            any(fingerprint(video, size_bytes, ends_only=ends).sha256 == sha256 for ends in (False, True))
            for index, (video, (size_bytes, sha256)) in enumerate(zip(job.files, record["footage"], strict=False))
            if [size_bytes, sha256] not in known[index : index + 1]
        )
    except InputError:
        return False


def describe_footage(job: Job, record: Record, source: str) -> str:
    """Say what a record's output was made from, given that it is not the job's footage. `source` is its input."""
    if "footage" not in record:
        origin = f"an earlier version made it from {source} and saved no checksum"
        return f"cannot be verified as the result of this footage ({origin})"
    if (chapters := len(record["footage"])) > len(job.videos) and os.path.isfile(job.source):
        return f"was joined from {chapters} chapters, and would be replaced by the result of {len(job.videos)}"
    if os.path.abspath(source) == os.path.abspath(job.source):
        return f"is the result of other footage, which was at {job.source} before"
    return f"is the result of other footage, {source}"


def time_range_of(job: Job) -> TimeRange:
    """Return the part of its footage that a job processes."""
    return job.config.part.start_s, job.config.part.end_s


def describe_lost_range(job: Job, record: Record) -> str | None:
    """Say which footage would be lost by replacing a record's output; None if the job's time range contains its own.

    Raises InputError.
    """
    # Version 0.4 saved no range, but equal keys mean equal settings, which include it.
    if "range_s" not in record and record["key"] == key_in_version_0_4(job):
        return None
    start_s, end_s = time_range_of(job)
    old_start_s, old_end_s = record.get("range_s", (0.0, None))  # an unknown range may be the whole clip
    if start_s <= old_start_s:
        if end_s is None or end_s >= (math.inf if old_end_s is None else old_end_s):
            return None
        durations_s = [probe(video).duration_s for video in job.videos]  # 0 if a file does not state it
        if all(durations_s) and end_s >= sum(durations_s):
            return None
    old = _describe_range(old_start_s, old_end_s) if "range_s" in record else "a time range that was not recorded"
    return f"covers {old}, but this run covers only {_describe_range(start_s, end_s)}"


def _describe_range(start_s: float, end_s: float | None) -> str:
    if end_s is not None:
        return f"{start_s:g} s to {end_s:g} s"
    return f"{start_s:g} s to the end" if start_s else "the whole clip"


def _resembles_source(job: Job, record: Record) -> bool:
    """Judge a record of version 0.3 or earlier, which has no hash of its footage, by what the output has kept of it.

    The length must agree, and so must the recording time or, for footage without one, the path.
    """
    output, videos = probe(job.target), [probe(video) for video in job.videos]
    frame_s = 1 / min(float(info.video.average_rate) for info in (output, *videos))
    # Either may be off: a transport stream misstates its frames, and a file's duration includes the other tracks.
    video_s = _video_s(output) - sum(map(_video_s, videos))
    file_s = output.duration_s - sum(info.duration_s for info in videos)
    if min(abs(video_s), abs(file_s)) > LENGTH_TOLERANCE_FRAMES * len(videos) * frame_s:
        return False
    if all(times := [_recording_time(output), _recording_time(videos[0])]):
        return times[0] == times[1]
    paths = record["source"], (record["report"] or {}).get("source")
    return str(job.source) in paths or os.path.abspath(job.source) in paths


def _video_s(info: MediaInfo) -> float:
    return info.video.frames / float(info.video.average_rate)


def _recording_time(info: MediaInfo) -> str:
    """Return the date and time to the second, or "" if the file states none."""
    tags = {name.lower(): text for name, text in info.metadata.items()}
    return tags.get("creation_time", "")[: len("YYYY-MM-DDThh:mm:ss")]
