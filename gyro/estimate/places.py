"""Which of many logs belongs to which of many videos, and where each video lies in its log.

Their motion tells it where there is enough. Else their clocks do: those of a camera and of a recorder may be wrong by
hours, but are so by the same time for all videos of a day, or of a log without a date.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.log import Float, GyroLog

from .duplicates import without_duplicates
from .problem import PAIRS_MIN, SyncSettings, normalize_points, visual_rates
from .seed import find_seeds
from .tracks import Tracks

SEEDS = 12  # offsets in a log that are looked at
DATED_MIN_S = 1e9  # a clock beyond it counts from 1970, one below it from when the recorder was turned on
DAY_S = 86400.0
# Chosen on simulated folders
CLOCK_TOLERANCE_S = 3.0  # times of recording are whole seconds, and some recorders need one or two to begin
CORRELATION_MIN = 0.6  # below it a log does not belong to a video, whatever the clocks say
CLEAR_CORRELATION_MIN = 0.8  # of a place that is certain by motion alone
# By how much more than the best place another must fail to correlate
CLEAR_RIVAL_FACTOR, CLEAR_RIVAL_MARGIN = 3.0, 0.02

type Clock = tuple[str, int]


@dataclass(frozen=True, slots=True)
class VideoTurns:
    """The angular rates of a camera, estimated from its video."""

    time_s: Float
    """(k,) seconds since the first frame."""
    rate_cam: Float
    """(k, 3) angular rates in rad/s, in camera axes, each averaged over `interval_s`."""
    interval_s: float
    """Frame interval, in seconds."""
    duration_s: float
    """Duration of the whole video, in seconds."""
    recorded_s: float | None = None
    """Recording time by the camera's clock, as Unix time, or None. Android states the end, other cameras the start."""


@dataclass(frozen=True, slots=True)
class Place:
    """A possible alignment of a video with a log."""

    log: int
    """Index of the log."""
    offset_s: float
    """Log time of the first frame, in seconds."""
    correlation: float
    """Correlation between the angular rates of the video and the log, from 0 to 1."""
    certain: bool = False
    """Whether no other alignment is possible."""
    clock: Clock = ("", 0)
    """Identifies the alignments that share a clock error: by the day, or by the log if it has no date."""
    clock_error_s: float | None = None
    """The log's clock minus the camera's, in seconds; None if the recording time is unknown."""


@dataclass(frozen=True, slots=True)
class _ClockError:
    seconds: float
    votes: int
    """Videos that agree on it."""


def video_turns(
    tracks: Tracks, duration_s: float, recorded_s: float | None = None, start_s: float = 0.0
) -> VideoTurns | None:
    """Estimate a camera's angular rates from feature matches, for `find_places`.

    Args:
        tracks: Feature matches of the video, or of a part of it.
        duration_s: Duration of the whole video, in seconds.
        recorded_s: Recording time by the camera's clock, as Unix time, if it is known.
        start_s: Start of `tracks` within the video, in seconds.

    Returns:
        The angular rates, or None if too few frame pairs have matches.
    """
    tracks, _ = without_duplicates(tracks)
    if len(np.unique(tracks.pair)) < PAIRS_MIN:
        return None
    rate, time_s = visual_rates(normalize_points(tracks, SyncSettings()))
    return VideoTurns(start_s + time_s, rate, tracks.interval_s, duration_s, recorded_s)


def find_places(video: VideoTurns, log: GyroLog, number: int) -> list[Place]:
    """Find the possible alignments of a video with a log, by cross-correlation.

    Args:
        video: The result of `video_turns`.
        log: The gyroscope log.
        number: Index that identifies the log in the results.

    Returns:
        The candidate alignments; empty if the log is too short or too long to search.
    """
    try:
        seeds = find_seeds(
            video.rate_cam, video.time_s, log, video.interval_s, max_drift=0, offset_range_s=None, count=SEEDS
        )
    except SyncError:  # too short, or too long to be searched
        return []
    places: list[Place] = []
    for seed in seeds:
        if all(abs(seed.offset_s - other.offset_s) > CLOCK_TOLERANCE_S for other in places):
            clock_s = log.origin_s + seed.offset_s
            clock = ("day", int(clock_s // DAY_S)) if clock_s > DATED_MIN_S else ("log", number)
            error_s = None if video.recorded_s is None else clock_s - video.recorded_s
            places.append(Place(number, seed.offset_s, seed.score, clock=clock, clock_error_s=error_s))
    return places


def choose_places(videos: Sequence[VideoTurns], found: Sequence[Sequence[Place]]) -> list[Place | None]:
    """Choose one alignment per video, using the clock error that videos of one camera share.

    Args:
        videos: The result of `video_turns` for each video.
        found: For each video, the results of `find_places` in all logs.

    Returns:
        The alignment of each video, or None if no log matches it.
    """
    at_end = [[_recorded_at_end(one, video) for one in places] for video, places in zip(videos, found, strict=True)]
    agreed, agreed_at_end = _clock_errors(found), _clock_errors(at_end)
    if sum(error.votes for error in agreed_at_end.values()) > sum(error.votes for error in agreed.values()):
        found, agreed = at_end, agreed_at_end
    return [_choose(places, agreed) for places in found]


def _recorded_at_end(place: Place, video: VideoTurns) -> Place:
    error_s = place.clock_error_s
    return place if error_s is None else replace(place, clock_error_s=error_s + video.duration_s)


def _clock_errors(found: Sequence[Sequence[Place]]) -> dict[Clock, _ClockError]:
    """The error of each clock on which two videos or more agree, by their best places."""
    votes: defaultdict[Clock, list[float]] = defaultdict(list)
    for places in found:
        best = max(places, key=_correlation, default=None)
        if best and best.clock_error_s is not None and best.correlation >= CLEAR_CORRELATION_MIN:
            votes[best.clock].append(best.clock_error_s)
    errors = {}
    for clock, values in votes.items():
        near = np.abs(np.subtract.outer(values, values)) <= CLOCK_TOLERANCE_S
        agreeing = np.array(values)[near[near.sum(axis=0).argmax()]]
        if len(agreeing) > 1:
            errors[clock] = _ClockError(float(np.median(agreeing)), len(agreeing))
    return errors


def _choose(places: Sequence[Place], errors: Mapping[Clock, _ClockError]) -> Place | None:
    """The best place that the clocks allow; where they say nothing, the best by motion alone."""
    places = sorted((one for one in places if one.correlation >= CORRELATION_MIN), key=_correlation, reverse=True)
    confirmed = next((one for one in places if _agrees(one, errors)), None)
    if confirmed is not None:
        return replace(confirmed, certain=True)
    if not places:
        return None
    best, rival = places[0], places[1].correlation if len(places) > 1 else 0.0
    clear = 1 - rival > CLEAR_RIVAL_FACTOR * (1 - best.correlation) + CLEAR_RIVAL_MARGIN
    contradicted = best.clock in errors and best.clock_error_s is not None
    return replace(best, certain=best.correlation >= CLEAR_CORRELATION_MIN and clear and not contradicted)


def _agrees(place: Place, errors: Mapping[Clock, _ClockError]) -> bool:
    error = errors.get(place.clock)
    if error is None or place.clock_error_s is None:
        return False
    return abs(place.clock_error_s - error.seconds) <= CLOCK_TOLERANCE_S


def _correlation(place: Place) -> float:
    return place.correlation
