"""Run stages of the analysis in helper processes, so that they do not share the interpreter lock with the tracker.

A stage starts in this process, and moves with its state once its helper has imported the code. So no frame waits for a
helper to start. The stage gets the same frames in the same order in either place, and gives the same results.
"""

from collections import deque
from collections.abc import Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from typing import Any

from stabilize.errors import StabilizeError
from stabilize.motion.stage import Chain, Stage, push_all
from stabilize.runtime import memory
from stabilize.runtime.parallel import prepare_process
from stabilize.runtime.processes import ChildExitError, ChildProcess

BATCH_FRAMES = 6  # in one message
BATCHES_MAX = 16  # on their way, before this process waits. That is over a window of the layers at 30 fps.
_keys = count()
_hosted: dict[int, Stage[Any, Any]] = {}  # in a helper, the stages that have moved there


class HelperError(StabilizeError):
    """A helper process has died. The usual cause is a lack of memory, so the exit code is that of a shortage."""

    exit_code = memory.EXIT_CODE


@contextmanager
def start_helpers(helper_count: int) -> Iterator[list[ChildProcess]]:
    """Provide so many helper processes, or fewer if the system refuses to start them."""
    with ExitStack() as stack:
        helpers = []
        with suppress(OSError):
            for _ in range(helper_count):
                helpers.append(stack.enter_context(ChildProcess()))
        yield helpers


def offload(stages: Sequence[Stage[Any, Any]], helpers: Sequence[ChildProcess]) -> Sequence[Stage[Any, Any]]:
    """Return stages that do the same work: each in a helper of its own, or all in one if there are fewer helpers."""
    if len(helpers) >= len(stages):
        return [OffloadedStage(stage, helper) for stage, helper in zip(stages, helpers, strict=False)]
    return [OffloadedStage(Chain(stages), helpers[0])] if helpers else stages


class OffloadedStage[In, Out]:
    """A stage that runs in a helper process, and so returns its frames later than its `look_ahead` says.

    Raises:
        HelperError: The helper has died.
    """

    def __init__(self, stage: Stage[In, Out], helper: ChildProcess) -> None:
        self.look_ahead = stage.look_ahead
        self._local: Stage[In, Out] | None = stage
        self._helper, self._key = helper, next(_keys)
        self._ready = helper.submit(_prepare, stage)
        self._unsent: list[In] = []
        self._results: deque[Future[list[Out]]] = deque()

    def push(self, frame: In, /) -> list[Out]:
        """Add a frame, and return those that have come back."""
        if self._local is not None:
            if not self._ready.done() or self._ready.exception():
                return self._local.push(frame)
            self._results.append(self._helper.submit(_host, self._key, self._local))
            self._local = None
        self._unsent.append(frame)
        if len(self._unsent) == BATCH_FRAMES:
            self._results.append(self._helper.submit(_push, self._key, self._unsent))
            self._unsent = []
        frames = []
        while self._results and (self._results[0].done() or len(self._results) > BATCHES_MAX):
            frames += _wait_for(self._results.popleft())
        return frames

    def finish(self) -> list[Out]:
        """Return all frames that are waiting. The stage comes back to this process, so the helper keeps nothing."""
        if self._local is not None:
            return self._local.finish()
        last = self._helper.submit(_finish, self._key, self._unsent)
        self._unsent = []
        frames = [frame for _ in range(len(self._results)) for frame in _wait_for(self._results.popleft())]
        last_frames, self._local = _wait_for(last)
        return frames + last_frames


def _wait_for[T](future: Future[T]) -> T:
    try:
        return future.result()
    except ChildExitError as error:
        raise HelperError(f"the analysis has stopped, because {error}; run the command again") from error


def _prepare(_: Stage[Any, Any]) -> None:
    """Configure a helper. Receiving a stage has imported its modules."""
    prepare_process()


def _host(key: int, stage: Stage[Any, Any]) -> list[Any]:
    _hosted[key] = stage
    return []


def _push(key: int, frames: list[Any]) -> list[Any]:
    return push_all(_hosted[key], frames)


def _finish(key: int, frames: list[Any]) -> tuple[list[Any], Stage[Any, Any]]:
    stage = _hosted.pop(key)
    return push_all(stage, frames, is_end=True), stage
