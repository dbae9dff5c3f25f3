"""What killed processes leave is removed by the next run, at once; what is in use is not."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from stabilize.files import leftovers, write_text
from stabilize.files.leftovers import remove_abandoned, temporary_folder


def test_the_folder_of_a_killed_process_is_removed_by_the_next_write(tmp_path: Path) -> None:
    code = f"""
import os, signal
from pathlib import Path
from stabilize.files.leftovers import temporary_folder
with temporary_folder(Path({str(tmp_path)!r})) as folder:
    (folder / "copy").write_text("half")
    os.kill(os.getpid(), signal.SIGKILL)
"""
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == -signal.SIGKILL
    assert len(os.listdir(tmp_path)) == 2  # with its lock
    write_text(tmp_path / "next", "x")
    assert os.listdir(tmp_path) == ["next"]


def test_a_folder_in_use_stays_and_goes_at_the_end(tmp_path: Path) -> None:
    with temporary_folder(tmp_path) as folder:
        (folder / "copy").write_text("half")
        remove_abandoned(tmp_path)
        assert (folder / "copy").read_text() == "half"
    assert os.listdir(tmp_path) == []


def test_the_systems_folder_is_cleaned_as_well(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "system"))
    left = tmp_path / "system" / f".x{leftovers.FOLDER_SUFFIX}"
    left.mkdir(parents=True)
    left.with_name(f".x{leftovers.LOCK_SUFFIX}").touch()
    remove_abandoned(tmp_path)
    assert not left.exists()


def test_a_lock_that_another_process_removes_before_it_is_locked_is_made_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The other one sees a lock file that nobody holds, like those of killed processes."""
    fcntl = pytest.importorskip("fcntl")
    real, calls = fcntl.flock, []

    def late(handle: int, operation: int) -> None:
        calls.append(handle)
        if len(calls) == 1:
            remove_abandoned(tmp_path)
            assert os.listdir(tmp_path) == []
        real(handle, operation)

    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(fcntl, "flock", late)
    with temporary_folder(tmp_path) as folder:
        remove_abandoned(tmp_path)
        assert folder.is_dir() and len(os.listdir(tmp_path)) == 2
