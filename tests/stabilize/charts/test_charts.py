"""Charts show all of their data and text, are reproducible, and leave the process as it was."""

import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import cv2
import numpy as np
import pytest

from stabilize.charts.panels import Band, Chart, Events, Line, Panel, Spans, decimate, render_image, render_svg

RED = "#ff0000"
MARKS = [
    Line([0, 1, 2], [1, 3, 2], "line"),
    Band([0, 2], 0, [1, 2], "band"),
    Spans([(0, 1)], "span"),
    Events([1], "cut"),
]
CHART = Chart([Panel("title", MARKS)], width_px=400)


def decode(chart: Chart, suffix: str = ".png") -> np.ndarray:
    return cv2.imdecode(np.frombuffer(render_image(chart, suffix), np.uint8), cv2.IMREAD_COLOR).astype(int)


def red_pixels(chart: Chart) -> tuple[np.ndarray, ...]:
    image = decode(chart)
    return np.nonzero(image[..., 2] - image[..., 0] > 30)


def test_decimation_keeps_the_extremes_and_gaps_of_each_column() -> None:
    values = np.random.default_rng(0).normal(size=(10, 500))
    values[3, 77] = np.nan
    kept = decimate(np.repeat(np.arange(10.0), 500), values.ravel())
    assert len(kept) <= 23 and 3 * 500 + 77 in kept
    assert {*np.nanmin(values, axis=1), *np.nanmax(values, axis=1)} <= {*values.ravel()[kept]}


@pytest.mark.slow
def test_a_spike_in_a_long_series_is_drawn_where_the_cursor_expects_it() -> None:
    values = np.random.default_rng(0).normal(size=100_000)
    values[75_001] = 100
    chart = Chart([Panel("", [Line(np.linspace(10, 14, len(values)), values, colour=RED)])], width_px=400)
    svg = render_svg(chart)
    left, right, low, high = (
        float(ElementTree.XML(svg).get(f"data-{key}")) for key in ("left", "right", "x-min", "x-max")
    )
    rows, columns = red_pixels(chart)
    assert columns[rows < rows.min() + 50].mean() == pytest.approx(np.interp(13, (low, high), (left, right)), abs=1)
    assert len(svg) < 30_000


@pytest.mark.slow
@pytest.mark.parametrize(
    "mark", [Line([0, 1, 2], [np.nan, 5, np.inf]), Band([0.5, 1.5], 0, 1), Spans([(0.5, 1.5)]), Events([1])]
)
def test_each_mark_is_drawn_at_its_position(mark) -> None:
    chart = Chart([Panel("", [replace(mark, colour=RED)])], x_range=(0, 4), width_px=400)
    assert red_pixels(chart)[1].mean() == pytest.approx(np.interp(1, (0, 4), chart.x_extent_px), abs=1.5)


@pytest.mark.slow
@pytest.mark.filterwarnings("error::UserWarning")
def test_file_names_stay_text() -> None:
    names = ["_DSC1.mp4", r"$\bad{$", '<b id="x">&', "url(#a) 1.23456", "旅行.mp4"]
    lines = [Line([0, 1], [0, 1], name) for name in [*names, "\x1b\udcff"]]
    chart = Chart([Panel(names[1], lines)], title=names[2])
    assert {*names, r"\x1b\udcff"} <= {text.text for text in ElementTree.XML(render_svg(chart)).iter("text")}
    assert decode(chart, ".JPG").shape[1] == chart.width_px


@pytest.mark.slow
def test_long_titles_and_legends_stay_inside_the_image() -> None:
    lines = [Line([0, 1], [0, 1], "W" * length) for length in (3, 8, 200, 5, 12)]
    image = decode(Chart([Panel("W" * 200, lines)], width_px=360))
    assert (image[:, -8:] == 255).all() and (image[:, :8] == 255).all() and (image[:3] == 255).all()


@pytest.mark.slow
@pytest.mark.filterwarnings("error::UserWarning")
@pytest.mark.parametrize("log", [False, True])
def test_empty_and_constant_series_are_drawn_without_warnings(log: bool) -> None:
    empty = [Line([], [], "absent"), Line([0], [np.nan], "absent"), Spans([], "absent"), Events([], "absent")]
    panels = [Panel("", marks, log_y=log) for marks in (empty, [Line([0], [0])], [Line([1, 1], [2, 2])])]
    assert "absent" not in render_svg(Chart(panels, log_x=log))


@pytest.mark.slow
def test_charts_on_one_page_share_no_ids_or_styles() -> None:
    first, second = render_svg(CHART), render_svg(replace(CHART, x_label="Step"))
    ids = [set(re.findall(r' id="(\w+)"', svg)) for svg in (first, second)]
    assert ids[0] and not ids[0] & ids[1]
    assert set(re.findall(r'(?:href="|url\()#(\w+)', first)) <= ids[0]
    assert "style" not in first and "http" not in first
    assert all(text.get("font-size") for text in ElementTree.XML(first).iter("text"))


@pytest.mark.slow
def test_the_callers_settings_neither_matter_nor_change() -> None:
    import matplotlib

    expected = render_svg(CHART)
    with matplotlib.rc_context({"text.usetex": True, "font.size": 30}), ThreadPoolExecutor(2) as pool:
        assert set(pool.map(render_svg, [CHART] * 3)) == {expected}
        assert matplotlib.rcParams["font.size"] == 30


@pytest.mark.slow
def test_a_first_run_with_a_broken_configuration_is_silent_and_gives_the_same_chart(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    (tmp_path / "matplotlibrc").write_text("unknown.key: 1\nsavefig.bbox: tight\n")
    variables = {"MPLCONFIGDIR": str(tmp_path / "file" / "folder"), "MATPLOTLIBRC": str(tmp_path), "MPLBACKEND": "none"}
    program = f"""import sys
from stabilize.charts.panels import *
assert "matplotlib" not in sys.modules
print(render_svg({CHART!r}))
assert "matplotlib.pyplot" not in sys.modules"""
    command = [sys.executable, "-c", program]
    result = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)
    assert (result.stderr, result.stdout.strip()) == ("", render_svg(CHART))
