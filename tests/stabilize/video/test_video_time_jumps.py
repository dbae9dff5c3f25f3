"""A restart or jump of the timestamps is closed in all tracks at once, and true gaps stay."""

import io
from fractions import Fraction
from itertools import pairwise
from types import SimpleNamespace

import av
import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from stabilize.cli.boundary import run
from stabilize.files.clock_repair import ClockRepair
from stabilize.metrics import video as metrics_video
from stabilize.settings import EncodeConfig
from stabilize.video.decode import time_jumps
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.trim import sample_frames
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.segments import SegmentWriter, join_segments
from stabilize.video.probe import probe
from stabilize.video.span import Span
from tests.stabilize.streaming.flashes import flashes_and_beeps
from tests.stabilize.video.joined_recordings import FLASH_FRAME, FPS, assert_in_step, section, write_joined
from tests.stabilize.video.transcoding import transcode

VIDEO, AUDIO, DATA = range(3)
DURATIONS_MS = {VIDEO: 40, AUDIO: 20, DATA: 500}
STARTS_S = [100, 100, 700, 3]  # a restart, a jump forward, and a step back that FFmpeg takes for a wrap-around
FLASHES = [FLASH_FRAME + FPS * second for second in range(4)]


def packet(track, true_ms, clock_ms=0, *, is_keyframe=True):
    stamp, stream = true_ms + clock_ms, SimpleNamespace(type=("video", "audio", "data")[track])
    times = {"pts": stamp, "dts": stamp, "duration": DURATIONS_MS[track], "time_base": Fraction(1, 1000)}
    return SimpleNamespace(stream_index=track, stream=stream, size=9, is_keyframe=is_keyframe, true_ms=true_ms, **times)


def recording(start_ms, stop_ms, clock_ms=0, lags_ms=(0, 0, 0), tracks=(VIDEO, AUDIO, DATA)):
    packets = [packet(track, ms, clock_ms) for track in tracks for ms in range(start_ms, stop_ms, DURATIONS_MS[track])]
    return sorted(packets, key=lambda one: one.true_ms + lags_ms[one.stream_index])


def repair_of(demuxer="mpegts", **options):
    container = SimpleNamespace(format=SimpleNamespace(name=demuxer))
    video = SimpleNamespace(index=VIDEO, time_base=Fraction(1, 1000), average_rate=25, container=container)
    return ClockRepair(video, **options)


def assert_true_times(packets, repair=None):
    repaired = list((repair or repair_of()).repair(packets))
    assert [(one.stream_index, one.pts) for one in repaired] == [(one.stream_index, one.true_ms) for one in packets]


@pytest.mark.slow
@settings(max_examples=40, deadline=None, derandomize=True)
@given(
    st.lists(st.tuples(st.integers(3, 5), st.sampled_from([-9000, -600, -3, -2, 15, 600, 90000])), max_size=4),
    st.tuples(*[st.integers(0, 700)] * 3),
)
def test_every_packet_gets_its_true_time_however_the_tracks_are_interleaved(sections, lags_ms):
    packets, start_ms, clock_ms = recording(0, 4000), 4000, 0
    for length_s, step_s in sections:
        clock_ms += 1000 * step_s
        packets += recording(start_ms, start_ms + 1000 * length_s, clock_ms)
        start_ms += 1000 * length_s
    assert_true_times(sorted(packets, key=lambda one: one.true_ms + lags_ms[one.stream_index]))


@pytest.mark.parametrize("track", [VIDEO, AUDIO])
@pytest.mark.parametrize("error_ms", [-3_000_000, 3_000_000])
@pytest.mark.parametrize("demuxer", ["mpegts", "matroska"])
def test_a_stray_timestamp_shifts_nothing(track, error_ms, demuxer):
    packets = recording(0, 4000)
    stray = next(one for one in packets if (one.stream_index, one.true_ms) == (track, 1000))
    stray.pts = stray.dts = 1000 + error_ms
    assert_true_times(packets, repair_of(demuxer))


def test_true_gaps_stay():
    paused = [*recording(0, 1000), *recording(31_000, 32_000)]
    assert_true_times(paused, repair_of("matroska"))
    assert_true_times([*recording(0, 1000), *recording(9000, 10_000)])
    for track in (VIDEO, AUDIO):  # the other one plays through the gap
        whole = recording(0, 16_000)
        assert_true_times([one for one in whole if one.stream_index != track or not 1000 < one.true_ms < 15_000])
    still_screen = [packet(VIDEO, ms, is_keyframe=ms == 0) for ms in (0, 40, 80, 60_000, 60_040)]
    assert_true_times(still_screen)


def test_slow_reordered_video_whose_first_packets_lack_decoding_times_is_unchanged():
    packets = [packet(VIDEO, 4000 * number) for number in (0, 8, 4, 2, 1, 3, 6, 5, 7, 9)]
    for number, one in enumerate(packets):
        one.dts = 4000 * (number - 2) if number >= 2 else None
    assert_true_times(packets, repair_of("matroska"))


def test_a_pause_of_a_live_source_stays():
    now = SimpleNamespace(s=0.0)
    packets = [*recording(0, 1000), *recording(31_000, 32_000, lags_ms=(100, 0, 0))]

    def arrivals():
        for one in packets:
            now.s = max(now.s, one.true_ms / 1000)
            yield one

    assert all(one.pts == one.true_ms for one in repair_of(clock=lambda: now.s).repair(arrivals()))


def test_an_intact_stream_is_not_delayed():
    packets = iter(recording(0, 1000))
    repaired = repair_of().repair(packets)
    assert [next(repaired).true_ms for _ in range(5)] == [0, 0, 0, 20, 40]
    assert len(list(packets)) == len(recording(0, 1000)) - 5


