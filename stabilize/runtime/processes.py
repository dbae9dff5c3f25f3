"""Call functions in child processes, with the futures of `concurrent.futures`. Every child of ours is started here.

A child searches only the folders that its parent's import path names, and not the current folder. It does not import
the parent's main script, ignores Ctrl-C (which reaches the parent too), and ends with the parent.
`child.py` is its program. `loky` is not used, because its workers outlive a killed parent, and its resource tracker
runs modules of the current folder.
"""

import os
import pickle
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor, Executor, Future, ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from functools import partial
from queue import SimpleQueue
from typing import IO, Any, Self

from stabilize.runtime.child import ERROR, EVENT, GREETING, LOG, read_messages, write_message
from stabilize.runtime.import_path import ROOT
from stabilize.runtime.log_records import handle_forwarded_record, logger_levels

POLL_S = 0.2  # on Windows, Ctrl-C does not interrupt a wait, so each one is short
EXIT_S = 5.0  # time for a child to exit after it has closed its output
SIGKILL = 9  # Linux sends this signal when memory runs out; the `signal` module lacks the name on Windows


class ChildExitError(BrokenExecutor):
    """A child process ended before it returned a result."""

    def __init__(self, exit_code: int) -> None:
        super().__init__(exit_code)
        self.exit_code = exit_code
        """Negative if a signal ended it."""

    def __str__(self) -> str:
        cause = f"signal {-self.exit_code}" if self.exit_code < 0 else f"exit code {self.exit_code}"
        if self.exit_code == -SIGKILL:
            cause += ", possibly for lack of memory"
        return f"the worker process ended with {cause}"


class _RemoteError(Exception):
    """The cause of an exception from a child: its text is the traceback in that process."""


