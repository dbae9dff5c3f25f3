"""The packets of an MP4 data track, read directly by its sample table (ISO/IEC 14496-12, sections 8.6 and 8.7).

A CAMM track has a packet for each sensor reading. FFmpeg needs several microseconds and about 80 bytes of index for
each, which is too much for millions of them. Only plain, intact tracks are read here. Those that are trimmed, delayed,
fragmented or damaged are left to FFmpeg.
"""

import io
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
from numpy.typing import NDArray

from stabilize.files.boxes import Box, child_boxes, find_box, header_number, movie_box, read_start
from stabilize.gyro.errors import InputError
from stabilize.gyro.readers.cameras.mp4_boxes import SAMPLE_TABLE, track_boxes
from stabilize.gyro.readers.clock import row_chunks
from stabilize.gyro.readers.text import open_log

_PLAIN_TABLES = [{b"stsd", b"stts", b"stsc", b"stsz", offsets} for offsets in (b"stco", b"co64")]
_EDIT_LAYOUTS = (struct.Struct(">4xIIii"), struct.Struct(">4xIQqi"))  # by version: count, duration, start, speed
_NORMAL_SPEED = 1 << 16  # in 16.16 fixed point


class _NotPlainError(Exception):
    """The track needs FFmpeg's demuxer."""


@dataclass(frozen=True, slots=True)
class SampleTable:
    """The byte offsets (n,), sizes (n,) and timestamps (n,) of a track's packets, and the box that lists them."""

    offsets: NDArray[np.int64]
    sizes: NDArray[np.int64]
    ticks: NDArray[np.int64]
    ticks_per_s: int
    box: Box

    def packets(self, file: BinaryIO) -> Iterator[tuple[float, bytes]]:
        """Yield the time in seconds and the content of each packet."""
        for rows in row_chunks(len(self.sizes)):
            columns = self.ticks[rows] / self.ticks_per_s, self.offsets[rows], self.sizes[rows]
            for time_s, offset, size in zip(*(column.tolist() for column in columns), strict=True):
                file.seek(offset)
                yield time_s, file.read(size)


def read_sample_table(file: BinaryIO, code: bytes, count_max: int, size_max: int) -> SampleTable | None:
    """Return the table of the only track with the sample format `code`.

    Returns None unless the track is plain and intact, with at most `count_max` packets of `size_max` bytes.
    """
    movie, tracks = movie_box(file), track_boxes(file, code)
    is_fragmented = find_box(file, movie, (b"mvex",)).stop > 0
    if len(tracks) != 1 or is_fragmented:
        return None
    table_box = find_box(file, tracks[0], SAMPLE_TABLE)
    boxes = {box.type: box for box in child_boxes(file, table_box)}
    ticks_per_s = header_number(file, find_box(file, tracks[0], (b"mdia", b"mdhd")))
    try:
        _require(set(boxes) in _PLAIN_TABLES and ticks_per_s > 0)
        sizes = _packet_sizes(file, boxes[b"stsz"], count_max, size_max)
        ticks = _packet_ticks(file, boxes[b"stts"], len(sizes))
        _require(_is_unedited(file, movie, tracks[0], int(ticks[-1]), ticks_per_s))
        return SampleTable(_packet_offsets(file, boxes, sizes), sizes, ticks, ticks_per_s, table_box)
    except _NotPlainError:
        return None


def _require(condition: object) -> None:
    if not condition:
        raise _NotPlainError


def _entries(file: BinaryIO, box: Box, dtype: str, count_max: int, header_bytes: int = 8) -> NDArray[Any]:
    """Return the entries of a box whose header ends with their number."""
    count = int.from_bytes(read_start(file, box, header_bytes)[-4:])
    size = count * np.dtype(dtype).itemsize
    _require(0 < count <= count_max and header_bytes + size <= box.stop - box.start)
    return np.frombuffer(file.read(size), dtype)


def _packet_sizes(file: BinaryIO, box: Box, count_max: int, size_max: int) -> NDArray[np.int64]:
    header = read_start(file, box, 12)
    common_size, count = int.from_bytes(header[4:8]), int.from_bytes(header[8:])
    _require(0 < count <= count_max)
    if common_size:
        sizes = np.broadcast_to(np.int64(common_size), count)
    else:
        sizes = _entries(file, box, ">u4", count, header_bytes=12).astype(np.int64)
    _require(sizes.min() > 0 and sizes.max() <= size_max and sizes.sum() <= file.seek(0, io.SEEK_END))
    return sizes


