"""Choices are accepted in any letter case, wherever they are given; other text keeps its case."""

import typing

import pytest

from stabilize.cli.app import _load
from stabilize.config import Config, entries, load_config, with_preset, with_settings
from stabilize.metrics.modes import parse_modes
from stabilize.settings import EncodeConfig
from stabilize.settings.schema import checked, kinds


def choices_of(entry):
    literals = (kind for kind in kinds(entry.hint) if typing.get_origin(kind) is typing.Literal)
    return [value for kind in literals for value in typing.get_args(kind)]


def test_every_choice_of_every_setting():
    for entry in entries():
        for value in choices_of(entry):
            assert checked(value.upper(), entry.hint, entry.name) == checked(value, entry.hint, entry.name)


def test_files_and_python(tmp_path):
    (tmp_path / "a.toml").write_text('[fuse]\nquality = "HIGH"\n[decode]\nactive_area = "Off"\n')
    assert load_config(tmp_path / "a.toml") == with_settings(Config(), ["fuse.quality=high", "decode.active_area=off"])
    assert with_preset(Config(), "Walk") == with_preset(Config(), "walk")
    assert EncodeConfig(preset="Slow", pix_fmt="YUV420P") == EncodeConfig(preset="slow", pix_fmt="yuv420p")


def test_options(cli):
    words = "--quality HIGH --preset Walk --codec HEVC --bitrate INPUT --flow DIS --set path.zoom=Static"
    upper, lower = (cli("run", "--print-config", *text.split()) for text in (words, words.lower()))
    assert upper.code == 0 and upper.out == lower.out


def test_modes_of_metrics():
    given = _load("metrics").make_context("metrics", ["a.mp4", "--mode", "DVS,Robust"]).params["mode"]
    assert parse_modes(given) == ("dvs", "robust")


def test_file_names_keep_their_case(cli):
    assert '"My.ONNX"' in cli("run", "--print-config", "--flow", "My.ONNX").out


@pytest.mark.parametrize(
    ("words", "name"),
    [
        ("export PWC-Small", "net"),
        ("handover a.mp4 --trf TEXT", "trf"),
        ("weights path RAFT", "name"),
        ("train flow --net RAFT-small", "net"),
        ("train path --net DVS", "net"),
        ("train fill --net OVS", "net"),
    ],
)
def test_choices_of_single_commands(words, name):
    first, *rest = words.split()
    command = _load(first)
    if hasattr(command, "commands"):
        command = command.commands[rest.pop(0)]
    value = command.make_context(first, list(rest), resilient_parsing=True).params[name]
    assert value == rest[-1].lower()
