"""A file server on this machine that can fail in the ways in which servers fail."""

import gzip
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class FileServer(ThreadingHTTPServer):
    """Serves `content` at any address."""

    daemon_threads = True

    def __init__(self, content: bytes) -> None:
        super().__init__(("127.0.0.1", 0), _Answer)
        self.content = content
        self.requests = 0
        self.breaks_after: list[int] = []  # bytes that the next answers send before the connection is lost
        self.states_length = True
        self.redirect: str | None = None
        self.sent = 0
        self.refusals: list[int] = []  # statuses of the next answers
        self.retry_after_s = 0
        self.delay_s = 0.0
        self.is_chunked = False
        self.is_gzipped = False  # although the client has not asked for it
        self.login: str | None = None  # of the last request

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_address[1]}/weights.pth"


class _Answer(BaseHTTPRequestHandler):
    server: FileServer

    def do_GET(self) -> None:
        self.server.requests += 1
        self.server.login = self.headers["Authorization"]
        time.sleep(self.server.delay_s)
        if self.server.refusals:
            self.send_response(self.server.refusals.pop(0))
            self.send_header("Retry-After", str(self.server.retry_after_s))
            self.end_headers()
        elif self.server.redirect is not None:
            self.send_response(302)
            self.send_header("Location", self.server.redirect)
            self.end_headers()
        else:
            self._send()

    def _send(self) -> None:
        data = gzip.compress(self.server.content, 0) if self.server.is_gzipped else self.server.content
        self.send_response(200)
        if self.server.is_gzipped:
            self.send_header("Content-Encoding", "gzip")
        if self.server.is_chunked:
            self.send_header("Transfer-Encoding", "chunked")
            data = b"%08x\r\n%b\r\n0\r\n\r\n" % (len(data), data)
        elif self.server.states_length:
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
def serving(content: bytes, tls: ssl.SSLContext | None = None) -> Iterator[FileServer]:
    """A server in a thread of its own, until the block ends."""
    with FileServer(content) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()
