"""Compare steadiness, field of view and distortion with vid.stab on the real clips, at three settings of each."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from ..judge import LONG_SIDE
from ..peers import REAL_CLIPS
from ..scenes import clip_file
from ..study import TEXT, Results, Study, finite_median, table
from .chart import Point, draw_chart
from .versions import INPUT, Score, score_versions, write_ours, write_vidstab

SMOOTHINGS = (10, 30, 60)  # of vid.stab, in frames
CROP_LIMITS = {"max crop 5 %": ("--max-crop", "0.05"), "10 %": ("--max-crop", "0.1"), "default": ()}  # of ours
PEER, OURS = "vid.stab 30", "stabilize default"
COMPARED = {"input": INPUT, "vid.stab": PEER, "stabilize": OURS}
METRICS = {
    "shake": "residual shake (% of the long side)",
    "roll": "residual roll (degrees)",
    "acceleration": "acceleration (px per frame², at a long side of 640)",
    "cropping_ratio": "cropping ratio (fraction of the area retained)",
    "distortion": "distortion (1 is none)",
}
HIGHER_IS_BETTER = ("cropping_ratio", "distortion")
CHART = "shake-and-view.svg"


def measure(clip: str, folder: Path) -> dict[str, Score]:
    """Score a clip as each program stabilises it at each setting."""
    source = clip_file(clip)
    outputs = {f"vid.stab {frames}": write_vidstab(source, folder, frames) for frames in SMOOTHINGS}
    outputs |= {f"stabilize {name}": write_ours(source, folder, *options) for name, options in CROP_LIMITS.items()}
    return score_versions(source, outputs)


def _values(results: Results, version: str, metric: str) -> list[float]:
    """Return a metric of each clip in the unit of `METRICS`."""
    return [clip[version][metric] * (100 / LONG_SIDE if metric == "shake" else 1) for clip in results.values()]


def _format(metric: str, value: float, sign: str = "") -> str:
    return f"{value:{sign}.{3 if metric == 'distortion' else 2}f}"


def medians(results: Results, metric: str) -> list[str]:
    """Format the median of a metric for each version of `COMPARED`."""
    return [_format(metric, finite_median(_values(results, version, metric))) for version in COMPARED.values()]


def wins(results: Results, metric: str, winner: str, loser: str) -> int:
    """Count the clips on which one version has the better value of a metric."""
    sign = 1 if metric in HIGHER_IS_BETTER else -1
    return sum(sign * (clip[winner][metric] - clip[loser][metric]) > 0 for clip in results.values())


def _per_clip(results: Results, metric: str) -> str:
    pairs = [(clip[OURS][metric], clip[PEER][metric]) for clip in results.values()]
    if metric in HIGHER_IS_BETTER:
        return _format(metric, finite_median(own - peer for own, peer in pairs), "+")
    return f"{finite_median(own / peer for own, peer in pairs):.2f} times"


def shake_ratio_at_equal_crop(clip: Results) -> float:
    """Return our shake as a multiple of vid.stab's, at the lowest cropping ratio that both programs reach.

    Ours reaches that of its default run. Each program's shake is interpolated linearly between the input and its
    settings, and never extrapolated.
    """

    def curve(versions: Iterable[str]) -> NDArray[np.float64]:
        """Return the cropping ratios, ascending, and their shake."""
        return np.array(sorted((clip[one]["cropping_ratio"], clip[one]["shake"]) for one in (INPUT, *versions))).T

    own = curve(f"stabilize {name}" for name in CROP_LIMITS)
    peer = curve(f"vid.stab {frames}" for frames in SMOOTHINGS)
    cropping_ratio = max(clip[OURS]["cropping_ratio"], peer[0].min())
    return float(np.interp(cropping_ratio, *own) / np.interp(cropping_ratio, *peer))


def headline(results: Results) -> str:
    """Write the comparison at equal crop for the README."""
    ratios = [shake_ratio_at_equal_crop(clip) for clip in results.values()]
    return (
        f"**At equal crop**, on {len(results)} clips that were used during development, we leave a median of "
        f"{finite_median(ratios):.2f} times vid.stab's shake, and lose on {sum(ratio > 1 for ratio in ratios)}."
    )


def summary(results: Results) -> str:
    """Write the table of medians, with the comparison clip by clip."""
    columns = (*COMPARED, "per clip, against vid.stab", "clips where stabilize is better")
    rows: list[list[str | float]] = [
        [title, *medians(results, metric), _per_clip(results, metric), wins(results, metric, OURS, PEER)]
        for metric, title in METRICS.items()
    ]
    return table({f"median over {len(results)} clips": TEXT} | dict.fromkeys(columns, 0), rows)


def all_clips(results: Results) -> str:
    """Write a row for each clip."""
    columns: dict[str, list[str]] = {"clip": list(results)}
    for metric in ("shake", "acceleration", *HIGHER_IS_BETTER):
        for title, version in COMPARED.items():
            if version != INPUT or metric not in HIGHER_IS_BETTER:
                values = _values(results, version, metric)
                columns[f"{metric.replace('_', ' ')}: {title}"] = [_format(metric, value) for value in values]
    return table({title: TEXT if title == "clip" else 2 for title in columns}, zip(*columns.values(), strict=True))


def equal_crop(results: Results) -> str:
    """Write the comparison at equal crop, and name the clips that we lose."""
    ratios = {clip: shake_ratio_at_equal_crop(versions) for clip, versions in results.items()}
    lost = [f"`{clip}` ({ratio:.2f})" for clip, ratio in ratios.items() if ratio > 1]
    return (
        f"The median ratio is {finite_median(ratios.values()):.2f} over {len(ratios)} clips. "
        f"vid.stab is steadier on {', '.join(lost) or 'none'}."
    )


def chart(results: Results) -> str:
    """Draw the median shake against the median cropping ratio for every setting."""

    def point(version: str, label: str) -> Point:
        view, shake = (finite_median(_values(results, version, metric)) for metric in ("cropping_ratio", "shake"))
        return Point(view, shake, label)

    peer = [point(f"vid.stab {frames}", f"smoothing {frames}") for frames in SMOOTHINGS]
    own = [point(f"stabilize {name}", name) for name in CROP_LIMITS]
    curves = {"stabilize": own, "vid.stab": peer, "input": [point(INPUT, "")]}
    return draw_chart(f"Medians over {len(results)} real clips, at three settings of each program", curves)


def _chart_link(folder: str) -> str:
    return f"![Residual shake against cropping ratio, for stabilize and vid.stab]({folder}/images/{CHART})"


BLOCKS = {
    "headline-equal-crop": headline,
    "headline-chart": lambda _: _chart_link("docs"),
    "comparison": summary,
    "comparison-chart": lambda _: _chart_link("../.."),
    "comparison-clips": all_clips,
    "equal-crop": equal_crop,
}
STUDY = Study(REAL_CLIPS, measure, BLOCKS, {CHART: chart})
