"""The logs of many clips, found in a folder."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from stabilize.batches.clip_list import GYRO, SOURCE
from stabilize.batches.jobs import Job
from stabilize.files.lists import relative_name
from stabilize.fusion.sync.folder import FoundLog, find_folder_logs
from stabilize.notes.escaping import csv_path
from stabilize.runtime.progress import FrameProgress


def with_logs(jobs: Sequence[Job], logs: Path, progress: FrameProgress | None = None) -> list[Job]:
    """The jobs with the logs of a folder that belong to their clips, as far as they name none themselves."""
    without = [job for job in jobs if job.gyro is None]
    found = find_folder_logs([job.source for job in without], logs, progress)
    log_of = {job.source: one.log for job, one in zip(without, found, strict=True) if one}
    return [replace(job, gyro=job.gyro or log_of.get(job.source)) for job in jobs]


def list_of_logs(videos: Sequence[Path], logs: Sequence[FoundLog | None], home: Path) -> str:
    """A list of videos and their logs for `find_jobs`, to be written into the folder `home`."""
    rows = [(SOURCE, GYRO)]
    for video, one in zip(videos, logs, strict=True):
        rows.append((relative_name(video, home), "" if one is None else relative_name(one.log, home)))
    return "".join(",".join(map(csv_path, row)) + "\n" for row in rows)
