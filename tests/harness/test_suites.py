"""Every case of a test runs in exactly one of the three suites."""

from itertools import combinations, product
from pathlib import Path

import pytest

from tests.products import every_value_once

TESTS = """
import pytest

@pytest.mark.slow_after_first
@pytest.mark.parametrize("case", [pytest.param("a", marks=pytest.mark.slow), "b", "c"])
def test_divided(case): ...

@pytest.mark.parametrize("case", "de")
def test_quick(case): ...

@pytest.mark.slow_after_first
@pytest.mark.ci_cases("h")
@pytest.mark.parametrize("case", ["f", "g", "h", pytest.param("i", marks=pytest.mark.exhaustive)])
def test_sampled(case): ...
"""


@pytest.fixture
def collect(pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[2]))
    pytester.makeini("[pytest]\nmarkers =\n slow\n slow_after_first\n exhaustive\n ci_cases")

    def call(tests, suite):
        pytester.makepyfile(tests)
        return pytester.runpytest_subprocess("-p", "tests.suites", "-m", suite, "--collect-only", "-q")

    return call


@pytest.mark.slow
@pytest.mark.parametrize(
    ("suite", "cases"), [("not slow", "bdef"), ("slow and not exhaustive", "ach"), ("exhaustive", "gi")]
)
def test_the_first_quick_case_stays_in_the_default_suite(suite, cases, collect):
    assert "".join(line[-2] for line in collect(TESTS, suite).outlines if "::" in line) == cases


@pytest.mark.slow
def test_a_renamed_case_cannot_drop_out_of_ci(collect):
    result = collect(TESTS.replace('"g", "h"', '"g", "j"'), "slow")
    assert result.ret != 0 and "test_sampled" in result.stdout.str()


@pytest.mark.slow
def test_an_exhaustive_case_cannot_be_named_for_ci(collect):
    result = collect(TESTS.replace('ci_cases("h")', 'ci_cases("h", "i")'), "slow")
    assert result.ret != 0 and "test_sampled" in result.stdout.str()


def test_ci_runs_every_pair_of_a_matrix():
    def pairs(rows):
        return {pair for row in rows for pair in combinations(row, 2)}

    matrix = list(product("abcd", "efgh", "ijkl"))
    cases = every_value_once(matrix)
    in_ci = [case.values for case in cases if pytest.mark.exhaustive not in case.marks]
    assert [case.values for case in cases] == matrix
    assert {value for case in cases if not case.marks for value in case.values} == set("abcdefghijkl")
    assert pairs(in_ci) == pairs(matrix) and len(in_ci) < len(matrix) / 2


def test_the_portable_tests_of_the_github_workflow_exist():
    clone = Path(__file__).parents[2]
    names = (clone / ".ci" / "portable-tests.txt").read_text().splitlines()
    assert [name for name in names if not (clone / name).exists()] == []
