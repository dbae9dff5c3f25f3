"""Reading: regular files only, at once, and never more than was asked for."""

import os
import stat
import subprocess
import sys
import threading
import tracemalloc
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from stabilize.files import ReadError, local_file, read_bytes, read_text, reading, text_encoding

pytestmark = pytest.mark.timeout(60)  # what waits for a pipe or reads /dev/zero would do so for ever


def fifo(folder: Path) -> Path:
    os.mkfifo(folder / "pipe.csv")
    return folder / "pipe.csv"


def link_to(target: Path):
    def make(folder: Path) -> Path:
        (folder / "link.csv").symlink_to(target)
        return folder / "link.csv"

    return make


def folder(parent: Path) -> Path:
    (parent / "folder.csv").mkdir()
    return parent / "folder.csv"


def loop(folder: Path) -> Path:
    (folder / "loop.csv").symlink_to("loop.csv")
    return folder / "loop.csv"


def empty(folder: Path) -> Path:
    (folder / "empty.csv").touch()
    return folder / "empty.csv"


REFUSED = {
    "endless device": (lambda _: Path("/dev/zero"), "not a regular file"),
    "link to an endless device": (link_to(Path("/dev/zero")), "not a regular file"),
    "silent device": (lambda _: Path("/dev/null"), "not a regular file"),
    "terminal": (lambda _: Path("/dev/tty"), "not a regular file"),
    "pipe": (fifo, "not a regular file"),
    "folder": (folder, "not a regular file"),
    "link in a circle": (loop, "cannot be read"),
    "empty": (empty, "empty"),
    "missing": (lambda f: f / "nowhere.csv", "no such file.*check the path"),
    "name too long": (lambda f: f / ("n" * 300), "name too long"),
    "name that ends in the middle": (lambda _: "a\0b", "null (byte|character)"),
    "no name": (lambda _: "", "^'': "),
    "link to nothing": (link_to(Path("/nowhere")), "no such file"),
    "a file that has no size": (lambda _: Path("/proc/self/maps"), "empty"),
}
READERS = [local_file, lambda p: read_bytes(p, 1000, "log"), lambda p: read_text(p, 9, "log")]


@pytest.mark.parametrize("name", REFUSED)
@pytest.mark.parametrize("read", READERS)
def test_files_that_cannot_be_read_are_refused(read, name, tmp_path):
    make, why = REFUSED[name]
    with pytest.raises(ReadError, match=why):
        read(make(tmp_path))


@pytest.mark.parametrize("read", READERS)
def test_an_address_is_refused(read, forbidden_host):
    with pytest.raises(ReadError, match=f"^http://{forbidden_host}/a.mp4: .*only local files are read"):
        read(f"http://{forbidden_host}/a.mp4")
    with pytest.raises(ReadError, match="only local files are read"):
        read(Path(f"https://{forbidden_host}/a.mp4"))


def test_a_file_replaced_by_a_pipe_does_not_block(tmp_path, monkeypatch):
    """Between the look at a file and its opening another may get its name."""
    path, regular = fifo(tmp_path), Path(__file__).stat()
    with monkeypatch.context() as patch, pytest.raises(ReadError, match="not a regular file"):
        patch.setattr(os, "stat", lambda *_: regular)
        read_bytes(path, 10, "log")


