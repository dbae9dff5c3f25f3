"""FFmpeg chains: their syntax, the format of their output, and what is refused."""

import cv2
import numpy as np
import pytest

from stabilize.errors import UsageError
from stabilize.rendering.filters.catalogue import colour_chain, sequential_filter
from stabilize.video.probe import probe
from tests.stabilize.pipeline.test_resume import decoded
from tests.stabilize.rendering.filters.charts import (
    BT709,
    COLOURS,
    FULL,
    error_levels,
    filtered,
    grade,
    read_chart,
    write_chart,
)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("chain", "expected"),
    [
        ("hflip", np.fliplr),
        (" hflip ,\n vflip@down", lambda rgb: rgb[::-1, ::-1]),
        (r"crop='min(64,iw)':min(32\,ih):16:0", lambda rgb: rgb[:2, 1:5]),
        ("[in]split[a][b];[b]hflip,[a]hstack[out]", lambda rgb: np.hstack([rgb, rgb[:, ::-1]])),
        ("atadenoise,tmix", lambda rgb: rgb),  # one delays the frames, and the other forgets their tags
        ("lutrgb=r=negval:g=negval:b=negval", lambda rgb: 1 - rgb),
    ],
)
def test_a_chain_changes_the_image_but_not_format_or_timing(tmp_path, chain, expected):
    source = write_chart(tmp_path / "in.mkv", "yuv420p10le", BT709, FULL)
    output, colours = filtered(source, vf=chain), expected(COLOURS)
    assert error_levels(read_chart(output, *colours.shape[:2]), colours) < 2
    assert (probe(output).video.colour, probe(output).video.pix_fmt) == (probe(source).video.colour, "yuv420p10le")
    assert [frame[:2] for frame in decoded(output)] == [frame[:2] for frame in decoded(source)]


def test_the_output_has_the_format_that_the_chain_asks_for(chart):
    output = filtered(chart, "out.mp4", vf="scale=96:128:out_range=pc,format=yuv422p10le", codec="h264", crf=1)
    video = probe(output).video
    assert (video.height, video.sample_aspect_ratio, video.pix_fmt, video.colour.range) == (128, 2, "yuv422p10le", FULL)
    assert error_levels(read_chart(output), COLOURS) < 3


@pytest.mark.parametrize("turns", [1, 2, 3])
def test_filters_see_the_frame_upright(tmp_path, turns):
    output = filtered(write_chart(tmp_path / "in.mkv", rotation=90 * turns), vf="crop=48:32:0:0")
    stored = np.rot90(np.rot90(COLOURS, turns)[:2, :3], -turns)
    assert error_levels(read_chart(output, *stored.shape[:2]), stored) < 2


def test_a_logo_is_added_after_the_lut_and_time_counts_from_the_start(chart, lut, monkeypatch):
    monkeypatch.chdir(chart.parent)
    cv2.imwrite("logo.png", np.full((16, 16, 3), 255, np.uint8))
    expected = grade(read_chart(chart))
    expected[0, 0] = 1
    chain = "movie=logo.png[logo];[in][logo]overlay=enable='between(t,0.03,0.05)'"
    assert error_levels(read_chart(filtered(chart, lut=lut, vf=chain, start=0.04)), expected) < 2


@pytest.mark.parametrize(
    ("chain", "cause"),
    [
        ("unsharpp", "no filter 'unsharpp': try unsharp"),
        ("vidstabtransform,unsharp", "already stabilised"),
        ("unsharp=amuont=1", "amuont"),
        ("crop=500:500", "crop: "),
        ("trim=end=100", "timing"),
        ("setpts=2*PTS", "timing"),
        ("yadif=1", "timing"),
        ("tblend", "timing"),
        ("color[endless];[endless][in]overlay", "timing"),
        ("scale='1", "cannot parse"),
        ("overlay", "one open input"),
        ("split", "one open output"),
        ("[in][back]overlay,split[back][out]", "leads back"),
    ],
)
def test_a_chain_is_refused_before_the_analysis(chart, chain, cause):
    with pytest.raises(UsageError, match=cause):
        filtered(chart, vf=chain, progress=lambda *_: pytest.fail("the analysis has begun"))


def test_masks_and_stereo_video_cannot_be_resized(chart):
    for options in ({"stereo": "sbs"}, {"full_frame": True, "mask": chart.with_name("mask.mkv")}):
        with pytest.raises(UsageError, match="resize"):
            filtered(chart, vf="crop=32:32", **options)


def test_only_stateless_chains_are_divided_and_only_colour_filters_previewed():
    chains = "unsharp,hue=h=t", "unsharp,tmix", "hue=h=n"
    assert list(map(sequential_filter, chains)) == [None, "tmix", "hue"]
    assert colour_chain("crop=8:8,hue=s='min(1,t)',unsharp") == "hue=s='min(1,t)'"
    assert colour_chain("split[a][b];[b]negate,[a]hstack") is None
