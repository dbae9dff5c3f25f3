"""The command `score`: a plain function, to be mounted in any Typer app.

The caller prints a `MetricsError` and exits with its `exit_code`. The command also exits with 3 if it has finished but
some clips could not be scored.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from localfiles.resources import usable_cores
from localfiles.terminal import complain, say
from metrics.cli import Mode, Quiet

if TYPE_CHECKING:
    from metrics.dataset.run import Outcome, Workers

SOME_CLIPS_FAILED = 3  # exit code
Dataset = Annotated[
    Path,
    typer.Argument(
        metavar="DATASET",
        help="The NUS, DeepStab or DVS dataset as downloaded, another folder of videos, or a CSV manifest.",
    ),
]
Results = Annotated[
    list[Path] | None,
    typer.Argument(
        metavar="RESULTS...",
        help="Folders of stabilised videos, one per method, with the dataset's file names.",
        show_default=False,
    ),
]
ScoresFolder = Annotated[
    Path, typer.Option("--out", "-o", metavar="FOLDER", help="Folder for the tables and the cached scores.")
]
Processes = Annotated[
    int, typer.Option("--jobs", "-j", metavar="N", min=0, help="Number of cores to use; 0 is all of them.")
]
TablesAsJson = Annotated[bool, typer.Option("--json", help="Print JSON instead of tables.")]
OverwriteScores = Annotated[
    bool, typer.Option("--overwrite", "-y", help="Also overwrite files that an earlier `score` did not write.")
]


def score_command(
    dataset: Dataset,
    results: Results = None,
    *,
    mode: Mode = "robust",
    to: ScoresFolder = Path("scores"),
    jobs: Processes = 0,
    as_json: TablesAsJson = False,
    overwrite: OverwriteScores = False,
    quiet: Quiet = False,
) -> None:
    """Compare stabilisation methods on a dataset such as NUS, and write tables as Markdown, LaTeX and CSV."""
    from metrics.dataset.run import processes

    workers = processes(jobs or usable_cores())
    score(dataset, mode, to, workers, as_json=as_json, overwrite=overwrite, quiet=quiet, results=results or ())


def score(
    dataset: Path,
    mode: str,
    to: Path,
    workers: Workers,
    *,
    as_json: bool,
    overwrite: bool,
    quiet: bool,
    results: Sequence[Path] = (),
) -> None:
    """Run the command `score` on workers of any kind."""
    from metrics.dataset.layout import find_jobs
    from metrics.dataset.results import prepare, result_texts, write_results
    from metrics.dataset.run import score_dataset
    from metrics.dataset.summary import terminal_table
    from metrics.judging import check_mode
    from metrics.progress import progress
    from metrics.tables import print_table

    check_mode(mode, with_ref=True)
    pairs = find_jobs(dataset, results)
    inputs = [dataset, *(path for job in pairs for path in (job.ref, job.out))]
    prepare(to, mode, inputs, overwrite)
    with progress(f"scoring {dataset.name}", None, not (quiet or as_json)) as on_frames:
        outcomes = score_dataset(pairs, mode, to / "finished", workers, on_frames=on_frames)
    texts = result_texts(outcomes, mode)
    write_results(to, texts, inputs, overwrite)
    if as_json:
        for line in texts[f"{mode}.json"].splitlines():
            say(line)
    else:
        print_table(terminal_table(outcomes, mode))
        say(f"Summary for a paper: {to / mode}_summary.md, .tex and .csv")
        say(f"Clips, intervals and win rates: {to / mode}.md, .tex and .json")
    _report_failures(outcomes)


def _report_failures(outcomes: tuple[Outcome, ...]) -> None:
    from metrics.model import SKIPPED

    for o in outcomes:
        name = "/".join(filter(None, (o.job.method, o.job.category, o.job.clip)))
        if o.judgement is None:
            complain(f"not scored: {name}: {o.error}")
        elif skipped := [note for note in o.judgement.get("says", ()) if note.endswith(SKIPPED)]:
            complain(f"scored only in part: {name}: {'; '.join(skipped)}")
    if any(o.judgement is None for o in outcomes):
        raise typer.Exit(SOME_CLIPS_FAILED)
