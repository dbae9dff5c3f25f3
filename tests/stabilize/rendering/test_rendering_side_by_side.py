"""The comparison video: its encoding, and the margin around an input that is smaller than its half."""

from pathlib import Path

import av
import numpy as np
import pytest

from stabilize.rendering.side_by_side import write_side_by_side
from stabilize.settings import EncodeConfig
from stabilize.video.buffers import new_frame
from stabilize.video.decode.reader import read_frames
from stabilize.video.metadata.colour import FULL_RANGE, LIMITED_RANGE
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import probe
from tests.short_clips import SMALL, write_small


@pytest.mark.parametrize("size", [(64, 48), (65, 49)])
@pytest.mark.parametrize(
    "pix_fmt, colour_range, margin",
    [
        ("yuva444p", LIMITED_RANGE, [16, 128, 128, 0]),
        ("yuva444p", FULL_RANGE, [0, 128, 128, 0]),
        ("yuva444p10le", LIMITED_RANGE, [64, 512, 512, 0]),
        ("gray", LIMITED_RANGE, [16]),
        ("gray", FULL_RANGE, [0]),
    ],
)
def test_the_margin_is_black_and_transparent(
    tmp_path: Path, size: tuple[int, int], pix_fmt: str, colour_range: int, margin: list[int]
) -> None:
    clip, both = tmp_path / "clip.mkv", tmp_path / "both.mkv"
    frame = new_frame(LAYOUTS[pix_fmt], *size, 0)
    for plane in frame.planes:
        plane[:] = 200
    with av.open(str(clip), "w") as output:
        stream = output.add_stream("ffv1", rate=25, width=size[0], height=size[1])
        stream.cctx.pix_fmt = pix_fmt
        stream.codec_context.color_range = frame.buffer.color_range = colour_range
        output.mux([*stream.encode(frame.buffer), *stream.encode(None)])
    write_side_by_side(probe(clip), clip, both, EncodeConfig(), (32, 24))
    (shown,) = read_frames(both)
    assert [plane[0, 0] for plane in shown.planes] == margin
    np.testing.assert_allclose([plane[24, 32] for plane in shown.planes], 200, atol=1)


@pytest.mark.parametrize(
    ("encode", "subme"),
    [(EncodeConfig(), 1), (EncodeConfig(preset="ultrafast"), 0), (EncodeConfig(preset="medium", bitrate="1M"), 7)],
    ids=["superfast by default", "a quicker preset stays", "a bit rate keeps its preset"],
)
def test_a_comparison_is_encoded_quickly_unless_that_costs_quality(tmp_path, encode, subme):
    """x264 writes its options into the stream, and each of these presets has another subpixel refinement."""
    clip = write_small("walk", tmp_path / "walk.mp4", 3, SMALL)
    write_side_by_side(probe(clip), clip, tmp_path / "both.mp4", encode)
    assert f" subme={subme} ".encode() in (tmp_path / "both.mp4").read_bytes()
