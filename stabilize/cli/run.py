"""The command `run`, and the steps that `render` shares with it: open the source, plan, write, print."""

import os
import sys
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli.arguments import (
    Gyro,
    Json,
    Mask,
    Output,
    Overwrite,
    Quiet,
    Scheduler,
    names_file,
    output_file,
    require_video,
)
from stabilize.cli.capabilities import suggest_kernels
from stabilize.cli.chapters import Join, find_chapters, joined_video, search_warnings, suggest_join
from stabilize.cli.forecast import say_forecast
from stabilize.cli.inputs import PIPE, Input, base_name, describe, find_sequence, source_files, video_file
from stabilize.cli.options import Choices, with_settings_options
from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files.collisions import File
from stabilize.files.leftovers import temporary_folder
from stabilize.runtime.parallel import prepare_process, run_meanwhile
from stabilize.settings.options.times import Clock, seconds_of
from stabilize.terminal.printing import complain
from stabilize.terminal.progress import progress
from stabilize.terminal.shell import quote

if TYPE_CHECKING:
    from concurrent.futures import Executor

    from stabilize.core import Motion
    from stabilize.files.image_names import ImageSequence
    from stabilize.pipeline.plan import RunPlan
    from stabilize.pipeline.request import RunRequest
    from stabilize.reporting.solution import Solution
    from stabilize.settings.config import Config

PREVIEW_S_MAX = 600
Inputs = Annotated[
    list[Path] | None,
    typer.Argument(
        metavar="IN",
        help="A video or image sequence (img%04d.png). Several videos go into the folder of -o (default: stabilized).\n"
        "`-` reads standard input. Several videos or a folder run as a batch and keep their names, unless --join is "
        "given.",
    ),
]
NumberOfWorkers = Annotated[
    int,
    typer.Option(
        "--workers", min=1, metavar="N", help="Split a long video among N processes; useful with more than 4 cores."
    ),
]
Preview = Annotated[
    str | None,
    typer.Option(
        "--preview",
        metavar="SECONDS",
        help="Render a quick, small preview of the shakiest part.\nSECONDS@TIME, such as 5@1:23, picks the part.",
    ),
]
Cached = Annotated[bool, typer.Option("--cache/--no-cache", help="Reuse the cached motion analysis.")]
Compare = Annotated[
    Path | None, typer.Option("--compare", metavar="FILE", help="Also write input and output side by side.")
]


