"""Find the gyroscope logs of a video: sidecar files in its folder, and motion data embedded in the video itself."""

import logging
import os
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from stabilize.files.videos import is_own_output
from stabilize.gyro.errors import GyroError, InputError, LogError, NoLogError
from stabilize.gyro.locations import side_files
from stabilize.gyro.log import GyroLog, TooFewSamplesError
from stabilize.gyro.readers import telemetry
from stabilize.gyro.readers.cameras import gopro
from stabilize.gyro.readers.cameras.mp4_boxes import track_ids
from stabilize.gyro.readers.formats import READERS, detect_format, read_head, read_log, read_with_telemetry_parser
from stabilize.gyro.readers.options import ReadOptions
from stabilize.notes.messages import Message

logger = logging.getLogger("stabilize.gyro.readers")

IN_TRAILER = ("insta360",)  # embedded formats that are appended to the end of the video file
IN_TRACK = ("djmd", "rtmd", "camm", "gpmf")  # embedded formats that are a data track of the container

BLACKBOX_SUFFIXES = (".bfl", ".bbl")  # binary logs of Betaflight's flight recorder, the "blackbox"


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
        A candidate for each log, in order of preference. Files that contain no log are skipped.

    Raises:
        InputError: The video cannot be opened.
    """
    video = Path(video)
    for beside in side_files(video):
        # A blackbox file is certainly a log, so the user is told why it cannot be read.
        if beside.suffix.lower() in BLACKBOX_SUFFIXES or _has_reader(beside):
            logger.info("found %s beside the video", beside.name)
            yield _read_candidate(beside, options)
        else:
            logger.debug("skipped %s: it has no known log format", beside.name)
    yield from _embedded_candidates(video, has_data_track, preview=options is not None and options.preview)


def logs_beside(video: Path | str) -> Iterator[Path]:
    """Find the files beside a video that have a known log format.

    Args:
        video: Path of the video.

    Yields:
        The paths of the logs, in order of preference.
    """
    yield from filter(_has_reader, side_files(video))


def find_log(video: Path | str) -> Path | None:
    """Find the preferred log file beside a video.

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
    return next((candidate.log for candidate in _embedded_candidates(Path(video), has_data_track=True)), None)


def stated_by_camera(video: Path) -> GyroLog | None:
    """Read the camera's metadata from a video, such as its model, lens and readout time.

    The result is a log with only its first samples, or with none. It is None if the video has no readable metadata.
    """
    try:
        return None if _embedded_format(video) is None else read_log(video, ReadOptions(preview=True))
    except TooFewSamplesError as error:
        return error.stated  # the metadata that was read
    except GyroError:
        return None


def has_camera_metadata(video: Path) -> bool:
    """Whether a video has a track or trailer of a kind that holds motion data. Its content is not read."""
    try:
        name = _embedded_format(video)
        # Any MP4 file is detected as `gpmf`, so look for the codec tag of GoPro's metadata track.
        return bool(track_ids(video, b"gpmd")) if name == "gpmf" else name is not None
    except InputError:
        return False


def _embedded_format(video: Path, has_data_track: bool = True) -> str | None:
    """Return the format in which a video may have motion data, without reading that. Raises InputError.

    A stabilised video has none: the data that was copied into it describes the frames before their correction.
    """
    head = read_head(video)
    names = (*IN_TRAILER, *IN_TRACK) if has_data_track else IN_TRAILER
    found = next((name for name in names if READERS[name].sniff(head, video)), None)
    return None if found is None or is_own_output(video) else found


def check_given_log(log: Path, video: Path | None) -> None:
    """Raise LogError if a stabilised video is named as its own log."""
    if video is not None and os.path.realpath(log) == os.path.realpath(video) and is_own_output(video):
        raise LogError(f"{log}: is already stabilised, so its log does not describe its frames; use the original video")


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


def _has_reader(path: Path) -> bool:
    """Return whether a file is readable and has a known log format."""
    try:
        detect_format(path)
    except GyroError:
        return False
    return True


def _read_candidate(path: Path, options: ReadOptions | None) -> Candidate:
    """Read a sidecar log. An error becomes the candidate's `problem`, so that the next log can be tried."""
    try:
        return Candidate(read_log(path, options))
    except GyroError as error:
        return Candidate(None, Message(f"{path.name}, which was found for this video, was not used: ", error))


def _embedded_candidates(video: Path, has_data_track: bool, *, preview: bool = False) -> Iterator[Candidate]:
    """Yield the embedded log, or why the motion data that the video has cannot be used."""
    if _embedded_format(video, has_data_track) is None:
        # The optional telemetry-parser package also reads MP4 files whose log is not in a data track. The first test
        # is whether that package is installed, and the second whether the file is an MP4.
        can_try_parser = telemetry.sniff(b"\0", video) and gopro.sniff(read_head(video), video)
        if can_try_parser and not is_own_output(video) and (log := read_with_telemetry_parser(video, ReadOptions())):
            yield Candidate(log)
        return
    try:
        yield Candidate(replace(read_log(video, ReadOptions(preview=preview)), embedded=True))
    except LogError as error:
        has_samples = isinstance(error, TooFewSamplesError) and error.stated and len(error.stated.time_s)
        if has_samples or not isinstance(error, NoLogError):
            yield Candidate(None, Message("the gyroscope log inside the video was not used: ", error))
