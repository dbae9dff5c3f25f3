"""The `handover` command, which exports the path or the motion to other programs."""

from dataclasses import asdict, replace
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli import saved
from stabilize.cli.arguments import Gyro, Input, Json, MotionInput, Overwrite, PathInput, Quiet, require_video
from stabilize.cli.options import Choices, with_settings_options
from stabilize.errors import UsageError
from stabilize.runtime.parallel import prepare_process
from stabilize.terminal.printing import say, say_json

if TYPE_CHECKING:
    from stabilize.handover.formats import ExportResult


class TrfEncoding(StrEnum):
    """The encoding of local motions in a vid.stab file."""

    TEXT = "text"
    BINARY = "binary"


Outputs = Annotated[
    list[Path] | None,
    typer.Option(
        "--output",
        "-o",
        metavar="FILE",
        help="File to write; can be repeated. The extension selects the format: .mlt (Shotcut, Kdenlive), .nk (Nuke), "
        ".jsx (After Effects), .py (Blender), .otio (OpenTimelineIO), .gyroflow or .gcsv (Gyroflow), .trf (vid.stab), "
        ".csv or .json (camera path), .tum (3-D camera trajectory), NAME.%04d.exr or .png (STmaps).",
    ),
]
Inverse = Annotated[bool, typer.Option("--inverse", help="Write STmaps that restore the original camera motion.")]
Trf = Annotated[
    TrfEncoding | None,
    typer.Option(
        "--trf",
        metavar="text|binary",
        case_sensitive=False,
        help="Write the measured motion to the .trf, as vidstabdetect does, instead of the corrections.",
    ),
]


@with_settings_options("part", "decode.active_area", "motion", "gyro", "fuse", "path")
def handover(
    source: Input = None,
    *,
    choices: Choices,
    output: Outputs = None,
    motion: MotionInput = None,
    path: PathInput = None,
    gyro: Gyro = None,
    inverse: Inverse = False,
    trf: Trf = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Export the stabilisation to an editor or compositor, which applies it to the original video."""
    source, config = require_video(source), choices.resolve()
    if not output:
        raise UsageError("no output file was given: add -o FILE.mlt, for example; --help lists the formats")
    if path is not None:
        saved.check_solved(choices, gyro)
    from stabilize.cli.summary import announce_substitute, show_warnings
    from stabilize.handover.footage import Footage
    from stabilize.handover.formats import ExportRequest, check_export, export_files, whole_frame_targets
    from stabilize.notes.note import as_notes, notes_json
    from stabilize.pipeline.source import select_video, with_frame_count_kept
    from stabilize.pipeline.source_check import SOURCE_NOTE_KINDS
    from stabilize.storage.input_files import run_inputs
    from stabilize.terminal.progress import progress

    if whole_frame_targets(output) and config.decode.active_area == "auto" and motion is None and path is None:
        config = replace(config, decode=replace(config.decode, active_area="off"))
    config = with_frame_count_kept(config)  # editors number the frames of the file
    info = select_video(source, config)
    inputs = [Path(file) for file in (motion, path, choices.file, *run_inputs(source, config, gyro)) if file]
    request = ExportRequest(output, inputs, overwrite, inverse, trf)
    check_export(request, info.path)
    prepare_process()
    if motion is None and path is None:
        announce_substitute(config.motion.flow)
    with progress(not (quiet or as_json)) as step:
        saved_motion = None if motion is None else saved.motion_of(motion, info, config, step)
        solution = None if path is None else saved.solution_for(path, info, config)[0]
        if solution is not None and not info.span.contains_each(solution.path.timeline.pts).all():
            raise UsageError("a saved path is exported whole: remove --start and --end, or analyse only that part")
        footage = Footage(info, config, gyro, saved_motion, None if solution is None else solution.path, step)
        loaded_notes = as_notes(solution.evidence.notes if solution else ())
        footage.notes += tuple(note for note in loaded_notes if note.kind in SOURCE_NOTE_KINDS)
        results = export_files(footage, request)
    if as_json:
        say_json({"source": str(source), "written": [asdict(result) for result in results]} | notes_json(footage.notes))
        return
    for result in () if quiet else results:
        _show_result(result)
    show_warnings(footage.notes, quiet)


def _show_result(result: ExportResult) -> None:
    say(f"{result.target}: {result.use}")
    if result.fit is not None:
        say(f"  the {result.fit} differs from the exact warp by {result.error_px:.2f} px (RMS)")