def _packet_ticks(file: BinaryIO, box: Box, count: int) -> NDArray[np.int64]:
    run_lengths, durations = _entries(file, box, "(2,)>i4", count).T
    _require(run_lengths.min() > 0 and run_lengths.sum(dtype=np.int64) == count)
    ticks = np.zeros(count, np.int64)
    ticks[1:] = np.repeat(durations, run_lengths)[:-1]
    _require(np.all(ticks[1:] > 0))
    return np.cumsum(ticks, out=ticks)


def _packet_offsets(file: BinaryIO, boxes: dict[bytes, Box], sizes: NDArray[np.int64]) -> NDArray[np.int64]:
    """Locate the packets. They lie back to back in chunks, and `stsc` lists runs of chunks with equal packet counts."""
    file_bytes = file.seek(0, io.SEEK_END)
    offset_box, dtype = (boxes[b"co64"], ">i8") if b"co64" in boxes else (boxes[b"stco"], ">u4")
    chunk_offsets = _entries(file, offset_box, dtype, len(sizes))
    first_chunks, run_packets, descriptions = _entries(file, boxes[b"stsc"], "(3,)>i4", len(chunk_offsets)).T
    run_lengths = np.diff(first_chunks.astype(np.int64), append=len(chunk_offsets) + 1)
    _require(first_chunks[0] == 1 and run_lengths.min() > 0 and run_packets.min() > 0 and np.all(descriptions == 1))
    chunk_packets = np.repeat(run_packets.astype(np.int64), run_lengths)
    _require(chunk_packets.sum() == len(sizes) and chunk_offsets.min() >= 0 and int(chunk_offsets.max()) < file_bytes)

    offsets = np.cumsum(sizes) - sizes  # as if the file held nothing else
    first_packets = np.cumsum(chunk_packets) - chunk_packets
    offsets += np.repeat(chunk_offsets - offsets[first_packets], chunk_packets)
    _require((offsets + sizes).max() <= file_bytes)
    return offsets


def _is_unedited(file: BinaryIO, movie: Box, track: Box, last_tick: int, ticks_per_s: int) -> bool:
    """Return whether a track has no edit list, or one that shows all packets at their own times."""
    content = read_start(file, find_box(file, track, (b"edts", b"elst")), 64)
    layout = _EDIT_LAYOUTS[content[:1] == b"\1"]
    if len(content) != layout.size:
        return not content
    count, duration, start, speed = layout.unpack(content)
    movie_ticks_per_s = header_number(file, find_box(file, movie, (b"mvhd",)))
    includes_last_packet = movie_ticks_per_s > 0 and duration * ticks_per_s // movie_ticks_per_s > last_tick
    return bool(includes_last_packet and (count, start, speed) == (1, 0, _NORMAL_SPEED))


class _MaskedFile:
    """A read-only view of a file in which the content of one box is replaced by a `free` box."""

    def __init__(self, file: BinaryIO, box: Box) -> None:
        self._file, self.seek, self.tell = file, file.seek, file.tell
        self._mask_start, self._mask = box.start, struct.pack(">I4sQ", 1, b"free", box.stop - box.start)

    def read(self, size: int) -> bytes:
        start = self._file.tell()
        data = bytearray(self._file.read(size))
        for position, byte in enumerate(self._mask, self._mask_start - start):
            if 0 <= position < len(data):
                data[position] = byte
        return bytes(data)


@contextmanager
def container_without_index(path: Path, table: SampleTable) -> Iterator[Any]:
    """Open an MP4 with PyAV as if the track of `table` were empty. Raises InputError if it cannot be decoded."""
    import av

    from stabilize.files import videos

    options = {"protocol_whitelist": "file", "max_pixels": str(videos.MAX_PIXELS)}
    with open_log(path) as file:
        masked: Any = _MaskedFile(file, table.box)
        try:
            with av.open(masked, "r", format="mov", options=options) as container:
                yield container
        except (av.FFmpegError, UnicodeDecodeError) as error:
            raise InputError(f"{path}: cannot be decoded ({error})") from error
