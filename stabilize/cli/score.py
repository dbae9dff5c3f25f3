"""The command `score`. It exits with 3 if it has finished but some clips could not be scored."""

from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli.arguments import Scheduler
from stabilize.cli.metrics import Flat, Mode, Quiet
from stabilize.metrics.notes import PARTIAL_KINDS
from stabilize.metrics.protocols import violation, violation_warning
from stabilize.notes.note import Note, notes_of_kind
from stabilize.runtime.resources import usable_cores
from stabilize.terminal.printing import print_note, print_wrapped, say, say_json

if TYPE_CHECKING:
    from stabilize.metrics.dataset.run import Outcome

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
        metavar="RESULTS",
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
FPS_HELP = "Frame rate of image sequences. The default is that of the input or of its first result video, or else 30."
ImageRate = Annotated[float | None, typer.Option("--fps", help=FPS_HELP, show_default=False)]
TablesAsJson = Annotated[bool, typer.Option("--json", help="Print JSON instead of tables.")]
OverwriteScores = Annotated[
    bool, typer.Option("--overwrite", "-y", help="Also overwrite edited tables, and files of other programs.")
]


def score(
    dataset: Dataset,
    results: Results = None,
    *,
    mode: Mode = None,
    flat: Flat = False,
    fps: ImageRate = None,
    to: ScoresFolder = Path("scores"),
    jobs: Processes = 0,
    scheduler: Scheduler = None,
    as_json: TablesAsJson = False,
    overwrite: OverwriteScores = False,
    quiet: Quiet = False,
) -> None:
    """Compare stabilisation methods on a dataset such as NUS, DeepStab or the DVS dataset.

    Reports stability, distortion, cropping ratio, residual shake, swim and worst jerk per method and category, and
    writes the tables as Markdown, LaTeX and CSV. Results inside the dataset are included: NUS's 0stb.avi is the method
    "stb". An interrupted run resumes where it stopped.
    """
    from stabilize.batches.workers import cluster_executor
    from stabilize.metrics.dataset.headline import reduction_table
    from stabilize.metrics.dataset.layout import find_jobs
    from stabilize.metrics.dataset.results import prepare, result_texts, write_results
    from stabilize.metrics.dataset.run import processes, score_dataset
    from stabilize.metrics.dataset.summary import as_dict, terminal_table
    from stabilize.metrics.judging import sequence_fps
    from stabilize.metrics.modes import parse_modes
    from stabilize.metrics.names import PAPER_MODES_HINT
    from stabilize.metrics.progress import progress
    from stabilize.metrics.tables import print_table

    modes = parse_modes(mode or ())
    fps = sequence_fps((), fps)  # refuses an invalid rate before any work
    pairs = [replace(job, flat=flat, fps=fps) for job in find_jobs(dataset, results or ())]
    inputs = [dataset, *(path for job in pairs for path in (job.ref, job.out, job.uncropped) if path)]
    for name in modes:
        prepare(to, name, inputs, overwrite)
    count = jobs or usable_cores()
    workers = processes(count) if scheduler is None else lambda _: cluster_executor(scheduler, count)
    with progress(f"scoring {dataset.name}", None, not (quiet or as_json)) as on_frames:
        outcomes = score_dataset(pairs, modes, to / "finished", workers, on_frames=on_frames)
    documents = []
    for name in modes:
        of_mode = [o for o in outcomes if o.job.mode == name]
        write_results(to, result_texts([o.relative_to(to) for o in of_mode], name), inputs, overwrite)
        if as_json:
            documents.append(as_dict([o.relative_to(Path()) for o in of_mode], name))
        else:
            if name != modes[0]:
                say("")
            print_table(terminal_table(of_mode, name))
            if name == "robust" and (reductions := reduction_table(of_mode)).rows:
                print_table(reductions)
            say(f"Summary: {to / name}_summary.md, .tex and .csv")
            say(f"Clips, intervals and win rates: {to / name}.md, .tex and .json")
    if as_json:
        say_json(documents if len(modes) > 1 else documents[0])
    elif modes == ("robust",):
        say(PAPER_MODES_HINT)
    _ask_if_swapped(outcomes)
    _warn_of_violations(outcomes)
    _warn_of_layers(outcomes)
    _report_failures(outcomes)


def _warn_of_violations(outcomes: tuple[Outcome, ...]) -> None:
    """Print one warning for each mode, which names all methods that violate its protocol."""
    for mode in dict.fromkeys(o.job.mode for o in outcomes):
        scored = [o for o in outcomes if o.job.mode == mode and o.judgement]
        if violating := [o for o in scored if violation(o.notes)]:
            totals, counts = (Counter(o.job.method for o in group) for group in (scored, violating))
            methods = ", ".join(f"{method} ({count} of {totals[method]} clips)" for method, count in counts.items())
            output = f"the output of {methods}, such as {violating[0].job.out},"
            print_note(violation_warning(output, mode, violation(violating[0].notes)), "warning")


def _warn_of_layers(outcomes: tuple[Outcome, ...]) -> None:
    from stabilize.metrics.robust.layers import find_layer_note

    notes = {o.job.out: note for o in outcomes if (note := find_layer_note(o.notes))}
    if notes:
        out, note = next(iter(notes.items()))
        others = f" (and {len(notes) - 1} more, see robust.json)" if len(notes) > 1 else ""
        remedy = "Measure such a clip with `stabilize metrics` and --track-region or --ignore"
        print_note(f"{out}{others}: {note}. {remedy}", "warning")


def _ask_if_swapped(outcomes: tuple[Outcome, ...]) -> None:
    for method in dict.fromkeys(o.job.method for o in outcomes):
        scored = [o for o in outcomes if o.job.method == method and o.judgement]
        if swapped := {o.job.out: o.job.ref for o in scored if notes_of_kind(o.notes, "swapped")}:
            out, ref = next(iter(swapped.items()))
            print_note(
                f"are inputs and results swapped? On {len(swapped)} of {len({o.job.out for o in scored})} "
                f"clips, {method} shakes more than the input and shows a wider view, such as {out} against {ref}. "
                "The dataset comes first, then the results",
                "warning",
            )


def _report_failures(outcomes: tuple[Outcome, ...]) -> None:
    lines = []
    for o in outcomes:
        name = "/".join(filter(None, (o.job.method, o.job.category, o.job.clip)))
        if o.judgement is None:
            lines.append(f"not scored: {name}: {o.error}")
        lines += [f"scored only in part: {name}: {note}" for note in notes_of_kind(o.notes, *PARTIAL_KINDS)]
        lines += [Note("flat_sphere", "note", f"{name}: {note}") for note in notes_of_kind(o.notes, "flat_sphere")]
    for line in dict.fromkeys(lines):  # once for all modes
        print_wrapped(line)
    if any(o.judgement is None for o in outcomes):
        raise typer.Exit(SOME_CLIPS_FAILED)
