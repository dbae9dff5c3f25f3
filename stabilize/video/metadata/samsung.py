"""Read the slow-motion markers that Samsung phones append to an MP4 file, in their SEF trailer."""

import os
import re
import struct
from contextlib import suppress
from pathlib import Path

_ENTRY = struct.Struct("<2xHII")  # type, distance from the data to the directory, size
_SLOW_MOTION_TYPES = (0x0890, 0x0B00)  # slow motion, super slow motion
_READ_BYTES_MAX = 4096  # of the directory and of an entry
_RANGE = re.compile(rb"(?:_Data|\*)(\d{1,9}):(\d{1,9})")  # after the entry's name: start:end:speed in ms, joined by *


def slow_motion_ranges(path: Path) -> tuple[tuple[float, float], ...]:
    """Return (start, end) in s of each range that Samsung's player slows down; nothing without a valid trailer."""
    if not os.path.isfile(path):
        return ()
    ranges = []
    with suppress(OSError, struct.error), path.open("rb") as file:
        file.seek(-8, os.SEEK_END)
        size, magic = struct.unpack("<I4s", file.read(8))
        if magic != b"SEFT" or size > _READ_BYTES_MAX:
            return ()
        directory = file.seek(-8 - size, os.SEEK_END)
        for kind, distance, length in _ENTRY.iter_unpack(file.read(size)[12:]):  # after "SEFH", version and count
            if kind in _SLOW_MOTION_TYPES:
                file.seek(directory - distance)
                ranges += _RANGE.findall(file.read(min(length, _READ_BYTES_MAX)))
    return tuple((int(start) / 1000, int(end) / 1000) for start, end in ranges)
