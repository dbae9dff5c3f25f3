"""Charts of stacked panels on a shared x axis. Every plot of the project is described and drawn here.

    chart = Chart([Panel("Position (px)", [Line(time_s, x_px, "output"), Events(cuts_s, "cut")])])
    html, png = render_svg(chart), render_image(chart)

All text is shown literally. Values that are not finite leave gaps. Only the `render_` functions import matplotlib.

matplotlib gives SVG and PNG from one description. It is a core dependency, because as an extra it would break `plot`
and `metrics --report` for those who upgrade.
"""

import hashlib
import io
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import TYPE_CHECKING, Any, Literal

import numpy as np
from numpy.typing import ArrayLike, NDArray

from stabilize.charts.context import matplotlib_context
from stabilize.charts.svg import inline_svg
from stabilize.notes.escaping import clean

if TYPE_CHECKING:
    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.axis import Axis
    from matplotlib.figure import Figure

type Float = NDArray[np.float64]

# The first six are Okabe and Ito's palette for colour-blind readers.
COLOURS = ("#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#8a6d3b", "#7f3fbf")
GREY = "#999999"
INK = "#222223"  # text and axes; in SVG it becomes the page's text colour
# The margins are fixed, so that the x axes of all charts of one width line up.
LEFT_PX, RIGHT_PX, BOTTOM_PX = 64, 20, 42
FONT_PX, ROW_PX, PANEL_GAP_PX = 12, 19, 14
LEGEND_KEY_PX = 46  # width of a legend entry without its text
IMAGE_SUFFIXES = (".png", ".jpg", ".jpeg", ".webp", ".tif", ".tiff", ".svg", ".pdf")
DPI = 72  # makes matplotlib's points equal to pixels
_SETTINGS: dict[str, Any] = {
    "font.size": FONT_PX,
    "text.parse_math": False,
    "text.hinting": "no_hinting",  # text has the same width in every format
    "svg.fonttype": "none",
    "svg.hashsalt": "stabilize",
    "axes.grid": True,
    "axes.axisbelow": True,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "grid.alpha": 0.14,
    **dict.fromkeys(
        ("text.color", "axes.edgecolor", "axes.labelcolor", "xtick.color", "ytick.color", "grid.color"), INK
    ),
}


@dataclass(frozen=True, slots=True)
class Line:
    """A curve through the points `x`, `y` (n,), with `x` ascending."""

    x: ArrayLike
    y: ArrayLike
    label: str = ""
    """The legend entry. A mark without a label has none."""
    colour: str = COLOURS[0]
    _: KW_ONLY
    style: Literal["solid", "dashed", "dotted", "dashdot"] = "solid"
    width_px: float = 1.5


@dataclass(frozen=True, slots=True)
class Band:
    """The shaded area between the curves `low` and `high` (n,) or constants, over an ascending `x` (n,)."""

    x: ArrayLike
    low: ArrayLike
    high: ArrayLike
    label: str = ""
    colour: str = COLOURS[0]


@dataclass(frozen=True, slots=True)
class Spans:
    """Intervals (n, 2) of the x axis, shaded over the panel's full height."""

    intervals: ArrayLike
    label: str = ""
    colour: str = GREY


@dataclass(frozen=True, slots=True)
class Events:
    """Vertical marks at the positions `x` (n,)."""

    x: ArrayLike
    label: str = ""
    colour: str = INK
    _: KW_ONLY
    height: float = 1.0
    """The fraction of the panel's height that a mark covers, from the bottom."""


type Mark = Line | Band | Spans | Events


@dataclass(frozen=True, slots=True)
class Panel:
    """One y axis with its marks. Marks without any finite value are left out, also from the legend."""

    title: str
    """The quantity and its unit."""
    marks: Sequence[Mark]
    _: KW_ONLY
    height_px: int = 120
    y_range: tuple[float | None, float | None] = (None, None)
    """The limits at the bottom and the top; None fits the data."""
    y_span_min: float = 0.0
    """The smallest range of a linear axis, which keeps rounding noise from filling the panel."""
    log_y: bool = False


