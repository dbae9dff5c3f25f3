"""The summary printed at the end of a command: a table, or JSON."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from contextlib import nullcontext, redirect_stdout
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

from localfiles.terminal import complain, say, say_json
from stabilize.cli.inputs import PIPE
from stabilize.cli.text import say_table
from stabilize.reporting.summary import verdict
from stabilize.video.encode.notes import NOTE

if TYPE_CHECKING:
    from stabilize.core import Motion
    from stabilize.path.measure import Evidence
    from stabilize.reporting.report import Report
    from stabilize.reporting.solution import Solution


def show_report(report: Report, quiet: bool, as_json: bool) -> None:
    """Print the report of a run; with `quiet` only the warnings. Standard output is left to a piped video."""
    summary = verdict(report, report.path_frames)
    with redirect_stdout(sys.stderr) if report.target == PIPE else nullcontext():
        if as_json:
            say_json({"verdict": summary} | asdict(report))
        elif quiet or report.target == PIPE:
            if not quiet:
                say(f"stabilize: {summary}")
            show_warnings(report.warnings)
        else:
            say_table(report.target, _rows(report, summary))


def show_warnings(warnings: Iterable[str]) -> None:
    """Print warnings and notes on stderr."""
    for label, text in warning_rows(warnings):
        complain(f"{label}: {text}")


def warning_rows(warnings: Iterable[str]) -> list[tuple[str, str]]:
    """Return (label, text) for each message. One that needs no action from the user begins with "note: "."""
    return [("note" if text.startswith(NOTE) else "warning", text.removeprefix(NOTE)) for text in warnings]


def show_motion(  # noqa: PLR0917
    motion: Motion, source: Path, target: Path, warnings: tuple[str, ...], quiet: bool, as_json: bool
) -> None:
    """Print the summary of an analysis."""
    facts = _motion_facts(motion, source, target) | {"warnings": list(warnings)}
    if as_json:
        say_json(facts)
    elif quiet:
        show_warnings(warnings)
    else:
        rows = [("frames", f"{facts['frames']}{_shots_text(facts['shots'], facts['unmeasured'])}")]
        rows += [("pairs", ", ".join(f"{name} {count}" for name, count in facts["pairs"].items()))]
        say_table(str(target), rows + warning_rows(warnings))


def _motion_facts(motion: Motion, source: Path, target: Path) -> dict[str, Any]:
    from stabilize.core import PairStatus

    statuses = motion.status.tolist()
    pairs = {status.name.lower(): statuses.count(status) for status in PairStatus if status in statuses}
    return {
        "source": str(source),
        "target": str(target),
        "frames": len(motion.timeline),
        "shots": len(motion.shots),
        "unmeasured": sum(count for name, count in pairs.items() if name not in ("ok", "faint", "cut")),
        "pairs": pairs,
    }


def show_path(solution: Solution, source: Path, target: Path, quiet: bool, as_json: bool) -> None:
    """Print the summary of a solved path."""
    path, evidence = solution.path, solution.evidence
    counts = {"frames": len(path.timeline), "shots": len(path.shots)}
    if as_json:
        facts = {k: v for k, v in asdict(evidence).items() if k != "notes"}
        summary = {"verdict": verdict(evidence, counts["frames"]), "source": str(source), "target": str(target)}
        facts = summary | counts | {"margin": path.margin} | facts
        say_json(facts | {"seconds": solution.seconds, "warnings": list(evidence.notes)})
    elif quiet:
        show_warnings(evidence.notes)
    else:
        rows = [*_evidence_rows(evidence, verdict(evidence, counts["frames"]), **counts), *_margin_rows(path.margin)]
        rows += [("seconds", seconds_line(solution.seconds, counts["frames"]))]
        say_table(str(target), rows + warning_rows(evidence.notes))


def _rows(report: Report, summary: str) -> list[tuple[str, str]]:
    return [
        *_evidence_rows(report, summary, report.frames, report.shots),
        *_margin_rows(report.margin),
        *([("mask", report.mask)] if report.mask is not None else []),
        ("seconds", seconds_line(report.seconds, report.frames)),
        *warning_rows(report.warnings),
    ]


def _evidence_rows(source: Report | Evidence, summary: str, frames: int, shots: int) -> list[tuple[str, str]]:
    before, after = source.shake_before, source.shake_after
    return [
        ("verdict", summary),
        ("frames", f"{frames}{_shots_text(shots, source.unmeasured)}"),
        *([("gyroscope", _gyro_use(source.gyro_fraction))] if source.gyro_used else []),
        ("kept", f"{source.crop_kept:.1%} of the frame area, at least {source.least_crop_kept:.1%}"),
        *([] if source.border == "crop" else [("filled", _filled(source))]),
        ("shake", f"{before.shift_percent:.3f} % of the long side before, {after.shift_percent:.3f} % after"),
        ("roll", f"{before.roll_deg:.3f} degrees before, {after.roll_deg:.3f} after"),
    ]


def _gyro_use(fraction: float | None) -> str:
    return "log used" if fraction is None else f"log used in {fraction:.0%} of the frames"


def _margin_rows(margin: tuple[int, int]) -> list[tuple[str, str]]:
    """Nothing for an output that is no larger than the frame."""
    return [("margin", "{} x {} px at each side of the frame".format(*margin))] if max(margin) > 0 else []


def _filled(source: Report | Evidence) -> str:
    return f"{source.filled:.1%} of the frame area, at most {source.most_filled:.1%} (border: {source.border})"


def _shots_text(shots: int, unmeasured: int) -> str:
    bridged = f", {unmeasured} without measured motion (interpolated)" if unmeasured else ""
    return (f" in {shots} shots" if shots > 1 else "") + bridged


def seconds_line(seconds: dict[str, float], frames: int) -> str:
    """Seconds per stage, and frames per second overall."""
    total = sum(seconds.values())
    speed = f" ({frames / total:.0f} frames/s in all)" if total > 0 else ""
    return ", ".join(f"{stage} {value:.1f}" for stage, value in seconds.items()) + speed
