"""The kernels, built with MinGW, on Windows Python."""

from __future__ import annotations

import re

import pytest

from tests.windows.wine import PYTHON, ROOT, run, windows_path


@pytest.mark.usefixtures("folder")
def test_the_kernels_agree_with_their_fallbacks() -> None:
    tests = windows_path(ROOT / "tests" / "stabilize" / "test_kernels.py")
    # With CI set, the tests fail instead of being skipped if the kernels do not load.
    done = run("env", "CI=true", "PYTEST_ADDOPTS=", *PYTHON, "-m", "pytest", "-q", "-p", "no:cacheprovider", tests)
    summary = done.stdout.decode("cp1252")
    assert re.search(r"^\d+ passed", summary, re.MULTILINE), summary
