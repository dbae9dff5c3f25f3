"""LUTs give the colours of their defining function, and their files are read as programs and people write them."""

import os

import numpy as np
import pytest

from stabilize.batches.jobs import find_jobs
from stabilize.cli.boundary import run
from stabilize.errors import InputError
from stabilize.rendering.filters.colour_transform import ColourTransform
from stabilize.rendering.filters.cube import LUT_BYTES_MAX, read_cube
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import Colour
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import probe
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.rendering.filters.charts import (
    BT601,
    BT709,
    BT2020,
    FULL,
    LIMITED,
    cube_nodes,
    error_levels,
    filtered,
    grade,
    read_chart,
    rows_of,
    write_chart,
    write_cube,
)

# OpenColorIO's results for PROBES, tetrahedral and clipped. It reads logc_shaper.cube only without the TITLE line.
PROBES = [[0.2, 0.5, 0.8], [0.7, 0.35, 0.1], [0.4, 0.4, 0.4]]
REFERENCES = {
    "comment_in_data.cube": [[0.2, 0.5, 0.8], [0.7, 0.35, 0.1], [0.4, 0.4, 0.4]],
    "foundry.cube": [[0.2134, 0.4893, 0.7843], [0.6938, 0.3314, 0.0939], [0.5, 0.5, 0.5]],
    "fujifilm_flog.cube": [[0.0, 0.499, 0.8792], [0.9306, 0.0872, 0.0], [0.3169, 0.3169, 0.3169]],
    "gmic.cube": [[0.0102, 0.0102, 0.0102], [0.5945, 0.5945, 0.5945], [0.3017, 0.3017, 0.3017]],
    "logc_shaper.cube": [[0.0, 0.4506, 0.9781], [0.942, 0.3003, 0.0584], [0.4168, 0.4171, 0.4173]],
    "ocio_1d_domain.cube": [[0.48, 0.0, 1.0], [0.68, 0.0, 0.0], [0.56, 0.0, 0.44]],
    "ocio_3d_domain.cube": [[0.2, 0.0, 1.0], [0.7, 0.0, 0.2], [0.4, 0.0, 0.8]],
    "ocio_shaper.cube": [[0.35, 0.4, 0.425], [0.4531, 0.3625, 0.275], [0.4, 0.375, 0.35]],
}
SMALL = f'TITLE "Café #1"\nLUT_3D_SIZE 2\nDOMAIN_MAX 1.5 1 1\n{rows_of(grade(cube_nodes(2)))}'


@pytest.mark.slow_after_first
@pytest.mark.parametrize("matrix", [BT601, BT709, BT2020])
@pytest.mark.parametrize("colour_range", [LIMITED, FULL])
@pytest.mark.parametrize(("pix_fmt", "tolerance"), [("yuv420p", 2), ("yuv422p10le", 0.6)])
@pytest.mark.ci_cases("yuv420p-2-1-9", "yuv420p-2-2-9", "yuv422p10le-0.6-1-9")
def test_a_lut_keeps_matrix_range_and_depth(lut, pix_fmt, tolerance, matrix, colour_range):
    source = write_chart(lut.with_name("in.mkv"), pix_fmt, matrix, colour_range)
    output = filtered(source, lut=lut)
    assert error_levels(read_chart(output), grade(read_chart(source))) < tolerance
    assert (probe(output).video.colour, probe(output).video.pix_fmt) == (probe(source).video.colour, pix_fmt)


@pytest.mark.slow_after_first
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.parametrize("name", REFERENCES)
def test_real_luts_agree_with_opencolorio(tmp_path, name):
    source = write_chart(tmp_path / "in.mkv", "yuv444p12le", colours=np.tile(PROBES, (4, 2, 1)))
    assert error_levels(read_chart(filtered(source, lut=TEST_DATA / "luts" / name))[0, :3], REFERENCES[name]) < 0.5


def test_a_shaper_and_both_input_ranges_are_applied(chart, lut):
    shaper = 4 * np.linspace(-1, 2, 301)[:, None].repeat(3, 1) ** 2
    header = "LUT_1D_SIZE 301\nLUT_1D_INPUT_RANGE -1 2\nLUT_3D_SIZE 17\nLUT_3D_INPUT_RANGE 0 4\n"
    lut.write_text(header + rows_of(shaper) + rows_of(grade(cube_nodes(17))))
    assert error_levels(read_chart(filtered(chart, lut=lut)), grade(read_chart(chart) ** 2)) < 2


@pytest.mark.parametrize("size", ["LUT_1D_SIZE", "LUT_3D_SIZE"])
def test_each_channel_has_its_own_domain(chart, lut, size):
    table = cube_nodes(2) if "3" in size else cube_nodes(2)[[0, -1]]
    lut.write_text(f"{size} 2\nDOMAIN_MIN -1 0 0.25\nDOMAIN_MAX 1 2 0.75\n{rows_of(table)}")
    expected = np.clip((read_chart(chart) - [-1, 0, 0.25]) / [2, 2, 0.5], 0, 1)
    assert error_levels(read_chart(filtered(chart, lut=lut)), expected) < 2


