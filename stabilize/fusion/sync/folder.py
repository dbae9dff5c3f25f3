"""Assign the gyro logs in a folder to videos, when their file names do not tell which belong together.

The camera's angular rates are estimated from short excerpts of each video (`VideoTurns`) and cross-correlated with
every log. Each correlation peak is a possible alignment (`Place`): a log and a time offset in it. `choose_places` then
picks one per excerpt, with the help of the recording times.
"""

import logging
import os
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import chain, islice
from pathlib import Path

from stabilize.errors import InputError, StabilizeError
from stabilize.files.collisions import places_of
from stabilize.fusion.gyro.parameters import (
    DEFAULT_LOG_PARAMETERS,
    LogParameters,
)
from stabilize.fusion.sync.match import motion_tracks
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters
from stabilize.gyro.errors import GyroError
from stabilize.gyro.estimate import Place, VideoTurns, choose_places, find_places, video_turns
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.companions import log_files
from stabilize.gyro.readers.folders import walk
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.stream import picture_size
from stabilize.runtime.progress import FrameProgress
from stabilize.settings import DecodeConfig, MotionConfig
from stabilize.video.decode.reader import read_luma
from stabilize.video.encode.containers import CONTAINERS
from stabilize.video.metadata.projection import with_projection
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import Span

logger = logging.getLogger(__name__)

COARSE_MOTION = MotionConfig(long_side=320, mesh=False)  # a fast analysis, which is enough for correlation


@dataclass(frozen=True, slots=True)
class FoundLog:
    """The log of a video."""

    log: Path
    """Path of the log that covers most of the video."""
    start_s: float
    """Log time at the video's first frame."""
    certain: bool
    """Whether no other log, and no other time offset in this one, is plausible."""
    others: tuple[Path, ...] = ()
    """Further logs that cover another part of the video."""


@dataclass(frozen=True, slots=True)
class _LogFile:
    """A log's path and the times of its first and last sample. The samples are not kept, to save memory."""

    path: Path
    start_s: float
    end_s: float


def find_folder_logs(
    videos: Sequence[Path],
    folder: Path,
    progress: FrameProgress | None = None,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
    uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY,
) -> list[FoundLog | None]:
    """Return the log of each video among all logs in a folder and its subfolders, or None where none fits.

    The clocks of camera and logger need not agree. `progress` is called with the number of videos analysed so far.
    Raises InputError if the folder has no gyro log.
    """
    if not os.path.isdir(folder):
        raise InputError(f"{folder}: no such folder")
    by_video = []
    for video in videos:
        by_video.append(list(_excerpt_rates(video, parameters, uncertainty)))
        if progress:
            progress(len(by_video))
    excerpts = list(chain(*by_video))
    by_excerpt: list[list[Place]] = [[] for _ in excerpts]
    files: list[_LogFile] = []
    companion_files: set[str] = set()  # files that were read as part of another log
    for log in _read_logs(_possible_log_files(folder)):
        for excerpt, alignments in zip(excerpts, by_excerpt, strict=True):
            alignments.extend(find_places(excerpt, log, len(files)))
        files.append(_LogFile(Path(log.source), float(log.time_s[0]), float(log.time_s[-1])))
        companion_files.update(log.beside)
    if not files:
        raise InputError(f"{folder}: contains no gyroscope logs")
    by_excerpt = [
        [alignment for alignment in alignments if str(files[alignment.log].path) not in companion_files]
        for alignments in by_excerpt
    ]
    chosen = iter(choose_places(excerpts, by_excerpt))
    results = [_best_log(of_video, islice(chosen, len(of_video)), files) for of_video in by_video]
    for video, result in zip(videos, results, strict=True):
        if result is None:
            logger.info("%s: none of %d logs correlates with its motion", video, len(files))
        else:
            certainty = "certain" if result.certain else "uncertain"
            logger.info("%s starts at %.2f s of %s (%s)", video, result.start_s, result.log, certainty)
    return results


