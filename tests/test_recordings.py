"""recordings.toml agrees with the files of the test data."""

from __future__ import annotations

import hashlib
import tomllib
from pathlib import Path

import pytest

from tests.recordings import TEST_DATA

SOURCES = tomllib.loads(Path(__file__).with_name("recordings.toml").read_text(encoding="utf-8"))["source"]


def test_every_file_has_one_origin():
    names = [name for source in SOURCES for name in source["files"]]
    assert len(names) == len(set(names))
    assert all({"repository", "licence"} <= source.keys() or "made" in source for source in SOURCES)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("files", [source["files"] for source in SOURCES], ids=min)
def test_the_files_that_are_present_have_their_checksums(files):
    present = [name for name in files if (TEST_DATA / name).is_file()]
    assert [
        name for name in present if hashlib.sha256((TEST_DATA / name).read_bytes()).hexdigest() != files[name]
    ] == []
    if missing := sorted(files.keys() - present):
        pytest.skip(f"{TEST_DATA} lacks {', '.join(missing)}")
