"""For every encoder and container, tags and transparency are kept, or their loss is reported."""

import json
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from numpy.testing import assert_allclose

from stabilize.settings import Codec, EncodeConfig
from stabilize.video.buffers import plane_views
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.containers import CONTAINERS
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import Colour
from stabilize.video.metadata.matroska import display_size
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo, probe
from tests.products import every_value_once
from tests.stabilize.note_kinds import kinds
from tests.stabilize.video import clipmaker
from tests.stabilize.video.clipmaker import write

FAST = {"hevc": "ultrafast", "av1": "10", "vp9": "8", "h264": "ultrafast"}
SUFFIX_OF = {container: suffix for suffix, container in reversed(CONTAINERS.items())}
PAIRS = [(suffix, codec) for container, suffix in SUFFIX_OF.items() for codec in sorted(container.video)]
FRAMES = 12  # FFmpeg does not recognise MPEG-TS with fewer
COLOURS = {"bt709": (1, 1, 1), "HLG": (9, 18, 9), "PQ": (9, 16, 9), "bt601": (6, 6, 6), "unstated": (2, 2, 2)}
ffprobe_needed = pytest.mark.skipif(shutil.which("ffprobe") is None, reason="ffprobe is not installed")


@pytest.fixture(scope="module")
def plain(tmp_path_factory: pytest.TempPathFactory) -> MediaInfo:
    return probe(write(tmp_path_factory.mktemp("plain") / "plain.mp4", frames=FRAMES))


def with_video(info: MediaInfo, **changes: Any) -> MediaInfo:
    return replace(info, video=replace(info.video, **changes))


def sized(info: MediaInfo, codec: Codec) -> MediaInfo:
    width, height = clipmaker.size_for(codec)
    return with_video(info, width=width, height=height)


def frames(info: MediaInfo) -> Iterator[Frame]:
    """Yield frames in the layout and the size of `info`."""
    layout = info.video.layout
    for number in range(FRAMES):
        picture = clipmaker.picture(number, layout.name, info.video.width, info.video.height)
        yield Frame(512 * number, layout, plane_views(picture, layout), 512)


def write_as(info: MediaInfo, target: Path, codec: Codec) -> tuple[MediaInfo, str]:
    """Write a file with the tags of `info`. Return what `probe` finds in it, and the kinds of its warnings."""
    info = sized(info, codec)
    with VideoWriter(info, target, EncodeConfig(codec=codec, preset=FAST.get(codec), overwrite=True)) as writer:
        for frame in frames(info):
            writer.write(frame)
    return probe(target), kinds(writer.warnings)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix, codec, colours", every_value_once(product(PAIRS, COLOURS)))
def test_colour_tags_are_kept_or_reported(
    tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec, colours: str
) -> None:
    primaries, transfer, matrix = COLOURS[colours]
    colour = Colour(primaries, transfer, matrix, 1, "left")
    out, warnings = write_as(with_video(plain, colour=colour), tmp_path / f"x{suffix}", codec)
    after = out.video.colour
    is_kept = (after.primaries, after.transfer) == (primaries, transfer)
    assert is_kept == ("colour_tags_lost" not in warnings)
    assert (after.matrix == matrix) == ("colour_matrix_lost" not in warnings)
    assert after.range in {0, 1}  # unspecified means limited


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix, codec, name", every_value_once(product(PAIRS, ["yuv420p", "yuv422p10le", "gray"])))
def test_full_range_is_tagged_or_converted(
    tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec, name: str
) -> None:
    source = with_video(plain, layout=LAYOUTS[name], pix_fmt=name, colour=Colour(1, 1, 1, 2, "left"))
    out, warnings = write_as(source, tmp_path / f"x{suffix}", codec)
    full = out.video.colour.range == 2
    assert full != ("range_limited" in warnings)
    before, after = next(frames(source)), next(read_frames(out.path))
    white, black = (255, 0) if full else (235, 16)
    luma = after.planes[0] / (1 << after.layout.bits - 8)
    expected = before.planes[0] / before.layout.max_value
    assert_allclose((luma - black).mean() / (white - black), expected.mean(), atol=0.006)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "suffix, codec, siting", every_value_once(product(PAIRS, ["left", "center", "topleft", "bottom"]))
)
def test_chroma_siting_is_kept_or_reported(
    tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec, siting: str
) -> None:
    out, warnings = write_as(with_video(plain, colour=Colour(1, 1, 1, 1, siting)), tmp_path / f"x{suffix}", codec)
    after = out.video.colour.chroma_location
    subsampled = any(plane.height_shift for plane in out.video.layout.planes)
    is_named = "chroma_siting_lost" in warnings
    assert not subsampled or is_named or after == siting or (siting, after) == ("left", "unspecified")
    assert not (after == siting and is_named)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "suffix, codec, aspect", every_value_once(product(PAIRS, [Fraction(4, 3), Fraction(16, 15), Fraction(40, 33)]))
)
def test_pixel_aspect_is_kept_or_reported(
    tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec, aspect: Fraction
) -> None:
    out, warnings = write_as(with_video(plain, sample_aspect_ratio=aspect), tmp_path / f"x{suffix}", codec)
    assert (out.video.sample_aspect_ratio == aspect) == ("pixel_aspect_lost" not in warnings)
    assert out.video.sample_aspect_ratio == aspect or suffix not in (".mp4", ".mov", ".mkv", ".webm")


