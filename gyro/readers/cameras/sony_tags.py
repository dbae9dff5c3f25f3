"""The tags of one frame of Sony's real-time metadata: local sets of SMPTE RDD 18 with Sony's own tags, big-endian."""

from __future__ import annotations

import struct
from dataclasses import dataclass

import numpy as np

from gyro.errors import LogError
from gyro.log import Float

TAGS_MAX = 1000  # of one frame, which has about 100
_KEY_START, _KEY_BYTES = 0x060E, 16  # the key of a set
_SET_LENGTH = 0x8300  # the start of the four bytes of its length
_ENDS = (0, 0xFFFF)
_ANCILLARY_ID = b"\x43\x05"  # DID and SDID of acquisition metadata (SMPTE ST 291)
_TAG, _LINE = struct.Struct(">HH"), struct.Struct(">4xHI4x")


@dataclass(frozen=True, slots=True)
class Tags:
    """The values of a frame's tags. Methods raise LogError where a value is too short."""

    values: dict[int, bytes]

    @classmethod
    def parse(cls, data: bytes) -> Tags:
        """Collect the tags of consecutive sets, up to their end or one that is cut off."""
        values, place = {}, 0
        for _ in range(TAGS_MAX):
            if place + 4 > len(data):
                break
            tag, length = _TAG.unpack_from(data, place)
            if tag in (_KEY_START, _SET_LENGTH):
                place += _KEY_BYTES if tag == _KEY_START else 4
                continue
            if tag in _ENDS or place + 4 + length > len(data):
                break
            values[tag] = data[place + 4 : place + 4 + length]
            place += 4 + length
        return cls(values)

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


def mp4_tags(sample: bytes) -> Tags:
    """Parse a sample of an `rtmd` track, which starts with the length of its header."""
    return Tags.parse(sample[int.from_bytes(sample[:2]) :])


def mxf_tags(element: bytes) -> Tags:
    """Parse an ancillary data element of MXF (SMPTE ST 436), whose lines each carry a piece of the sets."""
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
    return Tags.parse(b"".join(pieces))
