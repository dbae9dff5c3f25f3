"""The short and the full help, and the standard names beside those of earlier versions."""

import re
import shlex

import pytest

from stabilize import config
from stabilize.cli.app import command
from stabilize.cli.pages import COMMANDS, OPTION_GROUPS
from stabilize.settings.presets import preset_values

LARGE = [name for name, page in COMMANDS.items() if page.everyday]
GROUPED = [name for names in OPTION_GROUPS.values() for name in names.split()]


@pytest.fixture(autouse=True)
def terminal(monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")


def load(name):
    return command().resolve_command(None, [name])[1]


def listed(text):
    return set(re.findall(r"^  (?:-\w, )?(--[\w-]+)", text, re.MULTILINE))


@pytest.mark.parametrize("name", LARGE)
def test_the_short_help_is_short_and_the_full_help_has_every_option(name, cli):
    short, full = cli(name, "-h"), cli(name, "--help-all")
    assert short.code == full.code == 0 and f"stabilize {name} --help-all" in short.out
    assert len(short.out.splitlines()) <= 62 and max(map(len, (short.out + full.out).splitlines())) <= 80
    options = {one.opts[0] for one in load(name).params if one.param_type_name == "option" and not one.hidden}
    assert listed(short.out) < listed(full.out) == options | {"--help"}
    assert set(COMMANDS[name].everyday.split()) <= {option for one in load(name).params for option in one.opts}


def test_every_option_of_a_setting_is_in_one_group():
    assert {entry.extra["option"] for entry in config.entries()} - {""} <= set(GROUPED)
    assert len(GROUPED) == len(set(GROUPED))


def test_the_full_help_shows_defaults_and_presets(cli):
    text = " ".join(cli("run", "--help-all").out.split())
    for name in ("smoothness_s", "max_crop", "zoom"):
        assert f"(default: {str(getattr(config.Config().path, name)).removesuffix('.0')})" in text, name
    for name, preset in config.PRESETS.items():
        assert f"{name}: {preset.text} ({', '.join(preset_values(preset)) or 'the defaults'})" in text, name
    assert "(default: least-squares)" in text and "<bool>" not in text
    assert "long_side = 480" in cli("live", "--print-config", "camera").out  # the command's own default


@pytest.mark.parametrize("name", LARGE)
def test_the_examples_are_valid_command_lines(name):
    for line in COMMANDS[name].examples:
        words = shlex.split(next(part for part in line.split("|") if "stabilize " in part))
        assert words[:2] == ["stabilize", name]
        load(name).make_context(name, words[2:])


def test_commands_are_listed_once_in_groups_with_both_spellings_of_analyze(cli):
    text = cli("-h").out
    assert re.findall(r"^  ([a-z]+)(?:,|  )", text, re.MULTILINE) == list(COMMANDS)
    assert all(f"\n{page.group}:\n" in text for page in COMMANDS.values()) and "analyze, analyse" in text
    assert cli("analyse", "--print-config").out == cli("analyze", "--print-config").out != ""
