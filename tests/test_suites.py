"""Every case of a test runs in exactly one of the two suites."""

from pathlib import Path

import pytest

TESTS = """
import pytest

@pytest.mark.slow_after_first
@pytest.mark.parametrize("case", [pytest.param("a", marks=pytest.mark.slow), "b", "c"])
def test_divided(case): ...

@pytest.mark.parametrize("case", "de")
def test_quick(case): ...
"""


@pytest.mark.slow
@pytest.mark.parametrize(("suite", "cases"), [("not slow", "bde"), ("slow", "ac")])
def test_the_first_quick_case_stays_in_the_default_suite(suite, cases, pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    pytester.makeini("[pytest]\nmarkers =\n slow\n slow_after_first")
    pytester.makepyfile(TESTS)
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1]))
    lines = pytester.runpytest_subprocess("-p", "tests.suites", "-m", suite, "--collect-only", "-q").outlines
    assert "".join(line[-2] for line in lines if "::" in line) == cases


def test_the_portable_tests_of_the_github_workflow_exist():
    clone = Path(__file__).parents[1]
    names = (clone / ".ci" / "portable-tests.txt").read_text().splitlines()
    assert [name for name in names if not (clone / name).exists()] == []
