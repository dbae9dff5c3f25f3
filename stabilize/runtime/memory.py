"""Release freed memory, and recognise each library's report of a failed allocation without importing that library."""

import errno
import mmap
import re
import sys

from stabilize.notes.messages import Message, Option

EXIT_CODE = 9
OUT_OF_MEMORY = "not enough memory; close other programs, or use a smaller video or fewer workers"
OUT_OF_GPU_MEMORY = Message(
    "not enough GPU memory; close other programs, or use a smaller video or ", Option("--device", "cpu")
)

# These have no exception class of their own, so only their text identifies them.
_GPU = re.compile(r"(CUDA|HIP|MPS backend)( error:)? out of memory|(CUBLAS|CUDNN)_STATUS_ALLOC_FAILED")
_HOST = re.compile(
    r"\(-4:Insufficient memory\)"  # OpenCV
    r"|DefaultCPUAllocator: "  # PyTorch
    r"|std::bad_alloc|^bad allocation$"  # C++, with GCC and with MSVC
    r"|^can't start new thread$"  # no room for its stack
    r"|failed to map segment from shared object"  # no room for a library that is imported late
)


def memory_shortage(error: BaseException) -> str | None:
    """Return the message for the user if an error means that memory has run out, and otherwise None."""
    text = str(error)
    if _GPU.search(text):
        return OUT_OF_GPU_MEMORY
    is_short = isinstance(error, MemoryError) or getattr(error, "errno", None) == errno.ENOMEM or _HOST.search(text)
    return OUT_OF_MEMORY if is_short else None


def can_allocate(size_bytes: int) -> bool:
    """Return whether the system grants this much more memory now. No page is touched, so the test is cheap."""
    try:
        mmap.mmap(-1, size_bytes).close()
    except (OSError, MemoryError, OverflowError):
        return False
    return True


def trim_heap() -> None:
    """Return the freed memory that glibc has kept to the system. With other C libraries this does nothing."""
    import ctypes  # imported late: `--help` loads this module

    if sys.platform == "linux" and (malloc_trim := getattr(ctypes.CDLL(None), "malloc_trim", None)):
        malloc_trim(0)
