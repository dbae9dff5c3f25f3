"""A pytest plug-in that divides the cases of a parametrised test among the default, slow and exhaustive suites."""

import pytest


@pytest.hookimpl(tryfirst=True)  # before `-m` selects the tests
def pytest_collection_modifyitems(items):
    represented = set()
    for item in items:
        if item.get_closest_marker("slow_after_first") and not item.get_closest_marker("slow"):
            if item.function in represented:
                item.add_marker("slow")
            represented.add(item.function)
        in_ci = item.get_closest_marker("ci_cases")
        if in_ci and item.get_closest_marker("slow") and item.callspec.id not in in_ci.args:
            item.add_marker("exhaustive")
        if item.get_closest_marker("exhaustive"):
            item.add_marker("slow")


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem():
    """Refuse `ci_cases` with an ID that is unknown or exhaustive. Such a case would leave CI unnoticed."""
    cases = yield
    if isinstance(cases, list) and cases and (in_ci := cases[0].get_closest_marker("ci_cases")):
        known = [case.callspec.id for case in cases if not case.get_closest_marker("exhaustive")]
        has_no_cases = known == ["NOTSET"]  # pytest's placeholder, as for the real clips without the test data
        if not in_ci.args or (set(in_ci.args) - set(known) and not has_no_cases):
            pytest.fail(f"ci_cases of {cases[0].originalname} must name some of {known}", pytrace=False)
    return cases
