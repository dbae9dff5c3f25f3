"""Run a stage in a second process, where it does not compete with the others for the interpreter lock.

The stage starts in this process and moves, with its state, once the other one has loaded its modules. So a short
video never waits for that, and the results are the same wherever and whenever they are computed.
If that process is killed, the stage continues here from its last snapshot.
"""

from __future__ import annotations

import pickle
from collections import deque
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from typing import Any, Generic, TypeVar

from stabilize.motion.stage import Stage, push_all
from stabilize.runtime.parallel import cores, is_own_process, prepare_process
from stabilize.runtime.processes import ChildProcess

In = TypeVar("In")
Out = TypeVar("Out")
CORES_MIN = 6  # with fewer, decoding limits the analysis, and not the interpreter lock
BATCH_FRAMES = 8  # frames per message
BATCHES_MAX = 4  # messages that may wait for a reply
SNAPSHOT_FRAMES = 4 * BATCH_FRAMES  # frames between snapshots; one takes as long as fitting a frame
_child_stage: Stage[Any, Any]  # exists only in the child process


def has_cores_for_process() -> bool:
    """Return whether a second process would speed up the analysis. A library call starts no process."""
    return is_own_process() and cores() >= CORES_MIN


class ProcessStage(Generic[In, Out]):
    """A `Stage` that runs in a child process if one can be started. That process ends at `finish` or with `owner`.

    The stage must be deterministic. It, its frames and its results must be picklable.
    """

    def __init__(self, stage: Stage[In, Out], owner: ExitStack) -> None:
        self.look_ahead = stage.look_ahead + BATCH_FRAMES * (BATCHES_MAX + 1)
        self._stage: Stage[In, Out] | None = stage  # None while the child has it
        self._snapshot = b""  # the last pickled state of the stage that this process has
        self._frames: list[In] = []  # those pushed since that state
        self._returned = 0  # number of results returned since that state
        self._replies: deque[Future[tuple[list[Out], bytes | None]]] = deque()
        self._child: ChildProcess | None = None
        with suppress(OSError):  # no more processes can be started
            self._child = owner.enter_context(ChildProcess())
            self._loading = self._child.submit(_prepare_child, type(stage))

    @property
    def _is_child_ready(self) -> bool:
        return self._loading.done() and self._loading.exception() is None

    def push(self, frame: In) -> list[Out]:
        """Add a frame, and return those that are decided now."""
        if self._child is not None and self._stage is not None and self._is_child_ready:
            self._snapshot, self._stage = pickle.dumps(self._stage), None
            self._child.submit(_restore_in_child, self._snapshot)
        if self._stage is not None:
            return self._stage.push(frame)
        self._frames.append(frame)
        if len(self._frames) % BATCH_FRAMES == 0:
            self._send(BATCH_FRAMES, wants_snapshot=len(self._frames) % SNAPSHOT_FRAMES == 0)
        return self._collect(BATCHES_MAX)

    def finish(self) -> list[Out]:
        """End the child, and return the frames that are waiting. Later ones are computed in this process."""
        if self._stage is None:
            self._send(len(self._frames) % BATCH_FRAMES, wants_snapshot=True)
        results = self._collect(0) + self._continue_here()
        assert self._stage is not None
        return results + self._stage.finish()

    def _send(self, count: int, wants_snapshot: bool) -> None:
        """Send the last `count` frames to the child."""
        assert self._child is not None
        batch = self._frames[len(self._frames) - count :]
        self._replies.append(self._child.submit(_push_in_child, batch, wants_snapshot))

    def _collect(self, unanswered_max: int) -> list[Out]:
        """Return the results that have arrived, waiting until at most `unanswered_max` batches remain."""
        results: list[Out] = []
        while self._replies and (len(self._replies) > unanswered_max or self._replies[0].done()):
            reply = self._replies.popleft()
            if reply.exception() is not None:  # if the stage itself raised it, it does so again here
                return results + self._continue_here()
            batch_results, snapshot = reply.result()
            results += batch_results
            self._returned += len(batch_results)
            if snapshot is not None:
                self._snapshot, self._returned = snapshot, 0
                del self._frames[:SNAPSHOT_FRAMES]
        return results

    def _continue_here(self) -> list[Out]:
        """End the child, replay the frames since the last snapshot, and return the results that are new."""
        if self._child is not None:
            self._child.close()
            self._child = None
        if self._stage is not None:
            return []
        stage: Stage[In, Out] = pickle.loads(self._snapshot)  # noqa: S301 - from this process or its child
        results = push_all(stage, self._frames)
        self._stage, self._frames, self._replies = stage, [], deque()
        return results[self._returned :]


def _prepare_child(stage_class: type) -> None:
    """Configure the child. Unpickling the argument has already imported the modules of the stage."""
    prepare_process()


def _restore_in_child(snapshot: bytes) -> None:
    global _child_stage  # noqa: PLW0603
    _child_stage = pickle.loads(snapshot)  # noqa: S301 - from the parent


def _push_in_child(frames: list[Any], wants_snapshot: bool) -> tuple[list[Any], bytes | None]:
    results = push_all(_child_stage, frames)
    return results, pickle.dumps(_child_stage) if wants_snapshot else None
