"""Messages that name options as data, so that each interface can spell them in its own way.

The same option is `--border fill` on the command line, `border="fill"` in Python, and a labelled control on the page of
`stabilize tune`. A `Message` keeps its options apart from its plain text, so no interface has to search the text for
them, and a file that happens to be called `--crf 3.mp4` keeps its name:

    raise UsageError(Message(f"{path} would be cropped: add ", Option("--border", "fill")))

Both classes are strings that read as on the command line, and both can be pickled. String operations such as `+` and
f-strings return plain text without the options, so build a longer message by nesting: `Message(f"{path}: ", error)`.
"""

from collections.abc import Callable, Iterable
from typing import Self


class Option(str):
    """An option that a message names, with or without a value."""

    flag: str
    """The option's name on the command line, such as "--max-crop", or a setting's name, such as "path.max_crop"."""
    value: str | float | None
    """Its value. True stands for a switch that is turned on, and None names the option without a value."""

    def __new__(cls, flag: str, value: str | float | None = None) -> Self:
        option = super().__new__(cls, flag if value is None or value is True else f"{flag} {value}")
        option.flag, option.value = flag, value
        return option


class Message(str):
    """The concatenation of plain texts, options, other messages, and the messages of exceptions."""

    parts: tuple[str, ...]
    """The plain texts and the `Option`s, in order. Nested messages are flattened."""

    def __new__(cls, *pieces: str | BaseException) -> Self:
        parts = tuple(part for piece in pieces for part in _parts_of(piece))
        message = super().__new__(cls, "".join(parts))
        vars(message)["parts"] = parts  # a subclass may forbid assignments to attributes
        return message

    def spell_options(self, spell: Callable[[Option], str]) -> Message:
        """Return a copy whose text has `spell(option)` in the place of each option.

        The copy keeps the original parts, so `Message(copy)` reads as on the command line again.
        """
        copy = Message(*(spell(part) if isinstance(part, Option) else part for part in self.parts))
        copy.parts = self.parts
        return copy


def join_messages(separator: str, messages: Iterable[str]) -> Message:
    """Join messages like `separator.join(messages)`, but keep their options."""
    pieces = [piece for message in messages for piece in (separator, message)]
    return Message(*pieces[1:])


def _parts_of(piece: str | BaseException) -> tuple[str, ...]:
    """Return the plain texts and options that a string or an exception's message consists of."""
    if isinstance(piece, BaseException):
        has_message = len(piece.args) == 1 and isinstance(piece.args[0], Message)
        piece = piece.args[0] if has_message else str(piece)
    if isinstance(piece, Message):
        return piece.parts
    return (piece if isinstance(piece, Option) else str(piece),)
