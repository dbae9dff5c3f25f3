"""The unit tests of the kernels, built with MinGW, and of locks and writing, on Windows Python."""

import re

import pytest

from tests.windows.wine import PYTHON, ROOT, run, windows_path


@pytest.mark.usefixtures("folder")
def test_the_unit_tests_of_kernels_and_locks_pass() -> None:
    files = (
        "stabilize/kernels/test_kernels.py",
        "stabilize/kernels/test_fill_kernels.py",
        "stabilize/kernels/test_sphere_kernel.py",
        "stabilize/files/test_files_locks.py",
    )
    tests = [windows_path(ROOT / "tests" / file) for file in files]
    # With CI set, the tests fail instead of being skipped if the kernels do not load.
    done = run("env", "CI=true", "PYTEST_ADDOPTS=", *PYTHON, "-m", "pytest", "-q", "-p", "no:cacheprovider", *tests)
    summary = done.stdout.decode("cp1252")
    assert re.search(r"^\d+ passed", summary, re.MULTILINE), summary
