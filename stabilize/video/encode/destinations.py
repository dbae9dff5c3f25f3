"""Where live video goes if not into a file: standard output, a named pipe, or the network."""

import errno
import os
import re
import stat
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from io import FileIO
from pathlib import Path

from stabilize.errors import OutputError, UsageError
from stabilize.notes.messages import Message, Option

Y4M = "y4m"
FORMATS = {
    "mpegts": ".ts",
    "matroska": ".mkv",
    "flv": ".flv",
    "mp4": ".mp4",
    "nut": ".nut",
    "webm": ".webm",
    Y4M: ".y4m",
}
"""FFmpeg's name of each container that can be written without seeking, with the suffix of its files."""
FORMAT_ALIASES = {suffix[1:]: name for name, suffix in FORMATS.items()} | {"yuv4mpegpipe": Y4M}
SCHEMES = {
    **dict.fromkeys(("rtmp", "rtmps", "rtmpt", "rtmpts"), "flv"),
    **dict.fromkeys(("udp", "tcp", "tls", "srt", "rist", "rtp", "rtsp", "http", "https"), "mpegts"),
}
"""The protocols of FFmpeg that send a stream, with the container that is usual for each."""
OWN_MUXERS = {"rtp": "rtp_mpegts", "rtsp": "rtsp"}  # of protocols that frame the packets themselves
UNPACED_SCHEMES = ("tcp", "tls")  # whose receiver sets the pace; the others expect real time
WINDOWS_PIPES = "\\\\.\\pipe\\"
RETRY_S = 0.05
PIPE_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class Destination:
    """An output that cannot seek."""

    name: str
    """For messages. That of a URL has no path, login or query, which may hold a key."""
    place: str = field(repr=False)
    """The URL or the path; "-" for standard output."""
    format: str
    """A key of `FORMATS`."""
    scheme: str = ""
    """Of a URL."""

    @property
    def is_standard_output(self) -> bool:
        """Whether it is standard output."""
        return self.place == "-"

    @property
    def muxer(self) -> str:
        """FFmpeg's name of the muxer."""
        return OWN_MUXERS.get(self.scheme, self.format)

    @property
    def expects_real_time(self) -> bool:
        """Whether a recorded clip must not be sent faster than it plays."""
        return bool(self.scheme) and self.scheme not in UNPACED_SCHEMES


STANDARD_OUTPUT = Destination("standard output", "-", Y4M)


def is_url(name: str) -> bool:
    """Whether a name has the form `scheme://...`."""
    scheme, separator, _ = name.partition("://")
    return bool(separator) and len(scheme) > 1 and scheme.replace("+", "").isalnum()


def check_url_spelling(name: str) -> None:
    """Raise UsageError for a URL that lacks a slash. As a file's name, it would be printed with its key."""
    scheme, colon, _ = name.partition(":")
    if colon and scheme.lower() in SCHEMES and not is_url(name) and not os.path.exists(name):
        raise UsageError(f"a URL of {scheme} must begin with {scheme}://")


def without_secrets(url: str) -> str:
    """Return the scheme, host and port of a URL. A login, a stream key or a token may be in any other part."""
    scheme, _, rest = url.partition("://")
    authority, *later = re.split(r"[/?# ]", rest, maxsplit=1)
    if "@" in "".join(later):  # That may end a password with a slash in it, so no part is known to be the host.
        return f"{scheme}://..."
    return f"{scheme}://{authority.rpartition('@')[2]}" + ("/..." if any(later) else "/" * len(later))


def find_destination(target: str, format_name: str | None) -> Destination | None:
    """Return what `-o` and `--format` mean; None for a file. Nothing is opened. Raises UsageError."""
    chosen = None if format_name is None else FORMAT_ALIASES.get(format_name.lower(), format_name.lower())
    if chosen is not None and chosen not in FORMATS:
        raise UsageError(Message(Option("--format"), f" must be one of {', '.join(FORMATS)}, not {format_name!r:.40}"))
    if target == "-":
        return replace(STANDARD_OUTPUT, format=chosen or Y4M)
    if is_url(target):
        return _network_destination(target, chosen)
    check_url_spelling(target)
    of_suffix = FORMAT_ALIASES.get(Path(target).suffix.lower()[1:])
    if _is_pipe(target):
        return Destination(target, target, chosen or of_suffix or Y4M)
    if chosen not in (None, of_suffix):
        reason = " is for standard output, a named pipe or a URL; the format of a file follows from its extension"
        raise UsageError(Message(f"{target}: ", Option("--format"), reason))
    return None


def _network_destination(url: str, chosen: str | None) -> Destination:
    scheme, name = url.partition("://")[0].lower(), without_secrets(url)
    if scheme not in SCHEMES:
        raise UsageError(
            f"{name}: cannot stream to {scheme}; give a file, a named pipe or a URL of {', '.join(SCHEMES)}"
        )
    is_fixed = scheme in OWN_MUXERS or SCHEMES[scheme] == "flv"
    if chosen == Y4M or (is_fixed and chosen not in (None, SCHEMES[scheme])):
        raise UsageError(Message(f"{name}: {scheme} cannot carry {chosen}; remove ", Option("--format")))
    return Destination(name, scheme + url[len(scheme) :], chosen or SCHEMES[scheme], scheme)


def _is_pipe(target: str) -> bool:
    try:
        return target.lower().startswith(WINDOWS_PIPES) or stat.S_ISFIFO(os.stat(target).st_mode)
    except (OSError, ValueError):
        return False


def open_pipe(destination: Destination, is_over: Callable[[], bool]) -> FileIO:
    """Open standard output, or wait for the reader of a named pipe. Raises OSError, or OutputError if it `is_over`.

    The stream has no buffer, which could not be closed while a reader stalls.
    """
    if destination.is_standard_output:
        return _with_large_buffer(os.dup(1))
    flags = os.O_WRONLY | getattr(os, "O_NONBLOCK", 0) | getattr(os, "O_BINARY", 0)
    while not is_over():
        try:
            return _with_large_buffer(os.open(destination.place, flags))
        except OSError as error:
            if error.errno != errno.ENXIO:  # which says that there is no reader yet
                raise
        time.sleep(RETRY_S)
    raise OutputError(f"{destination.name}: nothing was written, because no program opened this pipe for reading")


def _with_large_buffer(descriptor: int) -> FileIO:
    """With Linux's usual pipe of 64 KiB, the writer and the reader of one raw frame would take turns fifty times."""
    if sys.platform == "linux":
        import fcntl

        with suppress(OSError):  # it is no pipe, or the user's pipes have used up their memory
            fcntl.fcntl(descriptor, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    return FileIO(descriptor, "wb")


def reader_gone(destination: Destination) -> OutputError:
    """Return the error for a pipe or connection that was closed at its other end."""
    return OutputError(f"{destination.name}: the reader has gone away; start it again, and then this command")
