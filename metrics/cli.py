"""The commands `metrics` and `score`: plain functions, to be mounted in any Typer app.

The caller prints a `MetricsError` and exits with its `exit_code`. `score` also exits with 3 if it has finished but some
clips could not be judged.
"""

from __future__ import annotations

import math
import os
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from localfiles import check_files, write_text
from localfiles.aliases import OLD_NAMES
from localfiles.terminal import complain, say, say_json
from metrics.errors import UsageError, file_errors

if TYPE_CHECKING:
    from metrics.dataset.run import Outcome, Workers
    from metrics.model import Judgement

BUSY_CORES = 3  # by the threads of the judge itself: those of OpenCV would only be in their way
SOME_CLIPS_FAILED = 3  # exit code
MODE_HELP = "robust (default), or a published metric program: dvs, difrint (= FuSta), difrint-v0, nndvs"
Mode = Annotated[str, typer.Option("--mode", help=MODE_HELP)]
Quiet = Annotated[bool, typer.Option("--quiet", "-q", help="no progress line")]
Dataset = Annotated[Path, typer.Argument(help="a folder of inputs and outputs, or a CSV manifest")]
ScoresFolder = Annotated[Path, typer.Option("--out", "-o", help="folder for the tables and finished clips")]
Processes = Annotated[int, typer.Option("--jobs", "-j", min=0, help="number of processes; 0: one per core")]
TablesAsJson = Annotated[bool, typer.Option("--json", help="print JSON instead of tables")]
OverwriteScores = Annotated[
    bool, typer.Option("--overwrite", "-y", help="also replace files of the same names that are not from `score`")
]


def metrics_command(
    outs: Annotated[list[Path], typer.Argument(metavar="OUT...", help="the stabilised video, or several of one input")],
    *,
    ref: Annotated[Path | None, typer.Option("--ref", help="the video before stabilisation")] = None,
    mode: Mode = "robust",
    as_json: Annotated[bool, typer.Option("--json", help="print JSON instead of a table")] = False,
    csv: Annotated[Path | None, typer.Option("--csv", help="write per-frame measurements to this CSV file")] = None,
    report: Annotated[Path | None, typer.Option("--report", help="write a self-contained HTML page")] = None,
    overwrite: Annotated[
        bool, typer.Option("--overwrite", "-y", help="replace an existing CSV file and HTML page")
    ] = False,
    quiet: Quiet = False,
) -> None:
    """Judge a stabilised video: alone, or against its input with --ref. Several are compared."""
    from metrics.judging import check_mode, judge
    from metrics.opencv import cv2
    from metrics.progress import progress
    from metrics.video import unchanged

    check_mode(mode, ref is not None)
    if mode == "robust" and ref is not None and (os.cpu_count() or 1) <= BUSY_CORES:
        cv2.setNumThreads(1)
    if report is not None and mode != "robust":
        raise UsageError(f"--report supports the mode robust only: remove --mode {mode}")
    if csv is not None and len(outs) > 1:
        raise UsageError("--csv holds the frames of one video: give one")
    inputs = [*outs, *([] if ref is None else [ref])]
    with file_errors():
        check_files(inputs, [csv, report], overwrite)
    show_progress = not (quiet or as_json)
    texts: dict[Path, str] = {}
    judgements = []
    with unchanged(*inputs):
        for out in outs:
            with progress(f"judging {out.name}", _frame_count(out), show_progress) as tick:
                judgements.append(judge(out, ref, mode, tick))
        if csv is not None:
            texts[csv] = _frames_csv(judgements[0])
        if report is not None:
            from metrics.report.page import report_page

            with progress(f"writing {report.name}", None, show_progress):
                texts[report] = report_page(*judgements)
    try:
        for path, text in texts.items():
            with file_errors():
                write_text(path, text, inputs, overwrite)
    finally:  # print the scores even if the files cannot be written
        _print(judgements, as_json)


def _print(judgements: list[Judgement], as_json: bool) -> None:
    from metrics.tables import comparison_table, print_table, scores_table
    from metrics.verdict import verdict

    if as_json:
        facts: list[dict[str, Any]] = [{"verdict": verdict(one)} | one.as_dict() for one in judgements]
        for judged in facts:
            judged["scores"] |= _by_old_names(judged["scores"])
        say_json(facts[0] if len(facts) == 1 else facts)
        return
    for judgement in judgements:
        if sentence := verdict(judgement):
            say(f"{judgement.out.path.name}: {sentence}")
    print_table(scores_table(judgements[0]) if len(judgements) == 1 else comparison_table(judgements))


def _by_old_names(scores: Mapping[str, Any]) -> dict[str, Any]:
    """The scores that programs of earlier versions look for under other names."""
    from metrics.model import SCORES

    return {old: scores[today.name] for old, today in OLD_NAMES[SCORES].items() if today.name in scores}


def score_command(
    dataset: Dataset,
    *,
    mode: Mode = "robust",
    to: ScoresFolder = Path("scores"),
    jobs: Processes = 0,
    as_json: TablesAsJson = False,
    overwrite: OverwriteScores = False,
    quiet: Quiet = False,
) -> None:
    """Score many clips and several methods. An interrupted run resumes where it stopped."""
    from metrics.dataset.run import processes

    workers = processes(jobs or os.cpu_count() or 1)
    score(dataset, mode, to, workers, as_json=as_json, overwrite=overwrite, quiet=quiet)


def score(dataset: Path, mode: str, to: Path, workers: Workers, *, as_json: bool, overwrite: bool, quiet: bool) -> None:
    """The command `score`, on workers of any kind."""
    from metrics.dataset.layout import find_jobs
    from metrics.dataset.results import prepare, result_texts, write_results
    from metrics.dataset.run import score_dataset
    from metrics.dataset.summary import informative_tables, summary_tables
    from metrics.judging import check_mode
    from metrics.progress import progress
    from metrics.tables import print_table

    check_mode(mode, with_ref=True)
    pairs = find_jobs(dataset)
    inputs = [dataset, *(path for job in pairs for path in (job.ref, job.out))]
    prepare(to, mode, inputs, overwrite)
    with progress(f"scoring {dataset.name}", len(pairs), not (quiet or as_json)) as tick:
        outcomes = score_dataset(pairs, mode, to / "finished", workers, tick)
    texts = result_texts(outcomes, mode)
    write_results(to, texts, inputs, overwrite)
    if as_json:
        for line in texts[f"{mode}.json"].splitlines():
            say(line)
    else:
        for table in informative_tables(summary_tables(outcomes, mode)):
            print_table(table)
    _report_failures(outcomes)


def _report_failures(outcomes: tuple[Outcome, ...]) -> None:
    failed = [o for o in outcomes if o.judgement is None]
    for o in failed:
        name = "/".join(filter(None, (o.job.method, o.job.category, o.job.clip)))
        complain(f"not judged: {name}: {o.error}")
    if failed:
        raise typer.Exit(SOME_CLIPS_FAILED)


def _frame_count(path: Path) -> int | None:
    from metrics.video import probe

    info = probe(path)
    return info.frames or max(0, round(info.duration_s * info.fps)) or None


def _frames_csv(judgement: Judgement) -> str:
    """Return one row per frame; values that could not be measured are empty cells."""
    names = list(judgement.frames)
    lines = [",".join(names)]
    for row in zip(*judgement.frames.values(), strict=True):
        lines.append(",".join(f"{value:.6g}" if math.isfinite(value) else "" for value in row))
    return "\n".join(lines) + "\n"