@dataclass(frozen=True, slots=True)
class Chart:
    """Panels from top to bottom, on one x axis."""

    panels: Sequence[Panel]
    x_label: str = "Time (s)"
    _: KW_ONLY
    title: str = ""
    captions: Sequence[str] = ()
    """Lines of text below the title."""
    width_px: int = 1000
    x_range: tuple[float, float] | None = None
    """None fits the data."""
    log_x: bool = False
    integer_x: bool = False

    @property
    def x_extent_px(self) -> tuple[int, int]:
        """The left and right end of the x axis, in pixels of a chart that is `width_px` wide."""
        return LEFT_PX, self.width_px - RIGHT_PX

    @property
    def x_limits(self) -> tuple[float, float]:
        """The values at the two ends of the x axis, which always differ."""
        positions = [_positions(mark) for panel in self.panels for mark in panel.marks]
        x = np.concatenate([np.empty(0), *positions]) if self.x_range is None else _floats(self.x_range)
        x = x[np.isfinite(x) & (x > (0 if self.log_x else -np.inf))]
        if not len(x):
            return (1.0, 10.0) if self.log_x else (0.0, 1.0)
        low, high = float(x.min()), float(x.max())
        return low, high if high > low else low + 1


def colour(index: int) -> str:
    """Return the colour of the series with this index. The palette repeats."""
    return COLOURS[index % len(COLOURS)]


def render_svg(chart: Chart) -> str:
    """Return the chart as a transparent `<svg class="chart">` element for an HTML page, in the page's text colour.

    For a time cursor, the attributes `data-left` and `data-right` hold `Chart.x_extent_px`, in units of the view box,
    and `data-x-min` and `data-x-max` hold `Chart.x_limits`. Different charts have no IDs in common. Each `Line`
    is a group of the class "line".
    """
    document, height_px = _render(chart, format="svg", transparent=True, metadata={"Date": None})
    numbers = (chart.width_px, height_px, *chart.x_extent_px, *chart.x_limits)
    names = ("width", "height", "data-left", "data-right", "data-x-min", "data-x-max")
    description = clean(chart.title or ", ".join(panel.title for panel in chart.panels))
    attributes = {"class": "chart", "role": "img", "aria-label": description}
    attributes.update(zip(names, map(str, numbers), strict=True))
    return inline_svg(document, f"c{hashlib.sha256(document).hexdigest()[:8]}", INK, attributes)


def render_image(chart: Chart, suffix: str = ".png", scale: float = 1.0) -> bytes:
    """Return the chart on white, as a file with one of `IMAGE_SUFFIXES`, `scale * chart.width_px` pixels wide."""
    image_format = suffix.lower().removeprefix(".")
    options = {"pil_kwargs": {"quality": 92, "subsampling": 0}} if image_format in ("jpg", "jpeg") else {}
    return _render(chart, format=image_format, dpi=DPI * scale, **options)[0]


def decimate(columns: Float, values: Float) -> NDArray[np.intp]:
    """Return the ascending indices of the samples that determine how a curve looks.

    `columns` (n,) is the pixel column of each of the `values` (n,). A column keeps its minimum, its maximum and one
    of its gaps (NaN), and the curve keeps both ends.
    """
    _, firsts = np.unique(np.sort(columns), return_index=True)
    minima, maxima = (np.lexsort((key, columns))[firsts] for key in (values, -values))  # NaN is sorted last
    gaps = np.flatnonzero(np.isnan(values))
    _, first_gaps = np.unique(columns[gaps], return_index=True)
    return np.unique(np.concatenate([minima, maxima, gaps[first_gaps], np.array([0, len(values) - 1])]))


def _floats(values: ArrayLike) -> Float:
    array = np.asarray(values, np.float64).ravel()
    return np.where(np.isfinite(array), array, np.nan)


def _positions(mark: Mark) -> Float:
    return _floats(mark.intervals if isinstance(mark, Spans) else mark.x)


def _has_values(mark: Mark) -> bool:
    values = mark.y if isinstance(mark, Line) else mark.high if isinstance(mark, Band) else 0
    return bool(np.isfinite(_positions(mark) + _floats(values)).any())


