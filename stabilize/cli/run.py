"""The command `run`: a steady video from one command."""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from localfiles import check_files
from localfiles.leftovers import temporary_folder
from localfiles.terminal import complain
from stabilize.cli.commands import Gyro, Json, Mask, Output, Overwrite, Quiet, Scheduler, require_video
from stabilize.cli.forecast import say_forecast
from stabilize.cli.inputs import PIPE, Input, base_name, describe, find_sequence, source_files, video_file, with_rate
from stabilize.cli.options import Choices, parse_clock, with_settings_options
from stabilize.cli.progress import duration
from stabilize.errors import UsageError, file_errors
from stabilize.runtime.parallel import prepare_process
from stabilize.settings import PartConfig

if TYPE_CHECKING:
    from stabilize.config import Config
    from stabilize.reporting.report import Report
    from stabilize.runtime.progress import StageProgress
    from stabilize.video.image_sequence import Pictures
    from stabilize.video.probe import MediaInfo

PREVIEW_S_MAX = 600
Inputs = Annotated[
    list[Path] | None,
    typer.Argument(
        metavar="IN...",
        help="The video, or numbered pictures as img%04d.png; several videos are steadied as by `batch`.",
        show_default=False,
    ),
]
NumberOfWorkers = Annotated[
    int,
    typer.Option(
        "--workers",
        min=1,
        metavar="N",
        help="Processes for a long video, each of which renders a part: for machines with more than 4 cores.",
    ),
]
Preview = Annotated[
    str | None,
    typer.Option(
        "--preview",
        metavar="SECONDS[@TIME]",
        help="Only so many seconds, small and quick: where the camera shakes most, or around a time, as 5@1:23.",
        show_default=False,
    ),
]
Cached = Annotated[
    bool,
    typer.Option(
        "--cache/--no-cache",
        help="Whether the analysis is kept, and used again where nothing of it differs.",
    ),
]
Compare = Annotated[
    Path | None,
    typer.Option(
        "--compare", metavar="FILE", help="A second video, with input and output side by side.", show_default=False
    ),
]


