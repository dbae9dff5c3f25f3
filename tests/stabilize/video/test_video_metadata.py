"""What a file says of its pictures is read from every kind of file, and a 360-degree one is not taken for flat."""

import struct
from fractions import Fraction
from pathlib import Path

import av
import pytest

from stabilize import Config, analyse
from stabilize.config import with_settings
from stabilize.errors import InputError
from stabilize.video.encode.plan import plan_output
from stabilize.video.probe import probe
from tests.stabilize.note_kinds import graded
from tests.stabilize.video.boxes import SAMPLE_ENTRY, add, box
from tests.stabilize.video.camera_files import THINGS
from tests.stabilize.video.clipmaker import write

PHONE, SPHERE = (next(t.write for t in THINGS if t.what == what) for what in ("Dolby Vision", "360 degrees"))


def test_what_goes_is_named(tmp_path: Path) -> None:
    info = probe(PHONE(tmp_path))
    assert (info.video.marks.dolby_vision, info.video.marks.ambient_light) == ("8.4", (3140000, 15635, 16450))
    detail, position = plan_output(info, tmp_path / "out.mp4").details
    assert position.kind == "position_kept"
    assert detail.kind == "dolby_vision_lost" and "8.4" in detail and "HLG" in detail


def test_colours_that_only_dolby_vision_explains(tmp_path: Path) -> None:
    path = write(tmp_path / "five.mp4")
    add(path, (*SAMPLE_ENTRY, b"avc1"), box(b"dvcC", bytes([1, 0, 5 << 1, 4 << 3 | 5, 0]), bytes(19)))
    info = probe(path)
    assert info.video.marks.dolby_vision == "5"
    assert graded(plan_output(info, tmp_path / "out.mp4").warnings) == [("dolby_vision_lost", "warning")]


def test_a_stereo_sphere_is_refused_with_the_way_to_one_eye(tmp_path: Path) -> None:
    source = SPHERE(tmp_path)
    with pytest.raises(InputError, match=r"360-degree.*ffmpeg -i sphere.mp4 -vf crop=iw/2.*flat=True"):
        analyse(source)
    assert len(analyse(source, with_settings(Config(), ["motion.flat=true"])).timeline) == 12


def test_metadata_that_looks_like_a_mark_is_ignored(tmp_path: Path) -> None:
    text = "x\n    Side data:\n      Spherical Mapping: equirectangular"
    path = write(tmp_path / "in.mkv", setup=lambda out, stream: stream.metadata.update(title=text, Spherical=text))
    assert probe(path).video.marks.projection == ""


@pytest.mark.parametrize("suffix", [".avi", ".mov"])
def test_motion_jpeg_with_exif_data_is_read(tmp_path: Path, suffix: str) -> None:
    """As photo cameras write it. FFmpeg gives the Exif data to each frame as side data."""
    turned = struct.pack("<2sHIHHHIII", b"II", 42, 8, 1, 0x112, 3, 1, 6, 0)
    exif = b"\xff\xe1" + struct.pack(">H", len(turned) + 8) + b"Exif\0\0" + turned
    plain = write(tmp_path / "plain.avi", codec="mjpeg", pix_fmt="yuvj420p", time_base=Fraction(1, 25))
    path = tmp_path / f"exif{suffix}"
    with av.open(str(plain)) as source, av.open(str(path), "w") as out:
        stream = out.add_stream_from_template(source.streams.video[0])
        for packet in source.demux(video=0):
            if packet.size:
                picture = av.Packet(bytes(packet)[:2] + exif + bytes(packet)[2:])
                picture.pts = picture.dts = packet.dts
                picture.time_base, picture.stream, picture.is_keyframe = packet.time_base, stream, True
                out.mux(picture)
    video = probe(path).video
    assert (video.codec, video.rotation) == ("mjpeg", 90)
