"""No output is an input or another output, under any name."""

import os
from pathlib import Path

import pytest

from stabilize.files import SameFileError, WriteError, check_distinct, check_files, collisions
from stabilize.files.recording import Recording


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("real/deep").mkdir(parents=True)
    Path("real/a").write_text("a")
    Path("linked").symlink_to("real")
    Path("down").symlink_to("real/deep")
    Path("soft").symlink_to("real/a")
    Path("dangling").symlink_to("real/new")
    os.link("real/a", "hard")


SAME = [
    *(("real/a", name) for name in ("./real/a", "linked/a", "soft", "hard", "down/../a", "down/../real/a")),
    *(("real/new", name) for name in ("real/new", "linked/new", "dangling", "down/../new")),
    ("real/no/folder/yet", "linked/no/folder/yet"),
]


@pytest.mark.parametrize(("one", "other"), SAME)
def test_two_names_of_one_file_are_found(one, other):
    for first, second in ((one, other), (other, one)):
        with pytest.raises(SameFileError, match="is the input itself"):
            check_distinct([None, "unrelated", first], ["out", second])
        with pytest.raises(SameFileError, match="different files"):
            check_distinct([], [first, None, "out", second])


def test_different_files_pass_and_inputs_may_repeat():
    before = sorted(Path().rglob("*"))
    check_files(["real/a", "hard", "x" * 5000, "a\0b"], ["a", "real/b", "real/deep/a", None], overwrite=False)
    assert sorted(Path().rglob("*")) == before


def test_the_file_system_decides_whether_case_matters(monkeypatch):
    if not Path("REAL").exists():
        check_distinct([], ["real/new", "real/NEW"])
        assert sorted(os.listdir("real")) == ["a", "deep"]
        exists = os.path.exists
        monkeypatch.setattr(os.path, "exists", lambda path: exists(str(path).replace("NEW", "new")))
    with pytest.raises(SameFileError):
        check_distinct([], ["real/new", "real/NEW"])


def test_a_redirected_stream_is_its_file(monkeypatch):
    monkeypatch.setattr(os, "fstat", lambda _: os.stat("real/a"))
    with pytest.raises(SameFileError, match=r"hard: is the input itself \(standard input\)"):
        check_distinct([collisions.STDIN], ["hard"])


def test_only_replaceable_outputs_may_exist_and_never_as_inputs():
    check_files([], ["hard"], overwrite=False, replaceable=["hard"])
    with pytest.raises(WriteError, match="already exists"):
        check_files([], ["new", "hard"], overwrite=False, replaceable=["new"])
    with pytest.raises(SameFileError):
        check_files(["soft"], ["hard"], overwrite=False, replaceable=["hard"])


def test_the_number_of_lookups_is_linear(monkeypatch):
    inputs, outputs = ([Path(f"{kind}{n}") for n in range(200)] for kind in ("in", "out"))
    for file in (*inputs, *outputs):
        file.touch()
    calls, stat = [], os.stat
    monkeypatch.setattr(os, "stat", lambda *args, **more: calls.append(args) or stat(*args, **more))
    check_files(inputs, outputs, overwrite=True)
    assert len(calls) < 10 * len(outputs)


def _record(*parts):
    """Write a header and parts, and fail in the middle of the index."""
    with Recording("real/a", overwrite=True) as recording, recording.path.open("r+b", buffering=0) as file:
        for part in (b"head", *parts):
            file.write(part)
            recording.checkpoint()
        recording.save_head()
        file.write(b"half an ind")
        file.seek(0)
        file.write(b"HEAD")
        raise OSError("full")


@pytest.mark.parametrize(("parts", "left"), [((b"one", b"two"), "headonetwo"), ((), "a")])
def test_a_failed_recording_is_cut_back_and_an_empty_one_replaces_nothing(parts, left):
    with pytest.raises(OSError, match="full"):
        _record(*parts)
    assert Path("real/a").read_text() == left
    assert sorted(os.listdir("real")) == ["a", "deep"]
