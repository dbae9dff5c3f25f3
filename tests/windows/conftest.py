"""These tests run on Linux and start Windows Python under Wine, by `.ci/wine`. `make test-windows` runs them."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.short_clips import CLIPS, SMALL, write_small
from tests.windows.wine import FRAMES, LOG, NAME, PYTHON, ROOT, VIDEO


@pytest.fixture(scope="session")
def drive() -> Iterator[Path]:
    """A folder on drive C:. The checkout is on Z:, which also shows Linux's /proc."""
    rig = Path(os.environ.get("WINE_RIG", ROOT / ".venv" / "wine"))
    # The first process starts Wine's services, which inherit its streams and end soon after the last one.
    first = [*PYTHON, "-c", "import sys; print(flush=True); sys.stdin.read()"]
    with subprocess.Popen(first, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        assert process.stdout.readline() == b"\r\n", "Windows Python does not start: run `.ci/wine setup`"
        with tempfile.TemporaryDirectory(dir=rig / "prefix" / "drive_c") as folder:
            yield Path(folder)


@pytest.fixture(scope="session")
def clip(drive: Path) -> Path:
    return write_small("walk", drive / "walk.mp4", FRAMES, SMALL)


@pytest.fixture
def folder(drive: Path, clip: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The current folder, with a clip and its log. No ANSI code page has all the letters of their names."""
    folder = Path(tempfile.mkdtemp(prefix=NAME, dir=drive))
    shutil.copy(clip, folder / VIDEO)
    shutil.copy(CLIPS / "walk.csv", folder / LOG)
    monkeypatch.chdir(folder)
    return folder
