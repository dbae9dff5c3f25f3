"""The timecode that FFmpeg finds only on Sony's data track reaches outputs and timelines."""

import struct
from fractions import Fraction

import av
import pytest

from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.video.chapters.joining import join
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import probe
from tests.gyro.readers.camera_writers import mux
from tests.stabilize.note_kinds import kinds
from tests.stabilize.video import interlaced
from tests.stabilize.video.boxes import box
from tests.stabilize.video.camera_files import telemetry
from tests.stabilize.video.clipmaker import write
from tests.stabilize.video.transcoding import transcode

TIMECODE = "16:56:07:00"
NTSC = Fraction(30000, 1001)


@pytest.fixture
def sony(tmp_path):
    """The first `rtmd` sample has hours, minutes, seconds, the drop-frame flag and frames from its byte 13 on."""
    path = telemetry(tmp_path, b"rtmd")
    sample = bytes(13) + bytes([16, 56, 7, 0, 0]) + bytes(6)
    path.write_bytes(path.read_bytes().replace(b"DEVC" + bytes(20), sample))
    assert timecodes(path) == {TIMECODE}
    return path


def timecodes(path):
    """Those of the file and its video, or else the one that FFmpeg reads from Sony's track."""
    with av.open(str(path)) as container:
        return _timecodes(container, *container.streams.video) or _timecodes(*container.streams)


def _timecodes(*owners):
    return {text for one in owners for key, text in one.metadata.items() if key.lower() == "timecode"}


@pytest.mark.parametrize("suffix", [".mp4", ".mov", ".mkv"])
def test_the_output_has_the_timecode(sony, suffix):
    transcode(sony, target := sony.with_name(f"out{suffix}"))
    assert timecodes(target) == {TIMECODE}


def test_joined_chapters_have_the_timecode_of_the_first(sony):
    second = sony.with_name("second.mp4")
    second.write_bytes(sony.read_bytes())
    with join([sony, second], sony.parent) as joined:
        assert timecodes(joined) == {TIMECODE}


@pytest.mark.slow
def test_a_timeline_starts_at_the_timecode(sony):
    otio, target = pytest.importorskip("opentimelineio"), sony.with_name("a.otio")
    assert run(["handover", str(sony), "-o", str(target)]) == 0
    (clip,) = otio.adapters.read_from_file(str(target)).find_clips()
    assert clip.source_range.start_time.to_timecode() == TIMECODE


def test_a_container_without_timecodes_names_the_loss(sony):
    assert "recording_tag_lost" in kinds(plan_output(probe(sony), "out.ts").warnings)


def test_the_timecode_of_a_part_is_that_of_its_first_frame(sony):
    target = sony.with_name("out.mov")
    info = plan_run(sony, with_settings(Config(), ["part.start_s=0.2"]), RunRequest(target)).output
    with VideoWriter(info, target) as writer, read_frames(info) as frames:
        for frame in frames:
            writer.write(frame)
    assert timecodes(target) == {f"16:56:07:{round(info.skipped_s * info.video.average_rate):02}"} != {TIMECODE}


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("rate", "timecode", "options", "expected"),
    [
        (25, "10:00:00:20", [], "10:00:00:40"),
        (NTSC, "10:01:00;02", [], "10:01:00;04"),
        (25, "10:00:00:20", ["--start", "0.4"], "10:00:01:10"),
        (25, "10:00:00:20", ["--deinterlace", "frame"], "10:00:00:20"),
        (NTSC, "10:01:00;15", ["--fps", "24"], "10:01:00:12"),
    ],
)
def test_the_timecode_names_the_same_moment_at_another_frame_rate(tmp_path, rate, timecode, options, expected):
    fields, source = interlaced.write(tmp_path / "fields.mp4", codec="mpeg2video"), tmp_path / "in.mov"
    with av.open(str(fields)) as coded, av.open(str(source), "w") as out:
        stream = out.add_stream("mpeg2video", rate=rate, width=96, height=64, options={"flags": "+ildct", "b": "8M"})
        stream.metadata["timecode"] = timecode
        for number, frame in enumerate(coded.decode()):
            frame.pts, frame.time_base = number, 1 / Fraction(rate)
            out.mux(stream.encode(frame))
        out.mux(stream.encode(None))
    assert run(["run", str(source), "-o", str(tmp_path / "out.mov"), *options]) == 0
    assert timecodes(tmp_path / "out.mov") == {expected}


def xml_box(ltc):
    """The camera's `meta` box. `ltc` has BCD frames (plus 0x40 for drop-frame), seconds, minutes and hours."""
    table = f'<LtcChangeTable tcFps="30"><LtcChange frameCount="0" value="{ltc}" status="increment"/></LtcChangeTable>'
    return box(b"meta", bytes(4), box(b"xml ", bytes(4), f"<NonRealTimeMeta>{table}</NonRealTimeMeta>".encode()))


def sony_with_boxes(folder, rate, boxes):
    """A clip whose `rtmd` track says 16:56:07:24 without the drop-frame flag, followed by more top-level boxes."""
    sample = bytes(13) + bytes([16, 56, 7, 0, 24]) + bytes(6)
    frames = write(folder / "frames.mp4", rate=rate, frames=3)
    path = mux(frames, folder / "sony.mp4", b"rtmd", [(0.0, sample), (0.01, sample)])
    path.write_bytes(path.read_bytes() + boxes)
    return path


@pytest.mark.parametrize(
    ("rate", "boxes", "separator"),
    [
        pytest.param(NTSC, xml_box("64075616"), ";", id="drop-frame"),
        pytest.param(2 * NTSC, xml_box("52875616"), ";", id="frame pairs and the field flag"),
        pytest.param(NTSC, struct.pack(">I4sQ", 1, b"free", 16) + xml_box("64075616"), ";", id="64-bit box"),
        pytest.param(NTSC, xml_box("24075616"), ":", id="non-drop"),
        pytest.param(NTSC, xml_box("64075615"), ":", id="another timecode"),
        pytest.param(Fraction(25), xml_box("64075616"), ":", id="25 fps"),
        pytest.param(NTSC, xml_box("64075616")[:60], ":", id="truncated"),
        pytest.param(NTSC, b"", ":", id="no XML"),
    ],
)
def test_the_drop_frame_flag_comes_from_the_embedded_xml(tmp_path, rate, boxes, separator):
    assert probe(sony_with_boxes(tmp_path, rate, boxes)).timecode == f"16:56:07{separator}24"


def test_outputs_and_timelines_are_drop_frame(tmp_path):
    otio, video = pytest.importorskip("opentimelineio"), sony_with_boxes(tmp_path, NTSC, xml_box("64075616"))
    transcode(video, tmp_path / "out.mov")
    assert timecodes(tmp_path / "out.mov") == {"16:56:07;24"}
    assert run(["handover", str(video), "-o", str(tmp_path / "a.otio")]) == 0
    (clip,) = otio.adapters.read_from_file(str(tmp_path / "a.otio")).find_clips()
    assert clip.source_range.start_time.value == otio.opentime.from_timecode("16:56:07;24", float(NTSC)).value
