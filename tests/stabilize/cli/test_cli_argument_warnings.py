"""Command lines that FFmpeg reads differently give a warning, and keep their meaning."""

import tomllib
from pathlib import Path

import pytest


@pytest.fixture(autouse=True)
def folder_with_input(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("a.mp4").touch()


@pytest.mark.parametrize(
    "line, named, range_s",
    [
        ("-ss 1 -i a.mp4 -ss 2", "-ss 1", (2, None)),
        ("-ss 1 -i a.mp4 --start=1 -t 1", "-ss 1", (1, 2)),
        ("-ss 1 -i a.mp4 -to 3", "-to", (1, 3)),
        ("-t 3 -i a.mp4 -ss 1", "-t", (1, 4)),
        ("-i a.mp4 -ss 1 -i b.mp4", "-ss", (1, None)),
        ("-r 20 -i a.mp4", "--speed", (0, None)),
        ("-i %04d.png -r 20", "--output-fps", (0, None)),
        ("-s 64x36 -i a.mp4", "-s", (0, None)),
        ("a.mp4 -qo one.mp4 --output two.mp4", "one.mp4", (0, None)),
        ("a.mp4 -vf hflip -vf vflip", "hflip", (0, None)),
        ("a.mp4 --lut log.cube --lut look.cube", "log.cube", (0, None)),
        ("a.mp4 b.mp4 -overwrite", "--overwrite", (0, None)),
    ],
)
def test_a_warning_names_the_option_and_the_range_is_unchanged(cli, line, named, range_s):
    result = cli("run", "--print-config", *line.split())
    [warning] = result.err.splitlines()
    part = tomllib.loads(result.out)["part"]
    assert named in warning and (part["start_s"], part.get("end_s")) == range_s


@pytest.mark.parametrize(
    "line",
    [
        "-ss 1 -i a.mp4 -t 2 -r 20 -s 64x36 -oout.mp4",
        "-ss 1 -to 3 -i a.mp4",
        "-ss 00:00 -i a.mp4 -to 3",
        "-i a.mp4 -i b.mp4 -ss 1 -to 3",
        "--start 1 -i a.mp4 --end 3",
        "-r 20 -i %04d.png",
        "a.mp4 --crf 18 --crf 20",
        "-o out -- -overwrite -ok.mp4",
    ],
)
def test_an_unambiguous_line_gives_no_warning(cli, line):
    result = cli("run", "--print-config", *line.split())
    assert (result.code, result.err) == (0, "")


def test_commands_without_settings_warn_too(cli):
    assert "first-folder" in cli("score", "missing", "-o", "first-folder", "-o", "second").err
