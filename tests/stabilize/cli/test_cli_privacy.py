"""The output keeps a position and says so. Files for showing hold nothing private, wherever the camera stored it."""

import json
import struct
from fractions import Fraction

import av
import pytest

from stabilize.video.encode.containers import CONTAINERS, STREAMS
from stabilize.video.encode.destinations import FORMATS
from stabilize.video.encode.losses import position_notes
from stabilize.video.probe import probe
from tests.stabilize.video.boxes import add, box
from tests.stabilize.video.camera_files import POSITION, captioned, captions_of, telemetry
from tests.stabilize.video.clipmaker import write

pytestmark = pytest.mark.slow
SECRET = "C3221SERIAL"
QUICK = ("--max-crop", "0", "--encoder-preset", "ultrafast")


def revealing_clip(folder):
    """Write a clip with audio, and with a secret in each place where cameras store a position or a serial number."""
    plain, path = write(folder / "plain.mp4", audio=({},), subtitle="mov_text"), folder / "camera.mp4"
    with av.open(plain) as source, av.open(path, "w", container_options={"movflags": "use_metadata_tags"}) as out:
        streams = [out.add_stream_from_template(stream) for stream in source.streams]
        data = out.add_data_stream("bin_data")
        data.time_base = Fraction(1, 1000)
        out.metadata.update({"comment": SECRET, "com.maker.serial": SECRET})
        chapter = {"id": 0, "start": 0, "end": 400, "time_base": Fraction(1, 1000), "metadata": {"title": SECRET}}
        out.set_chapters([chapter])
        for stream in streams:
            stream.metadata.update(handler_name=SECRET, language="deu")
        for packet in (packet for packet in source.demux() if packet.size):
            packet.stream = streams[packet.stream_index]
            out.mux(packet)
        sample = av.Packet(b"DEVC" + SECRET.encode())
        sample.stream, sample.time_base, sample.pts, sample.dts, sample.duration = data, data.time_base, 0, 0, 400
        out.mux(sample)
    add(path, (b"moov", b"udta"), box(b"\xa9xyz", struct.pack(">HH", len(POSITION), 0x15C7), POSITION.encode()))
    return add(path, (b"moov", b"udta"), box(b"LENS", SECRET.encode()))


def geotagged_clip(folder):
    """Write a clip whose position is only in XMP, where ExifTool and photo managers put it."""
    xmp = b"<rdf:Description><exif:GPSLatitude>48,7.404N</exif:GPSLatitude></rdf:Description>"
    return add(write(folder / "geotagged.mov"), (b"moov", b"udta"), box(b"XMP_", xmp))


def kinds_of(result, key="notes"):
    assert result.code == 0, result.err
    return {note["kind"] for note in json.loads(result.out)[key]}


def assert_nothing_private(file, kinds):
    data = file.read_bytes()
    assert SECRET.encode() not in data and POSITION[:8].encode() not in data and b"loci" not in data
    with av.open(file) as video:
        assert [stream.type for stream in video.streams] == kinds and not video.chapters()
        assert all(stream.metadata["language"] == "deu" for stream in video.streams.audio)


@pytest.mark.parametrize("suffix", [".mp4", ".mkv"])
def test_only_the_output_keeps_private_data(cli, tmp_path, suffix):
    source = revealing_clip(tmp_path)
    master, both, mask = tmp_path / "master.mp4", tmp_path / f"both{suffix}", tmp_path / f"mask{suffix}"
    result = cli("run", source, "-o", master, "--compare", both, "--mask", mask, "--full-frame", "--json")
    assert "position_kept" in kinds_of(result) & kinds_of(cli("info", source, "--json"), "typed_notes")
    assert POSITION.encode() in master.read_bytes() and master.read_bytes().count(SECRET.encode()) >= 6
    assert_nothing_private(both, ["video", "audio"])
    assert_nothing_private(mask, ["video"])

    preview, panels = tmp_path / f"preview{suffix}", tmp_path / f"panels{suffix}"
    kinds = kinds_of(cli("run", source, "-o", preview, "--preview", "0.3@0.15", "--json", *QUICK))
    assert not kinds & {"position_kept", "track_left_out", "camera_data_lost"}
    assert_nothing_private(preview, ["video", "audio"])
    assert cli("inspect", source, "-o", panels).code == 0
    assert_nothing_private(panels, ["video"])


def test_a_preview_has_no_captions(cli, tmp_path):
    assert cli("run", captioned(tmp_path), "-o", tmp_path / "out.mp4", "--preview", "0.3@0.15", *QUICK).code == 0
    assert not any(captions_of(tmp_path / "out.mp4"))


@pytest.mark.parametrize(
    ("make", "output", "is_kept"),
    [
        (telemetry, "out.mp4", True),
        (telemetry, "out.mkv", False),
        (revealing_clip, "out.ts", False),
        (geotagged_clip, "out.mov", True),
        (geotagged_clip, "out.mkv", False),
        (lambda folder: write(folder / "plain.mp4"), "out.mp4", False),
    ],
)
def test_the_note_follows_what_the_output_holds(cli, tmp_path, make, output, is_kept):
    result = cli("info", make(tmp_path), "-o", tmp_path / output, "--json")
    assert ("position_kept" in kinds_of(result, "typed_notes")) == is_kept


@pytest.mark.parametrize("muxer", ["matroska", "flv", "mp4", "nut"])
def test_a_stream_is_not_said_to_keep_the_position_tag_that_it_lacks(tmp_path, muxer):
    info = probe(revealing_clip(tmp_path))
    assert position_notes(info, CONTAINERS[FORMATS[muxer]], ()) and not position_notes(info, STREAMS[muxer], ())
