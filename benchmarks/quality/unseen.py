"""Compare with vid.stab at equal crop, on clips that no version was developed on.

Measure them once, for a finished release, and publish all of them. Never train, tune or debug on them.
"""

from pathlib import Path

import numpy as np

import stabilize

from ..judge import LONG_SIDE
from ..study import TEXT, Results, Study, finite_median, table
from .chart import draw_ratios
from .comparison import CROP_LIMITS, OURS, PEER, SMOOTHINGS, at_equal_crop, wins
from .corpus.clips import cut_of, tracks_of, withheld_of
from .corpus.scores import Scores, Warps, score, score_withheld
from .corpus.warps import warp_fields
from .corpus.withholding import Withholding
from .versions import INPUT
from .vidstab_warps import vidstab_warps

_CLIPS = """
    approach armwrestle bag blurbody carpark childbike cockatoo corner deskroll electricians foreman fox infraed kitten
    moonshake piano rally sail skijump streets tabletop2 talker thermal window
"""
CLIPS = tuple(_CLIPS.split())
METRICS = {  # the title of each, and the factor from its score to that unit
    "shake": ("shake (%)", 100 / LONG_SIDE),
    "roll": ("roll (degrees)", 1),
    "withheld_acceleration": ("acceleration (px)", 1),
    "withheld_jerk": ("worst jerk (px)", 1),
    "swim": ("swim (px)", 1),
    "curvature": ("curvature of straight lines (px)", 1),
}
VERSIONS = {"input": INPUT, "vid.stab": PEER, "stabilize": OURS}


def measure(clip: str, folder: Path) -> dict[str, Scores]:
    """Carry a clip's reference tracks through the warps of each program at each setting, and score them."""
    video, tracks, withheld = cut_of(clip), tracks_of(clip), withheld_of(clip)
    withholding = Withholding(video, withheld)
    motion = withholding.analyse()
    frames = len(motion.timeline)
    warps = {INPUT: _no_warps(frames, motion.geometry.whole.width, motion.geometry.whole.height)}
    for smoothing in SMOOTHINGS:
        warps[f"vid.stab {smoothing}"] = vidstab_warps(video, frames, folder, smoothing)
    for name, options in CROP_LIMITS.items():
        config = stabilize.with_options(max_crop=options[-1] if options else None, max_borrow=0)
        warps[f"stabilize {name}"] = Warps.from_fields(*warp_fields(withholding.solve(motion, config)))
    return {name: score(tracks, one) | score_withheld(withheld, one) for name, one in warps.items()}


def _no_warps(frames: int, width: int, height: int) -> Warps:
    corners = np.array([[(x, y) for x in (-0.5, width - 0.5)] for y in (-0.5, height - 0.5)])
    return Warps.from_fields(np.tile(corners, (frames, 1, 1, 1)), (width, height))


def _at_equal_crop(results: Results) -> Results:
    return {name: at_equal_crop(clip, (*METRICS, "cropping_ratio")) for name, clip in results.items()}


def medians_table(results: Results) -> str:
    """Tabulate the median of each metric at equal crop, and on how many clips each program has the lower value."""
    equal, rows = _at_equal_crop(results), list[list[str | float]]()
    for metric, (title, factor) in METRICS.items():
        # A clip counts only if all versions could be measured, so that the medians cover the same clips.
        clips = {name: clip for name, clip in equal.items() if all(np.isfinite(one[metric]) for one in clip.values())}
        medians = [factor * finite_median(clip[one][metric] for clip in clips.values()) for one in VERSIONS.values()]
        rows.append([title, *medians, wins(clips, metric, OURS, PEER), wins(clips, metric, PEER, OURS)])
    columns = {f"median of {len(equal)} clips": TEXT} | dict.fromkeys(VERSIONS, 2)
    return table(columns | {"clips we win": 0, "clips we lose": 0}, rows)


def clips_table(results: Results) -> str:
    """Tabulate every clip: the cropping ratios of both programs' defaults, and the results at equal crop."""
    compared, rows = ("shake", "withheld_acceleration"), []
    for name, equal in _at_equal_crop(results).items():
        ratios = [results[name][PEER], results[name][OURS], equal[OURS]]
        values = [METRICS[metric][1] * equal[one][metric] for metric in compared for one in VERSIONS.values()]
        rows.append([f"`{name}`", *(one["cropping_ratio"] for one in ratios), *values])
    titles = [f"cropping ratio, {version}" for version in ("vid.stab", "stabilize", "compared")]
    titles += [f"{METRICS[metric][0]}, {version}" for metric in compared for version in VERSIONS]
    return table({"clip": TEXT} | dict.fromkeys(titles, 2), rows)


def chart(results: Results) -> str:
    """Draw the ratio of the shake at equal crop for each clip."""
    ratios = {name: clip[OURS]["shake"] / clip[PEER]["shake"] for name, clip in _at_equal_crop(results).items()}
    return draw_ratios(
        f"Our residual shake divided by vid.stab's, at equal crop, on {len(ratios)} unseen clips", ratios
    )


STUDY = Study(CLIPS, measure, {"unseen": medians_table, "unseen-clips": clips_table}, {"equal-crop.svg": chart})
