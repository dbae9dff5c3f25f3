"""The tags of Sony's real-time metadata: local sets of SMPTE RDD 18 with Sony's own tags, big-endian."""

import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float, positions_in_blocks
from stabilize.gyro.errors import LogError
from stabilize.gyro.readers.cameras.packed import PackedBytes
from stabilize.gyro.readers.clock import Index

TAGS_MAX = 1000  # of one frame, which has about 100
_KEY_START, _KEY_BYTES = 0x060E, 16  # the key of a set
_SET_LENGTH = 0x8300  # the start of the four bytes of its length
_PADDING = 0xFFFF  # like a tag of 0, it ends the sets
_ANCILLARY_ID = b"\x43\x05"  # DID and SDID of acquisition metadata (SMPTE ST 291)
_LINE = struct.Struct(">4xHI4x")


@dataclass(frozen=True, slots=True)
class Tags:
    """The values of a frame's tags. Methods raise LogError where a value is too short."""

    values: dict[int, bytes]

    def __contains__(self, tag: int) -> bool:
        return tag in self.values

    def numbers(self, tag: int, layout: str) -> tuple[float, ...]:
        """Return the start of a value, by a layout of `struct`."""
        try:
            return struct.unpack_from(f">{layout}", self.values[tag])
        except (KeyError, struct.error):
            raise LogError(f"the tag {tag:04X} is missing or too short") from None

    def number(self, tag: int, layout: str = "i", default: float = 0.0) -> float:
        """Return a tag's only number; `default` if it is absent or zero."""
        return (self.numbers(tag, layout)[0] if tag in self.values else 0) or default

    def vector(self, tag: int, kind: str, count: int) -> Float:
        """Return the first `count` numbers of a value, of a `struct` type; NaN if the tag is absent."""
        return np.array(self.numbers(tag, kind * count), float) if tag in self.values else np.full(count, np.nan)

    def table(self, tag: int, row: str, start: int = 0) -> Float:
        """Return the rows (n, k) of the array at a place in a value; none if the tag is absent or its count is -1.

        `row` lists the types of the columns, as in NumPy.
        """
        kinds = row.split()
        dtype = np.dtype([("", f">{kind}") for kind in kinds])
        count, row_bytes = map(int, self.numbers(tag, f"{start}xii")) if tag in self.values else (0, 0)
        if count <= 0:
            return np.zeros((0, len(kinds)))
        if row_bytes != dtype.itemsize or start + 8 + count * row_bytes > len(self.values[tag]):
            raise LogError(f"the array in the tag {tag:04X} is damaged")
        rows = np.frombuffer(self.values[tag], dtype, count, start + 8)
        return np.stack([rows[name] for name in dtype.names or ()], axis=1, dtype=np.float64)


class TagBatch:
    """The tags of n frames, decoded together. The methods are those of `Tags`, with one result per frame.

    Instead of raising an error, they record the first defect of each frame in `defects`.
    """

    def __init__(self, frames: Sequence[bytes]) -> None:
        self._packed = packed = PackedBytes(frames)
        self.defects: dict[int, str] = {}
        found: list[Index] = []
        active, offset = np.arange(len(frames)), packed.start
        while len(active) and len(found) < TAGS_MAX:  # each step reads the next tag of every frame
            tag, length = packed.read(offset, ">u2", 2).T.astype(np.intp)
            is_set_header = (tag == _KEY_START) | (tag == _SET_LENGTH)
            length[tag == _KEY_START] = _KEY_BYTES - 4
            length[tag == _SET_LENGTH] = 0
            end = offset + 4 + length
            is_valid = (tag != 0) & (tag != _PADDING) & (end <= packed.stop[active])
            found.append(np.stack([active, tag, offset + 4, length]).compress(is_valid & ~is_set_header, axis=1))
            active, offset = active[is_valid], end[is_valid]
        self._frame, self._tag, self._offset, self._length = np.concatenate(found, axis=1)

    def frame(self, index: int) -> Tags:
        """Return the tags of one frame."""
        rows = self._frame == index
        spans = zip(self._tag[rows].tolist(), self._offset[rows], self._length[rows], strict=True)
        return Tags({tag: self._packed.data[offset : offset + length] for tag, offset, length in spans})

    def mark_damaged(self, frames: NDArray[np.bool_], reason: str) -> None:
        """Record a defect of the selected frames (n,)."""
        for index in np.flatnonzero(frames).tolist():
            self.defects.setdefault(index, reason)

    def vector(self, tag: int, kind: str, count: int) -> Float:
        """Return the first `count` numbers of a value, as (n, count); NaN where the tag is absent."""
        offset, length = self._locate(tag, struct.calcsize(f">{count}{kind}"))
        values = self._packed.read(offset, f">{kind}", count).astype(np.float64)
        values[length == 0] = np.nan
        return values

    def number(self, tag: int, layout: str = "i", default: float = 0.0) -> Float:
        """Return a tag's only number (n,); `default` where it is absent or zero."""
        values = self.vector(tag, layout, 1)[:, 0]
        return np.where(np.abs(values) > 0, values, default)

    def table(self, tag: int, row: str, start: int = 0) -> tuple[NDArray[Any], Index]:
        """Return the integer rows (k, columns) of the arrays of all frames, and the number of rows (n,) of each."""
        dtype = np.dtype([("", f">{kind}") for kind in row.split()])
        header_bytes = start + 8
        offset, length = self._locate(tag, header_bytes)
        counts, row_bytes = self._packed.read(offset + start, ">i4", 2).T.astype(np.intp)
        has_rows = (length > 0) & (counts > 0)
        fits = (row_bytes == dtype.itemsize) & (header_bytes + counts * row_bytes <= length)
        self.mark_damaged(has_rows & ~fits, f"the array in the tag {tag:04X} is damaged")
        counts = np.where(has_rows & fits, counts, 0)
        row_offsets = np.repeat(offset + header_bytes, counts) + positions_in_blocks(counts) * dtype.itemsize
        rows = self._packed.read(row_offsets, dtype)
        return np.hstack([rows[name] for name in dtype.names or ()]), counts

    def _locate(self, tag: int, bytes_min: int) -> tuple[Index, Index]:
        """Return the offset and length (n,) of a tag's value. The length is 0 where it is absent or too short."""
        rows = np.flatnonzero(self._tag == tag)
        offset, length = np.zeros((2, len(self._packed.start)), np.intp)
        offset[self._frame[rows]], length[self._frame[rows]] = self._offset[rows], self._length[rows]
        self.mark_damaged((offset > 0) & (length < bytes_min), f"the tag {tag:04X} is missing or too short")
        return offset, np.where(length < bytes_min, 0, length)


def mp4_sets(sample: bytes) -> bytes:
    """Return the sets in a sample of an `rtmd` track, which starts with the length of its header."""
    return sample[int.from_bytes(sample[:2]) :]


def mxf_sets(element: bytes) -> bytes:
    """Return the sets in an ancillary data element of MXF (SMPTE ST 436), whose lines each carry a piece of them."""
    pieces, place = [], 2
    for _ in range(int.from_bytes(element[:2])):
        if place + _LINE.size > len(element):
            break
        used, stored = _LINE.unpack_from(element, place)
        place += _LINE.size
        line = element[place : place + min(used, stored)]
        if line.startswith(_ANCILLARY_ID) and len(line) > 4:
            pieces.append(line[4 : 3 + line[2]])  # after the count of bytes and the number of the piece
        place += stored
    return b"".join(pieces)