@pytest.mark.parametrize("pix_fmt", ["yuv420p", "yuvj422p", "yuv440p10le", "yuva444p12le", "nv12", "p010le", "gray"])
def test_the_identity_changes_no_sample_even_of_noisy_chroma(lut, pix_fmt):
    layout, rng, colour = LAYOUTS[pix_fmt], np.random.default_rng(0), Colour(matrix=BT709, range=FULL)
    low, high = 110 << layout.bits - 8, 146 << layout.bits - 8
    planes = [rng.integers(low, high, layout.plane_shape(i, 67, 9), layout.dtype) for i in range(len(layout.planes))]
    transform = ColourTransform(layout, colour, colour, read_cube(write_cube(lut, lambda rgb: rgb, 5)))
    result = transform(Frame(0, layout, tuple(plane << layout.lsb_shift for plane in planes)))
    channels = [channel for plane in planes for channel in np.moveaxis(np.atleast_3d(plane), 2, 0)]
    assert all(map(np.array_equal, result.planes[: len(channels)], channels, strict=True))  # gray gains chroma


@pytest.mark.parametrize(("siting", "offset_px"), [("topleft", 0), ("left", 0.5), ("center", 1), ("bottom", 1.5)])
def test_a_ramp_shows_that_chroma_is_taken_at_its_site(lut, siting, offset_px):
    def graded_ramp(pix_fmt, step, chroma_offset_px):
        diagonal = 16 * np.indices((16, 40)).sum(axis=0)
        chroma = diagonal[::step, ::step] + 16 * chroma_offset_px
        planes = np.uint16(1600 + diagonal), np.uint16(1600 + chroma), np.uint16(2400 - chroma)
        colour, swap = Colour(2, 2, BT709, FULL, siting), read_cube(write_cube(lut, lambda rgb: rgb[:, [1, 2, 0]], 2))
        return ColourTransform(LAYOUTS[pix_fmt], colour, colour, swap)(Frame(0, LAYOUTS[pix_fmt], planes)).planes[0]

    difference = graded_ramp("yuv420p12le", 2, offset_px).astype(int) - graded_ramp("yuv444p12le", 1, 0)
    assert np.abs(difference[1:-1, 1:-1]).max() <= 1


@pytest.mark.parametrize(
    ("old", "new", "encoding"),
    [
        ("\n", " \r\n", "utf-8-sig"),
        ("\n", "\r", "mac-roman"),
        (" ", "\t", "utf-16"),
        (".", ",", "cp1252"),
        ("\n", " # note\n\n  ", "utf-8"),
        ("LUT_3D_SIZE", "lut_3d_size", "utf-8"),
    ],
)
def test_files_are_read_as_people_save_them(lut, old, new, encoding):
    lut.write_bytes(SMALL.replace(old, new).encode(encoding))
    cube = read_cube(lut).cube
    assert np.allclose(cube.values, grade(cube_nodes(2))) and cube.domain.tolist() == [[0, 0, 0], [1.5, 1, 1]]


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ("SIZE 2", "SIZE 3", "ends after 8 of 27 rows"),
        ("3D", "1D", "line 6: .* follows the 2 rows"),
        ("SIZE 2", "SIZE 100000", "must be from 2 to 144"),
        ("SIZE 2", "SIZE 1", "must be from 2"),
        ("LUT_3D_SIZE 2", "", "no LUT_3D_SIZE"),
        ("0.300000", "nan", "line 5: expected 3 finite numbers"),
        ("0.300000", "", "line 5: expected 3"),
        ("1.5 1 1", "0 1 1", "is empty"),
        ("DOMAIN", "LUT_3D_INPUT_RANGE 0 4\nDOMAIN", "contradicts"),
        ("DOMAIN", "LUT_3D_SIZE 2\nDOMAIN", "appears twice"),
        ("DOMAIN", "LUT_IN_VIDEO_RANGE\nDOMAIN", "export the LUT for full"),
        ("TITLE", "<!DOCTYPE html>", "line 1: .* not part of the .cube format"),
        pytest.param("Caf", "x" * 70_000, "too much text", id="long line"),
    ],
)
def test_a_damaged_file_is_refused_with_the_cause(lut, old, new, cause):
    lut.write_bytes(SMALL.replace(old, new).encode())
    with pytest.raises(InputError, match=f"grade.cube: .*{cause}"):
        read_cube(lut)


def test_an_oversized_file_is_refused_before_the_analysis(chart, lut):
    os.truncate(lut, LUT_BYTES_MAX + 1)
    with pytest.raises(InputError, match="larger than 128 MiB"):
        filtered(chart, lut=lut, progress=lambda *_: pytest.fail("the analysis has begun"))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a:b,c;[d] 'e' \"f\"\\=%d.CUBE", "-Grün\t1", "12", os.fsdecode(b"caf\xe9.cube")])
def test_any_file_name_works(chart, lut, name, monkeypatch):
    monkeypatch.chdir(lut.parent)
    lut.rename(name)
    assert run(["run", chart.name, "--lut", name, "--max-crop", "0", "-o", "out.mkv", "--json"]) == 0
    assert error_levels(read_chart("out.mkv"), grade(read_chart(chart))) < 2
    assert find_jobs([chart], lut.parent / "steady", lut=name)[0].key()
