"""Boxes of an MP4 or MOV file (ISO/IEC 14496-12) that FFmpeg does not show."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import BinaryIO

from gyro.readers.text import open_log

MAX_BOXES = 10_000  # that are looked at on one level
MAX_TRACKS = 32


@dataclass(frozen=True, slots=True)
class Box:
    """Where the content of a box lies in its file."""

    type: bytes
    start: int
    stop: int


def read_box(path: Path, route: tuple[bytes, ...], limit: int) -> bytes:
    """The content of the first box on a route of types from the file's top; empty where there is none, or it is larger
    than `limit` bytes. Raises InputError where the file cannot be read.
    """
    with open_log(path) as file:
        box = _find(file, _whole(file), route)
        return _start(file, box, limit) if box.stop - box.start <= limit else b""


def track_ids(path: Path, code: bytes) -> list[int]:
    """The IDs of the tracks whose first sample description has this format. Raises as `read_box`."""
    ids = []
    with open_log(path) as file:
        movie = _find(file, _whole(file), (b"moov",))
        for track in islice((box for box in _boxes(file, movie.start, movie.stop) if box.type == b"trak"), MAX_TRACKS):
            if _start(file, _find(file, track, (b"mdia", b"minf", b"stbl", b"stsd")), 16)[12:] == code:
                header = _start(file, _find(file, track, (b"tkhd",)), 24)
                ids.append(int.from_bytes(header[20:] if header[:1] == b"\1" else header[12:16]))  # by its version
    return ids


def _whole(file: BinaryIO) -> Box:
    return Box(b"", 0, os.fstat(file.fileno()).st_size)


def _find(file: BinaryIO, box: Box, route: tuple[bytes, ...]) -> Box:
    """The first box on a route of types within a box; an empty one where there is none."""
    for kind in route:
        box = next((one for one in _boxes(file, box.start, box.stop) if one.type == kind), Box(kind, 0, 0))
    return box


def _start(file: BinaryIO, box: Box, limit: int) -> bytes:
    file.seek(box.start)
    return file.read(min(box.stop - box.start, limit))


def _boxes(file: BinaryIO, start: int, stop: int) -> Iterator[Box]:
    """The boxes between two places in a file, up to one that does not fit there."""
    for _ in range(MAX_BOXES):
        file.seek(start)
        head = file.read(min(16, stop - start))
        length, content = int.from_bytes(head[:4]), 8
        if length == 1:  # the length follows the type
            length, content = int.from_bytes(head[8:16]), 16
        elif length == 0:  # up to the end
            length = stop - start
        if len(head) < content or not content <= length <= stop - start:
            return
        yield Box(head[4:8], start + content, start + length)
        start += length
