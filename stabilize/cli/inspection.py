"""The command `inspect`: the stages of a run as a video, an image or a page."""

from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from stabilize.cli import saved
from stabilize.cli.arguments import (
    Gyro,
    Input,
    Json,
    MotionInput,
    Overwrite,
    PathInput,
    Quiet,
    output_file,
    require_video,
)
from stabilize.cli.inputs import base_name, find_sequence, source_files, video_file
from stabilize.cli.options import Choices, with_settings_options
from stabilize.runtime.parallel import prepare_process
from stabilize.settings.options.times import seconds_of
from stabilize.terminal.printing import say, say_json

Output = Annotated[
    str | None,
    typer.Option(
        "--output", "-o", metavar="OUT", help="A video, .png image or .html page (default: NAME_inspect.mp4)."
    ),
]
Show = Annotated[
    list[str] | None,
    typer.Option("--show", metavar="PANELS", help="Some of tracks,flow,mesh,crop,output,fill,slits (default: all)."),
]
At = Annotated[
    str | None,
    typer.Option("--at", metavar="TIME", help="Time of a .png, written as for --start (default: the middle)."),
]
PanelSize = Annotated[
    int | None, typer.Option("--panel-size", metavar="PX", help="Long side of each panel (default: 480 or 640).")
]
SaveFlow = Annotated[
    Path | None,
    typer.Option("--save-flow", metavar="FOLDER", help="Also write the flow of each frame pair as a .flo file."),
]


@with_settings_options("part", "decode", "motion", "gyro", "fuse", "path", "render", "encode")
def inspect(
    source: Input = None,
    *,
    choices: Choices,
    output: Output = None,
    show: Show = None,
    at: At = None,
    panel_size: PanelSize = None,
    save_flow: SaveFlow = None,
    motion: MotionInput = None,
    path: PathInput = None,
    gyro: Gyro = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Show what a run does: tracks by layer, flow, mesh, crop window, output, filled pixels and slit scans.

    It takes the options of `run`, or saved motion and path files.
    """
    source, config, silent = require_video(source), choices.resolve(), quiet or as_json
    if path is not None:
        saved.check_solved(choices, gyro)
    from stabilize.cli.summary import announce_substitute, show_warnings
    from stabilize.inspection.request import InspectionRequest
    from stabilize.inspection.run import write_inspection
    from stabilize.notes.note import notes_json
    from stabilize.pipeline.request import RunRequest
    from stabilize.terminal.progress import progress

    sequence = find_sequence([source])
    name = base_name(source, sequence)
    target = output_file(output, name.with_name(f"{name.stem}_inspect.mp4"))
    at_s = None if at is None else seconds_of("--at", at, partial(choices.open_clock, config))
    request = InspectionRequest(target, show or None, at_s, panel_size, save_flow)
    request.check_files(
        [motion, path, choices.file, *source_files(source, sequence, config, gyro)], config.encode.overwrite
    )
    prepare_process()
    with video_file(source, sequence, target, config, quiet=silent, is_for_showing=True) as opened:
        run = RunRequest(gyro=gyro, frame_numbers=() if sequence is None else tuple(sequence.numbers))
        plan, saved_motion, solution = saved.plan_saved(opened.file, config, run, motion, path, silent)
        if saved_motion is None:
            announce_substitute(config.motion.flow)
        with progress(not silent) as step:
            result = write_inspection(plan, request, step, motion=saved_motion, solution=solution, title=source.name)
    notes = (*opened.warnings, *result.notes)
    if as_json:
        shown = {"panels": list(result.panels), "frames": result.frames, "start_s": result.start_s}
        written = {"target": result.target, "flow_files": result.flow_files}
        say_json({"source": str(source), **written, **shown, **notes_json(notes)})
        return
    if not quiet:
        extent = f"at {result.start_s:.3f} s" if result.frames == 1 else f"of {result.frames} frames"
        say(f"{result.target}: {', '.join(result.panels)} {extent}")
        if save_flow is not None:
            say(f"{save_flow}: {result.flow_files} .flo {'file' if result.flow_files == 1 else 'files'} written")
    show_warnings(notes, quiet)