def ffprobe_entries(path: Path, *entries: str) -> dict[str, Any]:
    command = ["ffprobe", "-v", "error", "-count_frames", "-select_streams", "v:0", "-of", "json"]
    run = subprocess.run(
        [*command, "-show_entries", f"stream={','.join(entries)}:stream_tags", path],
        capture_output=True,
        text=True,
        check=True,
    )
    assert run.stderr == ""
    return dict(json.loads(run.stdout)["streams"][0])


@pytest.mark.slow_after_first
@ffprobe_needed
@pytest.mark.parametrize(
    "suffix, codec, aspect",
    every_value_once(
        product([p for p in PAIRS if p[0] in (".mkv", ".webm")], ["4:3", "40:33", "8:9", "1:200", "300:1"])
    ),
)
def test_ffprobe_reads_the_pixel_aspect_without_errors(
    tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec, aspect: str
) -> None:
    source = with_video(plain, sample_aspect_ratio=Fraction(aspect.replace(":", "/")))
    out, warnings = write_as(source, tmp_path / f"x{suffix}", codec)
    entries_found = ffprobe_entries(out.path, "sample_aspect_ratio", "nb_read_frames")
    assert entries_found["sample_aspect_ratio"] == aspect and int(entries_found["nb_read_frames"]) == FRAMES
    assert not {"pixel_aspect_lost", "metadata_not_written"} & set(warnings)


@pytest.mark.slow
@ffprobe_needed
def test_ffprobe_reads_the_pixel_aspect_in_a_file_with_all_tracks(tmp_path: Path) -> None:
    """Audio, chapters and attachments are in the header as well."""

    def setup(out: Any, stream: Any) -> None:
        out.add_attachment("font.ttf", "font/ttf", b"not really a font")
        out.set_chapters(
            [{"id": 0, "start": 0, "end": 200, "time_base": Fraction(1, 1000), "metadata": {"title": "One"}}]
        )
        stream.codec_context.sample_aspect_ratio = Fraction(4, 3)

    source = write(tmp_path / "in.mkv", audio=[{}, {}], subtitle="subrip", time_base=Fraction(1, 1000), setup=setup)
    target = tmp_path / "out.mkv"
    with VideoWriter(source, target, EncodeConfig(codec="vp9", preset="8")) as writer, read_frames(source) as reading:
        for frame in reading:
            writer.write(frame)
    assert ffprobe_entries(target, "sample_aspect_ratio")["sample_aspect_ratio"] == "4:3"
    out = probe(target)
    assert [track.kind for track in out.tracks] == ["video", "audio", "audio", "subtitle", "attachment"]
    assert len(out.chapters) == 1 and writer.warnings == ()


@pytest.mark.parametrize("size", [(720, 576), (1440, 1080), (853, 480), (7, 5), (16384, 2)])
@pytest.mark.parametrize("aspect", [Fraction(16, 15), Fraction(4, 3), Fraction(8, 9), Fraction(1001, 1000)])
def test_display_size_has_the_display_aspect_ratio(size: tuple[int, int], aspect: Fraction) -> None:
    width, height = display_size(*size, aspect)
    assert 0 < width < 65536 and 0 < height < 65536
    assert width / height == pytest.approx(size[0] / size[1] * float(aspect), rel=1e-3)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "suffix, codec, name",
    every_value_once(product(PAIRS, [name for name, layout in LAYOUTS.items() if layout.has_alpha])),
)
def test_transparency_is_kept_or_reported(
    tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec, name: str
) -> None:
    source = with_video(sized(plain, codec), layout=LAYOUTS[name], pix_fmt=name)
    out, warnings = write_as(source, tmp_path / f"x{suffix}", codec)
    assert out.video.layout.has_alpha == ("transparency_lost" not in warnings)
    assert out.video.layout.has_alpha == (
        codec in ("ffv1", "prores") or (codec, suffix) in (("vp9", ".mkv"), ("vp9", ".webm"))
    )
    for before, after in zip(frames(source), read_frames(out.path), strict=True):
        alphas = [frame.planes[-1] / frame.layout.max_value for frame in (before, after) if frame.layout.has_alpha]
        assert np.abs(alphas[0] - alphas[-1]).mean() < 0.006


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix, codec, count", every_value_once(product(PAIRS, [1, 2, 3])))
def test_the_shortest_clips(tmp_path: Path, plain: MediaInfo, suffix: str, codec: Codec, count: int) -> None:
    """Repeated, as the undefined decoding time of x265 for a single frame makes a muxer fail only sometimes."""
    plain = sized(plain, codec)
    for _ in range(3):
        target = tmp_path / f"x{suffix}"
        with VideoWriter(plain, target, EncodeConfig(codec=codec, preset=FAST.get(codec), overwrite=True)) as writer:
            for frame, _ in zip(frames(plain), range(count), strict=False):
                writer.write(frame)
        assert target.stat().st_size > 0
        if suffix not in (".ts", ".mts", ".m2ts"):
            assert len(list(read_frames(target))) == count
