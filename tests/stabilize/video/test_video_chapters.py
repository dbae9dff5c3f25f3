"""Joining chapters: frames, audio sync, refusals, and how chapters are recognised."""

import os
import shutil
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace

import av
import numpy as np
import pytest

import stabilize
from stabilize.errors import InputError, OutputError, UsageError
from stabilize.video.chapters.detection import find_chapter_pair, group_chapters, in_recording_order, next_chapter
from stabilize.video.chapters.manifest import read_manifest
from stabilize.video.decode.reader import read_frames
from stabilize.video.span import Span
from tests.stabilize.video import clipmaker
from tests.stabilize.video.in_step import RATE_HZ, heard

FRAMES, FRAME_SAMPLES = 10, RATE_HZ // 25
NOISE = np.convolve(np.random.default_rng(0).normal(size=2 * RATE_HZ * 2), np.hanning(24) / 24, "same").astype("f")
GOP = {"g": "5", "sc_threshold": "0", "preset": "veryfast"}


def write_chapter(path, first, frames=FRAMES, audio="aac", extra_samples=0):
    """Encode the frames from `first` on, with their part of NOISE, on a clock that starts at 0."""
    with av.open(str(path), "w") as out:
        video = out.add_stream("mjpeg" if path.suffix == ".avi" else "libx264", rate=25, width=96, height=64)
        video.cctx.pix_fmt = "yuvj420p" if path.suffix == ".avi" else "yuv420p"
        video.cctx.options = {} if path.suffix == ".avi" else dict(GOP)
        track = out.add_stream(audio, rate=RATE_HZ, layout="mono")
        for number in range(frames):
            frame = clipmaker.picture(first + number)
            frame.pts, frame.time_base = number, Fraction(1, 25)
            out.mux(video.encode(frame))
        samples = NOISE[None, first * FRAME_SAMPLES : (first + frames) * FRAME_SAMPLES + extra_samples]
        sound = av.AudioFrame.from_ndarray(samples, "fltp", "mono")
        sound.sample_rate, sound.pts = RATE_HZ, 0
        out.mux([*video.encode(None), *track.encode(sound), *track.encode(None)])
    return path


def copy_part(source, target, start_s, stop_s, restart):
    """Copy the packets of a time range, as a camera does that splits a recording."""
    with av.open(str(source)) as container, av.open(str(target), "w") as out:
        streams = [out.add_stream_from_template(stream) for stream in container.streams]
        for packet in container.demux():
            if packet.size and start_s <= max(packet.pts * packet.time_base, 0) < stop_s:
                ticks = round(start_s / packet.time_base) if restart else 0
                packet.pts, packet.dts, packet.stream = (
                    packet.pts - ticks,
                    packet.dts - ticks,
                    streams[packet.stream_index],
                )
                out.mux(packet)
    return target


def numbers(path, span=Span()):  # noqa: B008
    return [clipmaker.number_of(frame.planes[0]) for frame in read_frames(path, span)]


def payloads(path, kind):
    with av.open(str(path)) as container:
        return [bytes(packet) for packet in container.demux(**{kind: 0}) if packet.size]


def audio_lag_s(sound, frame):
    start, reach = frame * FRAME_SAMPLES, 4000
    scores = np.correlate(sound[start - reach : start + reach + 1000], NOISE[start : start + 1000])
    return (int(scores.argmax()) - reach) / RATE_HZ


@pytest.mark.slow
@pytest.mark.parametrize(
    "suffix, audio, extra_samples",
    [
        (".mp4", "aac", 0),
        (".mp4", "aac", 2000),
        (".mp4", "aac", -2000),
        (".mts", "ac3", 0),
        (".mkv", "aac", 0),
        (".mov", "pcm_s16le", 500),
        (".avi", "adpcm_ima_wav", 2000),
    ],
)
def test_separately_encoded_audio_stays_in_sync(tmp_path, suffix, audio, extra_samples):
    files = [write_chapter(tmp_path / f"{n}{suffix}", n * FRAMES, FRAMES, audio, extra_samples) for n in range(6)]
    with stabilize.join(files, tmp_path) as video:
        assert numbers(video) == list(range(6 * FRAMES))
        assert np.ptp(np.diff([frame.pts for frame in read_frames(video)])) == 0
        sound = heard(video)
    assert max(abs(audio_lag_s(sound, n * FRAMES + 5)) for n in range(6)) < 0.001
    assert sorted(tmp_path.iterdir()) == files


