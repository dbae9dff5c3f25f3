"""The colour tags and the HDR metadata describe the filtered output."""

from dataclasses import replace

import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.errors import UsageError
from stabilize.video.metadata.colour import Colour
from stabilize.video.metadata.side_data import Hdr
from stabilize.video.probe import probe
from stabilize.video.ycbcr import with_assumed_matrix
from tests.stabilize.rendering.filters.charts import (
    BT601,
    BT709,
    BT2020,
    FULL,
    error_levels,
    filtered,
    grade,
    read_chart,
)

DISPLAY = "G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(10000000,1)"
HDR = Hdr(((34000, 16000), (13250, 34500), (7500, 3000), (15635, 16450)), (10000000, 1), (1000, 400))
PQ = BT2020, 16, BT2020


@pytest.fixture
def hdr10(chart):
    tags = {"output_color": "pq", "master_display": DISPLAY, "max_cll": "1000,400"}
    return filtered(chart, "hdr.mp4", codec="h264", pix_fmt="yuv420p10le", crf=1, **tags)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("options", "tags", "hdr"),
    [
        ({"output_color": "bt709"}, (BT709, BT709, BT709), None),
        ({"color_primaries": "bt2020", "color_trc": "hlg"}, (BT2020, 18, BT2020), None),
        ({"output_color": "input"}, PQ, replace(HDR, light_level=None)),
        ({"output_color": "pq", "max_cll": "600,200", "codec": "hevc"}, PQ, replace(HDR, light_level=(600, 200))),
    ],
)
def test_hdr_metadata_follows_the_stated_colour_space(hdr10, lut, options, tags, hdr):
    assert probe(hdr10).video.hdr == HDR
    output = filtered(hdr10, lut=lut, crf=1, **options)
    video = probe(output).video
    assert ((video.colour.primaries, video.colour.transfer, video.colour.matrix), video.hdr) == (tags, hdr)
    assert error_levels(read_chart(output), grade(read_chart(hdr10))) < 2


def test_tags_that_a_filter_sets_reach_the_output(hdr10):
    video = probe(filtered(hdr10, vf="setparams=color_primaries=bt709:color_trc=bt709")).video
    assert (video.colour.primaries, video.colour.transfer, video.hdr) == (BT709, BT709, None)


def test_unknown_and_contradictory_colours_are_refused(hdr10, lut):
    with pytest.raises(UsageError, match="which colour space it produces"):
        filtered(hdr10, lut=lut)
    with pytest.raises(UsageError, match="describes HDR video"):
        filtered(hdr10, lut=lut, output_color="bt709", max_cll="1000,400")
    with pytest.raises(UsageError, match="MIN < MAX"):
        filtered(hdr10, master_display=DISPLAY.replace("10000000,1", "1,10000000"))


def test_another_matrix_and_range_keep_the_colours(chart):
    output = chart.with_name("out.mkv")
    assert run(["run", str(chart), "-colorspace", "smpte170m", "-color_range", "full", "-o", str(output)]) == 0
    assert (probe(output).video.colour.matrix, probe(output).video.colour.range) == (BT601, FULL)
    assert error_levels(read_chart(output), read_chart(chart)) < 2


def test_a_missing_matrix_follows_from_the_primaries_or_the_size():
    cases = (Colour(), (720, 576)), (Colour(), (1280, 536)), (Colour(BT709), (640, 360)), (Colour(BT2020), (640, 360))
    assert [with_assumed_matrix(*case).matrix for case in cases] == [BT601, BT709, BT709, BT2020]


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"output_color": "bt709"}, {"output_color": "input"}])
def test_a_lut_in_a_chain_warns_if_the_colours_of_hdr_are_not_stated(hdr10, lut, options, monkeypatch):
    monkeypatch.chdir(lut.parent)
    report = stabilize.stabilize_video(hdr10, "graded.mp4", max_crop=0, vf=f"lut3d={lut.name}", **options)
    assert ("tags_kept_after_lut" in {note["kind"] for note in report.record()["notes"]}) == (not options)
