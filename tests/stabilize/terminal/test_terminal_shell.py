"""Wildcards and quoting for the shells of Windows. `tests/windows` tries them on Windows Python."""

from pathlib import Path

import pytest

from stabilize.terminal.shell import expand_word, quote_for_windows


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        ("*.mp4", ["a.mp4", "b.mp4", "b1.mp4", "b[1].mp4"]),
        ("?.mp4", ["a.mp4", "b.mp4"]),
        ("b[1].mp4", ["b[1].mp4"]),
        ("b[1].*", ["b[1].mp4"]),
        ("*.mov", ["*.mov"]),
        ("$PATH.mp4", ["$PATH.mp4"]),
        ("~a.mp4", ["~a.mp4"]),
    ],
)
def test_only_wildcards_are_expanded(word: str, expected: list[str], tmp_path: Path, monkeypatch) -> None:
    for name in ("b1.mp4", "b[1].mp4", "a.mp4", "b.mp4", "._a.mp4", "a.csv"):
        (tmp_path / name).touch()
    monkeypatch.chdir(tmp_path)
    assert expand_word(word) == expected


def test_the_home_folder_is_expanded() -> None:
    assert [Path(name) for name in expand_word("~/a.mp4")] == [Path.home() / "a.mp4"]


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        (r"C:\clips\día.mp4", r"C:\clips\día.mp4"),
        (r"C:\my clips\a.mp4", r'"C:\my clips\a.mp4"'),
        ("Tom's & Ann's.mp4", '''"Tom's & Ann's.mp4"'''),
        ("0:0.1,2:0.3", '"0:0.1,2:0.3"'),
        ("my clips\\", '"my clips\\\\"'),
        ('a="b"', '"a=""b"""'),
        ("Tom's $5.mp4", "'Tom''s $5.mp4'"),
        ("", '""'),
        ("take$1.mp4", "'take$1.mp4'"),  # otherwise PowerShell reads take.mp4
        ("a$(calc).mp4", "'a$(calc).mp4'"),  # otherwise it runs calc
    ],
)
def test_quoting_for_windows(word: str, expected: str) -> None:
    assert quote_for_windows(word) == expected
