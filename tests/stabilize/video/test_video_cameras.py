"""Files as cameras write them: default encodings, recording dates, and which losses are warnings or notes."""

import struct
import time
from dataclasses import replace
from datetime import datetime
from fractions import Fraction
from pathlib import Path

import av
import pytest

from stabilize.settings import EncodeConfig, PartConfig, RenderConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.trim import part_of
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.metadata.camera_date import add_mdpm_date, camera_date_tags
from stabilize.video.probe import Track, probe
from stabilize.video.retiming import retimed
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.note_kinds import graded
from tests.stabilize.video.boxes import add, box
from tests.stabilize.video.camera_files import ENTRY, telemetry
from tests.stabilize.video.clipmaker import write
from tests.stabilize.video.transcoding import rewrite

CAMERAS = TEST_DATA / "cameras"
MDPM = bytes.fromhex("17ee8c60f84d11d98cd60800200c9a66") + b"MDPM"
AVI = {"codec": "mjpeg", "pix_fmt": "yuvj422p", "time_base": Fraction(1, 25)}


def write_dv(path, date="1970-01-01T00:00:00Z"):
    def setup(out, _):
        out.metadata["creation_time"] = date

    rate = Fraction(30000, 1001)
    clip = {"codec": "dvvideo", "pix_fmt": "yuv411p", "size": (720, 480), "rate": rate, "time_base": 1 / rate}
    return write(path, frames=2, setup=setup, **clip)


def created(path):
    with av.open(str(path)) as container:
        return container.metadata.get("creation_time", "")[:19]


