"""Text of a log as programs, spreadsheets and people save it: any usual encoding, line ends and minus signs."""

import io
from pathlib import Path
from typing import BinaryIO, TextIO

from stabilize.files import local_file, text_encoding
from stabilize.files.reading import open_regular
from stabilize.gyro.errors import file_errors

HEAD_BYTES = 1 << 16
NULL_LINES_FRACTION_MAX = 0.1  # In random bytes, half of the lines hold a null byte.
# Spreadsheets and web pages put other signs for minus, and blanks that do not break a line.
_PLAIN = dict.fromkeys(map(ord, "\u2212\u2010\u2011\u2013\ufe63\uff0d"), "-") | dict.fromkeys(
    map(ord, "\u00a0\u2009\u202f"), " "
)


def open_log(path: Path) -> BinaryIO:
    """Open a log. Raises InputError unless it is a regular file: a pipe could block, a device be endless."""
    with file_errors():
        return open_regular(local_file(path), str(path))


def log_encoding(head: bytes) -> str:
    """Return the codec of a log, given its start. Among the code pages, the sign for degrees in its unit decides."""
    return text_encoding(head, is_head=True, expected="°/s")


def open_text(path: Path) -> TextIO:
    """Open a log as text; all line ends become \\n. Raises as `open_log`."""
    file = open_log(path)
    encoding = log_encoding(file.read(HEAD_BYTES))
    file.seek(0)
    return io.TextIOWrapper(file, encoding=encoding, errors="replace")


def head_text(head: bytes) -> str | None:
    """Return the start of a text with plain signs and \\n as line ends; None for binary data.

    Null bytes in a few later lines are damage, as a power cut leaves at the end of a log, and spoil only those lines.
    """
    text = io.TextIOWrapper(io.BytesIO(head), log_encoding(head), "replace").read()
    has_null = ["\0" in line for line in text.split("\n")]
    is_binary = has_null[0] or sum(has_null) > NULL_LINES_FRACTION_MAX * len(has_null)
    return None if is_binary else plain(text)


def plain(text: str) -> str:
    """Return the text with ASCII's minus and blank in place of their look-alikes, and `?` for a null byte."""
    text = text.replace("\0", "?")
    return text if text.isascii() else text.translate(_PLAIN)
