"""A study: the cases behind some published figures, and the Markdown that is generated from their results."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from importlib import import_module
from pathlib import Path
from statistics import median
from typing import Any

type Results = Mapping[str, Any]
"""What `Study.measure` returned, by case, after a round trip through JSON."""
TEXT = None
"""The number of decimals of a column of text."""
GUARD_TITLE = "test that fails without it"

STUDIES = (
    *(f"quality.{name}" for name in ("comparison", "dvs_definitions", "published", "robustness", "online", "depth")),
    *(f"quality.{name}" for name in ("unseen", "headline", "local_warps", "ablation", "depth_ablation", "metrics")),
    *("quality.misleading_layers", "features.fill_ablation", "features.strips"),
    *(f"speed.{name}" for name in ("features", "runs", "scaling", "stages", "long_recordings", "live")),
    *("speed.streaming", "speed.log_only", "gyro.live", "gyro.real_ois"),
    *(f"gyro.{name}" for name in ("recordings", "unlogged_ois", "reading", "excerpts", "log_alone", "log_check")),
    *(f"features.{name}" for name in ("fill", "deblurring", "interpolation", "stereo", "sphere", "trajectory")),
    *(f"networks.{name}" for name in ("flow", "end_to_end", "solvers", "dvs", "fill", "restoration", "film", "cost")),
)
"""The modules that define a `STUDY`. Their packages are the groups."""


@dataclass(frozen=True, slots=True)
class Study:
    """A measurement that can be interrupted between its cases."""

    cases: Sequence[str]
    measure: Callable[[str, Path], object]
    """measure(case, empty temporary folder) returns numbers and text, in lists, dictionaries or dataclasses."""
    blocks: Mapping[str, Callable[[Results], str]]
    """The Markdown for each marker in the pages. A trial passes only some of the cases."""
    images: Mapping[str, Callable[[Results], str]] = field(default_factory=dict)
    """The SVG files in docs/images, by file name."""
    timed: bool = False
    """Whether a case needs the machine for itself."""


def load_study(name: str) -> Study:
    """Import one of `STUDIES`."""
    study: Study = import_module(f"benchmarks.{name}").STUDY
    return study


def table(columns: Mapping[str, int | None], rows: Iterable[Sequence[str | float]]) -> str:
    """Format a Markdown table. `columns` gives the title and the decimals of each; NaN leaves a cell empty."""

    def cell(value: str | float, decimals: int | None) -> str:
        return value if isinstance(value, str) else "" if math.isnan(value) else f"{value:.{decimals}f}"

    lines = [list(columns), ["---" if decimals is TEXT else "---:" for decimals in columns.values()]]
    lines += [[cell(*pair) for pair in zip(row, columns.values(), strict=True)] for row in rows]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def guard(tests: Mapping[str, str], part: str) -> str:
    """Format the name of the test that fails without a part of an ablation study, if it needs one."""
    return f"`{tests[part]}`" if part in tests else ""


def finite_median(values: Iterable[float]) -> float:
    """Return the median of the values that could be measured, or NaN if there are none."""
    return median([value for value in values if math.isfinite(value)] or [math.nan])


def range_table(columns: Mapping[str, int], rows: Sequence[Sequence[float]]) -> str:
    """Summarise one row of values per clip by the minimum, median and maximum of each column, without its NaNs."""
    lines = []
    for index, (title, decimals) in enumerate(columns.items()):
        values = [row[index] for row in rows if math.isfinite(row[index])]
        summary = (min(values), median(values), max(values)) if values else ()
        lines.append([title, *([f"{value:.{decimals}f}" for value in summary] or ["", "", ""])])
    return table({f"over {len(rows)} clips": TEXT, "minimum": 0, "median": 0, "maximum": 0}, lines)


def method_rows(
    results: Results, metrics: Sequence[str], average: Callable[[list[float]], float] = finite_median
) -> list[list[str | float]]:
    """Summarise results of the form {case: {method: {metric: value}}} in one row per method."""
    cases = list(results.values())
    methods = cases[0] if cases else ()
    return [[method, *(average([one[method][name] for one in cases]) for name in metrics)] for method in methods]
