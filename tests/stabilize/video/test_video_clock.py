"""A clock that does not begin at zero, as in recordings of broadcasts, streams and cameras: that of the output does."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize.settings import EncodeConfig, PartConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.trim import part_of
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.segments import SegmentWriter, join_segments
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import probe
from stabilize.video.span import Span
from tests.stabilize.video import hostile
from tests.stabilize.video.clipmaker import decoded, number_of
from tests.stabilize.video.in_step import SECONDS, late_by_s, write_in_step
from tests.stabilize.video.transcoding import exact_times, transcode

START_S = 20_000
LONGEST_S = SECONDS + 0.2  # some muxers begin a little after zero, to have room for earlier decoding times


@pytest.fixture(scope="module")
def recording(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """1.5 s with sound, 20,000 s after the camera was switched on."""
    path = write_in_step(tmp_path_factory.mktemp("clock") / "recording.mkv", start_s=START_S)
    assert exact_times(path)[0] == START_S and abs(late_by_s(path)) < 0.001
    return path


def length_s(path: Path) -> float:
    """Until the end of the last track, as a player shows it."""
    with av.open(str(path)) as container:
        ends = [
            Fraction(packet.pts if packet.pts is not None else packet.dts or 0) * Fraction(packet.time_base)
            for packet in container.demux()
            if packet.size
        ]
    return float(max(ends))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix", [".mp4", ".mov", ".mkv", ".ts", ".nut", ".flv"])
def test_the_output_is_as_long_as_the_recording_and_in_step(tmp_path: Path, recording: Path, suffix: str) -> None:
    target = tmp_path / f"out{suffix}"
    transcode(recording, target)
    assert SECONDS - 0.1 < length_s(target) < LONGEST_S
    assert abs(late_by_s(target) - late_by_s(recording)) < 0.001


@pytest.mark.slow
def test_recordings_of_broadcasts(tmp_path: Path) -> None:
    source = write_in_step(tmp_path / "in.ts", "mp2", START_S, options={"mpegts_copyts": "1"})
    assert exact_times(source)[0] >= START_S
    for suffix in (".mp4", ".ts"):
        target = tmp_path / f"out{suffix}"
        transcode(source, target)
        times, before = exact_times(target), exact_times(source)
        assert length_s(target) < LONGEST_S and [t - times[0] for t in times] == [t - before[0] for t in before]
        assert abs(late_by_s(target) - late_by_s(source)) < 0.001


def test_a_part_is_counted_from_the_first_sound_if_that_is_earlier(tmp_path: Path) -> None:
    """As a player counts. The pictures begin 0.4 s later."""
    info = part_of(probe(hostile.late_start(tmp_path)), PartConfig(0.6))
    assert info.origin_s == Fraction(6, 10)
    assert number_of(np.asarray(next(read_frames(info)).planes[0])) == 5


def test_a_part_is_counted_from_the_start_of_the_recording(tmp_path: Path, recording: Path) -> None:
    info = part_of(probe(recording), PartConfig(0.4, 1.0))
    target = tmp_path / "part.mp4"
    with VideoWriter(info, target) as writer, read_frames(info) as frames:
        for frame in frames:
            writer.write(frame)
    assert [number for _, number in decoded(target)] == list(range(10, 25))
    assert exact_times(target)[0] == 0 and 0.5 < length_s(target) < 0.62


@pytest.mark.slow
def test_segments_join_to_what_one_pass_writes(tmp_path: Path, recording: Path) -> None:
    info, target, config = probe(recording), tmp_path / "joined.mp4", EncodeConfig()
    plan, files = plan_output(info, target, config), [tmp_path / "0.segment", tmp_path / "1.segment"]
    middle = round((START_S + 0.8) / info.video.time_base)
    for file, span in zip(files, (Span(None, middle), Span(middle)), strict=True):
        with SegmentWriter(file, plan) as writer, read_frames(info, span) as frames:
            for frame in frames:
                writer.write(frame)
    join_segments(info, files, target, config)
    transcode(recording, tmp_path / "whole.mp4")
    assert exact_times(target) == exact_times(tmp_path / "whole.mp4")
    assert late_by_s(target) == late_by_s(tmp_path / "whole.mp4")