@pytest.mark.slow
@pytest.mark.parametrize("suffix, restart", [(".mp4", True), (".mp4", False), (".ts", False)])
def test_a_split_recording_is_restored_packet_for_packet(tmp_path, suffix, restart):
    whole = write_chapter(tmp_path / "whole.mp4", 0, 30)
    starts_s = [Fraction(2 * n, 5) for n in range(3)]
    files = [
        copy_part(whole, tmp_path / f"{n}{suffix}", s, s + Fraction(2, 5), restart) for n, s in enumerate(starts_s)
    ]
    with stabilize.join(files, tmp_path) as video:
        assert numbers(video) == list(range(30))
        assert read_manifest(video).warnings == ()
        for kind in ("video", "audio"):
            packets = [packet for file in files for packet in payloads(file, kind)]
            assert payloads(video, kind) == packets
        assert abs(audio_lag_s(heard(video), 25)) < 0.001


@pytest.mark.slow
def test_frames_that_two_chapters_share_are_used_once(tmp_path):
    whole = write_chapter(tmp_path / "whole.mp4", 0, 30)
    first = copy_part(whole, tmp_path / "1.mp4", 0, Fraction(4, 5), True)
    second = copy_part(whole, tmp_path / "2.mp4", Fraction(3, 5), 2, True)
    with stabilize.join([first, second], tmp_path) as video:
        assert numbers(video) == list(range(30))
        assert abs(audio_lag_s(heard(video), 25)) < 0.001


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "codec, first, second",
    [
        ("libx264", {"profile": "baseline", "crf": "30"}, {"profile": "high", "crf": "10"}),
        ("libx265", {"x265-params": "log-level=none:bframes=0:ctu=16"}, {"x265-params": "log-level=none:ctu=32"}),
    ],
)
def test_differing_parameter_sets_decode_also_after_a_seek(tmp_path, codec, first, second):
    files = [
        clipmaker.write(tmp_path / f"{n}.mp4", codec=codec, options=options, numbers=range(12 * n, 12 * n + 12))
        for n, options in enumerate((first, second, first))
    ]
    expected = [frame.planes[0].copy() for file in files for frame in read_frames(file)]
    with stabilize.join(files, tmp_path) as video:
        assert np.array_equal([frame.planes[0] for frame in read_frames(video)], expected)
        assert np.array_equal([frame.planes[0] for frame in read_frames(video, Span(14 * 512))], expected[14:])


def test_variable_frame_intervals_are_kept(tmp_path):
    times = [64 * n for n in (0, 8, 23, 31, 45, 50, 62, 70)]
    files = [clipmaker.write(tmp_path / f"{n}.mp4", frames=4, pts=times[4 * n : 4 * n + 4]) for n in range(2)]
    with stabilize.join(files, tmp_path) as video:
        assert [frame.pts for frame in read_frames(video)] == times


@pytest.mark.slow
@pytest.mark.parametrize("suffix", [".mp4", ".mkv"])
def test_the_joined_file_is_the_same_in_every_run(tmp_path, suffix):
    files = [write_chapter(tmp_path / f"{n}{suffix}", n * FRAMES) for n in range(2)]
    os.utime(files[0], ns=(0, 5 * 10**9))
    states = set()
    for _ in range(2):
        with stabilize.join(files, tmp_path) as video:
            states.add((video.read_bytes(), video.stat().st_mtime_ns))
    assert [time_ns for _, time_ns in states] == [files[1].stat().st_mtime_ns]


@pytest.mark.parametrize(
    "change, message",
    [
        ({"size": (64, 64)}, "frame size is 64x64 instead of 96x64"),
        ({"codec": "mpeg4"}, "video codec is mpeg4"),
        ({"pix_fmt": "yuv422p"}, "pixel format"),
        ({"setup": lambda _, stream: stream.set_display_rotation(90)}, "rotation"),
        ({"audio": [{}]}, "track layout is aac audio instead of none"),
    ],
)
def test_chapters_that_differ_are_refused(tmp_path, change, message):
    files = [clipmaker.write(tmp_path / "a.mp4"), clipmaker.write(tmp_path / "b.mp4", **change)]
    with pytest.raises(UsageError, match=f"b.mp4: cannot be joined with a.mp4: .*{message}"), stabilize.join(files):
        pass


