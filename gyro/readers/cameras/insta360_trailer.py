"""The records of the trailer that Insta360 cameras append to their files.

The file ends with 32 unused bytes, the trailer's length, a version and a signature. Before that, each record is
followed by its format, type and length. Later cameras make the last record an index, and may leave the others without
that ending. All numbers are little-endian.
"""

import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

from stabilize.gyro.errors import LogError, NoLogError
from stabilize.gyro.locations import INSTA360_SIGNATURE
from stabilize.gyro.readers.text import open_log

SIGNATURE = INSTA360_SIGNATURE
RECORDS_MAX = 256
_INDEX = 0
_FOOTER, _ENDING, _ENTRY = struct.Struct("<32xI4x32s"), struct.Struct("<xBI"), struct.Struct("<BxII")


def has_trailer(path: Path) -> bool:
    with open_log(path) as file:
        return _trailer_bytes(file) is not None


def locate_records(path: Path) -> dict[int, tuple[int, int]]:
    """Return the offset and length of each record, by its type.

    Raises NoLogError without a trailer, LogError where it is damaged.
    """
    with open_log(path) as file:
        size, length = os.fstat(file.fileno()).st_size, _trailer_bytes(file)
        if length is None:
            raise NoLogError(f"{path.name}: has no Insta360 trailer")
        records = dict(_places(file, max(size - length, 0), size - _FOOTER.size))
    if not records:
        raise LogError(f"{path.name}: its Insta360 trailer is damaged")
    return records


def read_records(path: Path, limits: dict[int, int]) -> dict[int, bytes]:
    """Return the records of the types in `limits`, which gives their largest sizes in bytes.

    Raises NoLogError without a trailer, LogError where it is damaged or a record is too large.
    """
    places, records = locate_records(path), {}
    with open_log(path) as file:
        for kind in places.keys() & limits:
            start, length = places[kind]
            if length > limits[kind]:
                raise LogError(f"{path.name}: a record of its Insta360 trailer has more than {limits[kind]} bytes")
            file.seek(start)
            records[kind] = file.read(length)
    return records


def _trailer_bytes(file: BinaryIO) -> int | None:
    file.seek(max(os.fstat(file.fileno()).st_size - _FOOTER.size, 0))
    footer = file.read(_FOOTER.size)
    return int(_FOOTER.unpack(footer)[0]) if len(footer) == _FOOTER.size and footer.endswith(SIGNATURE) else None


def _places(file: BinaryIO, start: int, stop: int) -> Iterator[tuple[int, tuple[int, int]]]:
    """Yield type, start and length of the records between two places in the file, up to one that does not fit."""
    end = stop
    for count in range(RECORDS_MAX):
        if end - _ENDING.size < start:
            return
        file.seek(end - _ENDING.size)
        kind, length = _ENDING.unpack(file.read(_ENDING.size))
        end -= _ENDING.size + length
        if end < start:
            return
        if kind != _INDEX:
            yield kind, (end, length)
        elif count == 0:
            file.seek(end)
            entries = _ENTRY.iter_unpack(file.read(min(length // _ENTRY.size, RECORDS_MAX) * _ENTRY.size))
            listed = [(kind, (start + at, size)) for kind, size, at in entries if kind and start + at + size <= stop]
            if listed:
                yield from listed
                return
