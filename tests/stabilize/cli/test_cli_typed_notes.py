"""`handover`, `render --inverse` and `live` give their messages in JSON both as lines and typed."""

import json
import subprocess
import sys

import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.storage.path_file import load_path
from tests.released.clip import write_clip
from tests.released.saved import SAVED

FOLDER = SAVED / "5eb91fd"


def kinds(capfd, *words):
    assert run([*map(str, words), "--json"]) == 0
    printed = json.loads(capfd.readouterr().out)
    notes = [stabilize.Note(**record) for record in printed["notes"]]
    assert all(note.message in "\n".join(printed["warnings"]) for note in notes)
    return [note.kind for note in notes]


def test_an_export_of_the_active_area(tmp_path, capfd):
    saved = ["--path", FOLDER / "bars_path.npz"]
    assert kinds(capfd, "handover", FOLDER / "bars.mp4", *saved, "-o", tmp_path / "a.csv") == ["export_active_area"]


@pytest.mark.slow
def test_an_edit_that_is_shorter_than_its_path(tmp_path, capfd):
    path = FOLDER / "online_path.npz"
    write_clip(str(tmp_path / "edit.mp4"), len(load_path(path)[0].timeline) - 4, (160, 90))
    found = kinds(capfd, "render", tmp_path / "edit.mp4", "--inverse", "--path", path, "-o", tmp_path / "out.mp4")
    assert found == ["short_edit"]


@pytest.mark.slow
def test_a_stream_that_ends_within_a_frame(tmp_path):
    frame = b"FRAME\n" + bytes(range(96)) * 64
    stream = b"YUV4MPEG2 W96 H64 F30:1 Ip A1:1 Cmono\n" + 3 * frame + frame[:100]
    words = [sys.executable, "-m", "stabilize", "live", "-", "-o", tmp_path / "out.mkv", "--json"]
    printed = json.loads(subprocess.run(words, input=stream, capture_output=True, check=True).stdout)
    (note,) = (stabilize.Note(**record) for record in printed["notes"] if record["kind"] == "truncated_input")
    assert note in printed["warnings"]
