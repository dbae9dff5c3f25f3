"""Ctrl-C and a kill at any time: no process goes on, and what is left of files goes with the next run."""

import os
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from tests.short_clips import write_small
from tests.stabilize.cli.result import ROOT, CommandResult

WALK = ROOT / "samples" / "clips" / "walk.mp4"
GONE_S = 30  # a second is enough, but for a machine with much else to do
pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not Path("/proc/self/stat").exists(), reason="this system has no /proc"),
]

COMMANDS = {
    "run --workers": ["run", "in/clip.mp4", "-o", "out/clip.mp4", "--workers", "2", "--set", "gyro.use=off"],
    "batch": ["batch", "in", "-o", "out", "--jobs", "2"],
    "score": ["score", "in", "-o", "out", "-j", "2"],
    "weights fetch": ["weights", "fetch", "gmflow"],  # by pip, from an index that never answers
}


@pytest.fixture
def place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    for name in ("in", "out"):
        (tmp_path / name).mkdir()
    for name in ("clip.mp4", "clip_other.mp4"):
        shutil.copy(WALK, tmp_path / "in" / name)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    with socket.create_server(("127.0.0.1", 0)) as index:
        monkeypatch.delenv("STABILIZE_DOWNLOADS")
        monkeypatch.setenv("PIP_INDEX_URL", f"http://127.0.0.1:{index.getsockname()[1]}/simple")
        yield tmp_path


def start(words: list[str], place: Path, stdin: int = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
    """Start a command line in a session of its own, by which all of its processes are known."""
    command = [sys.executable, "-m", "stabilize", *words]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    with (place / "stderr").open("wb") as said:
        return subprocess.Popen(
            command, cwd=place, env=environment, start_new_session=True, stdin=stdin, stdout=said, stderr=said
        )


def processes(session: int) -> Iterator[int]:
    """The processes of a session that have not ended."""
    for folder in Path("/proc").glob("[0-9]*"):
        try:
            state, _, _, own = (folder / "stat").read_text().rpartition(")")[2].split()[:4]
        except OSError:
            continue
        if int(own) == session and state != "Z":
            yield int(folder.name)


def wait_until(is_so: Callable[[], bool], seconds: float, what: str) -> None:
    end = time.monotonic() + seconds
    while not is_so():
        assert time.monotonic() < end, what
        time.sleep(0.02)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL], ids=["Ctrl-C", "kill"])
@pytest.mark.parametrize("name", COMMANDS)
@pytest.mark.ci_cases("batch-Ctrl-C", "score-kill", "weights fetch-Ctrl-C")
def test_no_process_goes_on_without_its_command(
    name: str, number: signal.Signals, place: Path, cli: Callable[..., CommandResult]
) -> None:
    running = start(COMMANDS[name], place)
    wait_until(lambda: len(list(processes(running.pid))) > 1, 60, "no process was started")
    time.sleep(1)  # some of them still start, some work
    (os.killpg if number == signal.SIGINT else os.kill)(running.pid, number)
    try:
        running.wait(60)
        wait_until(lambda: not list(processes(running.pid)), GONE_S, "processes are left")
    finally:
        with suppress(ProcessLookupError):
            os.killpg(running.pid, signal.SIGKILL)
    assert "Traceback" not in (place / "stderr").read_text()
    assert cli("analyse", WALK, "--end", "0.2", "-o", place / "out" / "next.npz", "-q").code == 0
    assert not [file.name for file in (place / "out").iterdir() if file.name.startswith(".")]


@pytest.mark.parametrize(
    "stop",
    ["stop()", "(weakref.ref(set(), stop), time.sleep(30))"],
    ids=["in a call", "in a callback whose exception is discarded"],
)
def test_a_worker_that_is_stopped_while_it_starts_ends_quietly(stop) -> None:
    program = (
        "import os, signal, time, weakref; from stabilize.batches import worker; "
        "stop = lambda *_: signal.raise_signal(signal.SIGTERM); "
        f"worker.prepare_process = lambda _: {stop}; worker._run_until_stopped(None, 1)"
    )
    ended = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, check=False)
    assert (ended.returncode, ended.stderr) == (1, b"")


def test_the_copy_of_a_killed_run_from_standard_input_is_removed(
    place: Path, cli: Callable[..., CommandResult]
) -> None:
    running = start(["run", "-", "-o", "out/clip.mp4"], place, stdin=subprocess.PIPE)
    assert running.stdin is not None
    running.stdin.write(WALK.read_bytes())
    running.stdin.flush()
    wait_until(lambda: any((place / "out").iterdir()), 60, "nothing was read")
    running.kill()
    running.wait()
    assert cli("analyse", WALK, "--end", "0.2", "-o", place / "out" / "next.npz", "-q").code == 0
    assert [file.name for file in (place / "out").iterdir()] == ["next.npz"]


@pytest.mark.parametrize(
    "command",
    [
        "run in/clip.mp4 -o out.mp4 --workers 2",
        "batch in/clip.mp4 -o out",
        "score in -o out",
        "score in -o out -j 1 --scheduler local",
    ],
)
@pytest.mark.ci_cases(
    "run in/clip.mp4 -o out.mp4 --workers 2",
    "batch in/clip.mp4 -o out",
    "score in -o out -j 1 --scheduler local",
)
def test_no_module_of_the_current_folder_is_executed(command, tmp_path):
    (tmp_path / "in").mkdir()
    shutil.copy(write_small("walk", tmp_path / "in/clip.mp4", 6, (192, 108)), tmp_path / "in/clip_other.mp4")
    for name in (*sys.stdlib_module_names, "numpy", "stabilize_system"):
        (tmp_path / f"{name}.py").write_text("open('EXECUTED', 'w')")
    script = tmp_path / "in" / "command"  # like the installed one: `python -m` itself imports from the current folder
    script.write_text("from stabilize.cli import main\nif __name__ == '__main__':\n    main()")
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    program = [sys.executable, script, *command.split(), "-q"]
    done = subprocess.run(program, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert not (tmp_path / "EXECUTED").exists()
    assert (done.returncode, done.stderr) == (0, "")
