"""Serve the page on this machine alone, until it is told to end."""

import asyncio
import secrets
import socket
import tempfile
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import uvicorn

from stabilize.errors import UsageError, file_errors
from stabilize.files import write_text
from stabilize.notes.messages import Message, Option
from stabilize.tuning.guard import App, Guard

type End = Callable[[], None]
HOST = "127.0.0.1"
END_S = 1  # for answers that are under way when the server ends


class _Server(uvicorn.Server):
    """Stop signals are the program's own affair (`runtime.signals`)."""

    @contextmanager
    def capture_signals(self) -> Iterator[None]:
        yield


@contextmanager
def redirect_file(address: str) -> Iterator[Path]:
    """Yield a page that leads to the address, in a folder that only this user can read.

    The browser is started with this file, because other users can read its command line, and the address has the token.
    """
    with tempfile.TemporaryDirectory(prefix="stabilize-tune-") as folder:
        file = Path(folder, "open.html")
        with file_errors():
            write_text(file, f'<!doctype html><meta http-equiv="refresh" content="0; url={address}">\n')
        yield file


def serve(app: Callable[[End], App], port: int, opened: Callable[[str, End], None]) -> None:
    """Serve `app(end)`. `opened(address, end)` is called when it can be loaded; `end()` ends the server.

    Port 0 is any that is free. Raises UsageError for one that is taken.
    """
    try:
        listening = socket.create_server((HOST, port))
    except OSError as error:
        raise UsageError(
            Message(f"cannot listen on port {port} ({error.strerror or error}); choose another ", Option("--port"))
        ) from error
    with closing(listening):
        # Connections inherit it. Without it a small answer waits for the acknowledgement of its headers.
        listening.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        port, token = listening.getsockname()[1], secrets.token_urlsafe(24)

        def end() -> None:
            server.should_exit = True

        config = uvicorn.Config(
            Guard(app(end), token, port),
            log_level="warning",
            access_log=False,
            server_header=False,
            lifespan="off",
            ws="none",
            timeout_graceful_shutdown=END_S,
        )
        server = _Server(config)
        opened(f"http://{HOST}:{port}/{token}/", end)
        asyncio.run(server.serve([listening]))
