"""Compare steadiness, field of view and distortion with vid.stab on the corpus, at three settings of each."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from ..judge import LONG_SIDE
from ..study import TEXT, Results, Study, finite_median, table
from .chart import Point, draw_chart
from .corpus.clips import HELD_OUT, RESERVED, TUNING, cut_of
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
    source = cut_of(clip)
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


def _groups(results: Results) -> dict[str, Results]:
    """Return the results of all clips and of the held-out ones, by their titles."""
    held_out = {clip: versions for clip, versions in results.items() if clip in HELD_OUT}
    return {f"all {len(results)} clips": results, f"{len(held_out)} held-out clips": held_out}


def headline(results: Results) -> str:
    """Write the table of the README, and the comparison at equal crop."""
    metrics = {"shake": "shake (%)", "acceleration": "acceleration (px)"}
    metrics |= {"cropping_ratio": "cropping ratio", "distortion": "distortion"}
    rows: list[list[str | float]] = []
    for title, clips in _groups(results).items():
        medians = zip(COMPARED, *(_medians(clips, metric) for metric in metrics), strict=True)
        rows += [[title if program == "input" else "", program, *values] for program, *values in medians]
    columns = {"median over": TEXT, "video": TEXT} | dict.fromkeys(metrics.values(), 2)
    return f"{table(columns, rows)}\n\n{equal_crop(results)}"


def summary(results: Results) -> str:
    """Write the table of medians, with the comparison clip by clip."""
    columns = (*COMPARED, "per clip, against vid.stab", "clips where stabilize is better")
    rows: list[list[str | float]] = [
        [title, *_medians(results, metric), _per_clip(results, metric), _wins(results, metric, OURS, PEER)]
        for metric, title in METRICS.items()
    ]
    return table({f"median over {len(results)} clips": TEXT} | dict.fromkeys(columns, 0), rows)


def equal_crop(results: Results) -> str:
    """Write the comparison at equal crop."""
    parts = []
    for title, clips in _groups(results).items():
        ratios = [shake_ratio_at_equal_crop(clip) for clip in clips.values()]
        parts.append(f"{finite_median(ratios):.2f} on {title} (we lose on {sum(ratio > 1 for ratio in ratios)})")
    return f"At equal crop, the median of our shake divided by vid.stab's is {', and '.join(parts)}."


def chart(results: Results) -> str:
    """Draw the median shake against the median cropping ratio for every setting."""

    def point(version: str, label: str) -> Point:
        view, shake = (finite_median(_values(results, version, metric)) for metric in ("cropping_ratio", "shake"))
        return Point(view, shake, label)

    peer = [point(f"vid.stab {frames}", f"smoothing {frames}") for frames in SMOOTHINGS]
    own = [point(f"stabilize {name}", name) for name in CROP_LIMITS]
    curves = {"stabilize": own, "vid.stab": peer, "input": [point(INPUT, "")]}
    return draw_chart(f"Medians over {len(results)} real clips, at three settings of each program", curves)


BLOCKS = {
    "headline": headline,
    "comparison": summary,
    "comparison-held-out": lambda results: summary({clip: results[clip] for clip in results if clip in HELD_OUT}),
    "equal-crop": equal_crop,
}
STUDY = Study(sorted((*TUNING, *RESERVED)), measure, BLOCKS, {CHART: chart})
