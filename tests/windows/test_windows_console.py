"""Text, pipes, quoting and Ctrl-C on Windows."""

import json
import os
import pty
import re
import signal
import time
from contextlib import suppress
from pathlib import Path

import pytest

from stabilize.terminal.shell import quote_for_windows
from tests.windows.wine import NAME, PYTHON, STABILIZE, TIMEOUT_S, VIDEO, names, run, started

pytestmark = pytest.mark.usefixtures("folder")


def console_text(*words: str, piped: str | None = None) -> str:
    """Return what a command shows on a Windows console, which Wine draws on a terminal; without white space."""
    reader, terminal = pty.openpty()
    streams = {name: terminal for name in ("stdin", "stdout", "stderr") if name != piped}
    shown = b""
    with started(*words, **streams), open(reader, "rb", buffering=0) as screen:
        os.close(terminal)
        with suppress(OSError):  # the end of a terminal
            while data := screen.read(1 << 16):
                shown += data
    return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]|\s", "", shown.decode())


def test_help_is_the_same_on_a_console_and_in_a_pipe() -> None:
    piped = run(*STABILIZE, "run", "--help").stdout.decode("cp1252")
    assert piped.startswith("Usage: stabilize run") and "\\u" not in piped
    assert console_text("run", "--help") == "".join(piped.split())


@pytest.mark.parametrize("piped", [None, "stdout"])
def test_the_console_shows_any_file_name(piped: str | None) -> None:
    assert 'stabilizerun"díaЖ.mp4"' in console_text("día Ж.mp4", piped=piped)


@pytest.mark.parametrize("words", [("--help",), ("live", VIDEO, "--quiet")], ids=["text", "video"])
def test_a_closed_pipe_is_no_error(words: tuple[str, ...]) -> None:
    program = (  # a Windows pipe, which Wine treats differently from one of Linux
        "import os, subprocess, sys; reader, writer = os.pipe(); os.close(reader); "
        "sys.exit(subprocess.run([sys.executable, '-m', 'stabilize', *sys.argv[1:]], stdout=writer).returncode)"
    )
    assert run(*PYTHON, "-c", program, *words).stderr == b""


def test_quoted_words_arrive_unchanged_through_cmd() -> None:
    words = [NAME, "a&b (1).mp4", "Tom's", "C:\\my clips\\", 'codec="h264"', "0:0.1,2:0.3", "a^b", "f%04d.png", ""]
    line = " ".join(map(quote_for_windows, words))
    Path("show.py").write_text("import json, sys; print(json.dumps(sys.argv[1:]))")
    program = f"import subprocess, sys; subprocess.run(sys.executable + ' show.py ' + {line!a}, shell=True)"
    assert json.loads(run(*PYTHON, "-c", program).stdout) == words


def test_ctrl_c_stops_a_batch_and_leaves_no_partial_file(folder: Path) -> None:
    with started("batch", VIDEO, "-o", "out", "--encoder-preset", "placebo") as batch:
        while not list(folder.glob("out/.*.part")):
            assert batch.poll() is None, batch.stderr.read()
            time.sleep(0.01)
        batch.send_signal(signal.SIGINT)  # Wine turns it into Ctrl-C
        assert batch.wait(TIMEOUT_S) == 130
        assert b"stopped by SIGINT" in batch.stderr.read()
    assert not [name for name in names(folder / "out") if name.startswith(".") or name.endswith(".mp4")]
