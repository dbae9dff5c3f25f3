"""Compute checkpoints in further processes of this machine, where one interpreter cannot keep its cores busy.

Helpers only save time. They report no result and no error: what one of them leaves undone, the caller computes itself.
"""

from __future__ import annotations

import os
import pickle
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, suppress
from typing import IO

from localfiles.processes import start_python
from localfiles.resources import total_memory_bytes
from stabilize.runtime.parallel import cores, is_own_process, prepare_process
from stabilize.runtime.progress import FrameProgress

CORES_PER_HELPER = 3  # that an analysis uses before the interpreter lock limits it
MEMORY_PER_HELPER_BYTES = 2 << 30  # of the machine: several times what a helper needs at 4K
PROGRESS_INTERVAL_S = 0.2
_PROGRAM = (
    "from localfiles.processes import owned_message; message = owned_message(0); "
    "from stabilize.pipeline.helper_processes import main; main(message)"
)
Work = Callable[[FrameProgress], object]
"""It can be pickled, and reports its position in the video."""


def helper_count() -> int:
    """Return how many helpers suit this machine; none in a program that uses the package as a library."""
    count = cores() // CORES_PER_HELPER if is_own_process() else 0
    return count and min(count, total_memory_bytes() // MEMORY_PER_HELPER_BYTES)


def run_in_helpers(work: Sequence[Work], progress: FrameProgress | None) -> None:
    """Do each piece of work in its own process. `progress` gets the number of frames that all of them have done."""
    done = [0] * len(work)

    def talk(index: int, source: IO[bytes], sink: IO[bytes]) -> None:
        message = pickle.dumps((work[index], len(work)))
        with suppress(OSError, ValueError):
            sink.write(b"%d\n%s" % (len(message), message))
            sink.flush()
            for _ in source:
                done[index] += 1

    with ExitStack() as helpers, ThreadPoolExecutor(len(work), "stabilize-helper") as pool, ExitStack() as inputs:
        talks = []
        with suppress(OSError):  # no more processes can be started
            for index in range(len(work)):
                helper = start_python(_PROGRAM, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
                helpers.enter_context(helper)
                assert helper.stdin is not None and helper.stdout is not None
                inputs.callback(_close, helper.stdin)  # ends the helper, and so its thread
                talks.append(pool.submit(talk, index, helper.stdout, helper.stdin))
        while talks:
            talks = list(wait(talks, PROGRESS_INTERVAL_S).not_done)
            if progress:
                progress(sum(done))


def _close(pipe: IO[bytes]) -> None:
    with suppress(OSError):  # a helper that has ended cannot take the rest of its message
        pipe.close()


def main(message: bytes) -> None:
    """Do the work of a helper, and write a line for each frame."""
    work, processes = pickle.loads(message)  # noqa: S301 - from the process that started this one
    prepare_process(processes)

    def count_frame(position: int) -> None:
        os.write(1, b"\n")

    work(count_frame)
    os._exit(0)