@with_settings_options("part", "decode", "motion", "gyro", "fuse", "path", "render", "encode")
def run(
    sources: Inputs = None,
    *,
    choices: Choices,
    output: Output = None,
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
    """Stabilise a video; audio, metadata and everything else in the file is kept."""
    config = choices.resolve()
    source = require_video(sources[0] if sources else None)
    extras = Extras(preview, compare, mask, gyro, workers, scheduler, cached, quiet, as_json, choices.file)
    pictures = find_sequence(sources or [])
    config = with_rate(config, pictures)
    if pictures is None and (len(sources or ()) > 1 or os.path.isdir(source)):
        _steady_several(sources or [], output, config, extras)
        return
    _check_extras(config, extras)
    target = _checked_target(source, pictures, output, config, extras)
    for line in () if pictures is None else describe(pictures, config, quiet):
        complain(line)
    with _from_stdin(target) if str(source) == PIPE else video_file(source, pictures, target, config) as found:
        if _is_frame_by_frame(target):
            _frame_by_frame(found, target, config, extras)
        else:
            _steady_one(found, target, config, extras, replaces=output is None and preview is not None)


@dataclass(frozen=True, slots=True)
class Extras:
    """What `run` was asked for besides the settings."""

    preview: str | None
    compare: Path | None
    mask: Path | None
    gyro: Path | None
    workers: int
    scheduler: str | None
    cached: bool
    quiet: bool
    as_json: bool
    config_file: Path | None


def _steady_several(sources: list[Path], output: Path | None, config: Config, extras: Extras) -> None:
    if any(value is not None for value in (extras.mask, extras.gyro, extras.preview, extras.compare)):
        raise UsageError(
            "--mask, --gyro, --preview and --compare are of one video; for several, a list names logs: see `batch`"
        )
    if extras.workers > 1 or str(output) == PIPE:
        raise UsageError("--workers and `-o -` are of one video; several are done side by side, into a folder")
    from stabilize.cli.batch import Request, steady_clips

    request = Request(sources, output, config, extras.config_file)
    steady_clips(request, extras.quiet, extras.as_json, scheduler=extras.scheduler)


def _check_extras(config: Config, extras: Extras) -> None:
    if extras.scheduler is not None and extras.workers == 1:
        raise UsageError("--scheduler needs --workers N: in how many parts the video is rendered")
    if extras.mask is not None and extras.workers > 1:
        raise UsageError("--mask and --workers cannot be used together")
    if extras.compare is not None and config.render.has_own_times:
        raise UsageError("--compare shows frames of the same time: leave --slow, --speed, --fps and --hyperlapse out")
    if extras.workers > 1 and (config.part != PartConfig() or extras.preview is not None):
        raise UsageError("--workers renders whole videos: leave --start, --end and --preview out")


def _is_frame_by_frame(target: Path) -> bool:
    from stabilize.video.image_sequence import is_pattern

    return str(target) == PIPE or is_pattern(target)


def _checked_target(
    source: Path, pictures: Pictures | None, output: Path | None, config: Config, extras: Extras
) -> Path:
    """Return the main output, after checking all files of the run. Raises UsageError, InputError, OutputError."""
    from stabilize.streaming.sinks import check_sink
    from stabilize.video.encode.containers import container_of, default_output
    from stabilize.video.image_sequence import is_pattern, sequence_outputs

    if str(source) == PIPE and output is None:
        raise UsageError("say where the video is to go: stabilize run - -o OUT, or `-o -` for a pipe")
    name = source if str(source) == PIPE else base_name(source, pictures).absolute()
    preview = name.with_name(f"{name.stem}_preview.mp4") if output is None and extras.preview is not None else None
    target = output or preview or default_output(name, config.encode.codec)
    has_more = any(value is not None for value in (extras.mask, extras.preview, extras.compare)) or extras.workers > 1
    if has_more and _is_frame_by_frame(target):
        raise UsageError("--mask, --preview, --compare and --workers cannot be used with a pipe or an image sequence")
    inputs = [extras.config_file, *source_files(source, pictures, config, extras.gyro)]
    if str(target) == PIPE:
        check_sink(PIPE, inputs, config.encode.overwrite)
        return target
    if not is_pattern(target):
        container_of(target)  # an unknown format is a usage error, whatever lies at that name
    files = sequence_outputs(target, pictures.numbers[0] if pictures else 1) if is_pattern(target) else [target]
    outputs = [*files, extras.mask, extras.compare]
    with file_errors():
        check_files(inputs, outputs, config.encode.overwrite, replaceable=[target] if _is_replaceable(preview) else [])
    return target


def _is_replaceable(preview: Path | None) -> bool:
    if preview is None:
        return False
    from stabilize.pipeline.preview import is_preview

    return is_preview(preview)


def _steady_one(source: Input, output: Path, config: Config, extras: Extras, *, replaces: bool) -> None:
    """`replaces`: the output is tagged as a preview, and replaces a file with that tag once it is complete."""
    from stabilize.cli.plan import plan
    from stabilize.cli.progress import progress
    from stabilize.cli.summary import show_report
    from stabilize.config import with_overwrite
    from stabilize.pipeline import decided
    from stabilize.rendering.side_by_side import check_side_by_side
    from stabilize.video.probe import probe

    info = decided(probe(source.file), config)
    target = plan(info, output, config).output.target  # refuses unsuitable settings before any work is done
    if extras.compare is not None:
        check_side_by_side(info, extras.compare, config.encode)
    prepare_process()
    if extras.preview is not None:
        config = _previewed(info, extras.preview, target, config, extras)
    if not (extras.quiet or extras.as_json):
        say_forecast(info, config)
    written = with_overwrite(config) if replaces and _is_replaceable(target) else config
    with progress(not (extras.quiet or extras.as_json)) as step:
        report = _steadied(replace(info, is_previewed=replaces), target, written, step, extras)
        if extras.compare is not None:
            _compare(info, target, extras.compare, config, step)
    show_report(report, extras.quiet, extras.as_json)


def _previewed(info: MediaInfo, text: str, target: Path, config: Config, extras: Extras) -> Config:
    """The settings of a preview."""
    from stabilize.pipeline.motion_cache import kept_motion
    from stabilize.pipeline.preview import preview_config

    seconds, _, at = text.partition("@")
    length_s, at_s = parse_clock(seconds), parse_clock(at) if at else None
    if not isinstance(length_s, float) or not 0 < length_s <= PREVIEW_S_MAX or isinstance(at_s, str):
        raise UsageError(f"--preview {text}: give seconds, up to {PREVIEW_S_MAX}, as 5, or 5@1:23 for a place")
    found = (kept_motion(info, config, matches) for matches in (True, False)) if extras.cached and at_s is None else ()
    motion = next((one for one in found if one is not None), None)
    config = preview_config(info, length_s, at_s, config, motion, target)
    if not (extras.quiet or extras.as_json):
        complain(f"preview: from {duration(config.part.start_s)} to {duration(config.part.end_s or 0)}")
    return config


def _steadied(info: MediaInfo, target: Path, config: Config, step: StageProgress | None, extras: Extras) -> Report:
    if extras.workers == 1:
        from stabilize.pipeline import stabilize_video
        from stabilize.pipeline.motion_cache import measure_once

        analysis = measure_once if extras.cached else None
        return stabilize_video(info, target, config, step, extras.gyro, mask=extras.mask, analysis=analysis)
    from stabilize.batches.workers import cluster_executor, process_executor
    from stabilize.pipeline.parts import stabilize_in_parts

    count, scheduler = extras.workers, extras.scheduler
    with process_executor(count) if scheduler is None else cluster_executor(scheduler, count) as executor:
        return stabilize_in_parts(
            info.path.absolute(), target, config, executor, segments=count, progress=step, gyro=extras.gyro
        )


def _compare(info: MediaInfo, output: Path, target: Path, config: Config, step: StageProgress | None) -> None:
    from stabilize.core.geometry import NO_BARS
    from stabilize.rendering.side_by_side import write_side_by_side
    from stabilize.rendering.size import planned_window, plans_bars, scaled_size, shown_part
    from stabilize.video.decode.active_area import within
    from stabilize.video.decode.trim import part_of

    with_bars = plans_bars(info.video, config.path, config.render)
    used = part_of(within(info, NO_BARS) if with_bars else info, config.part)
    frames, shown = used.video.frames, shown_part(replace(info.video, stereo=None), with_bars)
    window = planned_window(shown, config.path, config.render)
    report = (lambda done: step("compare", min(done, frames), frames)) if step else None
    write_side_by_side(used, output, target, config.encode, scaled_size(shown, config.render, window), report)


@contextmanager
def _from_stdin(output: Path) -> Iterator[Input]:
    """A file with all of standard input: it is read twice, and a pipe can only be read once."""
    from stabilize.video.encode.mux import output_errors

    folder = None if str(output) == PIPE else output.absolute().parent
    with file_errors(), temporary_folder(folder) as place:
        file = place / "standard input"
        with output_errors(output), file.open("wb") as stream:
            shutil.copyfileobj(sys.stdin.buffer, stream, 1 << 20)
        yield Input(file, file)


def _frame_by_frame(source: Input, output: Path, config: Config, extras: Extras) -> None:
    """Y4M to standard output, for ffmpeg and players, or numbered pictures."""
    from stabilize.cli.progress import progress
    from stabilize.cli.summary import show_warnings
    from stabilize.pipeline import solve_video, used_video
    from stabilize.pipeline.motion_cache import measure_once
    from stabilize.rendering.run import output_size, steady_frames
    from stabilize.reporting.summary import verdict
    from stabilize.streaming.sinks import open_sink
    from stabilize.video.decode.open_input import OpenInput
    from stabilize.video.encode.constant_rate import EvenTimes, even_rate
    from stabilize.video.encode.sequence_writer import PictureOutput
    from stabilize.video.retiming import retimed

    info = used_video(source.file, config)
    if str(output) == PIPE:
        pictures = None
    else:
        numbers = source.pictures.numbers if source.pictures else ()
        pictures = PictureOutput(output, info.video, numbers, config.encode.overwrite)
    prepare_process()
    if not extras.quiet:
        say_forecast(info, config)
    with progress(not extras.quiet) as step:
        info, solution = solve_video(info, config, step, extras.gyro, measure_once if extras.cached else None)
    if not extras.quiet:
        complain(f"stabilize: {verdict(solution.evidence, len(solution.path.timeline))}")
    show_warnings(solution.evidence.notes)
    frames = steady_frames(info, solution.path, config.render)
    if pictures is not None:
        for frame in frames:
            pictures.write(frame)
        return
    shown = retimed(info, config.render)
    if shown is info:
        rate = even_rate(solution.path.timeline, info.video.average_rate)
        shown = replace(info, video=replace(info.video, average_rate=rate, variable_rate=False))
    even = EvenTimes(frames, shown.video.time_base, shown.video.average_rate)
    size = output_size(info, solution.path, config.render)
    with suppress(BrokenPipeError), open_sink(PIPE, OpenInput(shown, None), config.encode, size) as sink:
        show_warnings(sink.warnings)
        for frame in even:
            sink.write(frame)
    show_warnings(even.warnings)
