"""Write the exact display size and the projection into a finished Matroska or WebM file; PyAV cannot set them.

The muxer does not write its Tracks element as short as possible. Encoded shorter, it has room for the display size
within the same number of bytes, so that nothing else in the file moves. The projection needs more room, which is
reserved by spaces after the name of the track.
"""

import io
import struct
import zlib
from collections.abc import Callable, Iterator
from fractions import Fraction
from pathlib import Path
from typing import BinaryIO

from stabilize.video.metadata.side_data import Pose

_SEGMENT, _TRACKS, _CRC, _VOID = b"\x18\x53\x80\x67", b"\x16\x54\xae\x6b", b"\xbf", b"\xec"
_VIDEO, _WIDTH, _HEIGHT, _NO_LACING = b"\xe0", b"\xb0", b"\xba", (b"\x9c", b"\x00")
_DISPLAY_WIDTH, _DISPLAY_HEIGHT, _DISPLAY_UNIT = b"\x54\xb0", b"\x54\xba", b"\x54\xb2"
_NAME, _PROJECTION = b"\x53\x6e", b"\x76\x70"
_EQUIRECTANGULAR, _NO_BOUNDS = (b"\x76\x71", b"\x01"), (b"\x76\x72", bytes(20))
_POSE = b"\x76\x73", b"\x76\x74", b"\x76\x75"  # yaw, pitch, roll
PROJECTION_ROOM = " " * 64
_HEAD_BYTES = 1 << 22  # Tracks ends within these, unless a codec header is unusually large
_HEADER_BYTES_MAX = 12  # of an element: the longest ID and size
_DISPLAY_SIDE_MAX = 0xFFFF  # a display size is written with two bytes per side
type Elements = list[tuple[bytes, bytes]]  # (ID, body) of EBML elements


def set_pixel_aspect(path: Path, aspect: Fraction) -> bool:
    """Set the display size of the first video track in a file written by FFmpeg.

    Returns False if there is no room for it.
    """
    return _edit_video(path, lambda video: _set_display_size(video, aspect))


def set_sphere(path: Path, pose_deg: Pose) -> bool:
    """Mark the first video track, whose name ends with PROJECTION_ROOM, as equirectangular. False if that fails."""
    pose = [(name, struct.pack(">f", angle)) for name, angle in zip(_POSE, pose_deg, strict=True)]
    projection = _PROJECTION, _encode([_EQUIRECTANGULAR, _NO_BOUNDS, *pose])
    return _edit_video(path, lambda video: _encode([*(part for part in video if part[0] != _PROJECTION), projection]))


def _edit_video(path: Path, edit: Callable[[Elements], bytes]) -> bool:
    """Replace the body of the first Video element. Returns False if there is no room for the new one."""
    with path.open("r+b") as file:
        head = file.read(_HEAD_BYTES)
        segment = next((start for name, start, _ in _iter_elements(head, 0) if name == _SEGMENT), len(head))
        for name, start, end in _iter_elements(head, segment):
            changed = _rewrite_tracks(_children(head[start:end]), end - start, edit) if name == _TRACKS else None
            if changed is not None and end <= len(head):
                file.seek(start)
                file.write(changed)
                return True
    return False


def display_size(width: int, height: int, aspect: Fraction) -> tuple[int, int]:
    """Return an integer (width, height) with the display aspect ratio, near the frame size."""
    display_width, display_height = width * aspect, height / aspect
    ratio = display_width / height
    if display_width.denominator == 1:
        size = int(display_width), height
    elif display_height.denominator == 1:
        size = width, int(display_height)
    else:
        scale = max(1, round(height / ratio.denominator))
        size = ratio.numerator * scale, ratio.denominator * scale
    if max(size) <= _DISPLAY_SIDE_MAX:
        return size
    approximation = min(ratio, 1 / ratio).limit_denominator(_DISPLAY_SIDE_MAX)
    short, long = max(1, approximation.numerator), approximation.denominator
    return (long, short) if ratio > 1 else (short, long)


