"""Standard output and error streams that do not raise on write failures.

A closed pipe, a full disk or a closed stream is recorded and reported at exit, whichever code writes (this project,
Typer, rich). rich cannot take this over, because with a closed stream the next output file would get its descriptor,
and be overwritten by messages.
"""

import codecs
import errno
import io
import os
import select
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TextIO

from stabilize.files.errors import reason

ERROR_HANDLER = "stabilize.substitute"
SUBSTITUTES = {"↑": "^", "↓": "v"}  # of the metrics' tables; a redirected stream on Windows has an ANSI code page


class Outlet(io.RawIOBase):
    """A standard stream that records its first write failure and discards everything written after it."""

    def __init__(self, descriptor: int) -> None:
        self.name = descriptor
        self.failure: OSError | None = None
        # Not io.FileIO: for a Windows console, `open` returns a stream that writes Unicode whatever the code page.
        self._raw = open(descriptor, "wb", buffering=0, closefd=False)  # noqa: SIM115

    def fileno(self) -> int:
        return self._raw.fileno()

    def isatty(self) -> bool:
        return self._raw.isatty()

    def writable(self) -> bool:
        return True

    def write(self, data: object) -> int:
        view = memoryview(data)  # type: ignore[arg-type]
        if self.failure is None:
            try:
                write_all(self._raw, view)
            except OSError as error:
                self.failure = error
        return view.nbytes


def write_all(stream: io.RawIOBase, data: bytes | memoryview) -> None:
    """Write all data to a stream that may be non-blocking or accept partial writes."""
    rest = memoryview(data)
    while rest:
        with pipe_errors():
            written = stream.write(rest)
        if written is None:  # non-blocking and full
            select.select([], [stream], [])
        else:
            rest = rest[written:]


@contextmanager
def pipe_errors() -> Iterator[None]:
    """Raise BrokenPipeError on every system for a write to a pipe whose reader has gone. Windows reports EINVAL."""
    try:
        yield
    except OSError as error:
        if sys.platform == "win32" and error.errno == errno.EINVAL:
            raise BrokenPipeError(errno.EPIPE, os.strerror(errno.EPIPE)) from error
        raise


def guard() -> Outlet:
    """Replace sys.stdout and sys.stderr by such streams; return that of stdout."""
    _open_closed()
    outlet = Outlet(1)
    sys.stdout = _text(outlet, sys.__stdout__, outlet.isatty())
    sys.stderr = _text(Outlet(2), sys.__stderr__, True)
    return outlet


def lost(outlet: Outlet) -> str | None:
    """Return why writing to stdout failed; None if it did not, or if the reader closed the pipe."""
    sys.stdout.flush()
    failure = outlet.failure
    if failure is None or isinstance(failure, BrokenPipeError):
        return None
    return "it is closed" if failure.errno == errno.EBADF else reason(failure)


def _open_closed() -> None:
    """Open closed standard streams, or the next opened file would get their number and receive printed text."""
    for number in (0, 1, 2):
        try:
            os.fstat(number)
        except OSError:
            os.open(os.devnull, os.O_RDONLY)  # gets the lowest free number; read-only, so that writing fails


def _text(outlet: Outlet, original: TextIO | None, line_buffering: bool) -> TextIO:
    encoding = original.encoding if original else "utf-8"  # on Windows, a console and a pipe differ in it
    buffer = io.BufferedWriter(outlet)
    codecs.register_error(ERROR_HANDLER, _substitute)
    return io.TextIOWrapper(buffer, encoding, errors=ERROR_HANDLER, line_buffering=line_buffering)


def _substitute(error: UnicodeError) -> tuple[str, int]:
    """Replace what the encoding lacks, and the invalid bytes of file names: by a substitute, or else by an escape."""
    assert isinstance(error, UnicodeEncodeError)
    text = "".join(SUBSTITUTES.get(character, character) for character in error.object[error.start : error.end])
    return text.encode("ascii", "backslashreplace").decode(), error.end
