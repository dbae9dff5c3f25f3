"""Find the logs that may belong to a video, before they are compared with its visual motion."""

import logging
import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from stabilize.core import Float, FrameGeometry
from stabilize.errors import InputError, UsageError
from stabilize.gyro.locations import may_have_log
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.settings import GyroConfig
from stabilize.video.chapters.manifest import read_manifest
from stabilize.video.decode.packet_times import packet_timestamps
from stabilize.video.probe import Track, probe

if TYPE_CHECKING:
    from stabilize.gyro.log import GyroLog
    from stabilize.gyro.readers import Candidate, ReadOptions

logger = logging.getLogger(__name__)

NO_LOG_FOUND = "no gyro log was found beside or inside %s"
NO_TELEMETRY_TAGS = ("tmcd", "text")  # codec tags of data tracks that hold only timecodes or chapter titles


def candidate_logs(
    video: Path,
    log: Path | None,
    config: GyroConfig,
    tracks: tuple[Track, ...] | None = None,
    *,
    preview: bool = False,
    geometry: FrameGeometry | None = None,
) -> Iterator[Candidate] | None:
    """List the logs to try for a video, in order of preference.

    Args:
        video: Path of the video.
        log: The log that the user named: a file, the folder of a recording, or that of a dataset that holds the video.
            If it is None, sidecar files and the video's embedded data are searched.
        config: The gyro settings.
        tracks: The container's tracks, if known. If none is a data track, the video's tracks are not searched.
        preview: Whether to read only the start of a long log.
        geometry: That of the frames, if known. A camera profile must have their aspect ratio.

    Returns:
        The candidates, each with either a log or a message for the user; None if there are none. The first is read now,
            and each other one when the iterator reaches it.

    Raises:
        GyroError: `log`, or the lens profile or a table of the settings, cannot be used.
        UsageError: The settings describe a log, but there is none.
    """
    may_contain_log = tracks is None or _may_contain_log(tracks)
    is_joined = bool(read_manifest(video).chapters)
    # Loading the readers takes longer than analysing a short clip. Other settings are validated with their help.
    if log is None and config == GyroConfig() and not is_joined and not may_have_log(video, may_contain_log):
        logger.info(NO_LOG_FOUND, video)
        return None
    from stabilize.fusion.sync.chapters import chapter_logs
    from stabilize.gyro.readers import Candidate, ReadOptions, find_logs, parse_columns
    from stabilize.gyro.readers.folders import select_log
    from stabilize.gyro.readers.ois_table import OIS_OFF

    if config.use == "off":
        logger.info("no gyro log is searched for: gyro.use is off")
        unused = log or (None if config.ois == OIS_OFF else config.ois)
        return None if unused is None else iter((Candidate(None, gyro_notes.log_switched_off(str(unused))),))
    if config.lens is not None:
        from stabilize.gyro.lens.library import check_lens

        size = None if geometry is None else (round(geometry.width * geometry.pixel_aspect), geometry.height)
        check_lens(config.lens, size)  # to fail before any work is done
    options = ReadOptions(
        columns=parse_columns(config.columns), gyro_unit=config.gyro_unit, time_unit=config.time_unit, preview=preview
    )
    # The start of a log need not overlap the other tables.
    add_tables = iter if preview else partial(with_tables, config=config, video=video)
    if log is not None:
        file = select_log(log, video) if os.path.isdir(log) else log
        return _insert_warnings(add_tables([_read_given_log(file, video, options)]))
    candidates = chapter_logs(video, options) if is_joined else find_logs(video, options, may_contain_log)
    first = next(candidates, None)
    if first is None:
        if not preview:
            check_needs_no_log(config)
        logger.info(NO_LOG_FOUND, video)
        return None
    return _insert_warnings(add_tables(chain((first,), candidates)))


def _may_contain_log(tracks: tuple[Track, ...]) -> bool:
    return any(track.kind == "data" and track.tag not in NO_TELEMETRY_TAGS for track in tracks)


def check_needs_no_log(config: GyroConfig) -> None:
    """Raise UsageError if a setting describes a log. It is called when there is none."""
    values = {
        Option("--ois"): None if config.ois == "off" else config.ois,
        Option("--gyro-start"): config.start_s,
        Option("--gyro-axes"): config.axes,
        Option("--readout"): config.readout_ms,
        Option("--exposure"): config.exposure_ms,
        Option("--frame-times"): config.frame_times,
    }
    for option, value in values.items():
        if value is not None and config.use != "off":
            raise no_log_error(option)


