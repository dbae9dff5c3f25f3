"""The command `batch`: many clips."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cache, lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from stabilize.cli.arguments import Json, Overwrite, Quiet, Scheduler
from stabilize.cli.capabilities import suggest_kernels
from stabilize.cli.options import Choices, with_settings_options
from stabilize.cli.tune import Browser, Port, check_libraries, tune_batch
from stabilize.errors import StabilizeError, UsageError
from stabilize.notes import files as notes
from stabilize.notes.escaping import clean
from stabilize.notes.note import Note
from stabilize.runtime.signals import Interrupted
from stabilize.terminal.printing import complain, say, say_json
from stabilize.terminal.progress import announce, bar_display, on_terminal, progress

# The library is imported inside the functions, so that --help is fast.
if TYPE_CHECKING:
    from rich.progress import TaskID

    from stabilize.batches.jobs import Job
    from stabilize.batches.run import ClipProgress, Result
    from stabilize.settings.config import Config

DEFAULT_FOLDER, DEFAULT_HANDLES = "stabilized", "1"
Sources = Annotated[
    list[Path] | None,
    typer.Argument(metavar="SRC", help="Videos, folders, clip lists (.csv), or a timeline (.otio, .edl, .xml)."),
]
Folder = Annotated[
    Path | None,
    typer.Option("--output", "-o", metavar="FOLDER", help=f"Output folder (default: {DEFAULT_FOLDER})."),
]
AtOnce = Annotated[
    int | None,
    typer.Option("--jobs", "-j", metavar="N", min=1, help="Clips to process in parallel (default: automatic)."),
]


MaxMemory = Annotated[
    float | None,
    typer.Option(
        "--max-memory",
        metavar="GB",
        min=0.1,
        help="Memory limit for all parallel clips together (default: most of the RAM).",
    ),
]
Logs = Annotated[
    Path | None,
    typer.Option(
        "--logs", metavar="FOLDER", help="Folder of gyro logs; each clip gets the log that matches its motion."
    ),
]
Handles = Annotated[
    str | None,
    typer.Option("--handles", metavar="TIME", help="Extra length at each cut of a timeline (default: 1 s)."),
]
Media = Annotated[
    Path | None,
    typer.Option("--media", metavar="FOLDER", help="Where to find the videos of a timeline."),
]
Watch = Annotated[bool, typer.Option("--watch", help="Keep watching the folders and process new clips, until Ctrl-C.")]
JoinAll = Annotated[
    bool, typer.Option("--join", help="Write one output for each recording that the camera has split into chapters.")
]
Tune = Annotated[
    bool, typer.Option("--tune", help="Afterwards, open the results in a browser to tune individual clips.")
]


class BatchError(StabilizeError):
    """Some clips of a batch could not be stabilised."""

    exit_code = 7


@dataclass(frozen=True, slots=True)
class BatchRequest:
    """The files and settings that the command line gives for a batch."""

    sources: list[Path]
    output: Path | None
    choices: Choices
    logs: Path | None = None
    """Folder of gyroscope logs."""
    join: bool = False
    """Whether chapters are joined."""


@with_settings_options("decode", "motion", "gyro", "fuse", "path", "render", "encode")
def batch(
    sources: Sources = None,
    *,
    choices: Choices,
    output: Folder = None,
    logs: Logs = None,
    handles: Handles = None,
    media: Media = None,
    join: JoinAll = False,
    at_once: AtOnce = None,
    max_memory: MaxMemory = None,
    scheduler: Scheduler = None,
    watch: Watch = False,
    tune: Tune = False,
    port: Port = 0,
    browser: Browser = True,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Stabilise many videos. To resume an interrupted batch, run the same command again."""
    if not sources:
        raise UsageError("no input was given: name videos, folders or a .csv list (SRC...)")
    memory_max_bytes = None if max_memory is None else round(max_memory * 1e9)
    limits = {"at_once": at_once, "memory_max_bytes": memory_max_bytes, "scheduler": scheduler}
    request = BatchRequest(sources, output, choices, logs, join)
    from stabilize.batches.timelines.formats import is_timeline

    if any(map(is_timeline, sources)):
        if len(sources) > 1 or join or watch or tune:
            raise UsageError("a timeline is a batch of its own: remove other inputs, --join, --watch and --tune")
        _steady_timeline(request, handles or DEFAULT_HANDLES, media, quiet, as_json, **limits)
        return
    if handles is not None or media is not None:
        raise UsageError("--handles and --media need a timeline (.otio, .edl or .xml): remove them")
    if tune:
        if watch or as_json:
            raise UsageError("--tune is interactive and cannot be used with --watch or --json; remove them")
        if join:
            raise UsageError("--tune shows single files and cannot be used with --join; remove one of them")
        _tune_clips(request, quiet, port=port, browser=browser, **limits)
        return
    steady = watch_clips if watch else steady_clips
    steady(request, quiet, as_json, **limits)


