"""Find the logs that may belong to a video, before they are compared with its visual motion."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.settings import GyroConfig
from stabilize.video.chapters.manifest import read_manifest
from stabilize.video.probe import Track

if TYPE_CHECKING:
    from stabilize_gyro.log import GyroLog
    from stabilize_gyro.readers import Candidate, ReadOptions

NO_TELEMETRY_TAGS = ("tmcd", "text")  # of data tracks that hold time codes and chapters


def candidate_logs(
    video: Path, log: Path | None, config: GyroConfig, tracks: tuple[Track, ...] | None = None, *, preview: bool = False
) -> Iterator[Candidate] | None:
    """Return `log`, or the logs beside and inside the video; None if there is none. `log` may be the folder of a
    recording, or of a dataset that holds the video.

    The first one is read now, each other one when the iterator reaches it. `tracks` of the video, if known, tell
    whether it can contain a log and has to be opened. With `preview`, only the start of a long log is read.

    Raises GyroError if `log` or the lens profile of the settings cannot be read.
    """
    from stabilize.fusion.gyro.chapters import chapter_logs
    from stabilize_gyro.readers import Candidate, ReadOptions, find_logs, parse_columns
    from stabilize_gyro.readers.folders import select_log

    if config.use == "off":
        return None if log is None else iter((Candidate(None, gyro_notes.log_switched_off(str(log))),))
    if config.lens is not None:
        from stabilize_gyro.lens.library import check_lens

        check_lens(config.lens)  # to fail before any work is done
    options = ReadOptions(
        columns=parse_columns(config.columns), gyro_unit=config.gyro_unit, time_unit=config.time_unit, preview=preview
    )
    if log is not None:
        return _with_warnings([_given(select_log(log, video) if os.path.isdir(log) else log, video, options)])
    may_contain_log = tracks is None or any(t.kind == "data" and t.tag not in NO_TELEMETRY_TAGS for t in tracks)
    is_joined = bool(read_manifest(video).chapters)
    candidates = chapter_logs(video, options) if is_joined else find_logs(video, options, may_contain_log)
    first = next(candidates, None)
    return None if first is None else _with_warnings(chain((first,), candidates))


def stated_in(video: Path) -> GyroLog | None:
    """Return what the camera states in a video, as a log that may have no samples; None if it states nothing."""
    from stabilize_gyro.readers.discovery import stated_by_camera

    return stated_by_camera(_recorded_file(video))


def _recorded_file(video: Path) -> Path:
    """Return the video, or its first chapter: joining drops a camera's header and trailer."""
    return next((Path(chapter.file) for chapter in read_manifest(video).chapters), video)


def unread_data_notes(video: Path, reason: str) -> tuple[Note, ...]:
    """Return a note if the video has a track or trailer for motion data, which is not read for this reason."""
    from stabilize_gyro.readers.discovery import has_camera_metadata

    return (gyro_notes.embedded_data_not_read(reason),) if has_camera_metadata(_recorded_file(video)) else ()


def switched_off_notes(video: Path, config: GyroConfig) -> tuple[Note, ...]:
    """Return `unread_data_notes` if the settings forbid logs."""
    return unread_data_notes(video, "gyro.use is off") if config.use == "off" else ()


def _with_warnings(candidates: Iterable[Candidate]) -> Iterator[Candidate]:
    """Put a note before each log of which much was left out: the user hears of it whether the log is used or not."""
    from stabilize_gyro.readers import Candidate

    for candidate in candidates:
        if (log := candidate.log) is not None:
            yield from (Candidate(None, gyro_notes.log_partly_read(log.source, defect)) for defect in log.warnings)
        yield candidate


def _given(log: Path, video: Path, options: ReadOptions) -> Candidate:
    """A log that was given: unreadable it is an error, without motion the picture does as well."""
    from stabilize_gyro.errors import NoMotionError
    from stabilize_gyro.readers import Candidate, read_log

    try:
        return Candidate(replace(read_log(log, options), embedded=os.path.realpath(log) == os.path.realpath(video)))
    except NoMotionError as error:
        return Candidate(None, gyro_notes.log_without_motion(str(error)))