def no_log_error(option: Option) -> UsageError:
    """Return the error for an option that needs a log, in a run without one."""
    return UsageError(Message(option, " needs a gyro log, and none was found: add ", Option("--gyro")))


def with_tables(candidates: Iterable[Candidate], config: GyroConfig, video: Path | None = None) -> Iterator[Candidate]:
    """Apply `--frame-times` and `--ois` to each log. Raises like `with_selected_ois`."""
    timed = (replace(one, log=one.log and _with_frame_times(one.log, config, video)) for one in candidates)
    return with_selected_ois(timed, config.ois)


def _with_frame_times(log: GyroLog, config: GyroConfig, video: Path | None) -> GyroLog:
    """Read the table of frame times, if there is one. Frame times from another file are paired with the video's."""
    from stabilize.gyro.readers.frame_times import with_frame_times

    if config.frame_times is None and (log.frame_time_s is None or log.embedded):
        return log
    video_s = None if video is None else _video_timestamps_s(video)
    if config.frame_times is not None:
        log = with_frame_times(log, config.frame_times, video_s, needs_log_clock=config.start_s is None)
    return replace(log, frame_timestamp_s=video_s)


def _video_timestamps_s(video: Path) -> Float | None:
    """Return the time of each frame from 0; None if the video cannot be read, or its packets do not give them."""
    try:
        info = probe(video)
        pts = packet_timestamps(info)
    except InputError:  # A saved motion can be solved without its video, and any other run reports the error.
        return None
    return np.subtract(pts, pts[0]) * float(info.video.time_base) if pts else None


def with_selected_ois(candidates: Iterable[Candidate], ois: str | None) -> Iterator[Candidate]:
    """Apply `--ois` to each log. The first is handled now, so that a bad file raises GyroError before any work."""
    from stabilize.gyro.readers.ois_table import select_ois

    selected = (one if one.log is None else replace(one, log=select_ois(one.log, ois)) for one in candidates)
    return chain(list(islice(selected, 1)), selected)


def read_camera_metadata(video: Path) -> GyroLog | None:
    """Return the camera model, lens and readout time in a video, as a log that may have no samples; or None."""
    from stabilize.gyro.readers.discovery import stated_by_camera

    return stated_by_camera(_original_file(video))


def _original_file(video: Path) -> Path:
    """Return the file that the camera wrote: the video itself, or the first chapter of a joined recording.

    Joining chapters drops the metadata that cameras put before and after the streams.
    """
    return next((Path(chapter.file) for chapter in read_manifest(video).chapters), video)


def unread_data_notes(video: Path, reason: str) -> tuple[Note, ...]:
    """If the video has embedded motion data, return a note saying that it is ignored because of `reason`."""
    from stabilize.gyro.readers.discovery import has_camera_metadata

    return (gyro_notes.embedded_data_not_read(reason),) if has_camera_metadata(_original_file(video)) else ()


def first_log_file(video: Path, tracks: tuple[Track, ...]) -> Path | None:
    """Return the preferred log beside a video, or the video itself if it has motion data; None if there is neither."""
    if not may_have_log(video, _may_contain_log(tracks)):
        return None
    from stabilize.gyro.readers.discovery import find_log, has_camera_metadata

    return find_log(video) or (video if has_camera_metadata(video) else None)


def switched_off_notes(video: Path, config: GyroConfig) -> tuple[Note, ...]:
    """Return a note if the video has embedded motion data but the settings disable gyro logs."""
    return unread_data_notes(video, "gyro.use is off") if config.use == "off" else ()


def _insert_warnings(candidates: Iterable[Candidate]) -> Iterator[Candidate]:
    """Yield the reader's warnings before each log, so that the user sees them whether or not the log is accepted."""
    from stabilize.gyro.readers import Candidate

    for candidate in candidates:
        if (log := candidate.log) is not None:
            yield from (Candidate(None, gyro_notes.log_partly_read(log.source, defect)) for defect in log.warnings)
        yield candidate


def _read_given_log(log: Path, video: Path, options: ReadOptions) -> Candidate:
    """Read the log that the user named.

    An unreadable file raises GyroError. A log from a failed sensor only gives a note, and the run continues with the
    visual motion alone.
    """
    from stabilize.gyro.errors import NoMotionError
    from stabilize.gyro.readers import Candidate, read_log
    from stabilize.gyro.readers.discovery import check_given_log

    check_given_log(log, video)
    try:
        return Candidate(replace(read_log(log, options), embedded=os.path.realpath(log) == os.path.realpath(video)))
    except NoMotionError as error:
        return Candidate(None, gyro_notes.log_without_motion(Message(error)))
