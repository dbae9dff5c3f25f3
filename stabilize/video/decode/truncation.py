"""Detect a truncated file by the sizes that its container declares.

FFmpeg ends such a file like a complete one, and the duration in the header is too inexact to show a short loss.
Raw streams declare no sizes, and a stream without a total size shows nothing if it is cut between two of its units.
"""

import os
from collections.abc import Callable
from typing import BinaryIO

from stabilize.errors import InputError
from stabilize.files.reading import PathLike
from stabilize.files.videos import is_mp4_truncated
from stabilize.video.metadata.matroska import read_element
from stabilize.video.y4m import FRAME, LINE_BYTES_MAX, parse_header, plain_frame

_SEGMENT, _CUES = b"\x18\x53\x80\x67", b"\x1c\x53\xbb\x6b"
_FRAME_ELEMENTS = (b"\x1f\x43\xb6\x75", b"\xa0", b"\xa3")  # Cluster, BlockGroup, SimpleBlock
_RIFF_UNKNOWN_SIZE = 0xFFFFFFFF  # written to a pipe
_TS_LAYOUTS = ((188, 0), (192, 4), (204, 0))  # packet size and position of the sync byte: plain, AVCHD, DVB
_TS_SYNC, _TS_PACKETS_PROBED = b"G", 8
_OGG_PAGE_BYTES_MAX, _OGG_HEADER_BYTES = 65307, 27


def is_truncated(path: PathLike, demuxer: str) -> bool:
    """Whether a file ends before the media data that it declares. `demuxer` is FFmpeg's name. Raises OSError."""
    check = _CHECKS.get(demuxer.partition(",")[0])
    if check is None or not os.path.isfile(path):
        return False
    with open(path, "rb") as file:
        return check(file, os.fstat(file.fileno()).st_size)


def _is_matroska_truncated(file: BinaryIO, size: int) -> bool:
    """Walk the elements up to the one that the file ends in. Live recordings have elements of unknown size."""
    is_short, position = False, 0
    while element := read_element(file, position):
        name, start, end = element
        if name == _SEGMENT and end is not None:
            if end <= size:
                return False
            is_short, position = True, start
        elif end is not None and end > size:
            return name in _FRAME_ELEMENTS or (is_short and name != _CUES)  # a cut in the index loses no frame
        else:
            position = start if end is None else end
    return is_short


def _is_avi_truncated(file: BinaryIO, size: int) -> bool:
    """Check each RIFF chunk: a file over 1 GiB has several."""
    position = 0
    while (header := file.read(8)).startswith(b"RIFF"):
        length = int.from_bytes(header[4:], "little")
        if length == _RIFF_UNKNOWN_SIZE:
            return False
        if position + 8 + length > size:
            return True
        position = file.seek(position + 8 + length + length % 2)
    return False


def _is_ts_truncated(file: BinaryIO, size: int) -> bool:
    """Check whether the file ends inside a packet."""
    for length, sync in _TS_LAYOUTS:
        partial = size % length
        file.seek(max(size - partial - _TS_PACKETS_PROBED * length, 0))
        if set(file.read()[sync::length]) == set(_TS_SYNC):
            return partial > 0
    return False


def _is_ogg_truncated(file: BinaryIO, size: int) -> bool:
    """Check whether the file ends inside a page."""
    file.seek(max(size - _OGG_PAGE_BYTES_MAX, 0))
    _, magic, rest = file.read().rpartition(b"OggS\0")
    page = magic + rest
    if not magic or len(page) < _OGG_HEADER_BYTES:
        return bool(magic)
    body = _OGG_HEADER_BYTES + page[_OGG_HEADER_BYTES - 1]
    return len(page) < body + sum(page[_OGG_HEADER_BYTES:body])


def _is_y4m_truncated(file: BinaryIO, size: int) -> bool:
    """Check whether the file ends inside a frame."""
    try:
        header = parse_header(file.readline(LINE_BYTES_MAX).rstrip(b"\n"))
    except InputError:  # a pixel format that only FFmpeg reads
        return False
    frame = plain_frame(header.layout, header.geometry.width, header.geometry.height, 0)
    frame_bytes = sum(plane.nbytes for plane in frame.planes)
    while file.readline(LINE_BYTES_MAX).startswith(FRAME):
        if file.seek(frame_bytes, os.SEEK_CUR) >= size:
            return file.tell() > size
    return True


_CHECKS: dict[str, Callable[[BinaryIO, int], bool]] = {
    "matroska": _is_matroska_truncated,
    "avi": _is_avi_truncated,
    "mov": is_mp4_truncated,
    "mpegts": _is_ts_truncated,
    "ogg": _is_ogg_truncated,
    "yuv4mpegpipe": _is_y4m_truncated,
}
