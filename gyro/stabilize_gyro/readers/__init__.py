"""Readers for gyroscope logs, one per format."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from stabilize_gyro.errors import GyroError, InputError, LogError, NoLogError, NoMotionError, UsageError
from stabilize_gyro.log import GyroLog, TooFewSamplesError
from stabilize_gyro.readers import (
    archive,
    ardupilot,
    delimited,
    dvs,
    euroc,
    foreign,
    gcsv,
    gopro,
    records,
    telemetry,
    videoimu,
)
from stabilize_gyro.readers.assemble import file_beside
from stabilize_gyro.readers.cameras import camm, dji, insta360, sony
from stabilize_gyro.readers.folders import select_log
from stabilize_gyro.readers.layout import lone_header
from stabilize_gyro.readers.mp4_boxes import track_ids
from stabilize_gyro.readers.options import ReadOptions, parse_columns
from stabilize_gyro.readers.own_tables import is_own_table
from stabilize_gyro.readers.text import HEAD_BYTES, head_text, open_log

__all__ = [
    "READERS",
    "Candidate",
    "ReadOptions",
    "Reader",
    "embedded_log",
    "find_log",
    "find_logs",
    "logs_beside",
    "parse_columns",
    "read_log",
    "side_files",
    "video_log",
]


@dataclass(frozen=True, slots=True)
class Reader:
    """The reader of one log format. Its functions raise only `GyroError`."""

    sniff: Callable[[bytes, Path], bool]
    """Tells from a file's first 64 KiB and its path whether it has this format."""
    read: Callable[[Path, ReadOptions], GyroLog]
    """Reads the file."""


# Formats with a signature come before `gpmf`, which accepts any MP4, and the plain table, which accepts any numbers.
READERS: dict[str, Reader] = {
    "gcsv": Reader(gcsv.sniff, gcsv.read),
    "insta360": Reader(insta360.sniff, insta360.read),
    "djmd": Reader(dji.sniff, dji.read),
    "rtmd": Reader(sony.sniff, sony.read),
    "camm": Reader(camm.sniff, camm.read),
    "gpmf": Reader(gopro.sniff, gopro.read),
    "videoimu": Reader(videoimu.sniff, videoimu.read),
    "euroc": Reader(euroc.sniff, euroc.read),
    "betaflight": Reader(partial(delimited.sniff, name="betaflight"), partial(delimited.read, name="betaflight")),
    "phone": Reader(partial(delimited.sniff, name="phone"), partial(delimited.read, name="phone")),
    "ardupilot": Reader(ardupilot.sniff, ardupilot.read),
    "zip": Reader(archive.sniff, archive.read),
    "json": Reader(records.sniff, records.read),
    "dvs": Reader(dvs.sniff, dvs.read),
    "delimited": Reader(delimited.sniff, delimited.read),
    "telemetry": Reader(telemetry.sniff, telemetry.read),
}
"""The readers by format name. The first whose `sniff` accepts a file reads it."""

IN_TRAILER, IN_TRACK = ("insta360",), ("djmd", "rtmd", "camm", "gpmf")  # where a video has these formats

# Endings of logs beside a video of the same stem, most specific first.
SIDE_FILES = (
    ".gcsv", ".csv", ".tsv", ".txt", ".raw", "_gyro.txt", "_gyro.csv", "gyro.csv", ".bin", ".bbl", ".pb3", ".jsonl",
    ".bfl", ".bfl.csv", ".bbl.csv",
)  # fmt: skip
BLACKBOX_SUFFIXES = (".bfl", ".bbl")
# Cameras that number their logs like their videos: RunCam 5 (RC_0030_210719221659.MP4) and iFlight GOCam
_NUMBERED_VIDEO = re.compile(r"(?:RC|IF-RC\d*)_(\d{4})(?:_.*)?", re.ASCII)
_NUMBERED_LOGS = ("RC_GyroData{}.csv", "gyroDate{}.csv", "gyroData{}.csv")


