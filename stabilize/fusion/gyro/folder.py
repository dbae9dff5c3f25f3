"""Which logs of a folder belong to which videos, by their motion and their clocks."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from stabilize.errors import InputError, StabilizeError
from stabilize.fusion.gyro.match import motion_tracks
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.stream import picture_size
from stabilize.runtime.progress import FrameProgress
from stabilize.settings import MotionConfig
from stabilize.video.decode.reader import read_luma
from stabilize.video.encode.containers import CONTAINERS
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import Span
from stabilize_gyro.errors import GyroError
from stabilize_gyro.estimate import Place, VideoTurns, choose_places, find_places, video_turns
from stabilize_gyro.log import GyroLog
from stabilize_gyro.readers import read_log
from stabilize_gyro.readers.companions import log_files
from stabilize_gyro.readers.folders import walk
from stabilize_system.collisions import places_of

PART_S = 15.0  # of the beginning and the end of a video that are compared
MOTION = MotionConfig(long_side=320, mesh=False)


@dataclass(frozen=True, slots=True)
class FoundLog:
    """The log of a video."""

    log: Path
    start_s: float
    """Log time at the video's first frame."""
    certain: bool
    """Whether no other log, and no other place in this one, is possible."""
    others: tuple[Path, ...] = ()
    """Logs that have a further part of the video."""


@dataclass(frozen=True, slots=True)
class _Part:
    video: int
    turns: VideoTurns


@dataclass(frozen=True, slots=True)
class _LogFile:
    path: Path
    start_s: float
    end_s: float


def find_folder_logs(
    videos: Sequence[Path], folder: Path, progress: FrameProgress | None = None
) -> list[FoundLog | None]:
    """The log of each video among all logs in a folder and below it; None where none fits.

    Clocks may differ and drift. `progress` counts the videos that were looked at. Raises InputError where the folder
    has no gyroscope log.
    """
    if not os.path.isdir(folder):
        raise InputError(f"{folder}: no such folder")
    parts = []
    for number, video in enumerate(videos):
        parts += [_Part(number, turns) for turns in _video_parts(video)]
        if progress:
            progress(number + 1)
    found: list[list[Place]] = [[] for _ in parts]
    files: list[_LogFile] = []
    beside: set[str] = set()  # logs that are only part of another one
    for log in _logs(folder):
        for part, places in zip(parts, found, strict=True):
            places.extend(find_places(part.turns, log, len(files)))
        files.append(_LogFile(Path(log.source), float(log.time_s[0]), float(log.time_s[-1])))
        beside.update(log.beside)
    if not files:
        raise InputError(f"{folder}: contains no gyroscope logs")
    found = [[place for place in places if str(files[place.log].path) not in beside] for places in found]
    chosen = choose_places([part.turns for part in parts], found)
    return [_of_video(number, parts, chosen, files) for number in range(len(videos))]


def _video_parts(video: Path) -> Iterator[VideoTurns]:
    """How the camera turned at the beginning of a video and at its end; nothing where that cannot be told."""
    try:
        info = probe(video)
        duration_s, start_s = info.duration_s, info.video.start_s
        whole = duration_s < 2 * PART_S
        for start, stop in [(0.0, None)] if whole else [(0.0, PART_S), (duration_s - PART_S, None)]:
            ends = [None if at is None else round((start_s + at) / info.video.time_base) for at in (start, stop)]
            turns = _turns(info, Span(ends[0] if start else None, ends[1]))
            if turns is not None:
                yield turns
    except StabilizeError:
        return  # the run itself will say what is wrong with it


def _turns(info: MediaInfo, span: Span) -> VideoTurns | None:
    video = info.video
    with read_luma(info, picture_size(video.geometry, MOTION), span) as pictures:
        motion = estimate_motion(pictures, video.geometry, video.time_base, MOTION, keep=lambda _: True)
    start_s = float(motion.timeline.pts[0] * video.time_base) - video.start_s
    return video_turns(motion_tracks(motion), info.duration_s, _recorded_s(info), start_s)


def _recorded_s(info: MediaInfo) -> float | None:
    """When a video was recorded by its own account, seconds since 1970."""
    try:
        return datetime.fromisoformat(info.metadata["creation_time"].split(";")[0]).timestamp()
    except (KeyError, ValueError, OverflowError):
        return None


def logs_at_risk(folder: Path, outputs: Iterable[Path]) -> Iterator[Path]:
    """Yield the files of those gyroscope logs in and below a folder that one of `outputs` would replace.

    Only reading tells a log from other text with numbers. That is slow, so only the files that collide are read.
    """
    existing = {place for output in outputs if os.path.exists(output) for place in places_of(output)}
    for path in _files(folder) if existing else ():
        files = list(log_files(path))
        if any(place in existing for file in files for place in places_of(file)) and _is_log(path):
            yield from files


def _is_log(path: Path) -> bool:
    try:
        read_log(path)
    except GyroError:
        return False
    return True


def _logs(folder: Path) -> Iterator[GyroLog]:
    """All logs in a folder and below it; files that are none are passed over."""
    for path in _files(folder):
        try:
            yield read_log(path)
        except GyroError:
            continue


def _files(folder: Path) -> Iterator[Path]:
    for place, names in walk(folder):
        paths = (place / name for name in names if not name.startswith("."))
        yield from (path for path in paths if path.suffix.lower() not in CONTAINERS)


def _of_video(
    number: int, parts: Sequence[_Part], chosen: Sequence[Place | None], files: Sequence[_LogFile]
) -> FoundLog | None:
    """The log that has most of a video, by the places of its parts."""
    places = [(part.turns, place) for part, place in zip(parts, chosen, strict=True) if part.video == number and place]
    if not places:
        return None
    certain = [one for one in places if one[1].certain] or places
    _, best = max(certain, key=lambda one: (_covered_s(one[0], one[1], files), one[1].correlation))
    others = dict.fromkeys(files[place.log].path for _, place in certain if place.log != best.log)
    return FoundLog(files[best.log].path, best.offset_s, best.certain, tuple(others))


def _covered_s(turns: VideoTurns, place: Place, files: Sequence[_LogFile]) -> float:
    log = files[place.log]
    return min(log.end_s, place.offset_s + turns.duration_s) - max(log.start_s, place.offset_s)
