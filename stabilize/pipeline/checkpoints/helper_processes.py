"""Compute checkpoints in further processes of this machine, where one interpreter cannot keep its cores busy.

Helpers only save time. They report no result and no error: what one of them leaves undone, the caller computes itself.
"""

from collections.abc import Callable, Sequence
from concurrent.futures import wait
from contextlib import ExitStack, suppress

from stabilize.runtime.child import send_event
from stabilize.runtime.parallel import cores, is_own_process, prepare_process
from stabilize.runtime.processes import ChildProcess
from stabilize.runtime.progress import FrameProgress
from stabilize.runtime.resources import total_memory_bytes

CORES_PER_HELPER = 3  # that an analysis uses before the interpreter lock limits it
MEMORY_PER_HELPER_BYTES = 2 << 30  # of the machine: several times what a helper needs at 4K
PROGRESS_INTERVAL_S = 0.2
type Work = Callable[[FrameProgress], object]
"""It can be pickled, and reports its position in the video."""


def helper_count() -> int:
    """Return how many helpers suit this machine; none in a program that uses the package as a library."""
    count = cores() // CORES_PER_HELPER if is_own_process() else 0
    return count and min(count, total_memory_bytes() // MEMORY_PER_HELPER_BYTES)


def run_in_helpers(work: Sequence[Work], progress: FrameProgress | None) -> None:
    """Do each piece of work in its own process. `progress` gets the number of frames that all of them have done."""
    positions: list[int] = []  # one for each frame that is done, from the threads of all helpers
    with ExitStack() as helpers:
        running = set()
        with suppress(OSError):  # no more processes can be started
            for piece in work:
                helper = helpers.enter_context(ChildProcess(positions.append))
                running.add(helper.submit(_work_in_helper, piece, len(work)))
        while running:
            running = wait(running, PROGRESS_INTERVAL_S).not_done
            if progress:
                progress(len(positions))


def _work_in_helper(work: Work, processes: int) -> None:
    """Do a piece of work, and send the position of each frame to the parent."""
    prepare_process(processes)
    work(send_event)
