"""Parse the recording date in tags, and shift dates and timecodes to the start of a trimmed output."""

import math
import re
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from pathlib import Path
from typing import Any

from stabilize.video.metadata.sony import with_drop_frame_flag

_DATES = ("creation_time", "com.apple.quicktime.creationdate", "date_recorded", "date")
_ISO_DATE = re.compile(r"\d{4}-\d\d-\d\d([T ])\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:?\d\d)?")
_TIMECODE = re.compile(r"(\d\d):(\d\d):(\d\d)([:;.])(\d{2,3})", re.ASCII)
_TICK = Fraction(1, 1000)  # of a frame: what rounding may put a time before a frame


def parse_iso_date(text: str) -> datetime | None:
    """Return the date and time of an ISO 8601 text, with its time zone if it has one; None for any other text."""
    with suppress(ValueError):  # there is no 31 February
        date = datetime.fromisoformat(text)
        return date if _ISO_DATE.fullmatch(text) and 1900 < date.year < 9999 else None
    return None


def recording_date(tags: Mapping[str, str]) -> datetime | None:
    """Return the creation time of container tags, in the camera's time zone if another tag states it, else in UTC."""
    dates = {key.lower(): parse_iso_date(text) for key, text in tags.items() if key.lower() in _DATES}
    created = dates.get("creation_time")
    zone = next((date.tzinfo for date in dates.values() if date and date.utcoffset()), UTC)
    return created and created.replace(tzinfo=created.tzinfo or UTC).astimezone(zone)


def start_timecode(container: Any, video: Any, path: Path | None = None) -> str:
    """Return the timecode of the first frame of an open container's video stream; "" if it has none.

    FFmpeg puts it on the video stream, on the container, or only on a data stream, such as Sony's `rtmd`.
    Sony's drop-frame flag is read from `path`, the container's file.
    """
    owners = video, container, *container.streams
    timecode = next((text for one in owners for key, text in one.metadata.items() if key.lower() == "timecode"), "")
    # The timecode of a `tmcd` track, which has its own flag, is also on the video stream.
    is_only_on_data_stream = all(key.lower() != "timecode" for key in (*video.metadata, *container.metadata))
    if timecode and is_only_on_data_stream and path is not None:
        return with_drop_frame_flag(timecode, Fraction(video.average_rate or 0), path)
    return timecode


def shift_time_tags(
    tags: Mapping[str, str],
    late_s: Fraction,
    rate: Fraction,
    tagged_rate: Fraction | None = None,
    lead_s: Fraction = Fraction(0),
) -> dict[str, str]:
    """Return tags with their dates and timecode advanced by `late_s` seconds.

    The new timecode counts at `rate`, and the old one at `tagged_rate` if that differs. Both are in frames/s.
    The first `lead_s` of that time do not count for the timecode.
    """
    moved = dict(tags)
    for key, text in tags.items():
        if key.lower() in _DATES and late_s:
            moved[key] = shift_date(text, late_s)
        elif key.lower() == "timecode":
            moved[key] = _convert_timecode(text, round(tagged_rate or rate), round(rate))
            if late_s > lead_s:
                moved[key] = shift_timecode(moved[key], math.ceil((late_s - lead_s) * rate - _TICK), round(rate))
    return moved


def _convert_timecode(text: str, old_rate: int, new_rate: int) -> str:
    """Return the timecode of the same moment at another nominal rate. Drop-frame exists only at multiples of 30."""
    match = _TIMECODE.fullmatch(text)
    if match is None or old_rate == new_rate or int(match[5]) >= old_rate:
        return text
    separator = match[4] if old_rate % 30 == new_rate % 30 == 0 else ":"
    return f"{text[: match.start(4)]}{separator}{int(match[5]) * new_rate // old_rate:02}"


def shift_date(text: str, late_s: Fraction) -> str:
    """Advance an ISO 8601 date and time by `late_s` seconds, in the same format. Other text is returned unchanged."""
    match = _ISO_DATE.fullmatch(text)
    if match is None:
        return text
    with suppress(ValueError, OverflowError):  # there is no 31 February
        later = datetime.fromisoformat(text) + timedelta(seconds=float(late_s))
        fraction = f".{later.microsecond:06}" if match[2] else ""
        return later.strftime(f"%Y-%m-%d{match[1]}%H:%M:%S") + fraction + (match[3] or "")
    return text


def timecode_frames(timecode: str, rate: int) -> int:
    """Convert an SMPTE timecode to a frame count at a nominal rate; 0 if it is not valid at that rate."""
    match = _TIMECODE.fullmatch(timecode)
    return 0 if match is None or int(match[5]) >= rate else _frame_count(match, rate)


def shift_timecode(text: str, frames: int, rate: int) -> str:
    """Advance an SMPTE timecode (HH:MM:SS:FF, with ; for drop-frame) by `frames`. Other text is returned unchanged.

    `rate` is the nominal number of frames per second.
    """
    match = _TIMECODE.fullmatch(text)
    if match is None or rate < 1:
        return text
    count = _frame_count(match, rate) + frames
    if dropped := _dropped_per_minute(match, rate):
        tens, rest = divmod(count, 600 * rate - 9 * dropped)
        count += dropped * (9 * tens + max(rest - dropped, 0) // (60 * rate - dropped))
    seconds, number = divmod(count, rate)
    hours = seconds // 3600 % 24
    return f"{hours:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{match[4]}{number:0{len(match[5])}}"


def _frame_count(timecode: re.Match[str], rate: int) -> int:
    hours, minutes, seconds, number = (int(timecode[i]) for i in (1, 2, 3, 5))
    minutes += 60 * hours
    return (60 * minutes + seconds) * rate + number - _dropped_per_minute(timecode, rate) * (minutes - minutes // 10)


def _dropped_per_minute(timecode: re.Match[str], rate: int) -> int:
    """Drop-frame timecode skips 2 numbers per 30 fps in each minute except every tenth."""
    return rate // 15 if timecode[4] != ":" and rate % 30 == 0 else 0
