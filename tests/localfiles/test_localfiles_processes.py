"""A pool's processes end with it, and with the process that started them."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from localfiles.processes import process_pool, start_python

GONE_S = 30  # a tenth of a second is enough, but for a machine with much else to do
pytestmark = pytest.mark.skipif(not Path("/proc/self/stat").exists(), reason="this system has no /proc")

PROGRAM = """
import os, signal, time
from localfiles.processes import process_pool
if __name__ == "__main__":
    with process_pool(1) as pool:
        print(pool.submit(os.getpid).result(), flush=True)
        time.sleep(60)
"""


def assert_ends(process: int) -> None:
    end = time.monotonic() + GONE_S
    while os.path.exists(f"/proc/{process}") and Path(f"/proc/{process}/stat").read_text().split()[2] != "Z":
        assert time.monotonic() < end, "it goes on"
        time.sleep(0.02)


def test_the_processes_of_a_killed_process_end(tmp_path: Path) -> None:
    (tmp_path / "program.py").write_text(PROGRAM)
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[2])}
    command = [sys.executable, str(tmp_path / "program.py")]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as owner:
        assert owner.stdout is not None
        worker = int(owner.stdout.readline())
        owner.send_signal(signal.SIGKILL)
    assert_ends(worker)


def test_an_error_ends_them_whatever_they_do() -> None:
    start_s = time.monotonic()
    with pytest.raises(KeyboardInterrupt), process_pool(1) as pool:
        worker = pool.submit(os.getpid).result()
        pool.submit(time.sleep, 100)
        raise KeyboardInterrupt
    assert time.monotonic() - start_s < 90
    assert_ends(worker)


def test_the_owners_pipe_is_not_left_on_standard_input() -> None:
    program = (
        "import time; from localfiles.processes import end_with_input; end_with_input(); "
        "print(repr(sys.stdin.read()), flush=True); time.sleep(60)"
    )
    with start_python(program, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"''\n"
    assert process.returncode == 1