def steady_clips(request: BatchRequest, quiet: bool, as_json: bool, **limits: Any) -> None:
    """Stabilise all clips into a folder, show the results, and raise BatchError where any failed."""
    _steady(_job_finder(request, quiet or as_json)(), _folder(request.output), quiet, as_json, request.logs, **limits)


def _steady_timeline(
    request: BatchRequest, handles: str, media: Path | None, quiet: bool, as_json: bool, **limits: Any
) -> None:
    """Stabilise what a timeline uses, and write it relinked, also if some clips fail."""
    from stabilize.batches.run import check_jobs
    from stabilize.batches.timelines.relinking import plan_timeline, write_timeline
    from stabilize.cli.summary import show_warnings
    from stabilize.notes.note import notes_json

    (file,), folder, warnings, finished = request.sources, _folder(request.output), list[Note](), set[Path]()

    def note(warning: Note) -> None:
        warnings.append(warning)
        show_warnings([warning])

    plan = plan_timeline(file, folder, _config_of(request.choices), handles=handles, media=media, note=note)
    check_jobs(plan.jobs, folder, [file, request.choices.file], request.logs)
    failure = None
    try:
        _steady(plan.jobs, folder, quiet, as_json, request.logs, on_finished=finished.add, **limits)
    except BatchError as error:
        failure = error
    relinked = write_timeline(plan, finished)
    if as_json:
        say_json({"timeline": str(plan.target), "source": str(file), "relinked": relinked} | notes_json(warnings))
    elif not quiet:
        say(f"{plan.target}: {relinked} {'clip' if relinked == 1 else 'clips'} relinked to the results")
    if failure is not None:
        raise failure


def watch_clips(request: BatchRequest, quiet: bool, as_json: bool, **limits: Any) -> None:
    """Steady the clips of folders as they arrive. Ends only by a signal."""
    from stabilize.batches.watch import arriving

    for jobs in arriving(_job_finder(request, quiet or as_json)):
        try:
            _steady(jobs, _folder(request.output), quiet, as_json, request.logs, **limits)
        except BatchError as error:
            complain(str(error))


def _config_of(choices: Choices) -> Callable[[Path], Config]:
    """Return the function that gives the settings for each clip."""
    from stabilize.batches.jobs import per_clip, with_rate_of

    given = [*choices.values.values(), choices.duration]
    settings_of = per_clip(lambda open_clock: replace(choices, open_clock=open_clock).resolve(), given)
    return lambda source: with_rate_of(source, settings_of(source))


