"""Find the input of a stabilised video by the default name of outputs, and check it against the content."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from pathlib import Path

from stabilize_metrics.dataset.layout import SUFFIXES
from stabilize_metrics.errors import MismatchError, VideoReadError
from stabilize_metrics.footage import Footage
from stabilize_metrics.matching import find_timing
from stabilize_metrics.video import probe

OUTPUT_ENDING = "_stabilized"
INPUT_SUFFIXES = SUFFIXES | {".m2ts", ".mxf", ".flv", ".ogv", ".dv", ".vob", ".y4m", ".gif"}


def input_candidates(outs: Sequence[Path]) -> list[Path]:
    """Return the videos `NAME.*` beside each `NAME_stabilized.EXT`, starting with the one of the same extension."""
    candidates: list[Path] = []
    for out in outs:
        if not out.stem.endswith(OUTPUT_ENDING):
            continue
        stem, suffix = out.stem.removesuffix(OUTPUT_ENDING), out.suffix.lower()
        with suppress(OSError, ValueError):  # a folder that cannot be listed has no candidates
            namesakes = sorted(file for file in out.parent.iterdir() if file.stem == stem and file.is_file())
            candidates += [file for file in namesakes if file.suffix.lower() == suffix]
            candidates += [file for file in namesakes if file.suffix.lower() in INPUT_SUFFIXES]
    return list(dict.fromkeys(candidates))


def choose_input(outs: Sequence[Path], candidates: Sequence[Path], on_note: Callable[[str], None]) -> Path | None:
    """Return the first candidate whose content matches every output, or None. Each decision goes to `on_note`."""
    for candidate in candidates:
        if reason := _rejection(outs, candidate):
            on_note(f"note: {candidate} is not used as the input: {reason}")
        else:
            on_note(f"note: using {candidate} as the input")
            return candidate
    return None


def _rejection(outs: Sequence[Path], candidate: Path) -> str:
    """Return why a video is not the input of these outputs; empty if it is. An unreadable output is an error."""
    for info in map(probe, outs):
        try:
            with closing(Footage(info)) as output, closing(Footage(probe(candidate))) as source:
                find_timing(output, source)
        except MismatchError:
            return f"its content does not match {info.path}"
        except VideoReadError as error:
            return str(error)
    return ""
