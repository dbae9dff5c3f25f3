"""A file server on this machine that can fail in the ways in which servers fail."""

from __future__ import annotations

import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class FileServer(ThreadingHTTPServer):
    """Serves `content` at any address. `ranges` is what was asked for, one entry per request."""

    daemon_threads = True

    def __init__(self, content: bytes) -> None:
        super().__init__(("127.0.0.1", 0), _Answer)
        self.content = content
        self.ranges: list[str | None] = []
        self.breaks_after: list[int] = []  # bytes that the next answers send before the connection is lost
        self.knows_ranges = True
        self.states_length = True
        self.redirect: str | None = None
        self.sent = 0

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_address[1]}/weights.pth"


class _Answer(BaseHTTPRequestHandler):
    server: FileServer

    def do_GET(self) -> None:
        asked = self.headers["Range"]
        self.server.ranges.append(asked)
        start = int(re.findall(r"\d+", asked)[0]) if asked and self.server.knows_ranges else 0
        if self.server.redirect is not None:
            self.send_response(302)
            self.send_header("Location", self.server.redirect)
            self.end_headers()
        elif start and start >= len(self.server.content):
            self.send_error(416)
        else:
            self._send(self.server.content[start:], 206 if start else 200)

    def _send(self, data: bytes, status: int) -> None:
        self.send_response(status)
        if self.server.states_length:
            self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        if self.server.breaks_after:
            data = data[: self.server.breaks_after.pop(0)]
        with suppress(OSError):  # the client has had enough
            for position in range(0, len(data), 1 << 16):
                self.wfile.write(data[position : position + (1 << 16)])
                self.server.sent += 1 << 16

    def log_message(self, format: str, *args: object) -> None:
        pass


@contextmanager
def serving(content: bytes) -> Iterator[FileServer]:
    """A server in a thread of its own, until the block ends."""
    with FileServer(content) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()