def _render(chart: Chart, **options: Any) -> tuple[bytes, int]:
    """Return the file that `Figure.savefig` writes with these options, and the chart's height in pixels."""
    file = io.BytesIO()
    with matplotlib_context(_SETTINGS):
        figure = _draw_chart(chart)
        figure.savefig(file, **options)
    return file.getvalue(), round(figure.get_figheight() * DPI)


def _draw_chart(chart: Chart) -> Figure:
    from matplotlib.figure import Figure

    figure = Figure(dpi=DPI)
    left_px, right_px = chart.x_extent_px
    axes_width_px, x_limits = right_px - left_px, chart.x_limits
    headings = [(text, bold) for text, bold in [(chart.title, True), *((t, False) for t in chart.captions)] if text]
    bottom_px = ROW_PX * len(headings)
    bottoms_px = []
    for index, panel in enumerate(chart.panels):
        axes = figure.add_axes((0, 0, 1, 1), xscale="log" if chart.log_x else "linear", xlim=x_limits)
        _set_ticks(axes.xaxis, chart.log_x, axes_width_px // 70, chart.integer_x)
        if index == len(chart.panels) - 1:
            axes.set_xlabel(clean(chart.x_label))
        else:
            axes.tick_params(labelbottom=False)
        header_rows = _draw_panel(axes, panel, axes_width_px)
        bottom_px += PANEL_GAP_PX + ROW_PX * header_rows + panel.height_px
        bottoms_px.append(bottom_px)
    width_px, height_px = chart.width_px, bottom_px + BOTTOM_PX
    figure.set_size_inches(width_px / DPI, height_px / DPI)
    left, width = left_px / width_px, axes_width_px / width_px
    for axes, panel, bottom_px in zip(figure.axes, chart.panels, bottoms_px, strict=True):
        axes.set_position((left, 1 - bottom_px / height_px, width, panel.height_px / height_px))
    for row, (text, bold) in enumerate(headings, 1):
        baseline = 1 - row * ROW_PX / height_px
        figure.text(left, baseline, _fit_text(text, axes_width_px, bold), weight="bold" if bold else "normal")
    return figure


def _draw_panel(axes: Axes, panel: Panel, width_px: int) -> int:
    """Draw a panel, and return the number of text rows that it needs above the axes."""
    artists = [(mark.label, _draw_mark(axes, mark, width_px)) for mark in panel.marks if _has_values(mark)]
    has_curves = bool(np.isfinite(axes.dataLim.y1))
    log_y = panel.log_y and axes.dataLim.y1 > 0
    if log_y:
        axes.set_yscale("log")
    else:
        low, high = axes.get_ylim()
        padding = max(panel.y_span_min - (high - low), 0) / 2
        axes.set_ylim(low - padding, high + padding)
    axes.set_ylim(*panel.y_range)
    _set_ticks(axes.yaxis, log_y, panel.height_px // 24)
    if not has_curves:
        axes.set_yticks([])
    if not artists:
        axes.text(0.5, 0.5, "No data", transform=axes.transAxes, ha="center", va="center")
    return _draw_header(axes, panel.title, [(label, artist) for label, artist in artists if label], width_px)


def _draw_mark(axes: Axes, mark: Mark, width_px: int) -> Artist:
    from matplotlib.collections import PolyCollection
    from matplotlib.lines import Line2D

    x = _positions(mark)
    to_fraction = axes.get_xaxis_transform() + axes.transAxes.inverted()
    columns = np.floor(width_px * to_fraction.transform(np.stack([x, np.zeros_like(x)], axis=1))[:, 0])
    if isinstance(mark, Line):
        y = _floats(mark.y)
        kept = decimate(columns, y)
        known = np.pad(np.isfinite(y[kept]), 1)
        isolated = kept[known[1:-1] & ~known[:-2] & ~known[2:]]
        if len(isolated):  # a point between two gaps has no line segment
            axes.plot(x[isolated], y[isolated], ".", color=mark.colour, markersize=3 * mark.width_px)
        return axes.plot(
            x[kept], y[kept], color=mark.colour, linestyle=mark.style, linewidth=mark.width_px, gid="line"
        )[0]
    shading: dict[str, Any] = {"color": mark.colour, "alpha": 0.2, "linewidth": 0.5}
    if isinstance(mark, Band):
        low, high = (np.broadcast_to(_floats(edge), x.shape) for edge in (mark.low, mark.high))
        kept = np.union1d(decimate(columns, low), decimate(columns, high))
        return axes.fill_between(x[kept], low[kept], high[kept], **shading)
    if isinstance(mark, Spans):
        _, kept = np.unique(columns.reshape(-1, 2), axis=0, return_index=True)
        boxes = [[(start, 0), (start, 1), (end, 1), (end, 0)] for start, end in x.reshape(-1, 2)[kept]]
        spans = PolyCollection(boxes, transform=axes.get_xaxis_transform(), **shading)
        return axes.add_collection(spans, autolim=False)
    _, kept = np.unique(columns, return_index=True)
    strokes = np.repeat(x[kept], 3), np.tile([0, mark.height, np.nan], len(kept))
    axes.add_artist(Line2D(*strokes, color=mark.colour, linewidth=1, transform=axes.get_xaxis_transform()))
    return Line2D([], [], color=mark.colour, linestyle="none", marker="|", markersize=FONT_PX)


def _set_ticks(axis: Axis, logarithmic: bool, count_max: int, integer: bool = False) -> None:
    """Label an axis with plain numbers. A common offset or factor would collide with the panel's title."""
    from matplotlib import ticker

    low, high = sorted(axis.get_view_interval())
    count_max = max(count_max, 2)
    decades = np.log10(high / low) if logarithmic else 0
    if decades < 1:
        axis.set_major_locator(ticker.MaxNLocator(count_max, steps=[1, 2, 5, 10], integer=integer))
    else:
        multiples = (1, 2, 5) if 3 * decades <= count_max or decades < 2 else (1,)
        axis.set_major_locator(ticker.LogLocator(subs=multiples, numticks=count_max + 3))
    axis.set_minor_locator(ticker.NullLocator())
    rounding_error = 0 if logarithmic else 1e-9 * (high - low)
    axis.set_major_formatter(
        ticker.FuncFormatter(lambda value, _: f"{value:g}" if abs(value) > rounding_error else "0")
    )


def _draw_header(axes: Axes, title: str, entries: Sequence[tuple[str, Artist]], width_px: int) -> int:
    """Draw the title with the legend beside it, or below it if it does not fit. Return the number of rows."""
    title = _fit_text(title, width_px, bold=True)
    labels = [_fit_text(label, width_px - LEGEND_KEY_PX) for label, _ in entries]
    widths_px = np.array([_text_width_px(label) + LEGEND_KEY_PX for label in labels])
    legend_rows = 0
    if entries:
        columns = len(entries)
        while columns > 1 and sum(column.max() for column in np.array_split(widths_px, columns)) > width_px:
            columns -= 1
        beside = _text_width_px(title, bold=True) + widths_px.sum() <= width_px
        legend_rows = 0 if beside else -(-len(entries) // columns)
        axes.legend(
            [artist for _, artist in entries],
            labels,
            loc="lower right" if beside else "lower left",
            bbox_to_anchor=(0, 1, 1, 0),
            ncols=columns,
            frameon=False,
            borderaxespad=0,
            borderpad=0.25,
            handletextpad=0.5,
            columnspacing=1.2,
        )
    axes.set_title(title, loc="left", y=1, pad=6 + ROW_PX * legend_rows, fontsize=FONT_PX, fontweight="bold")
    return 1 + legend_rows


def _fit_text(text: str, width_px: float, bold: bool = False) -> str:
    """Escape control characters, and replace the middle of a text that is too wide with an ellipsis."""
    fitted = text = clean(text)
    half = len(text) // 2
    while half > 1 and (measured_px := _text_width_px(fitted, bold)) > width_px:
        half = max(int(half * width_px / measured_px), 1)
        fitted = f"{text[:half]}…{text[-half:]}"
    return fitted


def _text_width_px(text: str, bold: bool = False) -> float:
    from matplotlib.font_manager import FontProperties
    from matplotlib.textpath import TextToPath

    font = FontProperties(weight="bold" if bold else "normal")
    return float(TextToPath().get_text_width_height_descent(text, font, ismath=False)[0])
