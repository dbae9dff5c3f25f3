"""Measure the online solver at several look-aheads, on the real clips that it was neither trained nor tuned on."""

from collections.abc import Iterator
from pathlib import Path

from ..peers import HARD_CLIPS, cut_clip
from ..scenes import clip_file
from ..study import Results, Study, finite_median, table
from .versions import INPUT, Score, score_versions, write_ours

HARD = ("confetti", "deer", "endoscope", "night", "roadside")
OTHERS = ("cat", "courtyard", "dusk", "fpv", "noticeboards", "rover", "sculpture", "slowrot", "static_box", "walkin")
FRAMES = 300
LOOK_AHEADS = ("0", "3", "10", "30")
OFFLINE = "whole clip (offline solver)"
# An input with no more than this has no meaningful ratio.
STILL = {"vibration": 0.05, "shake": 0.5, "roll": 0.05, "acceleration": 0.0}


def measure(clip: str, folder: Path) -> dict[str, Score]:
    """Score the start of a clip at each look-ahead, and with the offline solver."""
    source = HARD_CLIPS / f"{clip}.mp4" if clip in HARD else cut_clip(clip_file(clip), folder, FRAMES)
    outputs = {
        frames: write_ours(source, folder, "--solver", "online", "--look-ahead", frames) for frames in LOOK_AHEADS
    }
    return score_versions(source, outputs | {OFFLINE: write_ours(source, folder)})


def _rows(results: Results) -> Iterator[list[str | float]]:
    for frames in (*LOOK_AHEADS, OFFLINE):
        vibration, shake, roll, acceleration = (
            {
                clip: one[frames][metric] / one[INPUT][metric]
                for clip, one in results.items()
                if one[INPUT][metric] > still
            }
            for metric, still in STILL.items()
        )
        shakier = {clip for ratios in (shake, roll) for clip, ratio in ratios.items() if ratio > 1}
        view = finite_median(one[frames]["cropping_ratio"] for one in results.values())
        medians = (finite_median(ratios.values()) for ratios in (vibration, shake, roll, acceleration))
        yield [frames, *medians, view, len(shakier)]


def by_look_ahead(results: Results) -> str:
    """Write the median ratios to the input."""
    columns = {"look-ahead (frames)": 0} | dict.fromkeys((*STILL, "cropping ratio"), 2)
    return table(columns | {"clips with more shake or roll than the input": 0}, _rows(results))


STUDY = Study((*OTHERS, *HARD), measure, {"online": by_look_ahead})
