"""Run a stage in a second process, where it does not compete with the others for the interpreter lock.

The stage starts in this process and moves, with its state, once the other one has loaded its modules. So a short
video never waits for that, and the results are the same wherever and whenever they are computed.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, suppress
from typing import IO, Any, Generic, TypeVar

from localfiles.processes import start_python
from localfiles.streams import pipe_errors
from stabilize.errors import MotionError
from stabilize.motion.stage import Stage, push_all
from stabilize.runtime.parallel import cores, is_own_process, prepare_process

In = TypeVar("In")
Out = TypeVar("Out")
CORES_MIN = 6  # with fewer, decoding limits the analysis, and not the interpreter lock
BATCH_FRAMES, BATCHES_MAX = 8, 4  # per message; messages without a reply


def has_cores_for_process() -> bool:
    """Return whether a second process would speed up the analysis. A library call starts no process."""
    return is_own_process() and cores() >= CORES_MIN


class ProcessStage(Generic[In, Out]):
    """A `Stage` that runs in another process if one can be started. It, its frames and its results can be pickled.

    That process ends at `finish`, or else with the `owner`. Raises MotionError if it is killed.
    """

    def __init__(self, stage: Stage[In, Out], owner: ExitStack) -> None:
        self.look_ahead = stage.look_ahead + BATCH_FRAMES * (BATCHES_MAX + 1)
        self._stage: Stage[In, Out] | None = stage  # None while the other process has it
        self._batch: list[In] = []
        self._replies: deque[Future[Any]] = deque()
        self._connection: _Connection | None = None
        with suppress(OSError):  # no more processes can be started
            self._connection = _Connection(type(stage).__module__)
            owner.callback(self._connection.close)

    def push(self, frame: In) -> list[Out]:
        """Add a frame, and return those that are decided now."""
        if self._connection is not None and self._stage is not None and self._connection.is_ready:
            self._connection.send(self._stage)
            self._stage = None
        if self._stage is not None:
            return self._stage.push(frame)
        self._batch.append(frame)
        if len(self._batch) == BATCH_FRAMES:
            self._send_batch()
        return self._results(BATCHES_MAX)

    def finish(self) -> list[Out]:
        """End the other process, and return the frames that are waiting. Later ones are computed in this process."""
        results: list[Out] = []
        if self._connection is not None:
            if self._stage is None:
                self._send_batch()
                results, self._stage = self._results(0), _result(self._connection.ask(None))
            self._connection.close()
            self._connection = None
        assert self._stage is not None
        return results + self._stage.finish()

    def _send_batch(self) -> None:
        assert self._connection is not None
        self._replies.append(self._connection.ask(self._batch))
        self._batch = []

    def _results(self, unanswered_max: int) -> list[Out]:
        results = []
        while self._replies and (len(self._replies) > unanswered_max or self._replies[0].done()):
            results += _result(self._replies.popleft())
        return results


class _Connection:
    """A process that runs `serve`. A thread for each direction keeps both sides from waiting for a full pipe."""

    def __init__(self, module: str) -> None:
        program = f"import {module}; from {__name__} import serve; serve()"
        self._process = start_python(program, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        assert self._process.stdin is not None and self._process.stdout is not None
        self._requests, self._replies = self._process.stdin, self._process.stdout
        self._writer, self._reader = (ThreadPoolExecutor(1, "stabilize-stage") for _ in range(2))
        self._greeting = self._reader.submit(pickle.load, self._replies)

    @property
    def is_ready(self) -> bool:
        return self._greeting.done() and self._greeting.exception() is None

    def send(self, message: object) -> None:
        self._writer.submit(self._write_or_kill, message)

    def ask(self, message: object) -> Future[Any]:
        self.send(message)
        return self._reader.submit(pickle.load, self._replies)

    def close(self) -> None:
        self._process.kill()
        for threads in (self._writer, self._reader):
            threads.shutdown(cancel_futures=True)
        with suppress(OSError), self._process:  # closes the pipes, and waits
            pass

    def _write_or_kill(self, message: object) -> None:
        try:
            _write(self._requests, message)
        except Exception:  # noqa: BLE001 - shows as a missing reply, for which both sides would otherwise wait forever
            self._process.kill()


def _write(pipe: IO[bytes], message: object) -> None:
    with pipe_errors():
        pipe.write(pickle.dumps(message, pickle.HIGHEST_PROTOCOL))
        pipe.flush()


def _result(reply: Future[Any]) -> Any:
    try:
        result = reply.result()
    except (EOFError, pickle.UnpicklingError) as error:
        raise MotionError("a process of the analysis was killed, possibly for lack of memory: run again") from error
    if isinstance(result, Exception):
        raise result
    return result


def serve() -> None:
    """Receive a stage, answer each batch of frames with its results, and answer None with the stage itself."""
    requests, replies = sys.stdin.buffer, os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # what a library prints is no reply
    prepare_process()
    _write(replies, None)
    stage = pickle.load(requests)  # noqa: S301 - from the process that started this one; its end raises EOFError
    while (batch := pickle.load(requests)) is not None:  # noqa: S301
        try:
            reply: object = push_all(stage, batch)
        except Exception as error:  # noqa: BLE001 - raised again in the other process
            reply = error
        _write(replies, reply)
    _write(replies, stage)
