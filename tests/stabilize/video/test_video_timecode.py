"""The timecode that FFmpeg finds only on Sony's data track reaches outputs and timelines."""

import av
import pytest

from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.video.chapters.joining import join
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import probe
from tests.stabilize.note_kinds import kinds
from tests.stabilize.video.camera_files import telemetry
from tests.stabilize.video.transcoding import transcode

TIMECODE = "16:56:07:00"


@pytest.fixture
def sony(tmp_path):
    """The first `rtmd` sample has hours, minutes, seconds, the drop-frame flag and frames from its byte 13 on."""
    path = telemetry(tmp_path, b"rtmd")
    sample = bytes(13) + bytes([16, 56, 7, 0, 0]) + bytes(6)
    path.write_bytes(path.read_bytes().replace(b"DEVC" + bytes(20), sample))
    assert timecodes(path) == {TIMECODE}
    return path


def timecodes(path):
    with av.open(str(path)) as container:
        owners = container, *container.streams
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


def test_a_timeline_starts_at_the_timecode(sony):
    otio, target = pytest.importorskip("opentimelineio"), sony.with_name("a.otio")
    assert run(["handover", str(sony), "-o", str(target)]) == 0
    (clip,) = otio.adapters.read_from_file(str(target)).find_clips()
    assert clip.source_range.start_time.to_timecode() == TIMECODE


def test_a_container_without_timecodes_names_the_loss(sony):
    assert "recording_tag_lost" in kinds(plan_output(probe(sony), "out.ts").warnings)


def test_the_timecode_of_a_part_is_that_of_its_first_frame(sony):
    target = sony.with_name("out.mov")
    info = plan_run(sony, with_settings(Config(), ["part.start_s=0.2"]), Request(target)).output
    with VideoWriter(info, target) as writer, read_frames(info) as frames:
        for frame in frames:
            writer.write(frame)
    assert timecodes(target) == {f"16:56:07:{round(info.skipped_s * info.video.average_rate):02}"} != {TIMECODE}