class ChildProcess:
    """A Python process that runs the submitted calls in order, until it is closed.

    What it prints goes to the standard error of this process, and its log records go to the loggers of this process.
    If it dies, its calls fail with `ChildExitError`. The attributes `on_event` and `clip` may change between calls.

    Args:
        on_event: Called in another thread with each value that the child passes to `child.send_event`.
        clean_up_s: If positive, the child is stopped by SIGTERM, and has this many seconds to remove its files.
        idle_s: If given, the child ends when no further call arrives for this many seconds.

    Raises:
        OSError: No process can be started.
    """

    def __init__(
        self, on_event: Callable[[Any], None] | None = None, clean_up_s: float = 0.0, *, idle_s: float | None = None
    ) -> None:
        self.clip = ""
        """Name of the clip that it works on. It is added to its log records, to tell the clips of a batch apart."""
        self.on_event, self._clean_up_s = on_event, clean_up_s
        self._requests: SimpleQueue[bytes | None] = SimpleQueue()
        self._unanswered: SimpleQueue[Future[Any]] = SimpleQueue()
        self._lock = threading.Lock()  # keeps the two queues in the same order, and guards `_failure`
        self._failure: Exception | None = None
        self._process = _start_python(clean_up_s, idle_s)
        # With a thread for each pipe, neither process ever waits for a full one.
        _start_thread(self._write_requests, self._process.stdin)
        _start_thread(self._read_replies, self._process.stdout)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def is_alive(self) -> bool:
        """Whether the process is still running."""
        return self._process.poll() is None

    def submit[**P, T](self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        """Start a call, which is pickled at once and cannot be cancelled. The child must be able to import it."""
        request = pickle.dumps(partial(function, *args, **kwargs), pickle.HIGHEST_PROTOCOL)
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()
        with self._lock:
            if self._failure is None:
                self._unanswered.put(future)
                self._requests.put(request)
            else:
                future.set_exception(self._failure)
        return future

    def call[**P, T](self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
        """Submit a call and wait for its result."""
        future = self.submit(function, *args, **kwargs)
        while not future.done():
            wait([future], POLL_S)
        return future.result()

    def close(self) -> None:
        """End the process, even in the middle of a call, and wait until it is gone."""
        self._requests.put(None)
        try:
            self._process.wait(self._clean_up_s)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _write_requests(self, pipe: IO[bytes]) -> None:
        with suppress(OSError), pipe:
            while (request := self._requests.get()) is not None:
                write_message(pipe, request)

    def _read_replies(self, pipe: IO[bytes]) -> None:
        """Deliver the replies. When they end, fail the calls that have none."""
        failure: Exception | None = None
        try:
            with pipe:
                if any(line.endswith(GREETING) for line in pipe):
                    for reply in read_messages(pipe):
                        self._deliver(*pickle.loads(reply))  # noqa: S301 - from our own child
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(EXIT_S)
        except Exception as error:  # noqa: BLE001 - raised by the futures, which would otherwise wait forever
            failure = error
        self.close()
        with self._lock:
            self._failure = failure or ChildExitError(self._process.returncode)
        while not self._unanswered.empty():
            self._unanswered.get().set_exception(self._failure)

    def _deliver(self, kind: str, value: Any) -> None:
        if kind == EVENT:
            if self.on_event is not None:
                self.on_event(value)
        elif kind == LOG:
            handle_forwarded_record(value, self.clip)
        elif kind == ERROR:
            error, traceback_text = value
            error.__cause__ = _RemoteError(traceback_text)
            self._unanswered.get().set_exception(error)
        else:
            self._unanswered.get().set_result(value)


def _import_path() -> list[str]:
    """Return `sys.path` without the empty entry, by which notebooks and `python -c` search the current folder."""
    folders = [entry for entry in sys.path if entry and isinstance(entry, str)]
    if "" in sys.path and ROOT not in folders:  # that entry may be how this package was found
        folders.insert(0, ROOT)
    return folders


def _start_python(clean_up_s: float, idle_s: float | None) -> subprocess.Popen[bytes]:
    program = (
        "import signal, sys; signal.signal(signal.SIGINT, signal.SIG_IGN); "
        # The parent's script may be called `stabilize.py`, so the package is imported before its folder is searched.
        f"sys.path.insert(0, {ROOT!r}); import stabilize; sys.path[:] = {_import_path()!r}; "
        f"from stabilize.runtime.child import serve; serve({clean_up_s}, {idle_s}, {logger_levels()!r})"
    )
    # Without this variable, Python would import `signal` from the current folder. The child's children inherit it.
    environment = os.environ | {"PYTHONSAFEPATH": "1"}
    pipe = subprocess.PIPE
    stderr = None if sys.__stderr__ else subprocess.DEVNULL  # without one, descriptor 2 may be any file of the caller
    return subprocess.Popen([sys.executable, "-c", program], stdin=pipe, stdout=pipe, stderr=stderr, env=environment)


def _start_thread(function: Callable[[IO[bytes]], None], pipe: IO[bytes] | None) -> None:
    threading.Thread(target=function, args=(pipe,), name="child-pipe", daemon=True).start()


class _ProcessPool(ThreadPoolExecutor):
    """A thread pool in which each thread passes its tasks to a child of its own, and replaces it if it has died."""

    def __init__(self, count: int, prepare: Callable[[], object] | None) -> None:
        super().__init__(count, "process-pool")
        self._prepare = prepare
        self._children: dict[int, ChildProcess] = {}  # by thread
        self._children_lock = threading.Lock()
        self._is_closed = False

    def submit[**P, T](self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        return super().submit(lambda: self._own_child().call(function, *args, **kwargs))

    def close(self) -> None:
        """Cancel the waiting tasks and end all processes."""
        self.shutdown(wait=False, cancel_futures=True)
        with self._children_lock:
            self._is_closed = True
        for child in self._children.values():
            child.close()

    def _own_child(self) -> ChildProcess:
        with self._children_lock:
            if self._is_closed:
                raise BrokenExecutor("the process pool was closed")
            child = self._children.get(threading.get_ident())
            if child is not None and child.is_alive:
                return child
            child = self._children[threading.get_ident()] = ChildProcess()
        if self._prepare is not None:
            child.call(self._prepare)
        return child


@contextmanager
def process_pool(count: int, prepare: Callable[[], object] | None = None) -> Iterator[Executor]:
    """Provide an executor with at most `count` child processes, each of which calls `prepare` first.

    A process that dies fails only its own task, with `ChildExitError`. The end of the block waits for all tasks, but an
    exception in it ends the processes at once.
    """
    pool = _ProcessPool(count, prepare)
    try:
        yield pool
        pool.shutdown()
    finally:
        pool.close()
