"""The test data is located in one place, and recordings.toml agrees with its files."""

import hashlib
import re
import runpy
import shutil

import pytest

from tests.recordings import CLONE, DEFAULT_FOLDER, NO_TEST_DATA, TEST_DATA, VARIABLE, read_sources

SOURCES = read_sources()
MODULE = CLONE / "tests" / "recordings.py"


def test_every_file_has_one_origin():
    names = [name for source in SOURCES for name in source["files"]]
    assert len(names) == len(set(names))
    assert all({"repository", "licence"} <= source.keys() or "made" in source for source in SOURCES)


@pytest.mark.slow_after_first
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.parametrize("files", [source["files"] for source in SOURCES], ids=min)
def test_the_files_have_their_checksums(files):
    assert {name: hashlib.sha256((TEST_DATA / name).read_bytes()).hexdigest() for name in files} == files


def test_no_other_code_spells_the_location():
    location = re.compile(r"""shared["' ]*[/\\,]+["' ]*data\b|\.\./shared\b""")
    folders = ("stabilize*", "gyro", "metrics", "tests", "benchmarks", "pretraining", "samples")
    patterns = ("Makefile", "*.toml", ".ci/*", ".github/*/*", *(f"{folder}/**/*.py" for folder in folders))
    files = [file for pattern in patterns for file in CLONE.glob(pattern) if file.is_file()]
    assert [file for file in files if location.search(file.read_text(encoding="utf-8"))] == [MODULE]


@pytest.mark.parametrize(
    ("setting", "folder", "files", "code", "message"),
    [
        ("", DEFAULT_FOLDER, "ab", 0, ""),
        ("../elsewhere", "../elsewhere", "ab", 0, ""),
        ("", "../elsewhere", "ab", 0, "There is no test data"),
        ("off", DEFAULT_FOLDER, "a", 0, "There is no test data"),
        ("", DEFAULT_FOLDER, "a", 2, "lacks 1 of the 2 files of tests/recordings.toml: b."),
        ("../misspelt", DEFAULT_FOLDER, "ab", 2, "misspelt, which is not a folder"),
    ],
)
def test_the_folder_is_complete_or_absent(tmp_path, monkeypatch, capsys, *, setting, folder, files, code, message):
    tests, data = tmp_path / "clone" / "tests", (tmp_path / "clone" / folder).resolve()
    tests.mkdir(parents=True)
    (tests / "recordings.toml").write_text('[[source]]\nfiles = {a = "", b = ""}')
    data.mkdir(parents=True)
    for name in files:
        (data / name).touch()
    monkeypatch.setenv(VARIABLE, setting)

    assert runpy.run_path(shutil.copy(MODULE, tests))["main"]() == code
    printed = capsys.readouterr()
    assert message in printed.err
    assert printed.out == ("" if message else f"{data}\n")
