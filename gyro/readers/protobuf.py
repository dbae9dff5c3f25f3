"""Parse Protocol Buffers with the library `protobuf`, by schemas that name only the fields in use."""

from collections.abc import Iterator
from functools import cached_property
from typing import Any

from stabilize.gyro.errors import LogError

MESSAGE_BYTES_MAX = 1 << 20  # of one that is not the file itself; parsing may need 50 times as much memory
_VARINT, _BYTES, _FIXED_BYTES = 0, 2, {1: 8, 5: 4}
type Message = Any
"""A parsed message. A field that is absent or of another type is zero, or empty."""


class Schema:
    """A type of message. Each field is its number and its type: a name such as "float", or a `Schema`.

    A type in a list marks a repeated field.
    """

    def __init__(self, **fields: tuple[int, str | Schema | list[str] | list[Schema]]) -> None:
        self._fields = fields

    def parse(self, data: bytes) -> Message:
        """Parse a message. Raises LogError if it is damaged or too large."""
        import google.protobuf.message  # loaded on demand: every run looks for logs, few find such

        if len(data) > MESSAGE_BYTES_MAX:
            raise LogError("a message is too large")
        try:
            return self._message_class.FromString(data)
        except google.protobuf.message.DecodeError as error:
            raise LogError("a field is damaged or cut off") from error

    def parse_or_empty(self, data: bytes) -> Message:
        """Parse a message that some products use for other content, and return an empty one for those."""
        try:
            return self.parse(data)
        except LogError:
            return self.parse(b"")

    @cached_property
    def _message_class(self) -> Any:
        from google.protobuf import descriptor_pb2, message_factory

        file = descriptor_pb2.FileDescriptorProto(name="log.proto", syntax="proto2")
        self._describe(file.message_type.add(name="Root"), ".Root")
        return message_factory.GetMessages([file])["Root"]

    def _describe(self, descriptor: Any, path: str) -> None:
        for name, (number, declared) in self._fields.items():
            kind, label = (declared[0], "REPEATED") if isinstance(declared, list) else (declared, "OPTIONAL")
            field = descriptor.field.add(name=name, number=number, label=f"LABEL_{label}")
            if isinstance(kind, Schema):
                field.type, field.type_name = field.TYPE_MESSAGE, f"{path}.Type{number}"
                kind._describe(descriptor.nested_type.add(name=f"Type{number}"), field.type_name)
            else:
                field.type = field.Type.Value(f"TYPE_{kind.upper()}")


def padded(values: Any, count: int, default: float = 0.0) -> list[float]:
    """Return the first `count` values of a repeated field; `default` for all of them if there are fewer."""
    return values[:count] if len(values) >= count else [default] * count


def fields(data: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Yield the number and value of a file's fields: an integer, or its bytes. Raises LogError at a damaged one.

    The library parses only whole messages, so it would lose a recording that is cut off, and expand a hostile one to
    gigabytes before it could be refused.
    """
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
