"""A command gives back the memory of a finished stage."""

import platform
import subprocess
import sys

import pytest

SCRIPT = """
from threading import Thread
from stabilize.runtime import heap, parallel
from stabilize.runtime.resources import resident_memory_bytes

parallel.prepare_process()
before = resident_memory_bytes()
decoder = Thread(target=lambda: [bytes([level]) * 200_000 for level in range(200)])
decoder.start()
decoder.join()
heap.trim()
print((resident_memory_bytes() - before) / 1e6)
"""


@pytest.mark.slow
@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="not applicable: only glibc's heap is configured")
def test_frames_that_another_thread_allocated_are_released():
    done = subprocess.run([sys.executable, "-c", SCRIPT], capture_output=True, text=True, check=True)
    assert float(done.stdout) < 10  # MB, of 40
