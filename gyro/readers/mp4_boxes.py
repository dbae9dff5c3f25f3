"""Boxes of an MP4 or MOV file (ISO/IEC 14496-12) that FFmpeg does not show."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import BinaryIO

from stabilize.gyro.readers.text import open_log

MAX_BOXES = 10_000  # that are looked at on one level
MAX_TRACKS = 32
SAMPLE_TABLE = (b"mdia", b"minf", b"stbl")  # the route from a track to its sample table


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
        box = find_box(file, _whole(file), route)
        return read_start(file, box, limit) if box.stop - box.start <= limit else b""


def track_ids(path: Path, code: bytes) -> list[int]:
    """The IDs of the tracks whose first sample description has this format. Raises as `read_box`."""
    ids = []
    with open_log(path) as file:
        for track in track_boxes(file, code):
            header = read_start(file, find_box(file, track, (b"tkhd",)), 24)
            ids.append(int.from_bytes(header[20:] if header[:1] == b"\1" else header[12:16]))  # by its version
    return ids


def track_boxes(file: BinaryIO, code: bytes) -> list[Box]:
    """Return the tracks whose first sample description has this format."""
    tracks = islice((box for box in child_boxes(file, movie_box(file)) if box.type == b"trak"), MAX_TRACKS)
    description = (*SAMPLE_TABLE, b"stsd")
    return [track for track in tracks if read_start(file, find_box(file, track, description), 16)[12:] == code]


def movie_box(file: BinaryIO) -> Box:
    """Return the `moov` box, which is empty if the file has none."""
    return find_box(file, _whole(file), (b"moov",))


def _whole(file: BinaryIO) -> Box:
    return Box(b"", 0, os.fstat(file.fileno()).st_size)


def find_box(file: BinaryIO, box: Box, route: tuple[bytes, ...]) -> Box:
    """The first box on a route of types within a box; an empty one where there is none."""
    for kind in route:
        box = next((one for one in child_boxes(file, box) if one.type == kind), Box(kind, 0, 0))
    return box


def read_start(file: BinaryIO, box: Box, limit: int) -> bytes:
    """Return up to `limit` bytes from the start of a box's content."""
    file.seek(box.start)
    return file.read(min(box.stop - box.start, limit))


def child_boxes(file: BinaryIO, parent: Box) -> Iterator[Box]:
    """Yield the boxes within a box, up to the first one that does not fit into it."""
    start, stop = parent.start, parent.stop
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