def test_reads_are_bounded_whatever_size_the_file_reports(tmp_path):
    path = tmp_path / "sparse.json"
    with path.open("wb") as file:
        file.truncate(1 << 40)
    code = (
        "import resource, sys; from stabilize.files import ReadError, read_bytes\n"
        "resource.setrlimit(resource.RLIMIT_AS, (1 << 29, 1 << 29))\n"
        f"try: read_bytes({str(path)!r}, 1 << 20, 'lens')\n"
        "except ReadError as error: sys.exit(str(error))"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert done.stderr.strip() == f"{path}: larger than 1 MiB, the limit for this kind of file (lens)"


def test_a_small_file_takes_little_memory_at_any_limit(tmp_path):
    path = tmp_path / "small"
    path.write_bytes(b"x" * 3_000_000)
    assert read_bytes(path, 1 << 50, "log") == b"x" * 3_000_000


def test_a_file_that_grows_while_it_is_read_is_bounded(tmp_path, monkeypatch):
    path, read_parts, positions = tmp_path / "grows", reading._parts, []
    path.write_bytes(b"x" * 100)
    assert read_bytes(path, 100, "log") == b"x" * 100

    def grow_and_read(stream, limit):
        os.truncate(path, 1 << 24)  # after its size was checked
        yield from read_parts(stream, limit)
        positions.append(stream.tell())

    monkeypatch.setattr(reading, "_parts", grow_and_read)
    with pytest.raises(ReadError, match=r"larger than 100 bytes, the limit for this kind of file \(log\)"):
        read_bytes(path, 100, "log")
    assert positions == [101]


STRANGE = [
    "-x.mp4",
    "http:x.mp4",
    "concat:a|b",
    "file:x.mp4",
    "a%d.mp4",
    "pipe:0",
    "\x1b[2J.mp4",
    "a\nb",
    "b\udcff.mp4",
]


@pytest.mark.parametrize("name", STRANGE)
def test_a_name_is_never_an_option_or_a_protocol(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with open(name, "wb") as file:
        file.write(b"content")
    found = local_file(name)
    assert found.is_absolute() and os.fspath(found) == os.path.join(os.getcwd(), name)
    assert read_bytes(name, 100, "log") == b"content"


def test_a_link_keeps_its_own_name(tmp_path):
    (tmp_path / "data.bin").write_text("x")
    (tmp_path / "clip.mp4").symlink_to("data.bin")
    assert local_file(tmp_path / "clip.mp4").name == "clip.mp4"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_text_is_the_same_in_whatever_way_it_is_saved(encoding, end, tmp_path):
    path, lines = tmp_path / "t", ["Zürich, 5 °C", "", "end"]
    path.write_bytes(end.join(lines).encode(encoding))
    assert read_text(path, 100, "log").split("\n") == lines


def test_the_beginning_of_a_text_tells_its_encoding():
    for encoding, codec in {"utf-8": "utf-8-sig", "utf-16": "utf-16", "cp1252": "cp1252"}.items():
        data = "x (°/s)\n–0.5,–1\n–2".encode(encoding)
        assert {text_encoding(data[:end], is_head=True) for end in range(8, len(data))} == {codec}


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("text", ["source,gyro\n€5.mp4,a.csv\n", "°/s", "t,gx (µs)\n", "été_à_Nîmes.mp4", "Tom’s"])
def test_a_short_text_is_not_misread(text, encoding, tmp_path):
    (tmp_path / "t").write_bytes(text.encode(encoding))
    assert read_text(tmp_path / "t", 100, "log") == text


@pytest.mark.parametrize("data", [b"\xff\xfe\x81", b"\x81"])
def test_what_is_no_text_is_refused(data, tmp_path):
    path = tmp_path / "t"
    path.write_bytes(data)
    with pytest.raises(ReadError, match="the log is not UTF-8 text"):
        read_text(path, 100, "log")


def test_no_file_stays_open(tmp_path):
    (tmp_path / "f").write_text("x")
    before = len(os.listdir("/proc/self/fd")) if os.path.isdir("/proc/self/fd") else 0
    for name, (make, _) in REFUSED.items():
        (tmp_path / name).mkdir()
        with pytest.raises(ReadError):
            local_file(make(tmp_path / name))
        local_file(tmp_path / "f")
    if before:
        assert len(os.listdir("/proc/self/fd")) == before


@pytest.mark.slow
@settings(deadline=None)
@given(st.binary(max_size=40), st.integers(0, 40))
def test_a_file_is_read_completely_or_not_at_all(tmp_path_factory, data, limit):
    path = tmp_path_factory.getbasetemp() / "some"
    path.write_bytes(data)
    if 0 < len(data) <= limit:
        assert read_bytes(path, limit, "log") == data
    else:
        with pytest.raises(ReadError):
            read_bytes(path, limit, "log")


def test_a_pipe_with_a_writer_is_refused_too(tmp_path):
    """A pipe somebody writes into is refused as well, and its bytes stay in it."""
    path = fifo(tmp_path)
    writer = threading.Thread(target=lambda: path.write_bytes(b"t,gx,gy,gz\n"), daemon=True)
    writer.start()
    with pytest.raises(ReadError, match="not a regular file"):
        read_bytes(path, 100, "log")
    assert path.read_bytes() == b"t,gx,gy,gz\n"
    writer.join(10)
    assert stat.S_ISFIFO(path.stat().st_mode)


def peak_bytes(read) -> int:
    tracemalloc.start()
    try:
        read()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def test_a_file_over_the_limit_is_refused_unread_and_another_is_held_once(tmp_path: Path) -> None:
    file, size = tmp_path / "mask.png", 16 << 20
    file.write_bytes(bytes(size))

    def refuse() -> None:
        with pytest.raises(ReadError, match="larger than"):
            read_bytes(file, size - 1, "mask")

    assert peak_bytes(refuse) < size / 100
    assert peak_bytes(lambda: read_bytes(file, size, "mask")) < 1.5 * size
