"""The pytest plug-in of `make test-arm`: every call of a kernel goes to the ARM64 module, in an emulated Python.

The tests and the libraries that are the reference run natively, since emulating them takes minutes. The memory around
each array travels with it, so that strides and stray writes are as in a direct call. The run fails unless every
function of the module was called by a test that compares it with its fallback, through `with_and_without`.
"""

import ctypes
import os
import pickle
import shlex
import subprocess
import sys
import threading
from functools import partial
from pathlib import Path
from types import ModuleType

import numpy as np
import pytest

SERVER = subprocess.Popen(
    [*shlex.split(os.environ["ARM_PYTHON"]), str(Path(__file__).with_name("server.py"))],
    stdin=subprocess.PIPE,
    stdout=subprocess.PIPE,
)
MEMBERS = pickle.load(SERVER.stdout)  # noqa: S301 - from our own child process
KERNELS = {name for name, constant in MEMBERS.items() if constant is None}
LOCK = threading.Lock()
called: list[str] = []
compared: set[str] = set()


def allocation(array: np.ndarray) -> tuple[int, int]:
    """Return the address and the size in bytes of the array that `array` is a view of."""
    while isinstance(array.base, np.ndarray):
        array = array.base
    start, stop = np.lib.array_utils.byte_bounds(array)
    return start, stop - start


def call(name: str, *arguments):
    plain = [tuple(one) if isinstance(one, tuple) else one for one in arguments]  # the server lacks our named tuples
    views, blocks = {}, {}
    for index, array in enumerate(arguments):
        if isinstance(array, np.ndarray):
            start, _ = block = allocation(array)
            blocks[block] = bytearray(ctypes.string_at(*block))
            layout = {"shape": array.shape, "dtype": array.dtype.char, "strides": array.strides}
            plain[index], views[index] = None, (block, layout | {"offset": array.ctypes.data - start})
    with LOCK:
        SERVER.stdin.write(pickle.dumps((name, plain, views, blocks)))
        SERVER.stdin.flush()
        result, after = pickle.load(SERVER.stdout)  # noqa: S301
    for (start, size), content in after.items():
        if content != blocks[start, size]:
            ctypes.memmove(start, bytes(content), size)
    if isinstance(result, Exception):
        raise result
    called.append(name)
    return result


module = sys.modules["stabilize.kernels._compiled"] = ModuleType("stabilize.kernels._compiled")
vars(module).update(MEMBERS | {name: partial(call, name) for name in KERNELS})


@pytest.fixture(autouse=True)
def count_comparisons(request, monkeypatch):
    compare = request.module.with_and_without

    def counting(*arguments):
        called.clear()
        results = compare(*arguments)
        compared.update(called)
        return results

    monkeypatch.setattr(request.module, "with_and_without", counting)


def pytest_sessionfinish(session):
    SERVER.communicate()
    if KERNELS - compared and session.exitstatus == pytest.ExitCode.OK:
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def pytest_terminal_summary(terminalreporter):
    terminalreporter.line(f"{MEMBERS['INSTRUCTION_SET']}: {len(compared)} of {len(KERNELS)} kernels were compared")
    for name in sorted(KERNELS - compared):
        terminalreporter.line(f"FAILED {name}: no test calls it through `with_and_without`", red=True)