def test_audio_that_outlasts_the_video_delays_the_next_section():
    packets = [*recording(0, 3000), *recording(3000, 3600, tracks=[AUDIO]), *recording(3600, 6000, -3600)]
    assert_true_times(packets)


def test_packets_that_were_read_ahead_come_before_an_error():
    def broken():
        yield from (*recording(0, 1000, tracks=[VIDEO]), packet(VIDEO, 1000, -1000))
        raise OSError

    repaired = []
    with pytest.raises(OSError):
        repaired.extend(one.pts for one in repair_of().repair(broken()))
    assert repaired == list(range(0, 1040, 40))


@pytest.fixture(scope="module", params=[".ts", ".vob"])
def joined(request, tmp_path_factory):
    return write_joined(tmp_path_factory.mktemp("joined") / f"in{request.param}", STARTS_S)


def test_the_probe_gives_the_repaired_length(joined):
    info = probe(joined)
    assert info.duration_s == pytest.approx(4, abs=0.03) and info.video.frames == 100
    assert info.video.variable_rate is False
    assert np.diff(read_timestamps(info)).tolist() == [3600] * 99


@pytest.mark.slow
@pytest.mark.parametrize("part", [[], ["--start", "1.2", "--end", "3.8"]], ids=["whole", "part"])
def test_a_run_keeps_all_audio_in_step(joined, tmp_path, capfd, part):
    frames, flashes = (65, [7, 32, 57]) if part else (100, FLASHES)
    assert run(["run", str(joined), "-o", str(tmp_path / "out.mkv"), *part]) == 0
    assert_in_step(tmp_path / "out.mkv", frames, flashes)
    assert "warning" not in capfd.readouterr().err.lower()


@pytest.mark.slow
def test_converted_audio_is_in_step(joined, tmp_path):
    transcode(joined, tmp_path / "out.webm")
    assert_in_step(tmp_path / "out.webm", 100, FLASHES, 0.018)  # whole packets are joined: half of one of AC-3


@pytest.mark.slow
def test_segments_of_a_long_recording_are_in_step(tmp_path):
    info = probe(write_joined(tmp_path / "in.ts", [10, 10, 900], seconds=8))
    target, config = tmp_path / "out.mp4", EncodeConfig(preset="ultrafast")
    plan, borders = plan_output(info, target, config), [None, *(info.origin + 90_000 * s for s in (7, 15, 21)), None]
    files = [tmp_path / f"{number}.segment" for number in range(4)]
    for file, (start, stop) in zip(files, pairwise(borders), strict=True):
        with SegmentWriter(file, plan) as writer, read_frames(info, Span(start, stop)) as frames:
            for frame in frames:
                writer.write(frame)
            assert not frames.report.warnings
    join_segments(info, files, target, config)
    assert_in_step(target, 24 * FPS, range(FLASH_FRAME, 24 * FPS, FPS))
    places_s = [run[0][0] / 90_000 - info.origin_s for run in sample_frames(info, 4, 2, (16, 16), quick=True)]
    np.testing.assert_allclose(np.array(places_s, float), [0, 6, 12, 18], atol=0.5)


@pytest.mark.slow
def test_a_part_far_into_a_long_recording_is_in_step(tmp_path):
    source = tmp_path / "in.ts"
    source.write_bytes(section(10, 2) * 20)
    assert run(["run", str(source), "-o", str(tmp_path / "out.mp4"), "--start", "35", "--end", "37"]) == 0
    assert_in_step(tmp_path / "out.mp4", 50, FLASHES[:2])


@pytest.mark.slow
def test_converted_audio_stays_in_step_across_a_long_true_gap(tmp_path):
    source = tmp_path / "paused.mkv"
    with av.open(io.BytesIO(section(10) + section(711))) as sections, av.open(str(source), "w") as out:
        streams = [out.add_stream_from_template(stream) for stream in sections.streams]
        for one in sections.demux():
            if one.size:
                one.stream = streams[one.stream_index]
                out.mux(one)
    transcode(source, tmp_path / "out.webm")
    flashes_s, clicks_s, _ = flashes_and_beeps((tmp_path / "out.webm").read_bytes())
    assert np.diff(flashes_s) == pytest.approx([701]) and clicks_s == pytest.approx(flashes_s, abs=0.02)


def test_the_metrics_read_every_frame(tmp_path):
    info = metrics_video.probe(write_joined(tmp_path / "in.ts", STARTS_S))
    np.testing.assert_allclose(metrics_video.frame_times(info), np.arange(100) / FPS)


@pytest.mark.parametrize("suffix", [".ts", ".vob"])
def test_the_metrics_know_the_whole_duration_in_which_to_find_a_trimmed_output(tmp_path, suffix):
    info = metrics_video.probe(write_joined(tmp_path / f"in{suffix}", STARTS_S))
    assert info.frames == 100 and info.duration_s == pytest.approx(100 / FPS, abs=2 / FPS)
    flashes_s = [frame.t_s for frame in metrics_video.read_gray(info.path) if frame.gray.mean() > 200]
    assert flashes_s == pytest.approx([second + FLASH_FRAME / FPS for second in range(4)])


def test_an_intact_file_is_not_read_whole_by_the_probe(tmp_path, monkeypatch):
    monkeypatch.setattr(time_jumps, "ClockRepair", None)
    for suffix in (".ts", ".vob"):
        (tmp_path / f"a{suffix}").write_bytes(section(10, 2, suffix))
        assert not probe(tmp_path / f"a{suffix}").has_time_jumps
