"""`encode.bitrate`: its values, its refusals, and the bit rate that results."""

from fractions import Fraction

import av
import numpy as np
import pytest

from stabilize.config import Config, load_config, to_toml, with_settings
from stabilize.errors import UsageError
from stabilize.settings import EncodeConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.segments import SegmentWriter, join_segments
from stabilize.video.probe import probe
from tests.stabilize.video.clipmaker import write
from tests.stabilize.video.transcoding import rewrite

RATE = 25


def video_bit_rate(path):
    with av.open(str(path)) as container:
        return 8 * RATE * np.mean([packet.size for packet in container.demux(video=0) if packet.size])


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write(tmp_path_factory.mktemp("plain") / "in.mp4")


@pytest.fixture(scope="module")
def noise(tmp_path_factory):
    """Eight seconds that can absorb any bit rate."""
    path, random = tmp_path_factory.mktemp("noise") / "in.mkv", np.random.default_rng(0)
    with av.open(str(path), "w") as out:
        stream = out.add_stream("ffv1", rate=RATE, width=64, height=64, pix_fmt="yuv420p")
        for _ in range(8 * RATE):
            out.mux(stream.encode(av.VideoFrame.from_ndarray(random.integers(90, 160, (96, 64), np.uint8), "yuv420p")))
        out.mux(stream.encode(None))
    return path


@pytest.mark.parametrize(
    "text, expected",
    [("8M", 8e6), ("2500k", 2.5e6), ("12.5M", 12.5e6), ("8000000", 8e6), ("8 Mbit/s", 8e6), ("600kbps", 6e5)],
)
def test_values_as_people_write_them(clip, tmp_path, text, expected):
    config = with_settings(Config(), [f"encode.bitrate={text}"])
    options = plan_output(probe(clip), "out.mp4", config.encode).encoding.options
    assert int(options["b"]) == expected and "crf" not in options
    (tmp_path / "saved.toml").write_text(to_toml(config))
    assert load_config(tmp_path / "saved.toml") == config


@pytest.mark.parametrize("value", ["8", 2500, -1, "0M", "9G", "fast", "", "8,5M", "nan", 10**400, True])
def test_invalid_values_are_refused_with_an_example(value):
    with pytest.raises(UsageError, match=r"bitrate must be.*8M"):
        EncodeConfig(bitrate=value)


@pytest.mark.parametrize(
    "settings, message",
    [
        ({"bitrate": "8M", "crf": 20}, "cannot be combined"),
        ({"bitrate": "8M", "codec": "prores"}, "prores has no rate control"),
        ({"bitrate": "input", "codec": "ffv1"}, "ffv1 has no rate control"),
        ({"bitrate": "101M", "codec": "av1"}, "at most --bitrate 100M"),
    ],
)
def test_unsupported_combinations_are_refused(clip, settings, message):
    with pytest.raises(UsageError, match=message):
        plan_output(probe(clip), "out.mkv", EncodeConfig(**settings))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix, tick", [(".mp4", 12800), (".mkv", 1000), (".ts", 90000), (".avi", RATE)])
def test_input_is_the_rate_of_the_video_track_alone_at_any_output_size(tmp_path, suffix, tick):
    audio = {"audio": [{}], "audio_codec": "pcm_s16le" if suffix == ".avi" else "aac"}  # priming makes a gap in AVI
    source = write(tmp_path / f"in{suffix}", time_base=Fraction(1, tick), options={"qp": "0"}, **audio)
    for size in (None, (48, 32)):
        options = plan_output(probe(source), "out.mp4", EncodeConfig(bitrate="input"), size).encoding.options
        assert int(options["b"]) == pytest.approx(video_bit_rate(source), rel=0.01)


def test_input_is_refused_where_it_cannot_be_measured(tmp_path):
    source = write(tmp_path / "in.mkv", frames=1, time_base=Fraction(1, 1000))
    with pytest.raises(UsageError, match="unknown; give a value"):
        plan_output(probe(source), "out.mp4", EncodeConfig(bitrate="input"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "codec, preset",
    [
        ("h264", "ultrafast"),
        pytest.param("hevc", "ultrafast", marks=pytest.mark.slow),
    ],
)
def test_the_output_has_the_requested_rate(noise, tmp_path, codec, preset):
    rewrite(noise, tmp_path / "out.mp4", codec=codec, preset=preset, bitrate="400k", threads=1)
    assert video_bit_rate(tmp_path / "out.mp4") == pytest.approx(400e3, rel=0.15)


@pytest.mark.parametrize("codec", ["vp9", "av1"])
def test_the_other_encoders_get_the_rate_instead_of_a_quality(clip, codec):
    options = plan_output(probe(clip), "out.mp4", EncodeConfig(codec=codec, bitrate="2M")).encoding.options
    assert options["b"] == "2000000" and "crf" not in options


@pytest.mark.slow
def test_segments_have_the_requested_rate(noise, tmp_path):
    info, target = probe(noise), tmp_path / "out.mp4"
    config = EncodeConfig(codec="h264", preset="ultrafast", bitrate="400k", threads=1)
    plan, segments = plan_output(info, target, config), [tmp_path / "0", tmp_path / "1"]
    with SegmentWriter(segments[0], plan) as first, SegmentWriter(segments[1], plan) as second:
        for number, frame in enumerate(read_frames(info)):
            (first if number < 4 * RATE else second).write(frame)
    join_segments(info, segments, target, config)
    assert video_bit_rate(target) == pytest.approx(400e3, rel=0.15)
