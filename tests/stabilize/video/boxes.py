"""Boxes of MP4 and QuickTime files, to look into what was written and to make files as cameras write them.

Shares no code with stabilize. Boxes are added only to `moov` at the end of a file, so that no sample moves.
"""

import struct
from collections.abc import Iterator
from pathlib import Path

HEAD_BYTES = {b"stsd": 8, b"meta": 4, b"avc1": 78, b"hvc1": 78, b"hev1": 78, b"dref": 8}  # before the boxes inside
SAMPLE_ENTRY = (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd")


def box(kind: bytes, *parts: bytes) -> bytes:
    body = b"".join(parts)
    return struct.pack(">I4s", len(body) + 8, kind) + body


def boxes(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """(kind, body) of the boxes that follow one another."""
    at = 0
    while at + 8 <= len(data):
        size, kind = struct.unpack_from(">I4s", data, at)
        head = 16 if size == 1 else 8
        size = struct.unpack_from(">Q", data, at + 8)[0] if size == 1 else size or len(data) - at
        yield kind, data[at + head : at + size]
        at += max(size, 8)


def found(path: Path, *kinds: bytes) -> list[bytes]:
    """The bodies of all boxes at a place, as in moov, udta."""
    bodies = [path.read_bytes()]
    for depth, kind in enumerate(kinds):
        head = HEAD_BYTES.get(kinds[depth - 1], 0) if depth else 0
        bodies = [inner for body in bodies for name, inner in boxes(body[head:]) if name == kind]
    return bodies


def add(path: Path, place: tuple[bytes, ...], new: bytes) -> Path:
    """Add a box at the end of the first one at `place`; those that are missing are made."""
    data = path.read_bytes()
    kinds = [kind for kind, _ in boxes(data)]
    assert kinds[-1] == b"moov", kinds
    path.write_bytes(_with(data, place, new))
    return path


def _with(data: bytes, place: tuple[bytes, ...], new: bytes) -> bytes:
    if not place:
        return data + new
    inside = list(boxes(data))
    kinds = [kind for kind, _ in inside]
    if place[0] not in kinds:
        return data + box(place[0], _with(b"", place[1:], new))
    first, head = kinds.index(place[0]), HEAD_BYTES.get(place[0], 0)
    body = inside[first][1]
    inside[first] = (place[0], body[:head] + _with(body[head:], place[1:], new))
    return b"".join(box(kind, body) for kind, body in inside)
