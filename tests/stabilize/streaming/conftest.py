"""Fixtures of the tests of live video."""

from collections.abc import Callable

import pytest

from stabilize.cli.boundary import run


@pytest.fixture
def live(capfd: pytest.CaptureFixture[str]) -> Callable[..., tuple[int, str, str]]:
    """Run `stabilize live` in this process: exit code, standard output and errors."""

    def call(*words: object) -> tuple[int, str, str]:
        capfd.readouterr()
        code = run(["live", *map(str, words)])
        return code, *capfd.readouterr()

    return call
