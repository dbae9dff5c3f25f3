"""Locate and read the boxes of an untrusted MP4 or QuickTime file (ISO/IEC 14496-12)."""

import os
from collections.abc import Iterator
from dataclasses import dataclass
from typing import BinaryIO

MAX_BOXES = 10_000  # that are looked at on one level
FIELDS_BYTES = {b"stsd": 8}  # of the content of a box, before the boxes inside it


@dataclass(frozen=True, slots=True)
class Box:
    """Where the content of a box lies in its file."""

    type: bytes
    start: int
    stop: int


def whole_file(file: BinaryIO) -> Box:
    """Return a box that holds the top-level boxes of a file."""
    return Box(b"", 0, file.seek(0, os.SEEK_END))


def child_boxes(file: BinaryIO, parent: Box, kind: bytes = b"") -> Iterator[Box]:
    """Yield the boxes of one type (b"": any type) within a box, up to the first one that does not fit into it."""
    start = parent.start + FIELDS_BYTES.get(parent.type, 0)
    for _ in range(MAX_BOXES):
        file.seek(start)
        head, bytes_left = file.read(16), parent.stop - start
        # A size of 0 means up to the end, and 1 that the real size follows the type.
        size = int.from_bytes(head[:4]) or bytes_left
        size, head_bytes = (int.from_bytes(head[8:]), 16) if size == 1 else (size, 8)
        if not head_bytes <= size <= bytes_left:
            return
        if kind in (head[4:8], b""):
            yield Box(head[4:8], start + head_bytes, start + size)
        start += size


def find_box(file: BinaryIO, box: Box, route: tuple[bytes, ...]) -> Box:
    """Return the first box on a route of types (b"": any type) within a box; an empty one if there is none."""
    for kind in route:
        box = next(child_boxes(file, box, kind), Box(kind, 0, 0))
    return box


def movie_box(file: BinaryIO) -> Box:
    """Return the `moov` box, which is empty if the file has none."""
    return find_box(file, whole_file(file), (b"moov",))


def read_start(file: BinaryIO, box: Box, limit: int) -> bytes:
    """Return up to `limit` bytes from the start of a box's content."""
    file.seek(box.start)
    return file.read(min(box.stop - box.start, limit))


def header_number(file: BinaryIO, header: Box) -> int:
    """Return the number after the two dates of a header: a track's ID, or the ticks per second of movie or media."""
    content = read_start(file, header, 24)
    return int.from_bytes(content[20:] if content[:1] == b"\1" else content[12:16], signed=True)  # by its version
