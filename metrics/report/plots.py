"""The report's charts: camera path, vibration spectrum and crop."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from stabilize.charts.panels import Chart, Line, Panel, Spans, render_svg
from stabilize.metrics.model import Judgement
from stabilize.metrics.names import output_names
from stabilize.metrics.robust.series import true_runs

# style.css has the same colours for the players, and replaces them in its dark scheme.
INPUT_COLOUR = "#b4560b"
OUTPUT_COLOURS = ("#1f5fd0", "#15803d", "#8b2fb3", "#52525b", "#0e7490", "#be185d")
WIDTHS_PX = {"wide": 1000, "narrow": 380}  # style.css shows the one that suits the screen
PATH_PANELS = (  # title, name of the column, smallest range of the axis
    ("Horizontal position (px)", "x_{}_px", 2.0),
    ("Vertical position (px)", "y_{}_px", 2.0),
    ("Roll (degrees)", "roll_{}_deg", 0.04),
    ("Scale (%)", "zoom_{}_percent", 0.2),
)
SUBJECT_PANELS = (
    ("Subject: horizontal position (px)", "x_subject_{}_px", 2.0),
    ("Subject: vertical position (px)", "y_subject_{}_px", 2.0),
)
SPECTRUM_HZ, VIBRATION_HZ = (0.25, 15.0), (1.0, 12.0)
SPECTRUM_FLOOR_PX = 1e-3


def chart_html(chart: Chart) -> str:
    """Return a chart in a wide and a narrow layout, since scaling one down would make its text unreadable."""
    layouts = {name: render_svg(replace(chart, width_px=width_px)) for name, width_px in WIDTHS_PX.items()}
    return "".join(f'<div class="{name}">{svg}</div>' for name, svg in layouts.items())


def path_chart(judgements: Sequence[Judgement]) -> Chart:
    """Plot the camera path of the input and of each output. With a single output, that of its subject follows."""
    videos, is_single = _videos(judgements), len(judgements) == 1
    shading = _rest_shading(judgements[0]) if is_single else []
    panels = [
        Panel(title, [*shading, *_path_lines(videos, column)], y_span_min=span_min)
        for title, column, span_min in PATH_PANELS
    ]
    for title, column, span_min in SUBJECT_PANELS if is_single else ():
        if lines := _path_lines(videos, column):
            panels.append(Panel(title, lines, y_span_min=span_min))
    return Chart(panels)


def _path_lines(videos: list[tuple[Judgement, str, str, str]], column: str) -> list[Line]:
    """Return the curve of each of the `_videos` that has this column. It has a gap wherever the column is NaN."""
    return [
        Line(one.frames["t_s"], values, label, colour, style="dashed" if side == "in" else "solid")
        for one, side, label, colour in videos
        if (values := one.frames.get(column.format(side))) is not None
    ]


def _rest_shading(judgement: Judgement) -> list[Spans]:
    """Return the mark of the times at which an output is at rest, if there are any."""
    at_rest = judgement.frames.get("rest", np.zeros(0)) == 1
    frames = true_runs(at_rest) - (0, 1)
    return [Spans(judgement.frames["t_s"][frames], "output at rest")] if len(frames) else []


def spectrum_chart(judgements: Sequence[Judgement]) -> Chart:
    """Plot the displacement per frequency of the input and of each output, on logarithmic axes."""
    lines = []
    for judgement, side, label, colour in _videos(judgements):
        if (frequency_hz := judgement.extra.get(f"hz_{side}")) is not None:
            shown = (frequency_hz >= SPECTRUM_HZ[0]) & (frequency_hz <= SPECTRUM_HZ[1])
            rms_px = np.maximum(judgement.extra[f"spectrum_{side}"][shown], SPECTRUM_FLOOR_PX)
            if np.isfinite(rms_px).any():
                lines.append(
                    Line(frequency_hz[shown], rms_px, label, colour, style="dashed" if side == "in" else "solid")
                )
    band = Spans([VIBRATION_HZ] if lines else [])
    panel = Panel("RMS displacement (px)", [band, *lines], height_px=190, log_y=True)
    return Chart([panel], "Frequency (Hz)", x_range=SPECTRUM_HZ, log_x=True)


def crop_chart(judgements: Sequence[Judgement]) -> Chart:
    """Plot the crop at the four edges, in one panel for each output."""
    panels = []
    for judgement, name in zip(judgements, output_names(judgements), strict=True):
        lines = [
            Line(
                judgement.frames["t_s"],
                100 * crop,
                edge,
                colour,
                style="dashed" if edge in ("top", "bottom") else "solid",
            )
            for edge, colour in zip(("left", "right", "top", "bottom"), OUTPUT_COLOURS[1:5], strict=True)
            if (crop := judgement.frames.get(f"crop_{edge}")) is not None
        ]
        title = "Crop (%)" if len(judgements) == 1 else f"Crop of {name} (%)"
        panels.append(Panel(title, lines, height_px=190, y_span_min=1.0))
    return Chart(panels)


def _videos(judgements: Sequence[Judgement]) -> list[tuple[Judgement, str, str, str]]:
    """Return the result, the side in its column names, the label and the colour, for the input and each output."""
    outputs = [
        (judgement, "out", name if len(judgements) > 1 else "output", colour)
        for judgement, name, colour in zip(judgements, output_names(judgements), OUTPUT_COLOURS, strict=False)
    ]
    return [(judgements[0], "in", "input", INPUT_COLOUR), *outputs]