def _rewrite_tracks(tracks: Elements, length: int, edit: Callable[[Elements], bytes]) -> bytes | None:
    """Return a body of Tracks of `length` bytes with its first video track edited; None if it does not fit."""
    entries = [(name, _children(body)) for name, body in tracks if name not in (_CRC, _VOID)]
    video = next((entry for _, entry in entries if _VIDEO in dict(entry)), None)
    if video is None:
        return None
    index = [name for name, _ in video].index(_VIDEO)
    video[index] = (_VIDEO, edit(_children(video[index][1])))
    video[:] = [(name, body.removesuffix(PROJECTION_ROOM.encode()) if name == _NAME else body) for name, body in video]
    needless = _NO_LACING, (_NAME, b"")
    shortened = [(name, _encode([part for part in entry if part not in needless])) for name, entry in entries]
    has_crc = tracks[0][0] == _CRC
    spare = length - len(_encode(shortened)) - 6 * has_crc  # bytes
    if spare < 0:
        return None
    padding = 1 if spare == 1 else 0  # a Void element takes at least two bytes
    body = _encode(shortened[:-1]) + _element(*shortened[-1], padding) + (_void(spare) if spare > 1 else b"")
    return (_element(_CRC, zlib.crc32(body).to_bytes(4, "little")) if has_crc else b"") + body


def _set_display_size(video: Elements, aspect: Fraction) -> bytes:
    values = dict(video)
    width, height = (int.from_bytes(values[name], "big") for name in (_WIDTH, _HEIGHT))
    old = (_DISPLAY_WIDTH, _DISPLAY_HEIGHT, _DISPLAY_UNIT, _VOID)
    sides = zip((_DISPLAY_WIDTH, _DISPLAY_HEIGHT), display_size(width, height, aspect), strict=True)
    new = [(name, side.to_bytes((side.bit_length() + 7) // 8, "big")) for name, side in sides]
    return _encode([part for part in video if part[0] not in old] + new)


def read_element(file: BinaryIO, position: int) -> tuple[bytes, int, int | None] | None:
    """Return an EBML element's ID and its body's start and end (None if unknown); None if no header is there."""
    file.seek(position)
    header = file.read(_HEADER_BYTES_MAX)
    name_bytes = 9 - header[0].bit_length() if header else 0
    if name_bytes >= len(header) or not header[name_bytes]:
        return None
    size_bytes = 9 - header[name_bytes].bit_length()
    unknown, start = (1 << 7 * size_bytes) - 1, position + name_bytes + size_bytes
    length = int.from_bytes(header[name_bytes : name_bytes + size_bytes], "big") & unknown
    return header[:name_bytes], start, None if length == unknown else start + length


def _iter_elements(data: bytes, position: int) -> Iterator[tuple[bytes, int, int]]:
    """Yield (ID, start, end) of the bodies of consecutive elements. One of unknown size extends to the end."""
    while element := read_element(io.BytesIO(data), position):
        name, start, end = element
        position = end or len(data)
        yield name, start, position


def _children(body: bytes) -> Elements:
    return [(name, body[start:end]) for name, start, end in _iter_elements(body, 0)]


def _encode(elements: Elements) -> bytes:
    return b"".join(_element(name, body) for name, body in elements)


def _element(name: bytes, body: bytes, extra_bytes: int = 0) -> bytes:
    """Return an encoded element. Its size field has the minimum length plus `extra_bytes`."""
    width = next(n for n in range(1, 9) if len(body) < (1 << 7 * n) - 1) + extra_bytes
    return name + (len(body) | 1 << 7 * width).to_bytes(width, "big") + body


def _void(length: int) -> bytes:
    """Return Void elements of `length` bytes in total, at least two."""
    piece = min(length, 100)
    piece -= length - piece == 1
    rest = length - piece
    return _element(_VOID, bytes(piece - 2)) + (_void(rest) if rest else b"")
