"""A .trf file is refused at its first bad record, in little memory."""

import tracemalloc

import pytest

from stabilize.errors import InputError, MotionError
from stabilize.handover import trf

JUNK = {
    "short lines": (b"", b"x\n", "line 1: is neither"),
    "after the header": (b"VID.STAB 1\n", b"x\n", "line 2: is damaged"),
    "one line": (b"", b"x", "line 1: has more than"),
    "no text": (b"", b"\xff\xc0\x81\n", "line 1: is neither"),
    "binary": (trf.HEADER, b"\x7f", "after frame 0"),
}


@pytest.mark.parametrize("kind", JUNK)
def test_junk_is_refused_in_less_memory_than_its_size(tmp_path, kind):
    start, unit, message = JUNK[kind]
    file, size = tmp_path / "junk.trf", 10 << 20
    file.write_bytes(start + unit * (size // len(unit)))
    tracemalloc.start()
    try:
        with pytest.raises(MotionError, match=message):
            trf.read_trf(file)
        assert tracemalloc.get_traced_memory()[1] < size
    finally:
        tracemalloc.stop()


def test_a_file_over_the_limit_is_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(trf, "BYTES_MAX", 100)
    (tmp_path / "long.trf").write_text("0 0 0 0 0\n" * 11)
    with pytest.raises(InputError, match="larger than"):
        trf.read_trf(tmp_path / "long.trf")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("newline", ["\n", "\r\n", "\r"])
def test_transforms_are_read_in_any_text_encoding(tmp_path, encoding, newline):
    (tmp_path / "a.trf").write_text("# comment\n\n0 1 2 0.5 3 0\n1 4 5 0.25 0", encoding, newline=newline)
    assert trf.read_trf(tmp_path / "a.trf").tolist() == [[1, 2, 0.5, 3], [4, 5, 0.25, 0]]
