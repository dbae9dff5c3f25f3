"""Servers on the loopback interface that send a test's own data."""

import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


@contextmanager
def tcp_source(*pieces: bytes | float) -> Iterator[str]:
    """Provide the URL of a server that sends the bytes, and pauses for the seconds between them."""

    def send():
        with suppress(OSError), server.accept()[0] as connection:
            for piece in pieces:
                connection.sendall(piece) if isinstance(piece, bytes) else time.sleep(piece)

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=send, daemon=True).start()
        yield f"tcp://127.0.0.1:{server.getsockname()[1]}"


@contextmanager
def web_server(respond) -> Iterator[str]:
    """Provide the URL of a server that answers with `respond(path)`."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            body = respond(self.path)
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
