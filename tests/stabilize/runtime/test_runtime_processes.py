"""Child processes return results and errors, report their death, and end with their parent."""

import os
import re
import signal
import subprocess
import sys
import time
from functools import partial
from pathlib import Path

import pytest

from stabilize.runtime.processes import ChildExitError, ChildProcess, process_pool
from tests.stabilize.runtime.child_tasks import count_aloud, die, log_at_both_levels, raise_two_part_error

GONE_S = 30  # a tenth of a second is enough, but for a machine with much else to do
pytestmark = pytest.mark.skipif(not Path("/proc/self/stat").exists(), reason="this system has no /proc")

PROGRAM = """
import os, signal, time
from stabilize.runtime.processes import process_pool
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


@pytest.mark.slow
def test_the_processes_of_a_killed_process_end(tmp_path: Path) -> None:
    (tmp_path / "program.py").write_text(PROGRAM)
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[3])}
    command = [sys.executable, str(tmp_path / "program.py")]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as owner:
        assert owner.stdout is not None
        worker = int(owner.stdout.readline())
        owner.send_signal(signal.SIGKILL)
    assert_ends(worker)


@pytest.mark.slow
def test_an_error_ends_them_whatever_they_do() -> None:
    start_s = time.monotonic()
    with pytest.raises(KeyboardInterrupt), process_pool(1) as pool:
        worker = pool.submit(os.getpid).result()
        pool.submit(time.sleep, 100)
        raise KeyboardInterrupt
    assert time.monotonic() - start_s < 90
    assert_ends(worker)


@pytest.mark.slow
def test_the_standard_streams_of_a_child_do_not_disturb_its_messages(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text("print('a banner', end='', flush=True)")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    events = []
    with ChildProcess(events.append) as child:
        assert child.call(count_aloud, 3) == ""
    assert events == [0, 1, 2]


@pytest.mark.slow
def test_messages_larger_than_a_pipe_are_answered_in_order():
    messages = [bytes([number]) * 1_000_000 for number in range(4)]
    with ChildProcess() as child:
        futures = [child.submit(bytes, message) for message in messages]
        assert [future.result() for future in futures] == messages


@pytest.mark.slow
def test_errors_reach_the_caller_with_their_traceback_and_the_child_goes_on():
    with ChildProcess() as child:
        with pytest.raises(ZeroDivisionError):
            child.call(divmod, 1, 0)
        with pytest.raises(RuntimeError, match="TwoPartError: no luck") as caught:
            child.call(raise_two_part_error)
        assert "child_tasks.py" in str(caught.value.__cause__)
        with pytest.raises(TypeError, match="pickle"):
            child.call(memoryview, b"")
        assert child.call(abs, -1) == 1


@pytest.mark.slow
def test_a_dead_child_fails_every_call_with_its_exit_code(capfd):
    with ChildProcess() as child:
        errors = [future.exception() for future in (child.submit(die), child.submit(abs, -1))]
        errors.append(child.submit(abs, -1).exception())
    assert all(error.exit_code == 3 for error in errors)
    assert capfd.readouterr().err.endswith("last words\n")


@pytest.mark.slow
def test_a_pool_replaces_a_dead_process_and_prepares_the_new_one(tmp_path):
    with process_pool(1, partial(os.chdir, tmp_path)) as pool:
        first, second = pool.submit(die), pool.submit(Path.cwd)
    assert isinstance(first.exception(), ChildExitError)
    assert second.result() == tmp_path


def test_neither_a_child_nor_its_children_import_from_the_current_folder(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "path", ["", *map(os.path.abspath, sys.path)])
    monkeypatch.delenv("PYTHONPATH", raising=False)
    monkeypatch.chdir(tmp_path)
    for name in ("signal.py", "pickle.py"):
        Path(name).write_text("open('EXECUTED', 'w')")
    with process_pool(1) as pool:
        assert pool.submit(subprocess.call, [sys.executable, "-c", "import signal"]).result() == 0
    assert not Path("EXECUTED").exists()


@pytest.mark.slow
def test_no_other_module_starts_processes():
    root = Path(__file__).parents[3]
    starts = re.compile(r"(import|from) (subprocess|multiprocessing)|ProcessPoolExecutor|os\.(fork|system|popen)")
    files = (file for name in ("stabilize", "gyro", "metrics") for file in (root / name).rglob("*.py"))
    assert [file for file in files if starts.search(file.read_text("utf-8"))] == [
        root / "stabilize/runtime/processes.py"
    ]


def test_output_does_not_reach_a_file_that_has_taken_the_place_of_a_closed_stderr(monkeypatch, capfd):
    monkeypatch.setattr(sys, "__stderr__", None)
    with ChildProcess() as child:
        assert child.submit(die).exception().exit_code == 3
    assert capfd.readouterr().err == ""


def test_log_records_of_a_child_reach_the_loggers_of_the_parent(caplog):
    caplog.set_level("INFO", "stabilize")
    caplog.set_level("DEBUG", "stabilize.path")
    with ChildProcess() as child:
        child.clip = "a.mp4"
        child.call(log_at_both_levels)
    assert [(record.name, record.getMessage(), record.clip) for record in caplog.records] == [
        ("stabilize.motion", "100 % of ", "a.mp4"),
        ("stabilize.path", "100 % of ", "a.mp4"),
        ("stabilize.path", "detail", "a.mp4"),
    ]
