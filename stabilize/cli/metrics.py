"""The command `metrics`: measure stabilised videos, and print tables or JSON."""

import math
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from stabilize.files import check_files, write_text
from stabilize.metrics.errors import MetricsError, MismatchError, UsageError, VideoReadError, file_errors
from stabilize.metrics.protocols import violation, violation_warning
from stabilize.notes.messages import Message
from stabilize.notes.note import notes_of_kind
from stabilize.terminal.printing import complain, print_note, say, say_json

if TYPE_CHECKING:
    from stabilize.metrics.judging import Session
    from stabilize.metrics.model import Judgement

MODE_HELP = (
    "Metric definitions: robust (the default), or those of a paper's script: dvs, difrint (which FuSta modifies), "
    "difrint-v0 or nndvs. flow is our own accumulated optical flow, not FuSta's. Separate several with commas."
)
Mode = Annotated[list[str] | None, typer.Option("--mode", metavar="MODE", help=MODE_HELP, show_default=False)]
Quiet = Annotated[bool, typer.Option("--quiet", "-q", help="Do not show progress.")]
Outputs = Annotated[
    list[Path],
    typer.Argument(
        metavar="OUT", help="The stabilised video, several that were made from one input, or a folder of them."
    ),
]
Reference = Annotated[
    Path | None,
    typer.Option(
        "--ref",
        help="The input video, before stabilisation. Needed for distortion and cropping ratio. "
        "The default is the file that the output's metadata names, or the video NAME beside NAME_stabilized.EXT, "
        "if their content matches.",
    ),
]
TRACK_REGION_HELP = "Measure motion only in this rectangle: X,Y,WIDTH,HEIGHT in pixels or percent. It can be repeated."
IGNORE_HELP = "Do not measure motion in this rectangle, written as for --track-region."
TrackRegion = Annotated[list[str] | None, typer.Option("--track-region", metavar="REGION", help=TRACK_REGION_HELP)]
Ignore = Annotated[list[str] | None, typer.Option("--ignore", metavar="REGION", help=IGNORE_HELP)]
PROJECTION_HELP = "equirect measures the rotational shake of 360-degree video; auto does if a video has that metadata."
Projection = Annotated[str, typer.Option("--projection", metavar="auto|equirect", help=PROJECTION_HELP)]
Flat = Annotated[bool, typer.Option("--flat", help="Measure 360-degree video as if it were flat.")]
FPS_HELP = "Frame rate of image sequences. The default is that of the other video, or 30 if both are images."
Fps = Annotated[float | None, typer.Option("--fps", help=FPS_HELP, show_default=False)]


