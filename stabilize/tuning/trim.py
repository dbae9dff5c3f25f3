"""The page's in and out points, as a `Span` of timestamps, and their translation into `--start` and `--end`.

The page shows all times from the in point, as `stabilize run` counts them from `--start`. It stores those of keyframes
and of the subject from the first frame of its clip, so that they stay at their frames when the in point moves.
"""

import math
from dataclasses import replace
from fractions import Fraction

import numpy as np

from stabilize.core import Timeline
from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings import PartConfig
from stabilize.settings.config import Config
from stabilize.settings.schema import brief
from stabilize.tuning.excerpt import shift_keyframes
from stabilize.video.decode.trim import part_of
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, Span

PTS_MAX = 1 << 53  # JavaScript's integers are exact up to here


def parse_trim(value: object, info: MediaInfo) -> Span:
    """Return the range of a request: `[start, stop]` in ticks, stop excluded, null for an end of the clip.

    Raises UsageError for anything else.
    """
    if value is None:
        return WHOLE
    if not (isinstance(value, list) and len(value) == 2 and all(map(_is_pts_or_none, value))):
        raise UsageError(f"trim must be a list of two timestamps or nulls, not {brief(value)}")
    start, stop = value
    if start is not None and start <= info.origin:
        start = None
    if stop is not None and stop <= (info.origin if start is None else start):
        raise UsageError("the out point must come after the in point")
    if not (info.span.contains(start) and info.span.contains(None if stop is None else stop - 1)):
        raise UsageError(Message("the in and out points must lie within ", Option("--start"), " and ", Option("--end")))
    return Span(start, stop)


def trim_frames(timeline: Timeline, trim: Span) -> slice:
    """Return the frames of a timeline that lie between the in and out points; there may be none."""
    start = 0 if trim.start is None else int(np.searchsorted(timeline.pts, trim.start))
    stop = len(timeline) if trim.stop is None else int(np.searchsorted(timeline.pts, trim.stop))
    return slice(start, stop)


def trim_video(info: MediaInfo, trim: Span) -> MediaInfo:
    """Return the video between the in and out points. `info` may itself be a part of a file."""
    if trim == WHOLE:
        return info
    stop = info.span.stop if trim.stop is None else trim.stop
    start_s = 0.0 if trim.start is None else float(_since_origin(info, trim.start))
    part = part_of(replace(info, span=WHOLE), PartConfig(start_s, stop and float(_since_origin(info, stop))))
    return replace(part, skipped_s=info.skipped_s + part.skipped_s)


def trim_config(config: Config, info: MediaInfo, trim: Span, first_pts: int) -> Config:
    """Return the settings with which `stabilize run` processes the frames between the in and out points.

    `first_pts` is the timestamp of the clip's first frame. Raises UsageError if the subject was selected at a time
    outside the range, which `--subject` cannot express.
    """
    if trim == WHOLE:
        return config
    part, time_base = config.part, info.video.time_base
    start_s, end_s = 0.0, math.inf
    if trim.start is not None:
        start_s = max(float((trim.start - first_pts) * time_base), 0.0)
        part = replace(part, start_s=_file_time_s(info, trim.start))
        config = shift_keyframes(config, round(start_s, 3))  # as the page rounds the times of keyframes
    if trim.stop is not None:
        end_s = float((trim.stop - first_pts) * time_base)
        part = replace(part, end_s=_file_time_s(info, trim.stop))
    if (point := config.motion.subject_point) is not None:
        if not start_s - 1e-3 <= point.time_s < end_s - 1e-3:  # the page rounds a frame's time down to milliseconds
            raise UsageError(
                "the subject was selected outside the in and out points: select it again between them, or clear it"
            )
        place, time_s = str(config.motion.subject).partition("@")[0], max(point.time_s - start_s, 0.0)
        config = replace(config, motion=replace(config.motion, subject=f"{place}@{time_s:.3f}"))
    return replace(config, part=part)


def _is_pts_or_none(value: object) -> bool:
    return value is None or (type(value) is int and abs(value) < PTS_MAX)


def _since_origin(info: MediaInfo, pts: int) -> Fraction:
    return (pts - info.origin) * info.video.time_base


def _file_time_s(info: MediaInfo, pts: int) -> float:
    """Return a timestamp as a value of `--start` or `--end`, rounded down so that it selects the same frames."""
    return math.floor((info.skipped_s + _since_origin(info, pts)) * 10**6) / 10**6
