"""Compare steadiness, field of view and distortion with vid.stab on the real clips, at three settings of each."""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np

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


def _medians(results: Results, metric: str) -> list[str]:
    return [_format(metric, finite_median(_values(results, version, metric))) for version in COMPARED.values()]


def _wins(results: Results, metric: str, winner: str, loser: str) -> int:
    sign = 1 if metric in HIGHER_IS_BETTER else -1
    return sum(sign * (clip[winner][metric] - clip[loser][metric]) > 0 for clip in results.values())


def _per_clip(results: Results, metric: str) -> str:
    pairs = [(clip[OURS][metric], clip[PEER][metric]) for clip in results.values()]
    if metric in HIGHER_IS_BETTER:
        return _format(metric, finite_median(own - peer for own, peer in pairs), "+")
    return f"{finite_median(own / peer for own, peer in pairs):.2f} times"


def shake_ratio_at_equal_crop(clip: Results) -> float:
    """Return our default run's shake as a multiple of vid.stab's at the same cropping ratio.

    vid.stab's shake is interpolated linearly between the input and its settings. The result is NaN if we crop more
    than all of them.
    """
    versions = (INPUT, *(f"vid.stab {frames}" for frames in SMOOTHINGS))
    cropping_ratios, shakes = np.array(sorted((clip[one]["cropping_ratio"], clip[one]["shake"]) for one in versions)).T
    peer_shake = np.interp(clip[OURS]["cropping_ratio"], cropping_ratios, shakes, left=math.nan)
    return float(clip[OURS]["shake"] / peer_shake)


def headline(results: Results) -> str:
    """Write the table of the README, and the comparison at equal crop."""
    rows = [[title, *_medians(results, metric)] for metric, title in METRICS.items()]
    ratios = [ratio for ratio in map(shake_ratio_at_equal_crop, results.values()) if math.isfinite(ratio)]
    return (
        f"These are medians over [{len(results)} real clips](docs/benchmarks/quality.md), "
        "which were also used during development.\n\n"
        f"{table({'metric': TEXT} | dict.fromkeys(COMPARED, 2), rows)}\n\n"
        f"vid.stab leaves less shake on {_wins(results, 'shake', PEER, OURS)} clips "
        f"and less distortion on {_wins(results, 'distortion', PEER, OURS)}. "
        f"**At equal crop**, with vid.stab's shake interpolated between its settings "
        f"on the {len(ratios)} clips that allow it,\n"
        f"we leave a median of {finite_median(ratios):.2f} times its shake, "
        f"and lose on {sum(ratio > 1 for ratio in ratios)} clips."
    )


def summary(results: Results) -> str:
    """Write the table of medians, with the comparison clip by clip."""
    columns = (*COMPARED, "per clip, against vid.stab", "clips where stabilize is better")
    rows: list[list[str | float]] = [
        [title, *_medians(results, metric), _per_clip(results, metric), _wins(results, metric, OURS, PEER)]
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
    """Write the comparison at equal crop, and name the clips that we lose and those that it leaves out."""
    ratios = {clip: shake_ratio_at_equal_crop(versions) for clip, versions in results.items()}
    lost = [f"`{clip}` ({ratio:.2f})" for clip, ratio in ratios.items() if ratio > 1]
    left_out = [f"`{clip}`" for clip, ratio in ratios.items() if math.isnan(ratio)]
    return (
        f"The median ratio is {finite_median(ratios.values()):.2f} over {len(ratios) - len(left_out)} clips. "
        f"vid.stab is steadier on {', '.join(lost) or 'none'}.\n"
        f"We crop more than all of its settings on {', '.join(left_out) or 'none'}."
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
    "headline": headline,
    "headline-chart": lambda _: _chart_link("docs"),
    "comparison": summary,
    "comparison-chart": lambda _: _chart_link(".."),
    "comparison-clips": all_clips,
    "equal-crop": equal_crop,
}
STUDY = Study(REAL_CLIPS, measure, BLOCKS, {CHART: chart})