@with_settings_options("part", "decode", "motion", "gyro", "fuse", "path", "render", "encode")
def run(
    sources: Inputs = None,
    *,
    choices: Choices,
    output: Output = None,
    join: Join = False,
    preview: Preview = None,
    compare: Compare = None,
    mask: Mask = None,
    gyro: Gyro = None,
    cached: Cached = True,
    workers: NumberOfWorkers = 1,
    scheduler: Scheduler = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Stabilise a video, keeping its audio, subtitles and metadata where possible. Rolling shutter (jello) is
    corrected. With a gyro log, OIS is modelled too.
    """
    sources, silent = sources or [], quiet or as_json
    source = require_video(sources[0] if sources else None)
    from stabilize.batches.timelines.formats import is_timeline

    if is_timeline(source):
        raise UsageError(f"{source}: is not a video; stabilise a timeline with `stabilize batch {quote(source)}`")
    chapters = find_chapters(sources, silent) if join else []
    warnings = search_warnings(sources, chapters, silent) if join else ()
    source, pictures = (chapters[0], None) if join else (source, find_sequence(sources))
    from stabilize.pipeline.clocks import joined_clock
    from stabilize.pipeline.plan import plan_run
    from stabilize.pipeline.request import RunRequest

    request = RunRequest(
        None if output is None else Path(output),
        gyro=gyro,
        mask=mask,
        compare=compare,
        workers=workers,
        scheduler=scheduler,
        cached=cached,
        preview=preview is not None,
        named=choices.named,
        local_workers=scheduler is None,
    )
    if not join and pictures is None and (len(sources) > 1 or os.path.isdir(source)):
        _run_several(sources, choices, request, quiet=quiet, as_json=as_json)
        return
    choices = replace(choices, open_clock=lambda _: joined_clock(chapters)) if join else choices
    config = choices.resolve()
    if not names_file(output):
        name = output_file(output, _default_output(source, pictures, config, request))
        request = replace(request, target=name, replaces_preview=request.preview)
    with open_source(source, pictures, config, request, [choices.file], quiet=silent, chapters=chapters) as opened:
        found, request = opened
        if found.file == source and not (join or silent):
            suggest_join(source)
        with _preload_gyro_code(config):
            plan = plan_run(found.file, config, request)
        if preview is not None:
            plan = _plan_preview(plan, preview, partial(choices.open_clock, config), silent=silent)
        write_clip(plan, quiet, as_json, warnings=(*warnings, *found.warnings), source=found.argument)


def _preload_gyro_code(config: Config) -> AbstractContextManager[None]:
    """Import the gyro code while the video is probed, if the run has no analysis during which to import it."""
    from stabilize.pipeline.stages.sync import import_gyro_code

    return run_meanwhile(import_gyro_code) if config.motion.is_log_only else nullcontext()


@contextmanager
def open_source(
    source: Path,
    pictures: ImageSequence | None,
    config: Config,
    request: RunRequest,
    others: Sequence[File],
    *,
    quiet: bool,
    chapters: Sequence[Path] = (),
) -> Iterator[tuple[Input, RunRequest]]:
    """Refuse what can be refused without the video, then provide the source as a video file.

    `others` are the other files that the command reads. The request comes back with the numbers of an image sequence.
    `chapters` are the files to join, of which `source` is the first.
    """
    from stabilize.pipeline.plan import check_outputs, with_output_rate
    from stabilize.pipeline.rules import check_rules

    assert request.target is not None
    target = Path(request.target)
    if pictures is not None:
        request = replace(request, frame_numbers=tuple(pictures.numbers), images=pictures.files)
    check_rules(config if pictures else with_output_rate(config), request)
    if str(source) != PIPE:
        base_name(source, pictures)  # a missing video is reported before anything about the outputs
    others = [*others, *(file for chapter in chapters[1:] for file in source_files(chapter, None, config))]
    check_outputs([*others, *source_files(source, pictures, config, request.gyro)], request, config.encode.overwrite)
    if pictures is not None and not quiet:
        describe(pictures, config)
    prepare_process()
    if chapters:
        opened = joined_video(chapters, target, quiet)
    elif str(source) == PIPE:
        opened = _from_stdin(target)
    else:
        opened = video_file(source, pictures, target, config, quiet=quiet)
    with opened as found:
        yield found, request


def write_clip(
    plan: RunPlan,
    quiet: bool,
    as_json: bool,
    motion: Motion | None = None,
    solution: Solution | None = None,
    *,
    warnings: Sequence[str] = (),
    source: Path | None = None,
) -> None:
    """Execute a plan with progress on stderr, and print its report, to which the caller's `warnings` are added.

    `motion` or `solution` is a saved one. `source` names the input in the report, in place of a temporary file.
    """
    from stabilize.cli.summary import announce_substitute, show_report, sizes_text
    from stabilize.pipeline.context import Run
    from stabilize.pipeline.writing import write_run

    suggest_kernels(quiet or as_json)
    if motion is None and solution is None:
        announce_substitute(plan.config.motion.flow)
    if not (quiet or as_json):
        say_forecast(plan)
    with progress(not (quiet or as_json)) as step, _executor(plan.request) as executor:
        planned = Run(plan, step, saved_motion=motion, saved_solution=solution, executor=executor)
        report = write_run(planned, warnings)
    show_report(report if source is None else replace(report, source=str(source)), quiet, as_json, sizes_text(plan))


def _executor(request: RunRequest) -> AbstractContextManager[Executor | None]:
    if request.workers == 1:
        return nullcontext()
    from stabilize.batches.workers import cluster_executor, process_executor

    count, scheduler = request.workers, request.scheduler
    return process_executor(count) if scheduler is None else cluster_executor(scheduler, count)


def _run_several(sources: list[Path], choices: Choices, request: RunRequest, *, quiet: bool, as_json: bool) -> None:
    from stabilize.video.encode.containers import CONTAINERS

    if request.target is None and len(sources) == 2 and os.path.isfile(sources[0]) and not os.path.lexists(sources[1]):
        raise InputError(f"{sources[1]}: no such file; if it is the output, write -o {quote(sources[1])}")
    names_video = request.target is not None and Path(request.target).suffix.lower() in CONTAINERS
    if names_video and len(sources) == 2 and sources[1].suffix.lower() in (".csv", ".gcsv"):
        raise UsageError(f"{sources[1]}: is not a video; if it is the gyro log, write --gyro {quote(sources[1])}")
    if request.mask or request.gyro or request.preview or request.compare:
        raise UsageError(
            "--mask, --gyro, --preview and --compare need a single video; for several logs, see `stabilize batch -h`"
        )
    if request.workers > 1 or request.is_pipe:
        raise UsageError("--workers and `-o -` need a single video; several run in parallel and go into a folder")
    from stabilize.cli import batch

    folder = None if request.target is None else Path(request.target)
    clips = batch.BatchRequest(sources, folder, choices)
    batch.steady_clips(clips, quiet, as_json, scheduler=request.scheduler)


def _default_output(source: Path, pictures: ImageSequence | None, config: Config, request: RunRequest) -> Path:
    from stabilize.video.encode.containers import default_output

    if str(source) == PIPE:
        raise UsageError("reading standard input needs an output: stabilize run - -o OUT, or `-o -` for a pipe")
    name = base_name(source, pictures).absolute()
    if request.preview:
        return name.with_name(f"{name.stem}_preview.mp4")
    return default_output(name, config.encode.named_codec)


def _plan_preview(plan: RunPlan, text: str, open_clock: Callable[[], Clock | None], *, silent: bool) -> RunPlan:
    """Return the plan for `--preview SECONDS[@TIME]`, given that of the whole video."""
    from stabilize.pipeline.preview_plan import plan_preview

    seconds, _, at = text.partition("@")
    length_s = seconds_of("--preview", seconds, open_clock, after_s=0.0)
    at_s = seconds_of("--preview", at, open_clock) if at else None
    if not 0 < length_s <= PREVIEW_S_MAX:
        raise UsageError(f"--preview {text}: give a duration of up to {PREVIEW_S_MAX} seconds, such as 5 or 5@1:23")
    preview = plan_preview(plan, length_s, at_s)
    if not silent:
        part = preview.config.part
        complain(f"preview: from {part.start_s:.1f} to {part.end_s or 0:.1f} s")
    return preview


@contextmanager
def _from_stdin(output: Path) -> Iterator[Input]:
    """Copy standard input to a file: the video is read twice, and a pipe can be read only once."""
    from stabilize.video.encode.mux import output_errors

    folder = None if str(output) == PIPE else output.absolute().parent
    with file_errors(), temporary_folder(folder) as place:
        file = place / "standard input"
        with output_errors(output), file.open("wb") as stream:
            checksum = 0
            while data := sys.stdin.buffer.read(1 << 20):
                stream.write(data)
                checksum = zlib.crc32(data, checksum)
        with suppress(OSError):  # checkpoints recognise their input by its modification time, among other things
            os.utime(file, (checksum >> 1, checksum >> 1))
        yield Input(file, file, argument=Path(PIPE))
