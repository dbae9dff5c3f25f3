"""Read and write the recording date where FFmpeg does not: in AVCHD and DV frames, and in AVI headers."""

import os
import re
import struct
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path

from stabilize.video.metadata.recording_time import parse_iso_date

# AVCHD: an H.264 SEI message with this UUID holds "modified DV pack metadata", a count and packs of five bytes.
_MDPM = bytes.fromhex("17ee8c60f84d11d98cd60800200c9a66") + b"MDPM"
_MDPM_BYTES_MAX = 2048
_MDPM_DATE, _MDPM_TIME = 0x18, 0x19  # zone, century, year, month; day, hour, minute, second; all but the zone in BCD
_ZONE_WEST, _ZONE_HALF_HOURS = 0x20, 0x1F  # bits of the zone, which includes daylight saving time
_HALF_HOUR, _HALF_HOURS_MAX = timedelta(minutes=30), 28
_SEI_OR_SLICE = re.compile(b"\0?\0\0\1[\x06\x05\x25\x45\x65\x01\x21\x41\x61]")

# DV (IEC 61834): packs of five bytes in the two subcode and three VAUX blocks that follow the header block.
_DV_PACKS = (
    *(80 * block + 6 + 8 * pack for block in (1, 2) for pack in range(6)),
    *(80 * block + 3 + 5 * pack for block in (3, 4, 5) for pack in range(15)),
)
_DV_SEQUENCE_BYTES = 12_000
_DV_DATE, _DV_TIME = 0x62, 0x63

_AVI_HEAD_BYTES = 1 << 18
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_WEEKDAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
_CLOCK = rb"(?P<hour>\d\d?): ?(?P<minute>\d\d?)(?::(?P<second>\d\d))? ?(?P<half>[AP]M)?"
_CTIME = re.compile(rb"(?P<month>[a-z]{3}) {1,2}(?P<day>\d\d?) {1,2}" + _CLOCK + rb" ?(?P<year>\d{4})", re.IGNORECASE)
_NUMERIC = re.compile(rb"(?P<year>\d{4})[-/:] ?(?P<month>\d\d?)[-/:] ?(?P<day>\d\d?)/?[ T]{1,3}" + _CLOCK)
_YEAR_MIN = 1971  # an unset clock is written as 0 or 1970


def camera_date_tags(tags: Mapping[str, str], path: Path, demuxer: str, codec: str, packet: bytes) -> dict[str, str]:
    """Return container tags, completed by the recording date that the camera stored elsewhere.

    A time without a zone is taken as UTC, so that it reads as on the camera's clock on every machine.

    Args:
        tags: Tags of the container as FFmpeg reads them.
        path: The file; only the header of an AVI file is read.
        demuxer: FFmpeg's name of the demuxer.
        codec: FFmpeg's name of the video codec.
        packet: The first key frame of the video, as stored.
    """
    if "creation_time" in tags:  # FFmpeg joins the times of an MP4 file's header and of its tags
        tags = {**tags, "creation_time": tags["creation_time"].partition(";")[0]}
    is_avi = demuxer == "avi"
    if not is_avi and any(key.lower() == "creation_time" for key in tags):
        return dict(tags)
    date = _mdpm_date(packet) if codec == "h264" else _dv_date(packet) if codec == "dvvideo" else None
    if date is None and is_avi:
        date = parse_iso_date(tags.get("date", "")) or _avi_date(path)
    if date is None:
        return dict(tags)
    utc = date.astimezone(UTC) if date.tzinfo else date
    local = {"date": date.isoformat()} if date.utcoffset() else {}  # the only tag in which the zone survives
    return {**local, **tags, "creation_time": f"{utc:%Y-%m-%dT%H:%M:%S}.000000Z"}


def _mdpm_date(packet: bytes) -> datetime | None:
    start = packet.find(_MDPM)
    if start < 0:
        return None
    body = packet[start + len(_MDPM) : start + _MDPM_BYTES_MAX].replace(b"\0\0\3", b"\0\0")
    starts = range(1, len(body) - 4, 5)[: body[0] if body else 0]
    packs = {body[at]: body[at + 1 : at + 5] for at in starts}
    with suppress(KeyError, ValueError):
        zone = packs[_MDPM_DATE][0]
        date = _bcd_date(packs[_MDPM_DATE][1:] + packs[_MDPM_TIME])
        if date is None or zone & _ZONE_HALF_HOURS > _HALF_HOURS_MAX:  # all bits are set for an unknown zone
            return date
        offset = _HALF_HOUR * (zone & _ZONE_HALF_HOURS)
        return date.replace(tzinfo=timezone(-offset if zone & _ZONE_WEST else offset))
    return None


