"""Compare the defaults with vid.stab's on the whole corpus, where each program chooses its own crop."""

from pathlib import Path

from ..study import Study
from .comparison import OURS, PEER, summary
from .corpus.clips import RESERVED, TUNING, cut_of
from .versions import Score, score_versions, write_ours, write_vidstab


def measure(clip: str, folder: Path) -> dict[str, Score]:
    """Score the cut of a clip as each program stabilises it."""
    source = cut_of(clip)
    return score_versions(source, {PEER: write_vidstab(source, folder), OURS: write_ours(source, folder)})


STUDY = Study(sorted((*TUNING, *RESERVED)), measure, {"corpus": summary})
