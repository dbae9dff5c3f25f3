"""Complete a stage from its checkpoints, in this process or on workers: one mechanism for resuming and `--workers`.

A stage is divided into numbered checkpoints (`storage.checkpoints`). A task computes a range of them in one pass over
the input. An uninterrupted run in one process is a single task, so it decodes each frame once.
"""

import logging
import math
from collections.abc import Iterable, Iterator
from concurrent.futures import FIRST_EXCEPTION, Executor, wait
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import groupby
from typing import Protocol

from stabilize.notes.note import Note
from stabilize.notes.rendering import worker_lost
from stabilize.pipeline.checkpoints.helper_processes import run_in_helpers
from stabilize.pipeline.plan import RunPlan
from stabilize.runtime.plugins import MissingPluginError
from stabilize.runtime.processes import ChildExitError
from stabilize.runtime.progress import RESUME, FrameProgress, StageProgress
from stabilize.settings.config import Config
from stabilize.storage.checkpoints import Checkpoints, Defects
from stabilize.storage.input_files import fingerprint_inputs
from stabilize.storage.keys import result_key

logger = logging.getLogger(__name__)

POLL_S = 1.0  # at which the progress of workers is looked up


class Task(Protocol):
    """Computes checkpoints. It can be pickled."""

    def __call__(self, numbers: range, seek: bool, progress: FrameProgress | None) -> tuple[str, ...]:
        """Compute and commit these checkpoints, and return warnings.

        Without `seek` the input is decoded from its start, and to its end if the range ends with the last checkpoint or
        is empty. `progress` counts the frames of the whole stage.
        """
        ...


@dataclass(frozen=True, slots=True)
class Workers:
    """Processes that share a stage. They need the files by the same paths; frames are never sent to them."""

    executor: Executor
    """Runs the tasks."""
    count: int
    """Number of tasks into which a stage is divided."""


def run_key(plan: RunPlan, config: Config, *facts: object) -> str:
    """Return the key of a result that depends on all of `config`, on the files that it reads, and on `facts`."""
    inputs = fingerprint_inputs(config, videos=[plan.info.path], gyro=plan.request.gyro)
    return result_key(plan.info, inputs, *facts)


def complete_stage(
    checkpoints: Checkpoints,
    task: Task,
    frames: int,
    workers: Workers | None = None,
    progress: StageProgress | None = None,
    *,
    helpers: int = 0,
) -> tuple[str, ...]:
    """Compute the checkpoints that are missing.

    Args:
        checkpoints: Those of the stage.
        task: Computes a range of them.
        frames: Number of frames of the stage, for `progress`.
        workers: None: this process does all the work.
        progress: Counts the frames of earlier runs, too.
        helpers: How many `helper_processes` may share the work, if there are no workers.

    Returns:
        The warnings of a single pass over the input, and a note if a worker was killed.
    """
    done, warnings = _usable(checkpoints), list[str]()
    worker_notes: tuple[Note, ...] = ()
    earlier = frames * len(done) // checkpoints.count
    if done and progress:
        progress(RESUME + checkpoints.stage, earlier, frames)
    on_frame = _stage_progress(progress, checkpoints.stage, frames) if progress else None
    if on_frame and not done:
        on_frame(0)  # the first frame may take long
    missing = [number for number in range(checkpoints.count) if number not in done]
    can_seek = not any(defects.has_repaired_pts for defects in done.values())
    logger.info(
        "parts to %s: %d, of which an earlier run has finished %d", checkpoints.stage, checkpoints.count, len(done)
    )
    if not can_seek:
        logger.info("one process decodes from the start, because repaired timestamps rule out seeking")
    if can_seek and workers is not None:
        logger.info("up to %d workers share the %d remaining parts", workers.count, len(missing))
        ranges = _ranges(missing, math.ceil(len(missing) / workers.count))
        warnings, worker_notes = _run_on_workers(checkpoints, task, ranges, frames, workers.executor, on_frame)
    elif can_seek and min(helpers, len(missing)) > 1:
        work = [partial(task, numbers, True) for numbers in _shortest_ranges(missing, helpers)]
        logger.info("%d helper processes share the %d remaining parts", len(work), len(missing))
        run_in_helpers(work, (lambda count: on_frame(earlier + count)) if on_frame else None)
    done, computed = _usable(checkpoints), set[int]()
    while missing := sorted(set(range(checkpoints.count)) - done.keys() - computed):
        numbers = _ranges(missing, len(missing))[0]
        seek = numbers.start > 0 and not _has_warnings(done)
        logger.debug("this process computes parts %d to %d", numbers[0], numbers[-1])
        found = task(numbers, seek, on_frame)
        if not seek and numbers.stop == checkpoints.count:
            return found + worker_notes
        warnings += found
        computed.update(numbers)
        done = _usable(checkpoints)
    if _has_warnings(done):  # they count frames of the whole input, so it is decoded once more
        return task(range(checkpoints.count, checkpoints.count), False, None) + worker_notes
    return tuple(dict.fromkeys(warnings)) + worker_notes