def read_log(path: Path | str, options: ReadOptions | None = None) -> GyroLog:
    """Read a gyroscope log, detecting its format, columns and units.

    Args:
        path: A log file, a video with an embedded log, or the folder of one recording.
        options: Overrides for the detection.

    Returns:
        The log, in seconds, rad/s and m/s².

    Raises:
        InputError: The file cannot be read.
        UsageError: The options do not fit the file.
        NoLogError: The file contains no gyroscope log.
        LogError: The log is too damaged to use.

    Example:
        ```python
        from stabilize_gyro.readers import read_log

        log = read_log("walk.csv")
        print(log.format, log.rate_hz, log.gyro_rad_s.shape, log.notes)
        ```
    """
    path, options = Path(path), options or ReadOptions()
    if os.path.isdir(path):
        path = select_log(path)
    name = options.format or detect_format(path)
    if name not in READERS:
        raise UsageError(f"unknown log format {name!r}; known: {', '.join(READERS)}")
    try:
        return READERS[name].read(path, options)
    except NoMotionError:
        if not options.preview:
            raise
        return read_log(path, replace(options, preview=False))  # the camera may start to move later
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error
    except (LogError, InputError):
        # An MP4 of no other format is tried as a GoPro's; telemetry-parser reads those of rarer cameras.
        if options.format or name != "gpmf" or not telemetry.sniff(b"\0", path):
            raise
        log = _read_with_telemetry_parser(path, options)
        if log is None:
            raise
        return log


def _read_with_telemetry_parser(path: Path, options: ReadOptions) -> GyroLog | None:
    try:
        return telemetry.read(path, options)
    except NoLogError:
        return None


def detect_format(path: Path) -> str:
    """Return the name of the reader for a file. Raises InputError where it cannot be read, NoLogError without a
    reader."""
    head, known = _head(path), ", ".join(READERS)
    if is_own_table(head):
        raise NoLogError(f"{path.name}: not a gyroscope log, but a table written by this program")
    if (gyroscope := dvs.gyroscope_of(path)) is not None:
        raise NoLogError(f"{path.name}: not a gyroscope log, but a companion file of {gyroscope.name}; give that file")
    for name, reader in READERS.items():
        if reader.sniff(head, path):
            return name
    reason = foreign.advice(head) or lone_header(head.decode("utf-8", "replace"))
    raise NoLogError(f"{path.name}: {reason or f'not a gyroscope log of any known format ({known})'}")


def _head(path: Path) -> bytes:
    try:
        with open_log(path) as file:
            head = file.read(HEAD_BYTES)
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error
    text = head_text(head)
    return head if text is None else text.encode()


@dataclass(frozen=True, slots=True)
class Candidate:
    """A log that may belong to a video."""

    log: GyroLog | None
    """The log, or None if it could not be read."""
    problem: str = ""
    """Why the log cannot be used, if `log` is None."""


def find_logs(
    video: Path | str, options: ReadOptions | None = None, has_data_track: bool = True
) -> Iterator[Candidate]:
    """Read the logs that may belong to a video: those beside it, then the embedded one.

    Args:
        video: Path of the video.
        options: Overrides for reading the logs beside the video. Only `preview` applies to the embedded one.
        has_data_track: False if the video is known to have no data track, which skips the search for one.

    Yields:
        A candidate for each log, most specific first. Files that contain no log are skipped.

    Raises:
        InputError: The video cannot be opened.
    """
    video = Path(video)
    for beside in side_files(video):
        # A blackbox file is certainly a log, so the user is told why it cannot be read.
        if beside.suffix.lower() in BLACKBOX_SUFFIXES or _has_reader(beside):
            yield _candidate(beside, options)
    yield from _log_inside(video, has_data_track, preview=options is not None and options.preview)


def logs_beside(video: Path | str) -> Iterator[Path]:
    """Find the files beside a video that have a known log format.

    Args:
        video: Path of the video.

    Yields:
        The paths of the logs, most specific first.
    """
    yield from filter(_has_reader, side_files(video))


def find_log(video: Path | str) -> Path | None:
    """Find the most specific log file beside a video.

    Args:
        video: Path of the video.

    Returns:
        The first path of `logs_beside`, or None.
    """
    return next(logs_beside(video), None)