def _excerpt_rates(file: Path, parameters: LogParameters, uncertainty: UncertaintyParameters) -> Iterator[VideoTurns]:
    """Yield the camera's angular rates in each excerpt of a video that can be decoded and tracked."""
    try:
        info = with_projection(probe(file), DecodeConfig(), flat=False)
        video = info.video
        for span in _excerpt_spans(info, parameters.matching.folder_excerpt_s):
            with read_luma(info, picture_size(video.geometry, COARSE_MOTION), span) as frames:
                # `keep` selects the pairs whose feature matches are stored: here, all of them.
                motion = estimate_motion(frames, video.geometry, video.time_base, COARSE_MOTION, keep=lambda _: True)
            start_s = float(motion.timeline.pts[0] * video.time_base) - video.start_s
            tracks = motion_tracks(motion, parameters=parameters, uncertainty=uncertainty)
            rates = video_turns(tracks, info.duration_s, _creation_time_s(info), start_s)
            if rates is not None:  # None with too few matches
                yield rates
    except StabilizeError as error:  # the user gets this error when the video is stabilised
        logger.debug("%s is not compared with the logs: %s", file, error)


def _excerpt_spans(info: MediaInfo, excerpt_s: float) -> list[Span]:
    """Return the PTS ranges of the first and the last `excerpt_s` seconds, or the whole video if they would overlap."""

    def to_pts(time_s: float) -> int:
        return round((info.video.start_s + time_s) / info.video.time_base)

    if info.duration_s < 2 * excerpt_s:
        return [Span(None, None)]
    return [Span(None, to_pts(excerpt_s)), Span(to_pts(info.duration_s - excerpt_s), None)]


def _creation_time_s(info: MediaInfo) -> float | None:
    """Return the recording time in the video's metadata as Unix time, or None if it is missing or invalid."""
    try:
        return datetime.fromisoformat(info.metadata["creation_time"]).timestamp()
    except (KeyError, ValueError, OverflowError):
        return None


def logs_at_risk(folder: Path, outputs: Iterable[Path]) -> Iterator[Path]:
    """Yield the files of those gyroscope logs in and below a folder that one of `outputs` would replace.

    Only parsing shows whether a file is a log. That is slow, so it is done only for files that would be replaced.
    """
    # `places_of` yields keys, such as device and inode, that are equal for all paths to the same file.
    existing = {identity for output in outputs if os.path.exists(output) for identity in places_of(output)}
    for path in _possible_log_files(folder) if existing else ():
        files = list(log_files(path))
        is_replaced = any(identity in existing for file in files for identity in places_of(file))
        if is_replaced and any(_read_logs([path])):
            yield from files


def _read_logs(files: Iterable[Path]) -> Iterator[GyroLog]:
    """Yield the gyro logs among some files one at a time, skipping all others."""
    for file in files:
        try:
            yield read_log(file)
        except GyroError:
            continue


def _possible_log_files(folder: Path) -> Iterator[Path]:
    """Yield the files in a folder and its subfolders that are neither hidden nor videos."""
    for directory, names in walk(folder):
        paths = (directory / name for name in names if not name.startswith("."))
        yield from (path for path in paths if path.suffix.lower() not in CONTAINERS)


def _best_log(
    excerpts: Sequence[VideoTurns], chosen: Iterable[Place | None], files: Sequence[_LogFile]
) -> FoundLog | None:
    """Pick the log that covers most of a video, given the `chosen` alignment of each of its excerpts.

    Uncertain alignments count only if the video has no certain one.
    """
    alignments = [alignment for alignment in chosen if alignment]
    if not alignments:
        return None
    duration_s = excerpts[0].duration_s  # of the whole video
    preferred = [alignment for alignment in alignments if alignment.certain] or alignments
    best = max(preferred, key=lambda alignment: (_overlap_s(duration_s, alignment, files), alignment.correlation))
    others = dict.fromkeys(files[alignment.log].path for alignment in preferred if alignment.log != best.log)
    return FoundLog(files[best.log].path, best.offset_s, best.certain, tuple(others))


def _overlap_s(duration_s: float, alignment: Place, files: Sequence[_LogFile]) -> float:
    """Return how many seconds of a video of this duration the log covers under an alignment."""
    log = files[alignment.log]
    return min(log.end_s, alignment.offset_s + duration_s) - max(log.start_s, alignment.offset_s)
