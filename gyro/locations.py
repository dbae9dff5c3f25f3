"""Where the logs of a video may be. Most videos have none, so this module does not load any reader."""

import os
import re
from collections.abc import Iterator
from importlib.util import find_spec
from itertools import islice
from pathlib import Path

from stabilize.files.errors import ReadError
from stabilize.files.reading import open_regular

# A sidecar log is named like the video's stem plus one of these endings. They are listed in order of preference.
SIDE_FILES = (
    ".gcsv", ".csv", ".tsv", ".txt", ".raw", "_gyro.txt", "_gyro.csv", "gyro.csv", ".bin", ".bbl", ".pb3", ".jsonl",
    ".bfl", ".bfl.csv", ".bbl.csv",
)  # fmt: skip
# Cameras that number their logs like their videos: RunCam 5 (RC_0030_210719221659.MP4) and iFlight GOCam
_NUMBERED_VIDEO = re.compile(r"(?:RC|IF-RC\d*)_(\d{4})(?:_.*)?", re.ASCII)
_NUMBERED_LOGS = ("RC_GyroData{}.csv", "gyroDate{}.csv", "gyroData{}.csv")
# The Android app VideoIMUCapture and the DVS dataset (Shi et al. 2022) keep one recording in each folder.
VIDEOIMU_LOG, VIDEOIMU_STEM = "video_meta.pb3", "video_recording"
DVS_LOG_START = "gyro_log"
# MARS Logger writes a row for each encoded frame into the first table, and for each captured one into the second.
MARS_TABLES = ("frame_timestamps.txt", "movie_metadata.csv")
ENTRIES_MAX = 1000  # of a folder that are searched: that of a clip has about ten
INSTA360_SIGNATURE = b"8db42d694ccc418790edff439fe026bf"  # the last bytes of a video with such a camera's trailer


def may_have_log(video: Path, has_data_track: bool) -> bool:
    """Return False if `readers.find_logs` would certainly find nothing for a video."""
    if has_data_track or any(side_files(video)) or find_spec("telemetry_parser") is not None:
        return True
    try:
        with open_regular(video, str(video)) as file:
            file.seek(-len(INSTA360_SIGNATURE), os.SEEK_END)
            return file.read() == INSTA360_SIGNATURE
    except (OSError, ReadError):
        return True  # The readers report the cause.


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
    app_log = file_beside(video, VIDEOIMU_LOG) if video.stem == VIDEOIMU_STEM else None
    yield from filter(None, [app_log, only_text_file(video.parent, DVS_LOG_START)])


def mars_tables(table: Path) -> tuple[Path, ...]:
    """Return both `MARS_TABLES` if a table of frame times is one of them and the other lies beside it; else nothing."""
    files = tuple(filter(None, (file_beside(table, name) for name in MARS_TABLES)))
    return files if table.name in MARS_TABLES and len(files) == len(MARS_TABLES) else ()


def file_beside(path: Path, name: str) -> Path | None:
    """Return the regular file called `name` in the folder of `path`; None where there is none."""
    beside = path.parent / name
    return beside if os.path.isfile(beside) else None  # Path.is_file() raises OSError where a name is too long


def is_text_name(name: str, start: str) -> bool:
    """Return whether a name is that of a text file, and begins with `start`."""
    return name.startswith(start) and name.lower().endswith(".txt")


def only_text_file(folder: Path, start: str) -> Path | None:
    """Return the text file in a folder whose name begins with `start`; None if there is none, or several."""
    try:
        with os.scandir(folder) as entries:
            names = [
                one.name for one in islice(entries, ENTRIES_MAX) if is_text_name(one.name, start) and one.is_file()
            ]
    except (OSError, ValueError):
        return None
    return folder / names[0] if len(names) == 1 else None
