"""Add boxes to a finished MP4 or QuickTime file that its muxer does not write, or that PyAV cannot pass to it.

They belong to `moov`, which lies at the end of what is written here, so that nothing else in the file moves.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from pathlib import Path

_HEAD = struct.Struct(">I4s")  # size, kind
_ENGLISH = 0x15C7  # packed language code of the position, as phones write it
_UTF8 = 1  # type code of a `data` box
_TAG_NAMESPACE = b"stabilize"
# Bytes of a box before those inside it. Sample entries of video have 78.
_FIELDS_BYTES = {b"stsd": 8}
_ENTRY_BYTES = 78
_FIRST_ENTRY = (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd", b"")  # that of the main video, the first track


def add_position(path: Path, position: str) -> bool:
    """Write the recording location (ISO 6709, as in +48.8577+002.2950/) to the box that phones and players read.

    Returns False if the file is not laid out as expected.
    """
    text = position.encode("utf-8", "surrogateescape")
    return _add(path, (b"moov", b"udta"), _box(b"\xa9xyz", struct.pack(">HH", len(text), _ENGLISH) + text))


def add_tag(path: Path, key: str, text: str) -> bool:
    """Write a free-form item to the user data, which FFmpeg reads as a tag. Returns False like `add_position`.

    The muxer writes a custom key only by moving all tags out of the iTunes list, where players look for them.
    """
    version_and_flags, any_locale = bytes(4), 0
    namespace = _box(b"mean", version_and_flags + _TAG_NAMESPACE)
    name = _box(b"name", version_and_flags + key.encode())
    value = _box(b"data", struct.pack(">II", _UTF8, any_locale) + text.encode("utf-8", "surrogateescape"))
    return _add(path, (b"moov", b"udta"), _box(b"----", namespace + name + value))


def add_ambient_light(path: Path, light: tuple[int, int, int]) -> bool:
    """Write the ambient viewing environment (see `SideDataInfo`). Returns False like `add_position`."""
    return _add(path, _FIRST_ENTRY, _box(b"amve", struct.pack(">IHH", *light)))


def add_stereo(path: Path, side_by_side: bool) -> bool:
    """Write the stereo layout, left eye first (Spherical Video V2). Returns False like `add_position`."""
    return _add(path, _FIRST_ENTRY, _box(b"st3d", struct.pack(">IB", 0, 2 if side_by_side else 1)))


def _add(path: Path, place: tuple[bytes, ...], new: bytes) -> bool:
    with path.open("r+b") as file:
        start = size = 0
        kind = b""
        while head := file.read(16):  # boxes up to the last one
            start += size
            size, kind = _HEAD.unpack_from(head)
            size = struct.unpack_from(">Q", head, 8)[0] if size == 1 else size
            file.seek(start + size)
        if kind != b"moov":
            return False
        file.seek(start)
        changed = _with(file.read(), place, new)
        file.seek(start)
        file.write(changed)
    return True


def _with(data: bytes, place: tuple[bytes, ...], new: bytes) -> bytes:
    """Return boxes with a new one at the end of the first at `place` (b"": of any kind), which is made if missing."""
    if not place:
        return data + new
    for kind, start, end in _boxes(data):
        if place[0] in (kind, b""):
            inside = start + 8 + (_FIELDS_BYTES.get(kind, 0) if place[0] else _ENTRY_BYTES)
            body = data[start + 8 : inside] + _with(data[inside:end], place[1:], new)
            return data[:start] + _box(kind, body) + data[end:]
    return data + _box(place[0], _with(b"", place[1:], new))


def _boxes(data: bytes) -> Iterator[tuple[bytes, int, int]]:
    """Yield (kind, start, end) of consecutive boxes."""
    start = 0
    while start + 8 <= len(data):
        size, kind = _HEAD.unpack_from(data, start)
        yield kind, start, start + size
        start += max(size, 8)


def _box(kind: bytes, body: bytes) -> bytes:
    return _HEAD.pack(len(body) + 8, kind) + body
