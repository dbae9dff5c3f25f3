"""Logs that are known by their names in the folder of one recording, or in a dataset of such folders."""

import os
from collections.abc import Iterator
from itertools import islice
from pathlib import Path

from stabilize.gyro.errors import InputError
from stabilize.gyro.locations import VIDEOIMU_LOG
from stabilize.gyro.readers import archive, dvs

FOLDERS_MAX = 10_000  # that are searched below one
_EXPECTED = f"{archive.GYROSCOPE}, {VIDEOIMU_LOG} or {dvs.GYRO_START}_*.txt"


def folder_log(folder: Path) -> Path | None:
    """Return the log in the folder of one recording; None where it is not such a folder."""
    named = (folder / name for name in (archive.GYROSCOPE, VIDEOIMU_LOG))
    return next(filter(os.path.isfile, named), None) or dvs.clip_log(folder)


def walk(folder: Path) -> Iterator[tuple[Path, list[str]]]:
    """Yield a folder and those below it with the names of their files, both sorted, without a DVS clip's flow files."""
    for place, folders, names in os.walk(folder):
        has_flow = any(name in dvs.FLOW_FOLDERS for name in folders) and dvs.clip_log(Path(place))
        folders[:] = sorted(name for name in folders if not (has_flow and name in dvs.FLOW_FOLDERS))
        yield Path(place), sorted(names)


def folder_logs(folder: Path) -> list[Path]:
    """Return the log of a recording's folder, or else those of all such folders below it."""
    own = folder_log(folder)
    return [own] if own else [log for place, _ in islice(walk(folder), FOLDERS_MAX) if (log := folder_log(place))]


def select_log(folder: Path, video: Path | None = None) -> Path:
    """Return the only log in or below a folder; of several, the one in the folder that holds `video` or a file of its
    name. Raises InputError where there is none, or it is not clear which."""
    logs = folder_logs(folder)
    if not logs:
        raise InputError(f"{folder}: not a regular file, nor a folder that contains {_EXPECTED}")
    named = [log for log in logs if video is not None and os.path.isfile(log.parent / video.name)]
    same = [log for log in named if video and os.path.isfile(video) and video.samefile(log.parent / video.name)]
    found = same or named or logs
    if len(found) > 1:
        raise InputError(
            f"{folder}: contains the logs of {len(logs)} recordings; give the folder of one, such as {found[0].parent}"
        )
    return found[0]