@pytest.fixture
def far_from_greenwich(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("TZ", "XXX-9")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.parametrize("option, profile", [("4444", "4444"), ("4444xq", "XQ")])
def test_prores_4444_without_alpha_keeps_its_profile(tmp_path, option, profile):
    source = write(tmp_path / "in.mov", frames=2, codec="prores_ks", pix_fmt="yuv444p10le", options={"profile": option})
    writer = rewrite(source, tmp_path / "out.mov")
    video = probe(tmp_path / "out.mov").video
    assert (video.codec, video.profile, video.layout.has_alpha) == ("prores", profile, False)
    assert all(note.severity == "note" for note in writer.warnings)


def test_mjpeg_and_dv_default_to_h264_420(tmp_path):
    mjpeg = write(tmp_path / "in.avi", **AVI)
    notes = rewrite(mjpeg, tmp_path / "out.avi").warnings
    video = probe(tmp_path / "out.avi").video
    assert (video.codec, video.pix_fmt) == ("h264", "yuvj420p") and ".mp4" in notes[0].remedy
    assert graded(notes) == [("codec_changed", "note"), ("pixel_format_changed", "note")]
    plan = plan_output(probe(write_dv(tmp_path / "in.dv")), "out.mp4")
    assert (plan.encoding.encoder.codec, plan.encoding.pix_fmt) == ("h264", "yuv420p")
    assert ".mp4" not in " ".join(plan.warnings)
    for config in (EncodeConfig(pix_fmt="yuv422p"), EncodeConfig(codec="ffv1")):
        assert plan_output(probe(mjpeg), "out.mkv", config).encoding.pix_fmt == "yuv422p"


@pytest.mark.parametrize("pix_fmt", ["yuv420p", "yuv420p10le", "yuv422p", "yuv444p"])
def test_h264_above_the_high_profile_names_the_option_that_avoids_it(tmp_path: Path, pix_fmt: str) -> None:
    info = probe(write(tmp_path / "in.mkv", codec="ffv1", pix_fmt=pix_fmt, frames=2))

    def remedies(**settings: str) -> list[str]:
        notes = plan_output(info, "out.mp4", EncodeConfig(**settings)).warnings
        return [note.remedy for note in notes if note.kind == "rare_profile"]

    assert ["--pix-fmt" in remedy for remedy in remedies(codec="h264")] == [True] * (pix_fmt != "yuv420p")
    assert remedies(codec="hevc") == remedies(codec="h264", pix_fmt=pix_fmt) == []


@pytest.mark.parametrize(
    "packs, utc, local",
    [
        ("1844201904 1924222400", "2019-04-24T20:24:00", "2019-04-24T22:24:00+02:00"),  # daylight saving time
        ("1827201912 1931230000", "2020-01-01T02:30:00", "2019-12-31T23:00:00-03:30"),
        ("18ff200908 190100000305", "2009-08-01T00:00:05", None),  # no zone; an emulation prevention byte
        ("18ffffffff 19ffffffff", "", None),
        ("1800201902 1931000100", "", None),
        ("1800", "", None),
    ],
)
def test_the_date_of_avchd(packs, utc, local):
    packet = b"\0\0\1\6\5\x30" + MDPM + bytes.fromhex(f"03 140000030000 {packs}")
    tags = camera_date_tags({}, Path("in.mts"), "mpegts", "h264", packet)
    assert (tags.get("creation_time", "")[:19], tags.get("date")) == (utc, local)


@pytest.mark.parametrize(
    "text", ["2000-01-01T00:00:01+00:00", "2019-12-31T23:00:00-03:30", "2021-05-05T01:02:03+05:45"]
)
def test_a_written_avchd_date_is_read_back(text):
    date = datetime.fromisoformat(text)
    packet = add_mdpm_date(b"\0\0\0\1\x67sps\0\0\1\x65slice", date)
    assert packet.startswith(b"\0\0\0\1\x67sps") and packet.count(b"\0\0\1") == 3
    tags = camera_date_tags({}, Path("in.mts"), "mpegts", "h264", packet)
    assert datetime.fromisoformat(tags["creation_time"]) == date


@pytest.mark.usefixtures("far_from_greenwich")
@pytest.mark.parametrize(
    "kind, text",
    [
        (b"IDIT", b"MON MAR 10 15:04:00 2003\n"),
        (b"IDIT", b"2003/ 3/10  3:04PM"),
        (b"IDIT", b"2003/03/10/ 15:04"),
        (b"strd", b"AVIF\0\0\0\x000000:00:00 00:00:00\x002003:03:10 15:04:00"),
    ],
)
def test_the_date_of_an_avi_header_reads_as_on_the_camera(tmp_path, kind, text):
    source = write(tmp_path / "in.avi", frames=2, **AVI)
    data = source.read_bytes()
    at = data.rindex(b"JUNK", 0, data.index(b"movi"))
    (size,) = struct.unpack_from("<I", data, at + 4)
    chunks = struct.pack("<4sI56s4sI", kind, 56, text, b"JUNK", size - 64)
    source.write_bytes(data[:at] + chunks + data[at + len(chunks) :])
    for name in ("out.mp4", "out.avi"):
        rewrite(source, tmp_path / name)
        assert created(tmp_path / name).replace(" ", "T") == "2003-03-10T15:04:00"


def test_a_day_without_a_time_stays_that_day(tmp_path):
    source = write(tmp_path / "in.avi", frames=2, setup=lambda out, _: out.metadata.update(date="2020-08-28"), **AVI)
    rewrite(source, tmp_path / "out.mp4")
    rewrite(source, tmp_path / "out.avi")
    assert created(tmp_path / "out.mp4") == "2020-08-28T12:00:00"
    assert (probe(tmp_path / "out.avi").metadata["date"], created(tmp_path / "out.avi")) == ("2020-08-28", "")


def test_the_date_of_dv(tmp_path):
    dated = probe(write_dv(tmp_path / "dated.dv", "1999-12-31T23:58:57Z"))
    assert dated.metadata["creation_time"].startswith("1999-12-31T23:58:57")
    assert "creation_time" not in probe(write_dv(tmp_path / "unset.dv")).metadata


@pytest.mark.slow_after_first
@pytest.mark.usefixtures("far_from_greenwich")
@pytest.mark.parametrize("suffix", [".mts", ".avi", ".mp4", ".mkv"])
def test_a_part_of_avchd_has_its_own_start_time_and_the_zone(tmp_path, suffix):
    def setup(out, _):
        out.metadata.update(creation_time="2019-04-24T21:59:59Z", date="2019-04-24T23:59:59+02:00")

    rewrite(write(tmp_path / "in.mp4", frames=55, setup=setup), tmp_path / "in.mts", preset="ultrafast")
    part = part_of(probe(tmp_path / "in.mts"), PartConfig(start_s=2))
    with VideoWriter(part, tmp_path / f"out{suffix}") as writer:
        for frame in read_frames(part):
            writer.write(frame)
    tags = {key.lower(): text for key, text in probe(tmp_path / f"out{suffix}").metadata.items()}
    assert (tags["creation_time"][:19], tags["date"]) == ("2019-04-24T22:00:01", "2019-04-25T00:00:01+02:00")
    assert writer.warnings == ()


@pytest.mark.skipif(not CAMERAS.is_dir(), reason=NO_TEST_DATA)
def test_real_cameras_agree_with_exiftool():
    assert probe(CAMERAS / "sony_avchd.mts").metadata["date"] == "2019-04-24T22:24:00+02:00"
    samsung = plan_output(probe(CAMERAS / "samsung_slow_motion.mp4"), "out.mp4")
    assert samsung.info.slow_motion_s == ((0.088, 0.879), (1.255, 1.97))


@pytest.mark.parametrize("distance, is_valid", [(39, True), (1 << 31, False)])
def test_samsung_slow_motion_markers_are_named(tmp_path, distance, is_valid):
    entry = struct.pack("<2xHI", 0x0890, 15) + b"SlowMotion_Data" + b"0:100:2*20:300:4"
    directory = b"SEFH" + struct.pack("<II2xHII", 106, 1, 0x0890, distance, len(entry))
    source = write(tmp_path / "in.mp4")
    source.write_bytes(source.read_bytes() + box(b"sefd", entry, directory, struct.pack("<I", 24), b"SEFT"))
    warnings = plan_output(probe(source), "out.mp4").warnings
    ranges_s = ((0.0, 0.1), (0.02, 0.3))
    markers = [("slow_motion_markers_lost", ranges_s)] * is_valid
    assert [(note.kind, note.ranges_s) for note in warnings] == [*markers, ("camera_data_lost", ())]


def test_spatial_video_warns_of_its_second_view(tmp_path):
    source = write(tmp_path / "in.mov", frames=6, codec="libx265", options={"x265-params": "log-level=none"})
    add(source, (*ENTRY[:-1], b"hev1"), box(b"lhvC", bytes.fromhex("01f000fccf01 260001 0004 4c01ff80")))  # filler data
    (warning,) = rewrite(source, tmp_path / "out.mov", preset="ultrafast").warnings
    assert warning.kind == "stereo_lost" and not probe(tmp_path / "out.mov").video.marks.multiview


def test_an_iphone_clip_gives_only_notes(tmp_path):
    source = add(telemetry(tmp_path, b"mebx"), ENTRY, box(b"dvvC", bytes([1, 0, 16, 37, 64]), bytes(19)))
    writer = rewrite(source, tmp_path / "out.mov")
    assert graded(writer.warnings) == [("dolby_vision_lost", "note")]
    assert "profile 8.4" in writer.plan.details[0]


def test_retimed_audio_and_spatial_audio_are_notes(tmp_path):
    info = probe(write(tmp_path / "in.mp4", audio=[{}, {}]))
    writer = VideoWriter(retimed(info, RenderConfig(speed=2)), tmp_path / "out.mp4")
    assert graded(writer.warnings) == [("track_converted", "note")]
    spatial = Track(3, "audio", "unknown", "apac")
    plan = plan_output(replace(info, tracks=(*info.tracks, spatial)), "out.mov")
    assert graded(plan.warnings) == [("track_left_out", "note")]


@pytest.mark.parametrize("code, suffix", [(b"gpmd", ".mkv"), (b"rtmd", ".mkv")])
def test_lost_telemetry_is_still_a_warning(tmp_path, code, suffix):
    (warning,) = rewrite(telemetry(tmp_path, code), tmp_path / f"out{suffix}").warnings
    assert graded([warning]) == [("track_left_out", "warning")] and code.decode() in warning


def test_raw_dv_has_its_frame_rate_and_no_defect(tmp_path):
    source = write_dv(tmp_path / "in.dv")
    video = probe(source).video
    assert (video.average_rate, video.frames) == (Fraction(30000, 1001), 2)
    with read_frames(source) as frames:
        assert len([*frames]) == 2
    assert all(note.severity == "note" for note in frames.report.warnings)


def test_a_date_in_an_avi_comment_is_not_the_recording_date(tmp_path):
    def setup(out, _):
        out.metadata["comment"] = "copied 2023-05-06 11:22"

    source = write(tmp_path / "in.avi", frames=2, setup=setup, **AVI)
    assert "creation_time" not in probe(source).metadata
