"""Every option whose setting accepts a plug-in accepts it on the command line."""

import tomllib

import pytest

from stabilize.config import Config, entries
from stabilize.path.solvers import SOLVERS

PLUGIN_OPTIONS = [(entry.extra["option"], entry.name) for entry in entries(Config()) if entry.extra["plugins"]]


@pytest.mark.parametrize("option, setting", PLUGIN_OPTIONS)
def test_the_name_reaches_the_setting_with_its_letter_case(cli, option, setting):
    section, name = setting.split(".")
    assert tomllib.loads(cli("run", option, "MyLab.half", "--print-config").out)[section][name] == "MyLab.half"
    assert cli("run", option, "half", "--print-config").code == 2


@pytest.mark.parametrize("option", dict(PLUGIN_OPTIONS))
def test_a_missing_plugin_is_a_usage_error(cli, clip, option):
    result = cli("run", clip, "-t", "0.1", option, "mylab.missing")
    assert result.code == 2 and "mylab.missing" in result.err
    assert list(clip.parent.iterdir()) == [clip]


def test_a_solver_plugin_is_called(cli, clip, monkeypatch):
    calls = []

    def solver(*arguments):
        calls.append(arguments)
        return SOLVERS["least-squares"](*arguments)

    monkeypatch.setitem(SOLVERS, "mylab.solver", solver)
    assert cli("run", clip, "-t", "0.1", "--solver", "mylab.solver").code == 0 and calls
