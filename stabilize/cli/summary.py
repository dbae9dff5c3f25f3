"""The summary printed at the end of a command: a table, or JSON."""

import os
import sys
from collections.abc import Iterable
from contextlib import nullcontext, redirect_stdout
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.cli.inputs import PIPE
from stabilize.cli.text import say_table
from stabilize.core import Motion, PairStatus
from stabilize.notes.note import Note, as_notes, notes_json
from stabilize.notes.path import SUGGESTIONS, without_suggestions
from stabilize.reporting.summary import evidence_rows, frames_text, speed_text, verdict
from stabilize.terminal.printing import print_note, say, say_json

if TYPE_CHECKING:
    from stabilize.pipeline.plan import RunPlan
    from stabilize.reporting.report import Report
    from stabilize.reporting.solution import Solution

PAIR_LABELS = {
    "ok": "tracked",
    "faint": "roughly tracked",
    "cut": "across a cut",
    "dark": "too dark",
    "blurred": "too blurred",
    "textureless": "without texture",
    "no_consensus": "with inconsistent motion",
}
ANNOUNCED = "bundled_pwc"  # the kind of note that `announce_substitute` prints, and no summary repeats


def show_report(report: Report, quiet: bool, as_json: bool, sizes: str = "") -> None:
    """Print the report of a run; with `quiet`, only its warnings. If the video is piped, print to stderr.

    `sizes` is the result of `sizes_text`.
    """
    summary = verdict(report)
    with redirect_stdout(sys.stderr) if report.target == PIPE else nullcontext():
        if as_json:
            say_json({"verdict": summary} | report.record())
        elif quiet:
            show_warnings(report.notes or report.warnings, quiet)
        elif report.target == PIPE:
            say(f"stabilize: {summary}")
            show_warnings(report.notes or report.warnings)
        else:
            say_table(report.target, _rows(report, summary, sizes))


def show_warnings(warnings: Iterable[str], quiet: bool = False, *, about: str = "") -> None:
    """Print warnings and notes on stderr; with `quiet`, without the options that they only suggest.

    `about` names the clip, where there are several.
    """
    for note in _in_order(without_suggestions(warnings) if quiet else warnings):
        print_note(f"{about}: {note.message}" if about else note.message, note.severity)


def warning_rows(warnings: Iterable[str]) -> list[tuple[str, str]]:
    """Return (label, text) for each warning and note, the most important first."""
    return [(note.severity, note.message) for note in _in_order(warnings)]


def announce_substitute(flow: str) -> None:
    """Say before the analysis if another flow network will run than the one that `--flow` names."""
    from stabilize.pipeline.networks import substitution_notes

    for note in substitution_notes(flow):
        print_note(note.message, note.severity)


def _in_order(warnings: Iterable[str]) -> list[Note]:
    return sorted((note for note in as_notes(warnings) if note.kind != ANNOUNCED), key=_rank)


def _rank(note: Note) -> int:
    """Order the warnings first, then the notes with a remedy, the other notes, and mere suggestions."""
    if note.severity == "warning":
        return 0
    if note.kind in SUGGESTIONS:
        return 3
    return 1 if note.remedy else 2


def show_motion(  # noqa: PLR0917
    motion: Motion,
    source: Path,
    target: Path,
    warnings: tuple[str, ...],
    quiet: bool,
    as_json: bool,
    *,
    weights: tuple[str, ...] = (),
) -> None:
    """Print the summary of an analysis."""
    from stabilize.reporting.analysis import analysis_rows, summarize_analysis  # imported late: `run` does not need it

    statuses = motion.status.tolist()
    pairs = {status.name.lower(): statuses.count(status) for status in PairStatus if status in statuses}
    frames, shots = len(motion.timeline), len(motion.shots)
    if as_json:
        facts = {
            "source": source,
            "target": target,
            "frames": frames,
            "shots": shots,
            "unmeasured": motion.unmeasured,
            "pairs": pairs,
            "weights": weights,
        }
        say_json(facts | notes_json(warnings) | asdict(summarize_analysis(motion)))
    elif quiet:
        show_warnings(warnings)
    else:
        rows = [("frames", frames_text(frames, shots, motion.unmeasured))]
        rows += [("frame pairs", ", ".join(f"{count} {PAIR_LABELS[name]}" for name, count in pairs.items()))]
        rows += analysis_rows(summarize_analysis(motion))
        say_table(str(target), rows + _weights_rows(weights) + warning_rows(warnings))


def show_path(
    solution: Solution, source: Path, target: Path, quiet: bool, as_json: bool, *, weights: tuple[str, ...] = ()
) -> None:
    """Print the summary of a solved path."""
    path, evidence = solution.path, solution.evidence
    counts = {"frames": len(path.timeline), "shots": len(path.shots)}
    if as_json:
        facts = {k: v for k, v in asdict(evidence).items() if k != "notes"}
        summary = {"verdict": verdict(evidence), "source": str(source), "target": str(target)}
        facts = summary | counts | {"margin": path.margin} | facts
        say_json(facts | {"weights": list(weights), "seconds": solution.seconds} | notes_json(evidence.notes))
    elif quiet:
        show_warnings(evidence.notes, quiet)
    else:
        rows = [*evidence_rows(evidence, verdict(evidence), **counts), *_margin_rows(path.margin)]
        rows += [*_weights_rows(weights), ("seconds", seconds_line(solution.seconds, counts["frames"]))]
        say_table(str(target), rows + warning_rows(evidence.notes))


def _rows(report: Report, summary: str, sizes: str) -> list[tuple[str, str]]:
    return [
        *evidence_rows(report, summary, report.frames, report.shots),
        *_margin_rows(report.margin),
        *([("file size", sizes)] if sizes else []),
        *([("mask", report.mask)] if report.mask is not None else []),
        *_weights_rows(report.weights),
        ("seconds", seconds_line(report.seconds, report.frames)),
        *warning_rows(report.notes or report.warnings),
    ]


def _weights_rows(weights: tuple[str, ...]) -> list[tuple[str, str]]:
    return [("weights", ", ".join(weights))] if weights else []


def _margin_rows(margin: tuple[int, int]) -> list[tuple[str, str]]:
    """Return a row for the margin if the output is larger than the input frame."""
    return [("margin", "{} x {} px on each side of the frame".format(*margin))] if max(margin) > 0 else []


def sizes_text(plan: RunPlan) -> str:
    """Format the sizes of the output and the input of a finished run; "" unless the output is a video file."""
    target = plan.request.target
    if target is None or not plan.request.is_video_file:
        return ""
    try:
        output, source = (_bytes_text(os.path.getsize(file)) for file in (target, plan.info.path))
    except OSError:  # another program has already moved a file
        return ""
    if plan.request.frame_numbers:  # the input is a temporary video, whose images may have been converted
        return output
    return f"{output} ({'whole ' if plan.info.is_part else ''}input {source})"


def _bytes_text(size_bytes: int) -> str:
    unit, name = (1e9, "GB") if size_bytes >= 1e9 else (1e6, "MB") if size_bytes >= 1e6 else (1e3, "kB")
    return f"{size_bytes / unit:.{2 if size_bytes < 10 * unit else 1}f} {name}"


def seconds_line(seconds: dict[str, float], frames: int) -> str:
    """Format the seconds of each stage that took noticeable time, and the overall frames per second."""
    total = sum(seconds.values())
    speed = f" ({speed_text(frames / total)} overall)" if total > 0 and frames else ""
    stages = ", ".join(f"{stage} {value:.1f}" for stage, value in seconds.items() if round(value, 1))
    return (stages or "under 0.1") + speed
