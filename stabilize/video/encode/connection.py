"""Send bytes to a URL whose protocol begins with a handshake, and give up on a server that does not answer.

PyAV opens an output URL without a timeout and without releasing the interpreter, so nothing in this process could end
that wait. A child process therefore holds the connection. FFmpeg's `data` muxer writes each packet as it is.
"""

import errno
import faulthandler
import os
from concurrent.futures import wait
from fractions import Fraction
from functools import cache
from typing import Any

import av

from stabilize.runtime.processes import ChildExitError, ChildProcess

HANDSHAKE_SCHEMES = ("rtmp", "rtmps", "rtmpt", "rtmpts", "tls")  # RTSP has its own timeout
ORPHAN_S = 10.0  # after the timeout, until a child that still waits ends itself
TICK_S = Fraction(1, 1000)  # a muxer wants increasing timestamps, although `data` writes none


class Connection:
    """Writes to a URL through a `child`, which the caller closes. The methods raise FFmpeg's errors and OSError."""

    def __init__(self, url: str, child: ChildProcess) -> None:
        self._url, self._child = url, child
        self._packets = 0

    def connect(self, timeout_s: float) -> bool:
        """Return whether the server has answered in time."""
        self._call(_start)
        connecting = self._child.submit(_connect, self._url, timeout_s)
        if not wait([connecting], timeout_s).done:
            return False
        connecting.result()
        return True

    def write(self, data: bytes) -> None:
        """Send all of the data."""
        self._call(_write, self._url, data, self._packets)
        self._packets += 1

    def close(self) -> None:
        """End the stream, and disconnect."""
        self._call(_close, self._url)

    def _call(self, function: Any, *arguments: object) -> None:
        try:
            self._child.call(function, *arguments)
        except ChildExitError as error:
            raise OSError(errno.EIO, str(error)) from None


def _start() -> None:
    """Let the child import this module, so that its start does not count towards the timeout."""


@cache
def _output(url: str) -> Any:
    """Return the child's open container."""
    container = av.open(url, "w", format="data", container_options={"flush_packets": "1"})
    container.add_data_stream("bin_data").time_base = TICK_S
    return container


def _connect(url: str, timeout_s: float) -> None:
    """While it waits, the child cannot notice that its parent was killed. This watchdog needs no interpreter."""
    with open(os.devnull, "w") as discarded:
        faulthandler.dump_traceback_later(timeout_s + ORPHAN_S, file=discarded, exit=True)
        try:
            _output(url).start_encoding()
        finally:
            faulthandler.cancel_dump_traceback_later()


def _write(url: str, data: bytes, number: int) -> None:
    packet = av.Packet(data)
    packet.stream, packet.time_base = _output(url).streams[0], TICK_S
    packet.pts = packet.dts = number
    _output(url).mux(packet)


def _close(url: str) -> None:
    _output(url).close()