def test_repeated_and_missing_files_and_a_full_disk_are_refused(tmp_path, monkeypatch):
    first, second = clipmaker.write(tmp_path / "a.mp4"), clipmaker.write(tmp_path / "b.mp4")
    (tmp_path / "link.mp4").symlink_to(first)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=100))
    for other, error, message in (
        (first, UsageError, "given twice"),
        (tmp_path / "link.mp4", UsageError, "given twice"),
        (tmp_path / "none.mp4", InputError, "none.mp4"),
        (second, OutputError, "temporary copy"),
    ):
        with pytest.raises(error, match=message), stabilize.join([first, other], tmp_path):
            pass


def test_python_cannot_overwrite_a_chapter(tmp_path):
    from stabilize.config import with_overwrite

    files = [clipmaker.write(tmp_path / name) for name in ("a.mp4", "b.mp4")]
    with stabilize.join(files, tmp_path) as video, pytest.raises(UsageError, match="is the input itself"):
        stabilize.stabilize_video(video, files[1], with_overwrite(stabilize.Config()))


@pytest.mark.parametrize(
    "given, ordered",
    [
        ("GP010123 GP020123 GOPR0123", "GOPR0123 GP010123 GP020123"),
        ("GH010123 GH010124 GH020123", "GH010123 GH020123 GH010124"),
        ("part1 part10 part2", "part1 part2 part10"),
        ("part2 part1", "part2 part1"),
        ("b a", "b a"),
    ],
)
def test_order(given, ordered):
    assert [file.stem for file in in_recording_order([Path(f"{n}.MP4") for n in given.split()])] == ordered.split()


def at(time):
    return {"creation_time": f"2024-05-01T10:{time}Z"}


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "names, tags, are_chapters",
    [
        ("GX010001 GX020001", [{}, {}], True),
        ("GOPR0123 GP010123", [at("00:00"), at("00:00")], True),
        ("GX010001 GX010002", [at("00:00"), at("00:12")], False),
        ("GX010001 GX030001", [{}, {}], False),
        ("DJI_0001 DJI_0002", [at("00:00"), at("00:12")], True),
        ("DJI_0001 DJI_0002", [at("00:00"), at("03:00")], False),
        ("IMG_0001 IMG_0002", [{}, {}], False),
        ("IMG_0001 IMG_0002", [at("00:00"), at("00:00")], False),
        ("2024_0501_100000_001F 2024_0501_100011_002F", [{}, {}], True),
        ("2024_0501_100000_001F 2024_0501_100012_002R", [{}, {}], False),
        ("C0001 C0002", [{"timecode": "01:00:00:00"}, {"timecode": "01:00:00:12"}], True),
        (
            "C0001 C0002",
            [{"timecode": "01:00:00:00", **at("00:00")}, {"timecode": "01:00:00:12", **at("09:00")}],
            False,
        ),
        ("DJI_0123_001 DJI_0123_002", [{}, {}], True),
        ("DJI_20240131120000_0123_D_001 DJI_20240131120000_0123_D_002", [{}, {}], True),
        ("DJI_0123_001 DJI_0123_003", [{}, {}], False),
        ("DJI_0123_001 DJI_0124_002", [{}, {}], False),
        ("DJI_0123_001 DJI_0123_002", [{"creation_time": f"2024-01-{day}T12:00:00Z"} for day in (11, 12)], False),
        ("20240131_120000_NF 20240131_120012_EF", [{}, {}], True),
        ("20240131_120000_NF 20240131_120012_ER", [{}, {}], False),  # the rear camera
        ("20240131_120000_NF 20240131_120100_EF", [{}, {}], False),
    ],
)
def test_chapters_are_told_from_ordinary_clips(tmp_path, names, tags, are_chapters):
    files = [tmp_path / f"{name}.MP4" for name in names.split()]
    for file, metadata in zip(files, tags, strict=True):  # each has 12 frames
        rate = Fraction(25 if "timecode" in metadata else 1)
        clipmaker.write(file, rate=rate, setup=lambda out, _, metadata=metadata: out.metadata.update(metadata))
    assert group_chapters(reversed(files)) == ([files] if are_chapters else [])
    assert find_chapter_pair(files) == (tuple(files) if are_chapters else None)
    assert next_chapter(files[0]) == (files[1] if are_chapters else None)
