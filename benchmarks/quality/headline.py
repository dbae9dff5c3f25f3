"""Compare the defaults with vid.stab's on the whole corpus, and on the clips on which no version was tuned."""

from __future__ import annotations

from pathlib import Path

from ..study import TEXT, Results, Study, table
from .comparison import COMPARED, OURS, PEER, medians, wins
from .corpus.clips import HELD_OUT, RESERVED, TUNING, cut_of
from .versions import Score, score_versions, write_ours, write_vidstab

COLUMNS = {
    "shake": "shake (%)",
    "acceleration": "acceleration (px)",
    "cropping_ratio": "cropping ratio",
    "distortion": "distortion",
}


def measure(clip: str, folder: Path) -> dict[str, Score]:
    """Score the cut of a clip as each program stabilises it."""
    source = cut_of(clip)
    return score_versions(source, {PEER: write_vidstab(source, folder), OURS: write_ours(source, folder)})


def headline(results: Results) -> str:
    """Write the medians of both groups of clips, and how often vid.stab is better."""
    held_out = {clip: versions for clip, versions in results.items() if clip in HELD_OUT}
    rows: list[list[str | float]] = []
    for title, clips in ((f"all {len(results)}", results), (f"{len(held_out)} held out", held_out)):
        by_video = zip(COMPARED, *(medians(clips, metric) for metric in COLUMNS), strict=True)
        rows += [[title if video == "input" else "", video, *values] for video, *values in by_video]
    shake, view, distortion = (
        wins(results, metric, PEER, OURS) for metric in ("shake", "cropping_ratio", "distortion")
    )
    held_out_shake = wins(held_out, "shake", PEER, OURS)
    return (
        f"{table({'real clips': TEXT, 'video': TEXT} | dict.fromkeys(COLUMNS.values(), 2), rows)}\n\n"
        f"Of all clips, vid.stab leaves less shake on {shake} ({held_out_shake} of them held out), "
        f"crops less on {view} and distorts less on {distortion}."
    )


STUDY = Study(sorted((*TUNING, *RESERVED)), measure, {"headline": headline})
