"""Compare steadiness, field of view and distortion with vid.stab on the real clips, at three settings of each."""

from collections.abc import Collection, Iterable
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
PLAIN_CROP = "--max-borrow", "0"  # vid.stab only crops, so a borrowed strip would not compare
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
TIE_RATIO = 1.005  # a clip that neither program corrects must not count as a win


def measure(clip: str, folder: Path) -> dict[str, Score]:
    """Score a clip as each program stabilises it at each setting."""
    source = clip_file(clip)
    outputs = {f"vid.stab {frames}": write_vidstab(source, folder, frames) for frames in SMOOTHINGS}
    for name, options in CROP_LIMITS.items():
        outputs[f"stabilize {name}"] = write_ours(source, folder, *options, *PLAIN_CROP)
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
    """Count the clips on which one version has the better value of a metric. Nearly equal motion is a tie."""
    pairs = [(clip[winner][metric], clip[loser][metric]) for clip in results.values()]
    if metric in HIGHER_IS_BETTER:
        return sum(own > other for own, other in pairs)
    return sum(own * TIE_RATIO < other for own, other in pairs)


def _per_clip(results: Results, metric: str) -> str:
    pairs = [(clip[OURS][metric], clip[PEER][metric]) for clip in results.values()]
    if metric in HIGHER_IS_BETTER:
        return _format(metric, finite_median(own - peer for own, peer in pairs), "+")
    return f"{finite_median(own / peer for own, peer in pairs):.2f} times"


def at_equal_crop(clip: Results, metrics: Collection[str] = METRICS) -> Results:
    """Return the metrics of each version of `COMPARED`, at the lowest cropping ratio that both programs reach.

    Ours reaches that of its default run. Each program's metrics are interpolated linearly between the input and its
    settings, and never extrapolated.
    """
    own = [clip[INPUT], *(clip[f"stabilize {name}"] for name in CROP_LIMITS)]
    peer = [clip[INPUT], *(clip[f"vid.stab {frames}"] for frames in SMOOTHINGS)]
    cropping_ratio = max(clip[OURS]["cropping_ratio"], min(score["cropping_ratio"] for score in peer))

    def interpolate(scores: Iterable[Results], metric: str) -> float:
        ratios, values = zip(*sorted((score["cropping_ratio"], score[metric]) for score in scores), strict=True)
        return float(np.interp(cropping_ratio, ratios, values))

    return {
        INPUT: clip[INPUT],
        PEER: {metric: interpolate(peer, metric) for metric in clip[INPUT] if metric in metrics},
        OURS: {metric: interpolate(own, metric) for metric in clip[INPUT] if metric in metrics},
    }


def equal_crop_table(results: Results) -> str:
    """Write the table of `summary` at equal crop."""
    return summary({name: at_equal_crop(clip) for name, clip in results.items()})


def summary(results: Results) -> str:
    """Write the table of medians, with the comparison clip by clip."""
    columns = (*COMPARED, "per clip, against vid.stab", "clips where stabilize is better")
    rows: list[list[str | float]] = [
        [title, *medians(results, metric), _per_clip(results, metric), wins(results, metric, OURS, PEER)]
        for metric, title in METRICS.items()
    ]
    return table({f"median over {len(results)} clips": TEXT} | dict.fromkeys(columns, 0), rows)


def chart(results: Results) -> str:
    """Draw the median shake against the median cropping ratio for every setting."""

    def point(version: str, label: str) -> Point:
        view, shake = (finite_median(_values(results, version, metric)) for metric in ("cropping_ratio", "shake"))
        return Point(view, shake, label)

    peer = [point(f"vid.stab {frames}", f"smoothing {frames}") for frames in SMOOTHINGS]
    own = [point(f"stabilize {name}", name) for name in CROP_LIMITS]
    curves = {"stabilize": own, "vid.stab": peer, "input": [point(INPUT, "")]}
    return draw_chart(f"Medians over {len(results)} real clips, at three settings of each program", curves)


STUDY = Study(REAL_CLIPS, measure, {"equal-crop": equal_crop_table}, {"shake-and-view.svg": chart})
