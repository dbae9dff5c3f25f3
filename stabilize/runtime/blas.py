"""Keep OpenBLAS on one thread while a program that uses the library is inside one of our stages.

Our matrices are small, and the stages already run in parallel. After each product, OpenBLAS's threads spin and take the
cores from them. The commands need none of this, because they set OPENBLAS_NUM_THREADS before NumPy is loaded.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any

from stabilize.runtime.parallel import is_own_process

# The limit belongs to the process. Of overlapping calls only the first sets it, or a later one would restore ours.
_limiting = threading.Lock()


@contextmanager
def one_blas_thread() -> Iterator[None]:
    """Limit the threads within a block or, as a decorator, a call. The caller's number is restored afterwards."""
    if is_own_process() or not _limiting.acquire(blocking=False):
        yield
        return
    try:
        with _thread_pools().limit(limits=1):
            yield
    finally:
        _limiting.release()


@cache
def _thread_pools() -> Any:
    """Find the libraries once, because that takes milliseconds, and live video asks for every frame.

    SciPy may load its own OpenBLAS later. We only solve banded systems with it.
    """
    from threadpoolctl import ThreadpoolController

    # A build on OpenMP is left alone, because its limit would hold for PyTorch too.
    return ThreadpoolController().select(threading_layer="pthreads")
