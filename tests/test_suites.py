"""Every case of a test runs in exactly one of the two suites."""

import pytest

TESTS = """
import pytest

@pytest.mark.slow_after_first
@pytest.mark.parametrize("case", [pytest.param("a", marks=pytest.mark.slow), "b", "c"])
def test_divided(case): ...

@pytest.mark.parametrize("case", "de")
def test_quick(case): ...
"""


@pytest.mark.parametrize(("suite", "cases"), [("not slow", "bde"), ("slow", "ac")])
def test_the_first_quick_case_stays_in_the_default_suite(suite, cases, pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    pytester.makeini("[pytest]\nmarkers =\n slow\n slow_after_first")
    pytester.makepyfile(TESTS)
    passed, _, _ = pytester.inline_run("-p", "tests.suites", "-m", suite).listoutcomes()
    assert "".join(report.nodeid[-2] for report in passed) == cases