def by_checkpoint[T](items: Iterable[tuple[int, T]], numbers: range, count: int) -> Iterator[tuple[int, Iterator[T]]]:
    """Yield each of the `numbers` with its items, which may be none, and which the caller must consume.

    `items` are (number, item) in order. The last of the `count` checkpoints also gets those with higher numbers.
    """
    rest = iter(items)
    ahead = next(rest, None)

    def take(number: int) -> Iterator[T]:
        nonlocal ahead
        while ahead is not None and (ahead[0] <= number or number == count - 1):
            yield ahead[1]
            ahead = next(rest, None)

    return ((number, take(number)) for number in numbers)


def _stage_progress(progress: StageProgress, stage: str, frames: int) -> FrameProgress:
    """Return a counter that never goes back, although a gap that is filled last lies early in the video."""
    highest = 0

    def report(count: int) -> None:
        nonlocal highest
        highest = max(highest, min(count, frames or count))
        progress(stage, highest, frames)

    return report


def _usable(checkpoints: Checkpoints) -> dict[int, Defects]:
    """Return the finished checkpoints, except those for which a worker has seeked past repaired timestamps."""
    done = checkpoints.finished()
    repaired = min((number for number, defects in done.items() if defects.has_repaired_pts), default=math.inf)
    return {number: defects for number, defects in done.items() if number < repaired or defects.has_repaired_pts}


def _has_warnings(done: dict[int, Defects]) -> bool:
    return any(defects.has_warnings for defects in done.values())


def _ranges(numbers: Iterable[int], length_max: int) -> list[range]:
    """Group increasing numbers into ranges of consecutive ones."""
    runs = ([number for _, number in run] for _, run in groupby(enumerate(numbers), lambda one: one[1] - one[0]))
    return [range(start, min(start + length_max, run[-1] + 1)) for run in runs for start in run[::length_max]]


def _shortest_ranges(numbers: list[int], count_max: int) -> list[range]:
    """Group increasing numbers into at most `count_max` ranges. If they have too many gaps, leave out the last ones."""
    for length in range(math.ceil(len(numbers) / count_max), len(numbers) + 1):
        if len(ranges := _ranges(numbers, length)) <= count_max:
            break
    return ranges[:count_max]


def _run_on_workers(  # noqa: PLR0917
    checkpoints: Checkpoints,
    task: Task,
    ranges: list[range],
    frames: int,
    executor: Executor,
    progress: FrameProgress | None,
) -> tuple[list[str], tuple[Note, ...]]:
    """Run a task for each range and return their warnings, and a note if a process was killed.

    The checkpoints of such a process stay missing, and so do those of a worker that lacks a plug-in which the caller's
    script has registered. Once a task has raised any other error, no further one is started.
    """
    futures = [executor.submit(task, numbers, True, None) for numbers in ranges]
    try:
        running = set(futures)
        while running:
            ended, running = wait(running, POLL_S, FIRST_EXCEPTION)
            for future in ended:
                with suppress(ChildExitError, MissingPluginError):
                    future.result()
            if progress:
                progress(frames * len(checkpoints.finished()) // checkpoints.count)
        warnings = [warning for future in futures if future.exception() is None for warning in future.result()]
        if any(isinstance(future.exception(), MissingPluginError) for future in futures):
            logger.info("the workers lack a plug-in, so this process computes their parts")
        deaths = [error for future in futures if isinstance(error := future.exception(), ChildExitError)]
        return warnings, (worker_lost(str(deaths[0])),) if deaths else ()
    finally:
        for future in futures:
            future.cancel()