def _job_finder(request: BatchRequest, quiet: bool) -> Callable[[], list[Job]]:
    """Return a function that finds the clips and checks all files of the batch. It prints each note once."""
    from stabilize.batches.jobs import collect_jobs
    from stabilize.batches.run import check_jobs
    from stabilize.cli.summary import announce_substitute, show_warnings
    from stabilize.files.images import is_pattern
    from stabilize.video.chapters.detection import find_chapter_pair
    from stabilize.video.image_sequence import DEFAULT_FPS

    folder, inputs = _folder(request.output), [*request.sources, request.choices.file]
    suggest_kernels(quiet)
    note = cache(lambda message: show_warnings([message]))
    announce = cache(announce_substitute)
    chapter_pair = lru_cache(maxsize=1)(find_chapter_pair)  # --watch asks again every few seconds
    config_of = _config_of(request.choices)

    def find() -> list[Job]:
        jobs = collect_jobs(request.sources, folder, config_of, note=note, join=request.join)
        check_jobs(jobs, folder, inputs, request.logs)
        for job in jobs:
            announce(job.config.motion.flow)
        for job in () if quiet else (job for job in jobs if job.videos[1:]):
            note(notes.chapters_joined(job.videos))
        for job in () if quiet else (job for job in jobs if is_pattern(job.source) or os.path.isdir(job.source)):
            fps = job.config.decode.fps
            note(notes.image_rate(fps or DEFAULT_FPS, is_given=fps is not None))
        if not (request.join or quiet) and (pair := chapter_pair(tuple(job.source for job in jobs))):
            note(notes.chapters_not_joined(*pair))
        return jobs

    return find


def _tune_clips(request: BatchRequest, quiet: bool, *, port: int, browser: bool, **limits: Any) -> None:
    """Stabilise all clips, serve their page, and steady those again that were tuned there."""
    from stabilize.batches.jobs import with_tuned

    folder = _folder(request.output)
    check_libraries()
    jobs, failure = _with_logs(_job_finder(request, quiet)(), request.logs, not quiet), None
    try:
        _steady(jobs, folder, quiet, False, None, **limits)
    except BatchError as error:  # other settings may help
        failure = error
    if tune_batch(jobs, folder, port, browser, [*request.sources, request.choices.file]):
        _steady(with_tuned(jobs, folder), folder, quiet, False, None, **limits)
    elif failure is not None:
        raise failure


def _with_logs(jobs: list[Job], logs: Path | None, shown: bool) -> list[Job]:
    if logs is None:
        return jobs
    from stabilize.batches.logs import with_logs

    with progress(shown, "clips") as step:
        return with_logs(jobs, logs, step and (lambda done: step("logs", done, len(jobs))))


def _folder(output: Path | None) -> Path:
    """Where the results go. Raises UsageError for what is plainly meant as the name of one video."""
    from stabilize.video.encode.containers import CONTAINERS

    if output is not None and output.suffix.lower() in CONTAINERS and not output.is_dir():
        raise UsageError(
            f"{output}: is a video file name, but several videos need an output folder: give one, such as "
            f"-o {output.stem}, or run each video separately"
        )
    return output or Path(DEFAULT_FOLDER)


def _steady(
    jobs: list[Job],
    output: Path,
    quiet: bool,
    as_json: bool,
    logs: Path | None,
    *,
    on_finished: Callable[[Path], None] = lambda _: None,
    **limits: Any,
) -> None:
    """Run the jobs and show their results. `on_finished` is called with each output that is up to date."""
    from stabilize.batches.run import PAGE
    from stabilize.batches.run import batch as run_batch

    shown = not (quiet or as_json)
    jobs = _with_logs(jobs, logs, shown)
    counts, refused = {"done": 0, "kept": 0, "failed": 0}, 0
    timed: list[Result] = []
    with _resume_note(jobs), _progress(len(jobs), shown) as (step, clip_done):

        def report(job: Job, stage: str, done: int, total: int) -> None:
            if shown and not announce(stage, done, total, f"{job.source}: ") and step:
                step(job, stage, done, total)

        for result in run_batch(jobs, output, progress=report, **limits):
            counts[result.status] += 1
            refused += result.is_refused
            if result.status == "done" and not result.resumed:
                timed.append(result)
            if result.status != "failed":
                on_finished(result.job.target)
            clip_done(result)
            _show(result, quiet, as_json)
    if shown:
        if counts["done"] and not all(job.config.motion.is_log_only for job in jobs):
            say("The steadiness above is predicted; `stabilize score` measures it.")
        if timed:
            say(_usage_line(timed, len(jobs)))
        say(f"{counts['done']} done, {counts['kept']} already done, {counts['failed']} failed; {output / PAGE}")
    if counts["failed"]:
        raise BatchError(f"{counts['failed']} of {len(jobs)} clips failed; {_remedy(counts['failed'], refused)}")


