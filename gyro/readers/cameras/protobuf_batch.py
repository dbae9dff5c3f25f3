"""Vectorised decoding of many Protocol Buffers messages, with the same defaults as `protobuf.Message`.

All messages advance together, one field at a time, so the number of Python steps is that of the longest message.

Each decoder is too slow for the other's input. For an hour of DJI's orientations at 2 kHz, this one needs about 7 s,
and the sequential one of `protobuf` 150 s. But the fields of one long message, such as a VideoIMUCapture file, can only
be found in turn, which takes the sequential decoder 2.5 µs per field and this one 120 µs.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.readers.cameras.packed import PackedBytes
from stabilize.gyro.readers.clock import Index
from stabilize.gyro.readers.protobuf import FIELDS_MAX

_VARINT, _LENGTH_DELIMITED = 0, 2  # wire types
_FIXED_BYTES = np.array([0, 8, 0, -1, -1, 4, -1, -1])  # by wire type; -1 marks an invalid type
_VARINT_BYTES_MAX = 10


class MessageBatch:
    """The n messages between the byte offsets `start` and `stop` (n,). A damaged message has no fields."""

    def __init__(self, packed: PackedBytes, start: Index, stop: Index) -> None:
        self.packed = packed
        self.is_damaged = np.zeros(len(start), bool)
        found = [np.zeros((4, 0), np.int64)]
        active = np.flatnonzero(start < stop)
        offset = start[active]
        while len(active) and len(found) <= FIELDS_MAX:
            key, value, offset, is_valid = _read_fields(packed, offset, stop[active])
            self.is_damaged[active[~is_valid]] = True
            found.append(np.array([active, key, value, offset]))
            has_more = is_valid & (offset < stop[active])
            active, offset = active[has_more], offset[has_more]
        fields = np.concatenate(found, axis=1)
        if self.is_damaged.any():
            fields = fields[:, ~self.is_damaged[fields[0]]]
        self._owner, keys, self._value, self._stop = fields
        self._number, self._is_integer = keys >> 3, keys & 7 == _VARINT

    def __len__(self) -> int:
        return len(self.is_damaged)

    def integer(self, number: int) -> NDArray[np.int64]:
        """Return an integer field (n,), which is 0 where it is absent."""
        rows = (self._number == number) & self._is_integer
        values = np.zeros(len(self), np.int64)
        values[self._owner[rows]] = self._value[rows]
        return values

    def float32(self, number: int, default: float = 0.0) -> NDArray[np.float32]:
        """Return a float field (n,), which is `default` where it is absent."""
        start, stop = self.span(number)
        return np.where(stop - start >= 4, self.packed.read(start, "<f4")[:, 0], np.float32(default))

    def has(self, number: int) -> NDArray[np.bool_]:
        """Return which messages (n,) have a field that is not an integer."""
        return np.asarray(self.span(number)[1] > 0)

    def span(self, number: int) -> Index:
        """Return the start and stop offsets (2, n) of the first occurrence of a field; zeros where it is absent."""
        rows = np.flatnonzero((self._number == number) & ~self._is_integer)[::-1]  # the last assignment remains
        owner, stop = self._owner[rows], self._stop[rows]
        first = np.zeros((2, len(self)), np.intp)
        first[0][owner], first[1][owner] = stop - self._value[rows], stop
        return first

    def repeated(self, number: int) -> tuple[Index, Index]:
        """Return the message (k,) and the start and stop offsets (2, k) of each occurrence of a field, in order."""
        rows = np.flatnonzero((self._number == number) & ~self._is_integer)
        rows = rows[np.argsort(self._owner[rows], kind="stable")]
        stop, length = self._stop[rows], self._value[rows]
        return self._owner[rows], np.stack([stop - length, stop])

    def message(self, number: int) -> MessageBatch:
        """Return the nested message in a field of each message."""
        return MessageBatch(self.packed, *self.span(number))


def _read_fields(packed: PackedBytes, offset: Index, stop: Index) -> tuple[NDArray[Any], ...]:
    """Return the key of the field at each offset, its integer value or length, its end, and whether it is valid."""
    key, offset, is_valid = _read_varints(packed, offset)
    wire_type = key & 7
    value = _FIXED_BYTES[wire_type]
    has_varint = (wire_type == _VARINT) | (wire_type == _LENGTH_DELIMITED)
    value[has_varint], offset[has_varint], is_complete = _read_varints(packed, offset[has_varint])
    is_valid[has_varint] &= is_complete
    length = np.where(wire_type == _VARINT, 0, value)
    is_valid &= (key >> 3 != 0) & (length >= 0) & (length <= stop - offset)
    return key, value, offset + length, is_valid


def _read_varints(packed: PackedBytes, offset: Index) -> tuple[NDArray[np.int64], Index, NDArray[np.bool_]]:
    """Return the variable-length integer at each offset, the offset after it, and whether it is complete."""
    data = np.frombuffer(packed.data, np.uint8)
    byte = data[offset].astype(np.int64)
    value, end, continues = byte & 0x7F, offset + 1, byte > 0x7F
    for index in range(1, _VARINT_BYTES_MAX):
        if not continues.any():
            break
        byte = data[end].astype(np.int64) * continues
        value |= (byte & 0x7F) << 7 * index
        end += continues
        continues = byte > 0x7F
    return value, end, ~continues
