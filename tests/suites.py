"""A pytest plug-in for the marker `slow_after_first`, which keeps one case of a test in the default suite."""

import pytest


@pytest.hookimpl(tryfirst=True)  # before `-m` selects the tests
def pytest_collection_modifyitems(items):
    represented = set()
    for item in items:
        if item.get_closest_marker("slow_after_first") and not item.get_closest_marker("slow"):
            if item.function in represented:
                item.add_marker("slow")
            represented.add(item.function)
