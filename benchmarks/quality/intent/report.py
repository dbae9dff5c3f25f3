"""The tables and the velocity plot of the benchmark."""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from stabilize.charts.panels import GREY, INK, Chart, Line, Panel, Spans, colour

from .cases import Case, Shot
from .scores import RADIUS_PX, Scores, find_holds, rates_agree, velocity

# Each score's heading, unit and number of decimals, and how the cases of a row are combined.
COLUMNS: dict[str, tuple[str, str, int, Callable[[list[float]], Any]]] = {
    "rest": ("rest", "", 2, np.mean),
    "rest_allowed": ("rest*", "", 2, np.mean),
    "hold_px_s": ("hold", "px/s", 2, np.mean),
    "hold_allowed_px_s": ("hold*", "px/s", 2, np.mean),
    "velocity_error_px_s": ("error", "px/s", 2, np.mean),
    "false_rest": ("stops", "", 2, np.mean),
    "deviation_px": ("dev.", "px", 1, np.max),
    "sway_px": ("sway", "px", 2, np.mean),
    "added_zoom_percent_s": ("zoom", "%/s", 2, np.mean),
    "cropping_ratio": ("ratio", "", 3, np.mean),
}


@dataclass(frozen=True)
class Result:
    """A case with its ground truth, the output's poses (n, 2) and their scores."""

    case: Case
    shot: Shot
    output: np.ndarray
    scores: Scores
    cpu_s: float


def score_table(results: list[Result], each: bool) -> str:
    """Return a table with a row for each move and level of shake, or for each case, and totals."""
    groups, totals = defaultdict(list), defaultdict(list)
    for result in results:
        case = result.case
        groups[str(case) if each else f"{case.move} {case.shake}" + " duplicates" * case.duplicates].append(result)
        totals["all duplicates" if case.duplicates else f"all {case.shake}"].append(result)
    headings, units, _, _ = zip(*COLUMNS.values(), strict=True)
    rows = [["move and shake", "cases", *headings, "CPU"], ["", "", *units, "s"]]
    rows += [[name, *_cells(group)] for name, group in (groups | totals | {"all": results}).items()]
    name_width = max(len(row[0]) for row in rows)
    lines = [name.ljust(name_width) + "".join(f" {cell:>6}" for cell in cells) for name, *cells in rows]
    return "\n".join([*lines, "* in the holds that the crop limit allows"])


def _cells(results: list[Result]) -> list[str]:
    cells = [str(len(results))]
    for name, (_, _, decimals, combine) in COLUMNS.items():
        values = [value for result in results if not np.isnan(value := getattr(result.scores, name))]
        cells.append(f"{combine(values):.{decimals}f}" if values else "-")
    return [*cells, f"{sum(result.cpu_s for result in results):.2f}"]


def frame_rate_lines(results: list[Result]) -> list[str]:
    """Return a line for each motion that was run at several frame rates."""
    groups: dict[Case, dict[int, Scores]] = defaultdict(dict)
    for result in sorted(results, key=lambda result: result.case.fps):
        if not result.case.duplicates:
            groups[replace(result.case, fps=0)][result.case.fps] = result.scores
    return [
        f"{'agree ' if rates_agree(list(by_rate.values())) else 'DIFFER'} {case.move} {case.shake} {case.seconds:g} s "
        f"at {' '.join(map(str, by_rate))} fps: sway {' '.join(f'{one.sway_px:.2f}' for one in by_rate.values())} px, "
        f"ratio {' '.join(f'{one.cropping_ratio:.3f}' for one in by_rate.values())}"
        for case, by_rate in groups.items()
        if len(by_rate) > 1
    ]


def velocity_chart(results: list[Result]) -> Chart:
    """Return a chart with one panel for each case."""
    caption = f"Roll and zoom are speeds at {RADIUS_PX} px from the centre. Intended holds are shaded."
    return Chart([_panel(result) for result in results], title="Velocity (px/s)", captions=[caption], width_px=1200)


def _panel(result: Result) -> Panel:
    """Plot all components of the output's velocity, and the intended ones that are not zero."""
    shot = result.shot
    time_s = (np.arange(len(shot.filmed) - 1) + 0.5) / shot.fps
    filmed, intended, output = (_components(poses, shot.fps) for poses in (shot.filmed, shot.intended, result.output))
    moving = [name for name, values in intended.items() if values.any()] or ["x"]
    marks: list[Line | Spans] = [
        Spans(np.array([(hold.start, hold.stop - 1) for hold in find_holds(shot)]) / shot.fps),
        Line(time_s, filmed[moving[0]], f"input {moving[0]}", GREY, width_px=0.5),
        *(Line(time_s, values, name, colour(index)) for index, (name, values) in enumerate(output.items())),
        *(Line(time_s, intended[name], "intended" * (name == moving[0]), INK, style="dotted") for name in moving),
    ]
    shown = np.array([*intended.values(), *output.values()])  # the input's range would hide the output's detail
    padding = 0.1 * np.ptp(shown) + 2
    return Panel(str(result.case), marks, y_range=(shown.min() - padding, shown.max() + padding))


def _components(poses: np.ndarray, fps: int) -> dict[str, np.ndarray]:
    factor, shift = velocity(poses, fps).T
    return {"x": shift.real, "y": shift.imag, "roll": RADIUS_PX * factor.imag, "zoom": -RADIUS_PX * factor.real}
