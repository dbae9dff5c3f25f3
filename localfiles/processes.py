"""Processes that end with the one that started them, even where that is killed.

Each waits for the end of a pipe that only its owner can write to: the system closes it with the owner.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing import get_context
from multiprocessing.connection import Connection
from typing import Any


@contextmanager
def process_pool(count: int, prepare: Callable[[], object] | None = None) -> Iterator[Executor]:
    """At most so many processes, each of which calls `prepare` first. An error in the block ends them at once.

    They are started afresh, for a fork would inherit the threads of libraries in an undefined state: a program that
    uses them needs `if __name__ == "__main__":`.
    """
    context = get_context("spawn")
    reader, writer = context.Pipe(duplex=False)
    with reader, writer, ProcessPoolExecutor(count, context, _begin, (reader, prepare)) as pool:
        try:
            yield pool
        except BaseException:
            writer.close()
            raise


def _begin(owner: Connection, prepare: Callable[[], object] | None) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the owner, too
    end_with(lambda: owner.poll(None))
    if prepare is not None:
        prepare()


def start_python(program: str, **streams: Any) -> subprocess.Popen[bytes]:
    """Start Python on a program whose standard input ends with this process: it calls `end_with_input` first.

    It has the modules that this process has, never those of the current folder, and ignores Ctrl-C, which reaches this
    process, too. `streams` are those of `subprocess.Popen`.
    """
    start = f"import signal, sys; signal.signal(signal.SIGINT, signal.SIG_IGN); sys.path[:] = {sys.path!r}; {program}"
    return subprocess.Popen([sys.executable, "-P", "-c", start], stdin=subprocess.PIPE, **streams)


def owned_message(clean_up_s: float) -> bytes:
    """Read the owner's one message from standard input, then call `end_with_input`."""
    message = sys.stdin.buffer.read(int(sys.stdin.buffer.readline()))
    end_with_input(clean_up_s)
    return message


def end_with_input(clean_up_s: float = 0.0) -> None:
    """End this process when its standard input ends, like `end_with`. Other code finds standard input empty."""
    # On Windows a pending read blocks every other call on that pipe, and a DLL with its own C runtime, such as numpy's
    # OpenBLAS, inspects standard input while it loads. So the pipe moves to a descriptor that nothing else knows.
    pipe = os.dup(0)
    with open(os.devnull, "rb") as null:
        os.dup2(null.fileno(), 0)
    end_with(lambda: os.read(pipe, 1), clean_up_s)


def end_with(wait_for_owner: Callable[[], object], clean_up_s: float = 0.0) -> None:
    """End this process when `wait_for_owner`, which a thread calls, returns. It gets SIGTERM so long before."""

    def watch() -> None:
        wait_for_owner()
        if clean_up_s:
            if os.name == "nt":  # where `kill` leaves no time
                signal.raise_signal(signal.SIGTERM)
            else:
                os.kill(os.getpid(), signal.SIGTERM)  # wakes the main thread where it waits
            time.sleep(clean_up_s)
        os._exit(1)

    threading.Thread(target=watch, name="owner", daemon=True).start()
