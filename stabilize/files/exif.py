"""Read and write the directories of TIFF and Exif data, with the type and the bytes of each value.

Pillow guesses the type of a tag again when it writes one, and replaces text that is not ASCII.
"""

import struct
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass

import numpy as np

ASCII, SHORT, LONG, RATIONAL, UNDEFINED = 2, 3, 4, 5, 7  # types of values
EXIF_DIRECTORY, GPS_DIRECTORY, INTEROP_DIRECTORY = 0x8769, 0x8825, 0xA005  # the tags that point to them
# A type -> the bytes of each number, and the numbers in each value.
_SIZES = {
    **dict.fromkeys((1, ASCII, 6, UNDEFINED, 129), (1, 1)),
    **dict.fromkeys((SHORT, 8), (2, 1)),
    **dict.fromkeys((LONG, 9, 11, 13), (4, 1)),
    **dict.fromkeys((RATIONAL, 10), (4, 2)),
    12: (8, 1),
}
_CHILDREN = {0: (EXIF_DIRECTORY, GPS_DIRECTORY), EXIF_DIRECTORY: (INTEROP_DIRECTORY,)}  # 0: the main directory
_BYTE_ORDERS = {b"II*\0": "<", b"MM\0*": ">"}
_LITTLE_ENDIAN_HEADER = b"II*\0" + bytes(4)
_ENTRY_BYTES, _INLINE_BYTES = 12, 4
_USER_COMMENT, UTF16_PREFIX = 0x9286, b"UNICODE\0"
_STRUCTURED_TAGS = 700, 0x83BB, 0x8773  # XMP, IPTC and ICC data, whose bytes have no order, whatever type is stated


@dataclass(frozen=True, slots=True)
class Value:
    """The value of a tag."""

    kind: int
    """TIFF's number of its type."""
    data: bytes
    """Little-endian."""

    @staticmethod
    def of_integers(kind: int, *integers: int) -> Value:
        """Return a value of the type SHORT or LONG, or a RATIONAL from its numerator and denominator."""
        return Value(kind, np.array(integers, f"<u{_SIZES[kind][0]}").tobytes())

    @property
    def number(self) -> float:
        """The first value, if it is an unsigned integer or fraction; otherwise 0."""
        if self.kind == RATIONAL and self.data:
            numerator, denominator = struct.unpack_from("<2I", self.data)
            return float(numerator / denominator) if denominator else 0
        return int.from_bytes(self.data[: _SIZES[self.kind][0]], "little") if self.kind in (1, SHORT, LONG) else 0


type Directory = dict[int, Value]
type Directories = dict[int, Directory]
"""The main directory at 0, and each of the others at the tag that points to it."""


def read_directories(data: bytes) -> Directories:
    """Return the directories of the first image of a TIFF structure, without the tags that point to them.

    What is damaged is left out. The values of a directory together are no longer than `data`.
    """
    order, found = _BYTE_ORDERS.get(data[:4]), dict[int, Directory]()
    pending = [(0, struct.unpack_from(f"{order}I", data, 4)[0])] if order and len(data) >= 8 else []
    while order and pending:
        name, offset = pending.pop()
        found[name] = directory = _read_directory(data, offset, order)
        for child in (EXIF_DIRECTORY, GPS_DIRECTORY, INTEROP_DIRECTORY):
            pointer = directory.pop(child, None)
            if pointer is not None and child in _CHILDREN.get(name, ()):
                pending.append((child, int.from_bytes(pointer.data[:4], "little")))
    return found


def _read_directory(data: bytes, offset: int, order: str) -> Directory:
    directory, bytes_left = dict[int, Value](), len(data)
    with suppress(struct.error):
        for number in range(struct.unpack_from(f"{order}H", data, offset)[0]):
            entry = offset + 2 + number * _ENTRY_BYTES
            tag, kind, count, pointer = struct.unpack_from(f"{order}2H2I", data, entry)
            number_bytes, numbers = _SIZES.get(kind, (0, 0))
            size = count * numbers * number_bytes
            start = pointer if size > _INLINE_BYTES else entry + _ENTRY_BYTES - _INLINE_BYTES
            if 0 < size <= min(len(data) - start, bytes_left):
                stored, bytes_left = data[start : start + size], bytes_left - size
                directory[tag] = Value(kind, stored if order == "<" else _little_endian(tag, stored, number_bytes))
    return directory


def _little_endian(tag: int, stored: bytes, number_bytes: int) -> bytes:
    if tag == _USER_COMMENT and stored.startswith(UTF16_PREFIX):  # its text has the byte order of the file
        text = stored[len(UTF16_PREFIX) : len(stored) // 2 * 2]
        return UTF16_PREFIX + np.frombuffer(text, "u2").byteswap().tobytes()
    return stored if tag in _STRUCTURED_TAGS else np.frombuffer(stored, f"u{number_bytes}").byteswap().tobytes()


def write_directories(directories: Mapping[int, Directory], tiff: bytes = _LITTLE_ENDIAN_HEADER) -> bytes:
    """Append directories to a little-endian TIFF file, as those of its image. The default gives Exif data."""
    data = bytearray(tiff)
    main_offset = _append_directory(data, directories, 0)
    struct.pack_into("<I", data, 4, main_offset)
    return bytes(data)


def _append_directory(data: bytearray, directories: Mapping[int, Directory], name: int) -> int:
    """Append a directory after its children and its long values, and return its offset."""
    directory = dict(directories.get(name, {}))
    for child in _CHILDREN.get(name, ()):
        if directories.get(child):
            directory[child] = Value.of_integers(LONG, _append_directory(data, directories, child))
    entries = []
    for tag, value in sorted(directory.items()):
        number_bytes, numbers = _SIZES[value.kind]
        field = value.data
        if len(field) > _INLINE_BYTES:
            field = struct.pack("<I", _append_aligned(data, value.data))
        entries.append(struct.pack("<2HI4s", tag, value.kind, len(value.data) // (number_bytes * numbers), field))
    no_next_directory = bytes(4)
    return _append_aligned(data, struct.pack("<H", len(entries)) + b"".join(entries) + no_next_directory)


def _append_aligned(data: bytearray, more: bytes) -> int:
    """Append bytes at an even offset, as TIFF requires, and return that offset."""
    data += bytes(len(data) % 2)
    offset = len(data)
    data += more
    return offset
