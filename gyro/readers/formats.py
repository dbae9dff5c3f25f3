"""The registry of log formats: detect the format of a file, and read it with that format's reader."""

import logging
import os
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from stabilize.gyro.errors import InputError, LogError, NoLogError, NoMotionError, UsageError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import archive, ardupilot, dvs, euroc, foreign, gcsv, records, telemetry, videoimu
from stabilize.gyro.readers.cameras import camm, dji, gopro, insta360, sony
from stabilize.gyro.readers.folders import select_log
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.own_tables import is_own_table
from stabilize.gyro.readers.tables import delimited
from stabilize.gyro.readers.tables.layout import lone_header
from stabilize.gyro.readers.text import HEAD_BYTES, head_text, open_log

logger = logging.getLogger("stabilize.gyro.readers")


@dataclass(frozen=True, slots=True)
class Reader:
    """The reader of one log format. Its functions raise only `GyroError`."""

    sniff: Callable[[bytes, Path], bool]
    """Tells from a file's first 64 KiB and its path whether it has this format."""
    read: Callable[[Path, ReadOptions], GyroLog]
    """Reads the file."""


# The order matters: `gpmf` (GoPro's metadata) accepts any MP4 file, and `delimited` any table of numbers, so more
# specific formats come before them.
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
        from stabilize.gyro.readers import read_log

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
        log = READERS[name].read(path, options)
    except NoMotionError:
        if not options.preview:
            raise
        return read_log(path, replace(options, preview=False))  # the camera may start to move later
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error
    except (LogError, InputError):
        # Any unrecognised MP4 file is detected as `gpmf`. If that reader fails, the optional telemetry-parser package
        # may know the camera. Given a null byte, `telemetry.sniff` only tests whether that package is installed.
        if options.format or name != "gpmf" or not telemetry.sniff(b"\0", path):
            raise
        fallback = read_with_telemetry_parser(path, options)
        if fallback is None:
            raise
        log = fallback
    _log_contents(log, logging.DEBUG if options.preview else logging.INFO)
    return log


def _log_contents(log: GyroLog, level: int) -> None:
    """Tell the logger which reader was used, what the file holds, and which columns and units were detected."""
    if len(log.time_s) < 2 or not logger.isEnabledFor(level):
        return
    logger.log(
        level,
        "read %s as %s: %d samples at %.4g Hz from %.3f to %.3f s, %d gaps, %s accelerometer, %s OIS positions",
        log.source,
        log.format,
        len(log.time_s),
        log.rate_hz,
        log.time_s[0],
        log.time_s[-1],
        len(log.gaps_s),
        "no" if log.accel_m_s2 is None else "with",
        "no" if log.ois is None and log.raw_ois is None else "with",
    )
    if log.notes:
        logger.log(level, "%s: %s", Path(log.source).name, "; ".join(log.notes))


def read_with_telemetry_parser(path: Path, options: ReadOptions) -> GyroLog | None:
    """Read a file with the optional telemetry-parser package; return None if it finds no log."""
    try:
        return telemetry.read(path, options)
    except NoLogError:
        return None


def detect_format(path: Path) -> str:
    """Return the key in `READERS` of a file's format.

    Raises:
        InputError: The file cannot be read.
        NoLogError: No reader accepts the file.
    """
    head, known = read_head(path), ", ".join(READERS)
    if is_own_table(head):
        raise NoLogError(f"{path.name}: not a gyroscope log, but a table written by this program")
    if foreign.is_gyroflow_project(head, path):
        raise NoLogError(f"{path.name}: {foreign.GYROFLOW_PROJECT}")
    if (gyroscope := dvs.gyroscope_of(path)) is not None:
        raise NoLogError(f"{path.name}: not a gyroscope log, but a companion file of {gyroscope.name}; give that file")
    for name, reader in READERS.items():
        if reader.sniff(head, path):
            return name
    # Give a specific reason for a known but unsupported file type, or for a table with a header and no rows.
    reason = foreign.advice(head) or lone_header(head.decode("utf-8", "replace"))
    raise NoLogError(f"{path.name}: {reason or f'not a gyroscope log of any known format ({known})'}")


def read_head(path: Path) -> bytes:
    """Return the first 64 KiB of a file, with text converted to UTF-8. Raises InputError if it is unreadable."""
    try:
        with open_log(path) as file:
            head = file.read(HEAD_BYTES)
    except OSError as error:
        raise InputError(f"{path}: {error.strerror or error}") from error
    text = head_text(head)
    return head if text is None else text.encode()
