"""The options of the commands as keywords of the Python functions."""

import typing
from fractions import Fraction
from pathlib import Path

import msgspec
import numpy as np
import pytest

import stabilize
from stabilize.cli.app import _load
from stabilize.cli.boundary import run
from stabilize.config import to_toml, with_overwrite
from stabilize.errors import OutputError, UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings.options import keywords
from stabilize.settings.options.advice import with_keywords
from stabilize.settings.options.choices import option_of, options
from stabilize.settings.schema import kinds
from tests.stabilize.video import clipmaker

NOT_ONE_SETTING = {"preset", "set", "tripod", "full_frame", "duration", "overwrite"}


@pytest.fixture
def clip(tmp_path):
    return clipmaker.write(tmp_path / "my --crf 20.mp4")


@pytest.mark.parametrize(
    "command, declared",
    [("run", keywords.Options), ("analyze", keywords.AnalyseOptions), ("solve", keywords.SolveOptions)],
)
def test_the_keywords_are_the_options_of_the_command(command, declared):
    names = {name for parameter in _load(command).params for name in parameter.opts}
    shared = {name for name in {*options(), *NOT_ONE_SETTING} if option_of(name) in names}
    assert shared - {"overwrite"} == declared.__annotations__.keys() - {"overwrite"}


def literals(hint):
    return {name for kind in kinds(hint) if typing.get_origin(kind) is typing.Literal for name in typing.get_args(kind)}


@pytest.mark.parametrize("keyword", options())
def test_a_keyword_has_the_type_of_its_setting(keyword):
    entry, declared = options()[keyword], keywords.Options.__annotations__[keyword]
    assert literals(declared) == literals(entry.hint)
    assert (bool in kinds(declared)) == isinstance(entry.default, bool)
    for number, kind in ((2, int), (0.5, float), (2.5, float)):
        try:
            msgspec.convert(number, entry.hint)
        except msgspec.ValidationError:
            continue
        assert {kind, float} & {*kinds(declared)}


@pytest.mark.parametrize(
    "given, words",
    [
        ({"max_crop": 0.1, "preset": "walk", "overwrite": True}, "--preset walk --max-crop 0.1 -y"),
        ({"max_crop": "10%", "start": "1:05", "duration": 5, "crf": None}, "--max-crop 0.1 --start 65 --end 70"),
        ({"smoothness": [(0, 1), (2, 3)], "strength": 0.5}, "--smoothness 0:1,2:3 --strength 0.5"),
        ({"strength": {"roll": 0}, "tripod": True, "full_frame": True}, "--strength roll=0 --tripod --full-frame"),
        ({"ignore": ["0,0,9,9", Path("a.png")], "lens": Path("l")}, "--ignore 0,0,9,9 --ignore a.png --lens l"),
        ({"codec": "h265", "preset": "veryfast"}, "--codec hevc --encoder-preset veryfast"),
        ({"output_fps": Fraction(30000, 1001), "crf": np.int64(20)}, "--output-fps 30000/1001 --crf 20"),
        ({"set": "path.max_crop=0.3", "max_crop": 0.1}, "--max-crop 0.3"),
    ],
)
def test_keywords_give_the_settings_of_the_command(given, words, capsys):
    assert run(["run", "--print-config", *words.split()]) == 0
    assert to_toml(stabilize.with_options(**given)) == capsys.readouterr().out


@pytest.mark.parametrize(
    "given", [{"max_crop": 20}, {"zoom": "statik"}, {"overwrite": "no"}, {"deblur": 1}, {"set": 3}, {"duration": -1}]
)
def test_a_wrong_value_is_refused_by_its_keyword(given):
    with pytest.raises(UsageError, match=next(iter(given))) as raised:
        stabilize.with_options(**given)
    assert "--" not in str(raised.value)


def test_a_keyword_overrides_the_config():
    assert not stabilize.with_options(with_overwrite(stabilize.Config()), overwrite=False).encode.overwrite


@pytest.mark.parametrize(
    "wrong, meant", [("maxcrop", "max_crop"), ("start_s", "start"), ("giro", "gyro"), ("output", "target")]
)
def test_a_misspelt_keyword_names_the_right_one(wrong, meant):
    with pytest.raises(TypeError, match=f"'{meant}'"):
        stabilize.stabilize_video("a.mp4", "b.mp4", **{wrong: 1})


def test_an_option_of_another_stage_is_refused():
    with pytest.raises(TypeError, match="max_crop"):
        stabilize.analyse("a.mp4", max_crop=0.1)


@pytest.mark.parametrize("config", ["walk", {}, stabilize.Config().path, stabilize.Config])
def test_config_must_be_a_config(config):
    with pytest.raises(TypeError, match="config must be"):
        stabilize.stabilize_video("a.mp4", "b.mp4", config)


@pytest.mark.slow
def test_a_second_call_advises_the_keyword_that_works(clip):
    target = clip.with_name("my --crf 21.mp4")
    report = stabilize.stabilize_video(clip, target, preset="walk", max_crop=0.1)
    assert (report.crop_limit, report.cropping_ratio) == (0.1, report.crop_kept)
    with pytest.raises(OutputError, match=r"my --crf 21\.mp4.*overwrite=True"):
        stabilize.stabilize_video(clip, target)
    stabilize.stabilize_video(clip, target, overwrite=True)


@pytest.mark.slow
def test_generators_take_keywords_and_advise_them(clip):
    assert {frame.image.shape[1] for frame in stabilize.stabilize_frames(clip, output_size="32x")} == {32}
    with pytest.raises(UsageError, match="start=90"):
        next(stabilize.stabilize_frames(clip, start=90))


@pytest.mark.parametrize(
    "message, expected",
    [
        (
            Message("add ", Option("--full-frame", True), " or ", Option("--frame", "expand")),
            'add full_frame=True or frame="expand"',
        ),
        (
            Message("raise ", Option("--max-crop"), ", or use ", Option("--crf", "1.5")),
            "raise `max_crop`, or use crf=1.5",
        ),
        (Message(Option("--overwrite"), " must be true or false"), "`overwrite` must be true or false"),
        (Option("--set", "fuse.wobble_limit=0"), 'set="fuse.wobble_limit=0"'),
        (Option("--solver", "'rotation'"), 'solver="rotation"'),
        (Option("--workers", 2), "--workers 2"),
        (Option("crf"), "crf"),
        ("--crf 3.mp4", "--crf 3.mp4"),
        ("run `stabilize train fill --device cpu`, add --int8", "run `stabilize train fill --device cpu`, add --int8"),
    ],
)
def test_flags_become_keywords(message, expected):
    assert with_keywords(message) == expected
