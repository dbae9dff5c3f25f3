"""When and where a video was recorded stays true, also of a part, and stays where phones and editors look for it."""

import struct
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import Any

import av
import pytest

from stabilize.settings import PartConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.trim import part_of
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.metadata.recording_time import shift_date, shift_timecode
from stabilize.video.probe import probe
from tests.stabilize.video.boxes import add, box, found
from tests.stabilize.video.clipmaker import write
from tests.stabilize.video.transcoding import transcode


def labels(rate: int, dropped: int) -> Any:
    """All timecodes from midnight on, by the definition: the first numbers of most minutes are left out."""
    for second in range(86400):
        for number in range(rate):
            if number >= dropped or second % 60 or second // 60 % 10 == 0:
                yield f"{second // 3600:02}:{second // 60 % 60:02}:{second % 60:02}{';' if dropped else ':'}{number:02}"


@pytest.mark.slow_after_first
@pytest.mark.parametrize("rate, dropped", [(25, 0), (24, 0), (30, 0), (30, 2), (60, 4)])
def test_timecodes_are_counted_as_defined(rate: int, dropped: int) -> None:
    names = list(islice(labels(rate, dropped), 36_000))
    for start, frames in ((0, 0), (0, 1799), (0, 1800), (1799, 1), (17981, 1), (5, 20000), (12345, 23456)):
        assert shift_timecode(names[start], frames, rate) == names[start + frames]


def test_what_is_no_time_stays() -> None:
    assert shift_timecode("reel 7", 5, 25) == "reel 7"
    for text in ("2024", "2024-05-01", "yesterday", "2024-02-31T12:00:00Z"):
        assert shift_date(text, Fraction(5)) == text


@pytest.mark.parametrize(
    "before, after",
    [
        ("2024-05-01T23:59:58.000000Z", "2024-05-02T00:00:00.500000Z"),
        ("2024-05-01T23:59:57+0200", "2024-05-01T23:59:59+0200"),
    ],
)
def test_dates_move_as_they_are_written(before: str, after: str) -> None:
    assert shift_date(before, Fraction(5, 2)) == after


def test_a_part_has_its_own_date_and_timecode(tmp_path: Path) -> None:
    def setup(out: Any, stream: Any) -> None:
        out.metadata["creation_time"] = "2024-05-01T12:34:56.000000Z"
        stream.metadata.update(timecode="01:02:03:20", reel_name="A001")

    source = write(tmp_path / "in.mov", frames=60, setup=setup)
    info = part_of(probe(source), PartConfig(2.0))
    with VideoWriter(info, tmp_path / "out.mov") as writer, read_frames(info) as frames:
        for frame in frames:
            writer.write(frame)
    with av.open(str(tmp_path / "out.mov")) as container:
        assert container.metadata["creation_time"] == "2024-05-01T12:34:58.000000Z"
        assert container.streams.video[0].metadata["timecode"] == "01:02:05:20"
        (track,) = (stream for stream in container.streams if stream.type == "data")
        assert track.metadata["reel_name"] == "A001"


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix", [".mp4", ".mov"])
@pytest.mark.parametrize("more", [{}, {"com.android.version": "14"}])
def test_the_position_stays_in_the_box_that_phones_read(tmp_path: Path, suffix: str, more: dict[str, str]) -> None:
    """FFmpeg writes it to `loci` in MP4, and shows both under one name."""
    options = {"movflags": "use_metadata_tags"} if more else {}
    source = write(
        tmp_path / "in.mp4", audio=[{}], container_options=options, setup=lambda out, _: out.metadata.update(more)
    )
    text = b"+27.5916+086.5640/"
    add(source, (b"moov", b"udta"), box(b"\xa9xyz", struct.pack(">HH", len(text), 0x15C7), text))
    transcode(source, tmp_path / f"out{suffix}")
    target = tmp_path / f"out{suffix}"
    place = (b"moov", b"udta", b"\xa9xyz")
    assert found(target, *place) == found(source, *place) != []
    assert not found(target, b"moov", b"udta", b"loci")
    with av.open(str(target)) as container:
        assert sum(1 for packet in container.demux() if packet.size) > 12
        assert all(container.metadata[key] == value for key, value in more.items())
