"""Send bytes to a URL whose protocol begins with a handshake, and give up on a server that does not answer.

PyAV opens an output URL without options and without releasing the interpreter, so nothing could end that wait. FFmpeg's
`tee` muxer opens its outputs itself, with options, and its `data` muxer writes each packet as it is.
"""

from __future__ import annotations

import re
from fractions import Fraction

import av

HANDSHAKE_SCHEMES = ("rtmp", "rtmps", "tls", "https")  # RTSP has its own timeout, and tunnelled RTMP ignores any
TICK_S = Fraction(1, 1000)  # a muxer wants increasing timestamps, although `data` writes none


class Connection:
    """Connects at once. Raises FFmpeg's errors, and its TimeoutError where the server is silent for `timeout_s`."""

    def __init__(self, url: str, timeout_s: float) -> None:
        escaped_url = re.sub(r"([\\'|\s])", r"\\\1", url)
        output = f"[f=data:flush_packets=1:rw_timeout={round(timeout_s * 1e6)}]{escaped_url}"
        self._container = av.open(output, "w", format="tee")
        self._stream = self._container.add_data_stream("bin_data")
        self._stream.time_base = TICK_S
        self._packets = 0
        self._container.start_encoding()

    def write(self, data: bytes) -> None:
        """Send all of the data."""
        packet = av.Packet(data)
        packet.stream, packet.time_base = self._stream, TICK_S
        packet.pts = packet.dts = self._packets
        self._packets += 1
        self._container.mux(packet)

    def close(self) -> None:
        """End the stream, and disconnect."""
        self._container.close()