def _usage_line(timed: list[Result], clips: int) -> str:
    """Return the total time and the highest peak memory of the clips that this batch processed from start to end."""
    seconds = sum(result.seconds for result in timed)
    peak_bytes = max(result.peak_memory_bytes or 0 for result in timed)
    memory = f", peak memory {peak_bytes / 1e6:.0f} MB per clip" if peak_bytes else ""
    return f"processing time {seconds:.1f} s (sum over {len(timed)} of {clips} clips){memory}"


def _remedy(failed: int, refused: int) -> str:
    """Say what to do about the `failed` clips, of which `refused` have an output that may not be replaced."""
    retry = "fix the cause and run the same command to retry"
    if not refused:
        return f"{retry} them"
    choices = "choose another output folder, or use --overwrite"
    if refused == failed:
        return f"their outputs already exist: {choices} to replace them"
    return f"for the {refused} whose output already exists, {choices}; {retry} the rest"


@contextmanager
def _resume_note(jobs: list[Job]) -> Iterator[None]:
    """After a stop signal, say if a clip has deleted checkpoints or left some; its process cannot say so."""
    from stabilize.storage.checkpoints import DELETED_NOTE, RESUME_NOTE, SUFFIX, resume_folder, saved_receipts

    earlier = [(job.target, _modified_s(job.target), saved_receipts(job.target)) for job in jobs]
    try:
        yield
    except Interrupted as interrupt:
        # A clip that has written its output has removed the checkpoints that it used, too.
        if any(saved - saved_receipts(target) for target, time_s, saved in earlier if _modified_s(target) == time_s):
            interrupt.add_note(DELETED_NOTE)
        if any(resume_folder(job.target).exists() for job in jobs):
            interrupt.add_note(RESUME_NOTE.format(f"*{SUFFIX}"))
        raise


def _modified_s(file: Path) -> float | None:
    return os.path.getmtime(file) if os.path.exists(file) else None


def _show(result: Result, quiet: bool, as_json: bool) -> None:
    if as_json:
        facts = {"status": result.status, "source": str(result.job.source), "target": str(result.job.target)}
        report = None if result.report is None else result.report.record()
        usage = {"seconds": result.seconds, "peak_memory_bytes": result.peak_memory_bytes, "resumed": result.resumed}
        say_json(facts | usage | {"verdict": result.verdict, "error": result.error, "report": report})
    elif result.status == "failed":
        clip = f"{result.job.source}: "
        complain(f"failed: {'' if clip in result.error else clip}{result.error}")
    else:
        if not quiet:
            say(f"{result.job.target}: {result.verdict or 'already done'}")
        if result.report is not None:
            from stabilize.cli.summary import show_warnings
            from stabilize.reporting.summary import operands_text

            if not quiet and (operands := operands_text(result.report)):
                say(f"  {operands}")
            show_warnings(result.report.notes or result.report.warnings, quiet=quiet, about=str(result.job.source))


@contextmanager
def _progress(clips: int, shown: bool) -> Iterator[tuple[ClipProgress | None, Callable[[Result], None]]]:
    """A bar for all clips and one for each that runs; off a terminal the results are progress enough."""
    if not (shown and on_terminal()):
        yield None, lambda _: None
        return
    bars: dict[Path, TaskID] = {}
    with bar_display("{task.description}") as display:
        overall = display.add_task("clips", total=clips)

        def step(job: Job, stage: str, done: int, total: int) -> None:
            if job.target not in bars:
                bars[job.target] = display.add_task("")
            name = f"{clean(job.source.name)}: {stage}"
            display.update(bars[job.target], description=name, completed=done, total=max(done, total) or None)

        def clip_done(result: Result) -> None:
            display.advance(overall)
            if result.job.target in bars:
                display.remove_task(bars.pop(result.job.target))

        yield step, clip_done
