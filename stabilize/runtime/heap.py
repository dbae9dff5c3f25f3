"""Control when glibc returns freed memory to the system. With other C libraries these functions do nothing.

All threads of a command share one heap. With one each, glibc keeps the memory of the analysis throughout the rendering.
"""

import ctypes
import sys

from stabilize.runtime.memory import trim_heap

M_TRIM_THRESHOLD, M_TOP_PAD, M_MMAP_THRESHOLD, M_ARENA_MAX = -1, -2, -3, -8  # of malloc.h
BLOCK_BYTES_MAX = 32 << 20  # the most that glibc allows: a frame of 4K and 10 bits fits
SEGMENT_BYTES = 64 << 20  # the size of a thread's heap segment, which is kept when it is empty if it is the padding
KEPT_BYTES_MAX = 1 << 30  # of freed memory, in a process that measures quality


def reuse() -> None:
    """Make the whole process reuse freed frame buffers, because the system has to zero fresh pages."""
    _set_option(M_MMAP_THRESHOLD, BLOCK_BYTES_MAX)
    _set_option(M_TRIM_THRESHOLD, 2 * BLOCK_BYTES_MAX)


def reuse_pyramids() -> None:
    """Like `reuse`, but keep enough for the image pyramids of SIFT, in the heap of every thread."""
    _set_option(M_MMAP_THRESHOLD, BLOCK_BYTES_MAX)
    _set_option(M_TOP_PAD, SEGMENT_BYTES)
    _set_option(M_TRIM_THRESHOLD, KEPT_BYTES_MAX)


def share_between_threads() -> None:
    """Give new threads no heaps of their own. `trim` cannot shrink those, so a stage would keep its memory."""
    _set_option(M_ARENA_MAX, 1)


def trim() -> None:
    """Return freed memory now: tens of megabytes after a solve."""
    trim_heap()


def _set_option(option: int, value: int) -> None:
    if sys.platform == "linux" and (mallopt := getattr(ctypes.CDLL(None), "mallopt", None)):
        mallopt(option, value)
