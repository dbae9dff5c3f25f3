"""Text of a log as programs, spreadsheets and people save it: any usual encoding, line ends and minus signs."""

from __future__ import annotations

import io
from pathlib import Path
from typing import BinaryIO, TextIO

from stabilize.files import local_file, text_encoding
from stabilize.files.reading import open_regular
from stabilize.gyro.errors import file_errors

HEAD_BYTES = 1 << 16
# Spreadsheets and web pages put other signs for minus, and blanks that do not break a line.
_PLAIN = dict.fromkeys(map(ord, "\u2212\u2010\u2011\u2013\ufe63\uff0d"), "-") | dict.fromkeys(
    map(ord, "\u00a0\u2009\u202f"), " "
)


def open_log(path: Path) -> BinaryIO:
    """Open a log. Raises InputError unless it is a regular file: a pipe could block, a device be endless."""
    with file_errors():
        return open_regular(local_file(path), str(path))


def open_text(path: Path) -> TextIO:
    """Open a log as text; all line ends become \\n. Raises as `open_log`."""
    file = open_log(path)
    encoding = text_encoding(file.read(HEAD_BYTES), is_head=True)
    file.seek(0)
    return io.TextIOWrapper(file, encoding=encoding, errors="replace")


def head_text(head: bytes) -> str | None:
    """Return the start of a text with plain signs and \\n as line ends; None for binary data."""
    text = io.TextIOWrapper(io.BytesIO(head), text_encoding(head, is_head=True), "replace").read()
    return None if "\0" in text else plain(text)


def plain(text: str) -> str:
    """Return the text with ASCII's minus and blank in place of their look-alikes."""
    return text if text.isascii() else text.translate(_PLAIN)
