"""An unknown option gets only suggestions that it misspells or abbreviates."""

import re

import pytest

from stabilize.cli.boundary import run


@pytest.mark.parametrize(
    "option, expected",
    [("--steady", []), ("--eyes", []), ("--smoothnes", ["--smoothness"]), ("--crop", ["--max-crop", "--uncropped"])],
)
def test_only_related_options_are_suggested(option, expected, capsys):
    assert run(["run", "clip.mp4", option]) == 2
    assert re.findall(r"--[a-z-]+", capsys.readouterr().err) == [option, *expected, "--help"]
