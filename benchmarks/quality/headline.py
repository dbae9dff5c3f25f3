"""Compare the defaults with vid.stab's on the whole corpus, where each program chooses its own crop."""

from __future__ import annotations

from pathlib import Path

from ..study import Results, Study
from .comparison import OURS, PEER, summary, wins
from .corpus.clips import RESERVED, TUNING, UNTUNED, cut_of
from .versions import INPUT, Score, score_versions, write_ours, write_vidstab


def measure(clip: str, folder: Path) -> dict[str, Score]:
    """Score the cut of a clip as each program stabilises it."""
    source = cut_of(clip)
    return score_versions(source, {PEER: write_vidstab(source, folder), OURS: write_ours(source, folder)})


def _untuned(results: Results) -> Results:
    return {clip: versions for clip, versions in results.items() if clip in UNTUNED}


def corpus_table(results: Results) -> str:
    """Write the medians of all clips, how often we add shake, and how vid.stab does on the untuned clips."""
    worst_ratio = max(clip[OURS]["shake"] / clip[INPUT]["shake"] for clip in results.values())
    shakier = wins(results, "shake", INPUT, OURS)
    added = f"We add shake to {shakier} clips, by at most {100 * (worst_ratio - 1):.0f} %. " if shakier else ""
    untuned = _untuned(results)
    shake, view = (wins(untuned, metric, PEER, OURS) for metric in ("shake", "cropping_ratio"))
    return (
        f"{summary(results)}\n\n{added}No defaults were tuned on {len(untuned)} clips, although some led to fixes. "
        f"vid.stab leaves less shake on {shake} of them, and crops less on {view}."
    )


def headline(results: Results) -> str:
    """Write the README's sentence on the clips that no defaults were tuned on."""
    untuned = _untuned(results)
    shake, view = wins(untuned, "shake", PEER, OURS), wins(untuned, "cropping_ratio", OURS, PEER)
    return (
        f"Of {len(untuned)} clips that we did not tune on, although some led to fixes, "
        f"vid.stab leaves less shake on {shake}, but crops more on {view}."
    )


STUDY = Study(sorted((*TUNING, *RESERVED)), measure, {"corpus": corpus_table, "headline-untuned": headline})