def metrics_command(
    outs: Outputs,
    *,
    ref: Reference = None,
    no_ref: Annotated[bool, typer.Option("--no-ref", help="Do not look for the input; measure only motion.")] = False,
    mode: Mode = None,
    track_region: TrackRegion = None,
    ignore: Ignore = None,
    projection: Projection = "auto",
    flat: Flat = False,
    show_all: Annotated[bool, typer.Option("--all", help="Print all metrics, not only the main ones.")] = False,
    explain: Annotated[bool, typer.Option("--explain", help="Print the definitions of the main metrics too.")] = False,
    fps: Fps = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print all metrics as JSON.")] = False,
    csv: Annotated[Path | None, typer.Option("--csv", help="Write per-frame measurements to this CSV file.")] = None,
    report: Annotated[
        Path | None, typer.Option("--report", help="Write an HTML report with video players and plots to this file.")
    ] = None,
    overwrite: Annotated[bool, typer.Option("--overwrite", "-y", help="Replace an existing CSV or HTML file.")] = False,
    quiet: Quiet = False,
) -> None:
    """Measure the stability, distortion, cropping ratio, residual shake, swim and worst jerk of a stabilised video.

    The video may come from any stabiliser, also as a folder or a pattern of images. Several outputs are compared side
    by side. A trim, a delay or another frame rate is found automatically. 360-degree video gets its rotational shake
    in degrees.
    """
    from stabilize.metrics.inputs.input_search import choose_input, expand_folders, input_candidates
    from stabilize.metrics.judging import open_session
    from stabilize.metrics.modes import parse_modes
    from stabilize.metrics.parallel import prepare_process
    from stabilize.metrics.progress import progress
    from stabilize.metrics.robust.selection import select
    from stabilize.metrics.sphere.projection import flat_only
    from stabilize.metrics.video import files_of, probe, unchanged

    modes = parse_modes(mode or ())
    _check_reference(ref, no_ref, outs[0])
    outs = expand_folders(outs)
    prepare_process()
    _check_file_options(outs, modes, csv, report)
    has_regions = bool(track_region or ignore)
    if has_regions and modes != ("robust",):
        raise UsageError("the papers' scripts measure whole frames: use --track-region and --ignore with --mode robust")
    candidates = [] if no_ref or ref else input_candidates(outs)
    inputs = [file for video in (*outs, *(candidates if ref is None else [ref])) for file in files_of(video)]
    with file_errors():
        check_files(inputs, [csv, report], overwrite)
    show_progress, failures = not (quiet or as_json), _Failures(outs)
    outs = _readable(outs, ref, failures)
    if ref is None and not no_ref:
        with progress("checking the input", None, show_progress):
            ref = choose_input(outs, candidates, print_note, projection, flat=flat)
    if projection == "equirect" and (report or has_regions):
        raise flat_only("--report" if report else "--ignore" if ignore else "--track-region")
    if csv is not None and ref is None and modes[0] not in ("robust", "flow"):
        raise UsageError(f"--csv has no values per frame in mode {modes[0]} without the input: pass it with --ref")
    selection = select(track_region or (), ignore or (), probe(ref or outs[0]).size) if has_regions else None
    texts: dict[Path, str] = {}
    main_only = not (show_all or as_json or csv or report)
    session = open_session(outs, ref, modes, projection, flat=flat, selection=selection, fps=fps, main_only=main_only)
    with unchanged(*outs, ref), closing(session):
        by_mode = _measure_all(session, outs, failures, show_progress)
        if csv is not None:
            texts[csv] = _frames_csv(by_mode[modes[0]][0])
        if report is not None:
            from stabilize.metrics.report.page import report_page

            with progress(f"writing {report.name}", None, show_progress):
                texts[report] = report_page(*by_mode["robust"])
    try:
        for path, text in texts.items():
            with file_errors():
                write_text(path, text, inputs, overwrite)
    finally:  # print the scores even if the files cannot be written
        _print_results(by_mode, as_json, show_all, explain, is_list=len(failures.outs) * len(modes) > 1)
    for path in texts if show_progress else ():
        complain(f"wrote {path}")
    failures.raise_if_any()


@dataclass
class _Failures:
    """The outputs that could not be measured. One of several does not stop the others."""

    outs: list[Path]
    errors: dict[Path, MetricsError] = field(default_factory=dict)

    @contextmanager
    def skipping(self, out: Path) -> Iterator[None]:
        """Report an error of this output and go on, unless no other output is left."""
        try:
            yield
        except (VideoReadError, MismatchError) as error:
            self.errors[out] = error
            if self.errors.keys() == set(self.outs):
                raise
            complain(Message("not measured: ", error))

    def raise_if_any(self) -> None:
        """Raise an error of the same type as the first, which names all skipped outputs."""
        if self.errors:
            first, names = next(iter(self.errors.values())), ", ".join(map(str, self.errors))
            raise type(first)(f"{len(self.errors)} of {len(self.outs)} videos could not be measured: {names}")


def _readable(outs: list[Path], ref: Path | None, failures: _Failures) -> list[Path]:
    """Return the outputs that can be opened. An unreadable input is an error for all of them."""
    from stabilize.metrics.video import probe

    if len(outs) == 1:  # its error needs no check in advance
        return outs
    if ref is not None:
        probe(ref)
    for out in outs:
        with failures.skipping(out):
            probe(out)
    return [out for out in outs if out not in failures.errors]


def _measure_all(
    session: Session, outs: list[Path], failures: _Failures, show_progress: bool
) -> dict[str, list[Judgement]]:
    """Return the results by mode, of the outputs that could be measured in all modes."""
    from stabilize.metrics.names import distinct_names
    from stabilize.metrics.progress import progress
    from stabilize.metrics.video import expected_frames, probe

    names, results = distinct_names(set(outs)), []

    def measure(out: Path, mode: str) -> Judgement:
        label = f"measuring {names[out]}" + f" ({mode})" * (len(session.modes) > 1)
        with progress(label, expected_frames(probe(out)), show_progress) as tick:
            return session.judge(out, tick, mode)

    for out in outs:
        with failures.skipping(out):
            results.append({mode: measure(out, mode) for mode in session.modes})
    return {mode: [result[mode] for result in results] for mode in session.modes}


