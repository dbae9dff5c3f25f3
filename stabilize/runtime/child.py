"""The program of a child process, and the messages that it exchanges with its parent (`processes.ChildProcess`).

A message is its length followed by a pickle. Each request, on standard input, is a function without arguments. The
child calls them in order, and replies on standard output with any number of EVENT messages and one RESULT or ERROR.
Its log records travel the same way, as LOG messages.
The system closes standard input when the parent ends, even if that is killed, and then the child ends too.
"""

import os
import pickle
import signal
import struct
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import IO, NoReturn

from stabilize.runtime.log_records import forward_records

EVENT, LOG, RESULT, ERROR = "event", "log", "result", "error"
GREETING = b"stabilize child\n"  # precedes the replies, because a sitecustomize module may have printed something
_LENGTH = struct.Struct("<Q")
_replies: IO[bytes] | None = None  # global, like the standard output that it replaces
_replies_lock = threading.Lock()


def write_message(pipe: IO[bytes], message: bytes) -> None:
    """Write a message. If the other side has ended, it is dropped: the reader of the opposite pipe reports that."""
    with suppress(OSError):
        pipe.write(_LENGTH.pack(len(message)))
        pipe.write(message)
        pipe.flush()


def read_messages(pipe: IO[bytes]) -> Iterator[bytes]:
    """Yield the complete messages of a pipe until it ends."""
    while len(header := pipe.read(_LENGTH.size)) == _LENGTH.size:
        (length,) = _LENGTH.unpack(header)
        message = pipe.read(length)
        if len(message) == length:
            yield message


def send_event(event: object) -> None:
    """Pass a value, such as progress, to the `on_event` callback of the parent. Any thread of a child may call this."""
    _reply(pickle.dumps((EVENT, event)))


def serve(clean_up_s: float, idle_s: float | None, log_levels: dict[str, int]) -> NoReturn:
    """Answer requests until standard input ends.

    `clean_up_s` and `idle_s` are those of `ChildProcess`. `log_levels` has the levels of the parent's loggers by name.
    """
    global _replies  # noqa: PLW0603
    _replies = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # what a library prints is no reply
    _replies.write(GREETING)
    forward_records(log_levels, lambda fields: _reply(pickle.dumps((LOG, fields))))
    requests: SimpleQueue[bytes | None] = SimpleQueue()
    arguments = _take_standard_input(), requests, clean_up_s
    threading.Thread(target=_receive, args=arguments, name="parent", daemon=True).start()
    request = requests.get()
    with suppress(Empty):
        while request is not None:
            _reply(_execute(request))
            request = requests.get(timeout=idle_s)
    os._exit(0)  # without the interpreter's shutdown, because threads of a library may still run


def _take_standard_input() -> IO[bytes]:
    """Return the pipe of the requests, and leave standard input empty for all other code."""
    # On Windows a pending read blocks every other call on that pipe, and a DLL with its own C runtime, such as NumPy's
    # OpenBLAS, inspects standard input while it loads.
    pipe = os.fdopen(os.dup(0), "rb")
    with open(os.devnull, "rb") as null:
        os.dup2(null.fileno(), 0)
    return pipe


def _receive(pipe: IO[bytes], requests: SimpleQueue[bytes | None], clean_up_s: float) -> NoReturn:
    """Queue the requests, and end this process when the pipe is closed, whatever the main thread is doing."""
    try:
        for request in read_messages(pipe):
            requests.put(request)
        requests.put(None)
        if clean_up_s:
            if os.name == "nt":  # where `kill` leaves no time
                signal.raise_signal(signal.SIGTERM)
            else:
                os.kill(os.getpid(), signal.SIGTERM)  # also wakes the main thread if it waits
            time.sleep(clean_up_s)
    finally:
        os._exit(1)


def _execute(request: bytes) -> bytes:
    """Call the function of a request, and return the reply."""
    try:
        function = pickle.loads(request)  # noqa: S301 - from the process that started this one
        return pickle.dumps((RESULT, function()), pickle.HIGHEST_PROTOCOL)
    except Exception as error:  # noqa: BLE001 - raised again in the parent
        return pickle.dumps((ERROR, (_transferable(error), traceback.format_exc())))
    finally:
        with suppress(OSError, ValueError):
            sys.stdout.flush()


def _transferable(error: Exception) -> Exception:
    """Return an exception if it survives pickling, and otherwise one that describes it."""
    try:
        pickle.loads(pickle.dumps(error))  # noqa: S301 - our own bytes
    except Exception:  # noqa: BLE001 - whatever its class raises
        return RuntimeError(f"{type(error).__name__}: {error}")
    return error


def _reply(message: bytes) -> None:
    assert _replies is not None, "this is not a child process"
    with _replies_lock:
        write_message(_replies, message)
