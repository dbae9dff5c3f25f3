"""A list reads the same in whatever way people and spreadsheets save it, or a message names the cause."""

import os
import unicodedata
from pathlib import Path

import pytest

from stabilize.files import ReadError
from stabilize.files.lists import read_list

LINES = ["source,gyro,note", 'Zürich.mp4,a.csv,"day 1, late"', "two.mp4,,x"]
CELLS = [{"source": "Zürich.mp4", "gyro": "a.csv", "note": "day 1, late"}, {"source": "two.mp4", "note": "x"}]


def separated(by: str) -> str:
    return "\n".join(LINES).replace('"day 1, late"', "day 1\0 late").replace(",", by).replace("\0", ",")


SAVED = {
    "as it is": "\n".join(LINES).encode(),
    "byte-order mark": "\n".join(LINES).encode("utf-8-sig"),
    "Windows-1252": "\n".join(LINES).encode("cp1252"),
    "Windows": "\r\n".join([*LINES, ""]).encode(),
    "old Mac": "\r".join(LINES).encode(),
    "semicolons": separated(";").encode(),
    "tabs": separated("\t").encode(),
    "Unicode text": separated("\t").replace("\n", "\r\n").encode("utf-16"),
    "Excel's line": f"sep=;\n{separated(';')}".encode(),
    "names as titles": "\n".join([" Source, GYRO ,Note", *LINES[1:]]).encode(),
    "quoted": "\n".join(['"source","gyro","note"', '"Zürich.mp4","a.csv","day 1, late"', '"two.mp4","","x"']).encode(),
    "spaces": "\n".join([LINES[0], 'Zürich.mp4 , a.csv, "day 1, late"', "two.mp4 ,,x"]).encode(),
    "a title": "\n".join(["Clips of Sunday", "", *LINES]).encode(),
    "blank rows": "\n".join([LINES[0], ",,", LINES[1], "  ", "", LINES[2], ",,", ""]).encode(),
    "an empty column": "\n".join(f"{line}," for line in LINES).encode(),
    "another order": "\n".join(["note,source,gyro", '"day 1, late",Zürich.mp4,a.csv', "x,two.mp4,"]).encode(),
}


@pytest.mark.parametrize("way", SAVED)
def test_a_list_reads_the_same_in_whatever_way_it_is_saved(way: str, tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_bytes(SAVED[way])
    rows = read_list(tmp_path / "list.csv", 1000, "list", ["source"])
    assert rows is not None
    assert [row.cells for row in rows] == CELLS


def test_what_has_no_such_columns_is_no_list(tmp_path: Path) -> None:
    (tmp_path / "log.csv").write_text("t,x,y\n1,2,3\n")
    assert read_list(tmp_path / "log.csv", 1000, "list", ["source"]) is None


def test_a_comma_in_a_name_is_said_with_its_line(tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_text("source,gyro\n\none, two.mp4,a.csv\n")
    with pytest.raises(ReadError, match=r"list.csv, line 3: .*quotes"):
        read_list(tmp_path / "list.csv", 1000, "list", ["source"])


@pytest.mark.parametrize(
    "on_disk, data",
    [
        ("Zürich.mp4".encode(), "Zürich.mp4".encode("cp1252")),
        (unicodedata.normalize("NFD", "Zürich.mp4").encode(), "Zürich.mp4".encode()),
        (unicodedata.normalize("NFC", "Zürich.mp4").encode(), unicodedata.normalize("NFD", "Zürich.mp4").encode()),
        ("Зима.mp4".encode("cp1251"), "Зима.mp4".encode("cp1251")),
        (b"Z\xfcrich.mp4", b"Z\xfcrich.mp4"),
        (b"day 1.mp4", "day\u00a01.mp4".encode()),
    ],
)
def test_a_listed_file_is_found_in_whatever_bytes_its_name_has(on_disk: bytes, data: bytes, tmp_path: Path) -> None:
    file = tmp_path / os.fsdecode(on_disk)
    file.touch()
    (tmp_path / "list.csv").write_bytes(b"source\n" + data)
    (row,) = read_list(tmp_path / "list.csv", 1000, "list", ["source"]) or []
    assert row.file("source").samefile(file)


def test_letters_of_an_unknown_encoding_are_named_as_the_cause(tmp_path: Path) -> None:
    (tmp_path / "Зима.mp4").touch()
    (tmp_path / "list.csv").write_bytes("source\nЗима.mp4\nmissing.mp4".encode("cp1251"))
    first, second = read_list(tmp_path / "list.csv", 1000, "list", ["source"]) or []
    with pytest.raises(ReadError, match=r"line 2: .*save the list as UTF-8"):
        first.file("source")
    assert second.file("source") == tmp_path / "missing.mp4"
