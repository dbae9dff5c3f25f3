"""Frames, times and sample values are kept for every pixel layout, codec and container."""

from dataclasses import replace
from fractions import Fraction
from itertools import product
from pathlib import Path

import numpy as np
import pytest
from numpy.testing import assert_allclose

from stabilize.settings import Codec, EncodeConfig
from stabilize.video.buffers import plane_views
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.codecs import ENCODERS
from stabilize.video.encode.containers import CONTAINERS
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo, probe
from tests.products import every_value_once
from tests.stabilize.note_kinds import kinds
from tests.stabilize.video import clipmaker
from tests.stabilize.video.clipmaker import number_of, write

FAST = {"hevc": "ultrafast", "av1": "10", "vp9": "8", "h264": "veryfast"}
SUFFIX_OF = {"prores": ".mov", "dnxhr": ".mov"}
FRAMES = 5
# Mean error of a plane, full scale = 1: from 12 bits truncated to 8, and codecs at their default quality.
TOLERANCE = 0.006


@pytest.fixture(scope="module")
def plain(tmp_path_factory: pytest.TempPathFactory) -> MediaInfo:
    return probe(write(tmp_path_factory.mktemp("plain") / "plain.mp4", frames=FRAMES))


def with_layout(info: MediaInfo, name: str) -> MediaInfo:
    """Return `info` as if the decoder returned frames in this layout (P010 comes only from hardware)."""
    full = 2 if "yuvj" in name else 1
    colour = replace(info.video.colour, range=full)
    return replace(info, video=replace(info.video, pix_fmt=name, layout=LAYOUTS[name], colour=colour))


def frames(name: str, codec: str | None = None) -> list[Frame]:
    """Return frames, alternately with and without a buffer that the encoder can use without a copy."""
    result = []
    for number in range(FRAMES):
        buffer = clipmaker.picture(number, name, *clipmaker.size_for(codec))
        views = plane_views(buffer, LAYOUTS[name])
        result.append(Frame(512 * number, LAYOUTS[name], views, 512, buffer if number % 2 else None))
    return result


def components(frame: Frame, full_range: bool) -> list[np.ndarray]:
    """Return Y, Cb and Cr of a frame, with black at 0 and white at 1 in its range; only Y for gray."""
    layout, result = frame.layout, []
    scale = 1 << (layout.bits - 8)
    for plane in frame.planes:
        values = (plane >> layout.lsb_shift) / scale
        result += [values] if values.ndim == 2 else [values[..., 0], values[..., 1]]
    if layout.name == "nv21":
        result[1], result[2] = result[2], result[1]
    luma = result[0] / 255 if full_range else (result[0] - 16) / 219
    return [luma, *((values - 128) / (255 if full_range else 224) for values in result[1:])]


def check_round_trip(info: MediaInfo, name: str, target: Path, config: EncodeConfig) -> None:
    full = "yuvj" in name
    frames_in, (width, height) = frames(name, config.codec), clipmaker.size_for(config.codec)
    info = replace(info, video=replace(info.video, width=width, height=height))
    with VideoWriter(with_layout(info, name), target, config) as writer:
        for frame in frames_in:
            writer.write(frame)
    frames_out, written = list(read_frames(target)), probe(target).video
    assert len(frames_out) == FRAMES
    seconds = [float((frame.pts - frames_out[0].pts) * written.time_base) for frame in frames_out]
    assert_allclose(seconds, 0.04 * np.arange(FRAMES), atol=5.1e-4)
    assert full <= (written.colour.range == 2) or writer.plan.encoding.encoder.codec in ("prores", "dnxhr")
    keeps_depth = written.layout.bits >= LAYOUTS[name].bits
    assert keeps_depth or "pixel_format_changed" in kinds(writer.warnings)
    for ours, theirs in zip(frames_in, frames_out, strict=True):
        before, after = components(ours, full), components(theirs, written.colour.range == 2)
        assert number_of(after[0]) == number_of(before[0])
        for a, b in zip(before, after, strict=False):
            if a.shape == b.shape:
                assert_allclose(a.mean(), b.mean(), atol=0.004)
                assert np.abs(a - b).mean() < TOLERANCE


@pytest.mark.slow_after_first
@pytest.mark.parametrize("codec, name", every_value_once(product(ENCODERS, LAYOUTS)))
def test_every_layout_through_every_codec(tmp_path: Path, plain: MediaInfo, codec: Codec, name: str) -> None:
    config = EncodeConfig(codec=codec, preset=FAST.get(codec))
    check_round_trip(plain, name, tmp_path / f"x{SUFFIX_OF.get(codec, '.mkv')}", config)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "suffix, name",
    every_value_once(product(CONTAINERS, ["yuv420p", "yuvj420p", "nv12", "yuv422p10le", "p010le", "gray"])),
)
def test_every_layout_in_every_container(tmp_path: Path, plain: MediaInfo, suffix: str, name: str) -> None:
    check_round_trip(plain, name, tmp_path / f"x{suffix}", EncodeConfig())


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "suffix, codec", [(suffix, codec) for suffix, c in CONTAINERS.items() for codec in sorted(c.video)]
)
def test_every_codec_in_every_container(tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec) -> None:
    check_round_trip(plain, "yuv420p", tmp_path / f"x{suffix}", EncodeConfig(codec=codec, preset=FAST.get(codec)))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", [n for n in LAYOUTS if n.startswith(("yuv4", "yuva", "gray"))])
def test_ffv1_is_lossless(tmp_path: Path, plain: MediaInfo, name: str) -> None:
    with VideoWriter(with_layout(plain, name), tmp_path / "x.mkv", EncodeConfig(codec="ffv1")) as writer:
        for frame in frames(name):
            writer.write(frame)
    for ours, theirs in zip(frames(name), read_frames(tmp_path / "x.mkv"), strict=True):
        assert theirs.layout.name == name
        for a, b in zip(ours.planes, theirs.planes, strict=True):
            np.testing.assert_array_equal(a, b)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("codec, width, height", every_value_once(product(ENCODERS, [(161, 91), (16, 16), (17, 33)])))
def test_odd_and_tiny_sizes(tmp_path: Path, codec: Codec, width: int, height: int) -> None:
    size = (256 + width, 120 + height) if codec == "dnxhr" else (width, height)
    source = write(tmp_path / "s.mkv", frames=3, size=size, codec="ffv1", time_base=Fraction(1, 1000))
    target = tmp_path / f"x{SUFFIX_OF.get(codec, '.mkv')}"
    with VideoWriter(source, target, EncodeConfig(codec=codec, preset=FAST.get(codec))) as writer:
        for frame in read_frames(source):
            writer.write(frame)
    frames_out = list(read_frames(target))
    expected_size = (size[0] // 2 * 2, size[1] // 2 * 2) if codec in ("h264", "hevc") else size
    assert [frame.size for frame in frames_out] == [expected_size] * 3
    assert (expected_size == size) or "cropped_to_even" in kinds(writer.warnings)
    assert [number_of(frame.planes[0]) for frame in frames_out] == [number_of(f.planes[0]) for f in read_frames(source)]