def embedded_log(video: Path | str) -> GyroLog | None:
    """Read the gyroscope log embedded in a video, such as GoPro's GPMF track or Insta360's trailer.

    Args:
        video: Path of the video.

    Returns:
        The log, or None if the video has no readable log.

    Raises:
        InputError: The video cannot be opened.
    """
    return next((candidate.log for candidate in _log_inside(Path(video), has_data_track=True)), None)


def stated_by_camera(video: Path) -> GyroLog | None:
    """Return what a video's own metadata states, as a preview that may have no samples; None if it is unreadable."""
    try:
        return None if _embedded_format(video) is None else read_log(video, ReadOptions(preview=True))
    except TooFewSamplesError as error:
        return error.stated
    except GyroError:
        return None


def has_camera_metadata(video: Path) -> bool:
    """Whether a video has a track or trailer of a kind that holds motion data. Its content is not read."""
    try:
        name = _embedded_format(video)
        return bool(track_ids(video, b"gpmd")) if name == "gpmf" else name is not None
    except InputError:
        return False


def _embedded_format(video: Path, has_data_track: bool = True) -> str | None:
    """Return the format in which a video may have motion data, without reading that. Raises InputError."""
    head = _head(video)
    names = (*IN_TRAILER, *IN_TRACK) if has_data_track else IN_TRAILER
    return next((name for name in names if READERS[name].sniff(head, video)), None)


def video_log(video: Path | str, log: Path | str | None = None, options: ReadOptions | None = None) -> GyroLog | None:
    """Read one log for a video: the given one, else the one beside it, else the embedded one.

    Args:
        video: Path of the video.
        log: Path of the log, or None to search for it.
        options: Overrides for reading a separate log file.

    Returns:
        The log, or None if none was found.

    Raises:
        GyroError: The video cannot be opened, or `read_log` fails on a separate log file.
    """
    file = log or find_log(video)
    return embedded_log(video) if file is None else read_log(file, options)


def side_files(video: Path | str) -> Iterator[Path]:
    """Find the files beside a video whose names suggest a log, without checking their format.

    Args:
        video: Path of the video.

    Yields:
        The files with the video's stem, then those with its number, such as `RC_GyroData0030.csv`, or with a fixed
            name, such as `video_meta.pb3`.
    """
    video = Path(video)
    for ending in SIDE_FILES:
        beside = file_beside(video, video.stem + ending) or file_beside(video, video.stem + ending.upper())
        if beside is not None and beside != video:
            yield beside
    if numbered := _NUMBERED_VIDEO.fullmatch(video.stem):
        yield from filter(None, (file_beside(video, name.format(numbered[1])) for name in _NUMBERED_LOGS))
    app_log = file_beside(video, videoimu.LOG_NAME) if video.stem == videoimu.VIDEO_STEM else None
    yield from filter(None, [app_log, dvs.clip_log(video.parent)])


def _has_reader(path: Path) -> bool:
    try:
        detect_format(path)
    except GyroError:
        return False
    return True


def _candidate(path: Path, options: ReadOptions | None) -> Candidate:
    try:
        return Candidate(read_log(path, options))
    except GyroError as error:
        return Candidate(None, f"{path.name}, which was found for this video, was not used: {error}")


def _log_inside(video: Path, has_data_track: bool, *, preview: bool = False) -> Iterator[Candidate]:
    """Yield the embedded log, or why the motion data that the video has cannot be used."""
    if _embedded_format(video, has_data_track) is None:
        # The rarer cameras of the optional package may keep their log elsewhere than in a track.
        is_possible = telemetry.sniff(b"\0", video) and gopro.sniff(_head(video), video)
        log = _read_with_telemetry_parser(video, ReadOptions()) if is_possible else None
        yield from (Candidate(log),) if log is not None else ()
        return
    try:
        yield Candidate(replace(read_log(video, ReadOptions(preview=preview)), embedded=True))
    except LogError as error:
        has_samples = isinstance(error, TooFewSamplesError) and error.stated and len(error.stated.time_s)
        if has_samples or not isinstance(error, NoLogError):
            yield Candidate(None, f"the gyroscope log inside the video was not used: {error}")