def _print_results(
    by_mode: dict[str, list[Judgement]], as_json: bool, show_all: bool, explain: bool, *, is_list: bool
) -> None:
    everything = [judgement for judgements in by_mode.values() for judgement in judgements]
    if as_json:
        _print_json(everything, is_list)
    else:
        for judgements in by_mode.values():
            _print_tables(judgements, show_all, explain)
    _ask_if_swapped(everything)
    _warn_of_violations(everything)
    _warn_of_layers(everything)


def _check_reference(ref: Path | None, no_ref: bool, out: Path) -> None:
    from stabilize.metrics.inputs.input_search import expand_folders

    if no_ref and ref is not None:
        raise UsageError("--ref and --no-ref contradict each other: give only one")
    if ref is not None and expand_folders([ref]) != [ref]:
        raise UsageError(f"--ref takes one video, but {ref} is a folder of them: use stabilize score {ref} {out}")


def _check_file_options(outs: list[Path], modes: tuple[str, ...], csv: Path | None, report: Path | None) -> None:
    if report is not None and "robust" not in modes:
        raise UsageError(f"--report needs the mode robust: use --mode robust,{','.join(modes)}")
    if csv is not None and len(modes) > 1:
        raise UsageError(f"--csv writes the frames of one mode, but {len(modes)} were given: give only one")
    if csv is not None and len(outs) > 1:
        raise UsageError(f"--csv writes the frames of one video, but {len(outs)} were given: give only one")


def _warn_of_violations(judgements: list[Judgement]) -> None:
    """Print one warning for each mode, which names all outputs that violate its protocol."""
    outputs: dict[tuple[str, str], list[str]] = {}
    for judgement in judgements:
        if note := violation(judgement.notes):
            outputs.setdefault((judgement.mode, note), []).append(str(judgement.out.path))
    for (mode, note), names in outputs.items():
        print_note(violation_warning("each of " * (len(names) > 1) + ", ".join(names), mode, note), "warning")


def _warn_of_layers(judgements: list[Judgement]) -> None:
    from stabilize.metrics.robust.layers import find_layer_note

    for judgement in judgements:
        if note := find_layer_note(judgement.notes):
            remedy = "Select the scene with --track-region, or exclude the object with --ignore"
            print_note(f"{judgement.out.path}: {note}. {remedy}", "warning")


def _ask_if_swapped(judgements: list[Judgement]) -> None:
    pairs = ((one.out.path, one.ref.path) for one in judgements if one.ref and notes_of_kind(one.notes, "swapped"))
    for out, ref in dict.fromkeys(pairs):
        print_note(
            f"are the arguments swapped? {out} shakes more than {ref} and shows a wider view. "
            "The stabilised video comes first, and --ref takes its input",
            "warning",
        )


def _print_json(judgements: list[Judgement], is_list: bool) -> None:
    from stabilize.metrics.verdict import verdict

    facts: list[dict[str, Any]] = [
        {"verdict": verdict(one), "timing": asdict(one.timing), "projection": one.projection} | one.as_dict()
        for one in judgements
    ]
    say_json(facts if is_list else facts[0])


def _print_tables(judgements: list[Judgement], show_all: bool, explain: bool) -> None:
    from stabilize.metrics.names import output_names
    from stabilize.metrics.tables import comparison_table, headline_table, print_table, scores_table
    from stabilize.metrics.verdict import verdict

    if judgements[0].mode == "robust":
        for name, judgement in zip(output_names(judgements), judgements, strict=True):
            say(f"{name}: {verdict(judgement)}")
        say("")
    if show_all:
        print_table(scores_table(judgements[0]) if len(judgements) == 1 else comparison_table(judgements))
    else:
        print_table(headline_table(judgements, explain=explain))


def _frames_csv(judgement: Judgement) -> str:
    """Return one row per frame; values that could not be measured are empty cells."""
    names = list(judgement.frames)
    lines = [",".join(names)]
    for row in zip(*judgement.frames.values(), strict=True):
        lines.append(",".join(f"{value:.6g}" if math.isfinite(value) else "" for value in row))
    return "\n".join(lines) + "\n"
