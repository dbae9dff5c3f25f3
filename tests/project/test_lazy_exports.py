"""The packages import `lazy_loader` before any command has started."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow


def run_python(folder, *arguments):
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[2])}
    command = [sys.executable, *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False, cwd=folder, env=environment)


def test_the_loader_is_not_imported_from_the_current_folder(tmp_path):
    for name in ("ast", "lazy_loader"):
        (tmp_path / f"{name}.py").write_text("raise SystemExit('run from the current folder')")
    done = run_python(tmp_path, "-m", "stabilize", "--help")
    assert done.returncode == 0, done.stderr


def test_a_users_package_keeps_the_current_folder(tmp_path):
    (tmp_path / "own").mkdir()
    (tmp_path / "own" / "__init__.py").write_text("import stabilize")
    (tmp_path / "own" / "__main__.py").write_text("import neighbour")
    (tmp_path / "neighbour.py").write_text("print('found')")
    assert run_python(tmp_path, "-m", "own").stdout == "found\n"


def test_a_missing_loader_is_named(tmp_path):
    done = run_python(tmp_path, "-S", "-c", "import stabilize; stabilize.solve")
    assert "pip install lazy-loader" in done.stderr
