"""Unlike in FFmpeg, the position of an option has no meaning."""

import tomllib
from pathlib import Path

import pytest


@pytest.fixture(autouse=True)
def folder_with_input(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("a.mp4").touch()


@pytest.mark.parametrize(
    "line, range_s",
    [
        ("-ss 1 -i a.mp4 -ss 2", (2, None)),
        ("-ss 1 -i a.mp4 --start=1 -t 1", (1, 2)),
        ("-ss 1 -i a.mp4 -to 3", (1, 3)),
        ("-t 3 -i a.mp4 -ss 1", (1, 4)),
        ("-i a.mp4 -ss 1 -i b.mp4", (1, None)),
        ("-ss 1 -i a.mp4 -t 2 -r 20 -s 64x36 -oout.mp4", (1, 3)),
        ("-o out -- -overwrite -ok.mp4", (0, None)),
    ],
)
def test_a_range_is_in_input_time_wherever_it_stands(cli, line, range_s):
    part = tomllib.loads(cli("run", "--print-config", *line.split()).out)["part"]
    assert (part["start_s"], part.get("end_s")) == range_s