def _dv_date(frame: bytes) -> datetime | None:
    starts = (first + at for first in range(0, len(frame) - 480, _DV_SEQUENCE_BYTES)[:10] for at in _DV_PACKS)
    packs = {frame[at]: frame[at + 2 : at + 5] for at in starts}
    if _DV_DATE not in packs or _DV_TIME not in packs:
        return None
    (day, month, year), (second, minute, hour) = packs[_DV_DATE], packs[_DV_TIME]
    century = 0x19 if year >= 0x70 else 0x20
    return _bcd_date(bytes([century, year, month & 0x1F, day & 0x3F, hour & 0x3F, minute & 0x7F, second & 0x7F]))


def _bcd_date(digits: bytes) -> datetime | None:
    """Return the date of seven BCD bytes, from the century to the second; None if they are not a date."""
    text = digits.hex()
    return _valid_date(text[:4], *(text[at : at + 2] for at in range(4, 14, 2)))


def _valid_date(*fields: str | bytes | int) -> datetime | None:
    with suppress(ValueError):
        year, month, day, hour, minute, second = map(int, fields)
        return datetime(year, month, day, hour, minute, second) if _YEAR_MIN <= year < 9999 else None
    return None


def _avi_date(path: Path) -> datetime | None:
    """Return the date of the IDIT chunk, or else the first one in the header: makers put Exif data into many chunks."""
    if not os.path.isfile(path):
        return None
    with path.open("rb") as file:
        head = re.split(b"LIST....movi", file.read(_AVI_HEAD_BYTES), maxsplit=1, flags=re.DOTALL)[0]
    without_tags = head
    if info := re.search(b"LIST(....)INFO", head, flags=re.DOTALL):  # a date in a comment is not the camera's
        without_tags = head[: info.start()] + head[info.end(1) + int.from_bytes(info[1], "little") :]
    for text in (head.partition(b"IDIT")[2][4:68], without_tags):
        for found in (*_NUMERIC.finditer(text), *_CTIME.finditer(text)):
            name, hour = found["month"].decode().lower(), int(found["hour"])
            month = _MONTHS.index(name) + 1 if name in _MONTHS else name
            hour = hour % 12 + 12 * (found["half"].upper() == b"PM") if found["half"] else hour
            if date := _valid_date(found["year"], month, found["day"], hour, found["minute"], found["second"] or 0):
                return date
    return None


def add_mdpm_date(key_frame: bytes, date: datetime) -> bytes:
    """Return an H.264 key frame (Annex B) with its recording date, as AVCHD stores it. `date` has a time zone."""
    half_hours, rest = divmod(date.utcoffset() or timedelta(0), _HALF_HOUR)
    if rest or abs(half_hours) > _HALF_HOURS_MAX:
        date, half_hours = date.astimezone(UTC), 0
    zone = abs(half_hours) | _ZONE_WEST * (half_hours < 0)
    digits = bytes.fromhex(f"{date.year:04}{date:%m%d%H%M%S}")
    payload = _MDPM + bytes([2, _MDPM_DATE, zone, *digits[:3], _MDPM_TIME, *digits[3:]])
    message = re.sub(b"\0\0(?=[\0-\3])", b"\0\0\3", bytes([5, len(payload)]) + payload + b"\x80")
    first = _SEI_OR_SLICE.search(key_frame)  # before x264's long SEI: readers look only at the start of a frame
    return key_frame[: first.start()] + b"\0\0\0\1\6" + message + key_frame[first.start() :] if first else key_frame


def add_avi_date(path: Path, date: datetime) -> bool:
    """Add an IDIT chunk to the header list of an AVI file written by FFmpeg. Returns False if there is no room.

    The chunk takes its room from the padding that follows the header, so that no frame moves.
    """
    text = f"{_WEEKDAYS[date.weekday()]} {_MONTHS[date.month - 1].title()} {date:%d %H:%M:%S} {date.year:04}\n\0"
    chunk = struct.pack("<4sI", b"IDIT", len(text)) + text.encode()
    with path.open("r+b") as file:
        head = file.read(_AVI_HEAD_BYTES)
        (list_size,) = struct.unpack_from("<I", head, 16)
        at = list_end = 20 + list_size
        while at + 8 <= len(head):
            kind, size = struct.unpack_from("<4sI", head, at)
            if kind == b"JUNK" and size >= len(chunk):
                padding = struct.pack("<4sI", kind, size - len(chunk))
                file.seek(16)
                file.write(struct.pack("<I", list_size + len(chunk)))
                file.seek(list_end)
                file.write(chunk + head[list_end:at] + padding)
                return True
            at += 8 + size + size % 2
    return False
