"""The wire format of Protocol Buffers (protobuf.dev/programming-guides/encoding), without a schema."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import islice

from stabilize.gyro.errors import LogError

FIELDS_MAX = 1000  # of one message that is not the file itself
_VARINT, _BYTES, _FIXED_BYTES = 0, 2, {1: 8, 5: 4}


def fields(data: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Yield the number and value of each field: an integer, or its bytes. Raises LogError at the first damaged one."""
    place, end = 0, len(data)
    while place < end:
        tag, place = _varint(data, place)
        if tag & 7 == _VARINT and tag >> 3:
            value, place = _varint(data, place)
            yield tag >> 3, value
            continue
        length, start = _varint(data, place) if tag & 7 == _BYTES else (_FIXED_BYTES.get(tag & 7, end + 1), place)
        if not tag >> 3 or length > end - start:
            raise LogError("a field is damaged or cut off")
        place = start + length
        yield tag >> 3, data[start:place]


def _varint(data: bytes, place: int) -> tuple[int, int]:
    """Return the integer at a place, and the place behind it."""
    if place < len(data) and data[place] < 0x80:
        return data[place], place + 1
    value = 0
    for i, byte in enumerate(data[place : place + 10]):
        value |= (byte & 0x7F) << 7 * i
        if byte < 0x80:
            return value, place + i + 1
    raise LogError("a number is damaged or cut off")


@dataclass(frozen=True, slots=True)
class Message:
    """The fields of a message. One that is absent or of another type has the default of proto3: zero, or empty."""

    integers: dict[int, int] = field(default_factory=dict)
    parts: dict[int, list[bytes]] = field(default_factory=dict)

    @classmethod
    def parse(cls, data: bytes) -> Message:
        """Parse the first FIELDS_MAX fields. Raises LogError where they are damaged."""
        message = cls()
        for number, value in islice(fields(data), FIELDS_MAX):
            if isinstance(value, int):
                message.integers[number] = value
            else:
                message.parts.setdefault(number, []).append(value)
        return message

    def integer(self, number: int) -> int:
        return self.integers.get(number, 0)

    def floats(self, number: int, count: int, default: float = 0.0) -> tuple[float, ...]:
        """Return the first `count` 32-bit floats of a field, packed or not; `default` where there are fewer."""
        data = b"".join(self.parts.get(number, ()))
        return struct.unpack_from(f"<{count}f", data) if len(data) >= 4 * count else (default,) * count

    def double(self, number: int) -> float:
        data = self.parts.get(number, [b""])[0]
        return float(struct.unpack("<d", data)[0]) if len(data) == 8 else 0.0

    def text(self, number: int) -> str:
        return self.parts.get(number, [b""])[0].decode("utf-8", "replace")

    def message(self, number: int) -> Message:
        """Return the first message in a field; an empty one where the field holds anything else."""
        try:
            return Message.parse(self.parts.get(number, [b""])[0])
        except LogError:
            return Message()

    def messages(self, number: int) -> list[Message]:
        return [Message.parse(data) for data in self.parts.get(number, ())]
