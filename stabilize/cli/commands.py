"""The commands `analyse`, `solve`, `render`, `info`: options, a call of the library, the result printed."""

import typer

from stabilize.cli import saved
from stabilize.cli.arguments import (
    Filmed,
    Gyro,
    Input,
    Inverse,
    Json,
    Mask,
    MotionInput,
    MotionOutput,
    NoCheckSource,
    Output,
    Overwrite,
    PathInput,
    PathOutput,
    Quiet,
    SavedMotion,
    Video,
    output_file,
    require_video,
)
from stabilize.cli.capabilities import suggest_kernels
from stabilize.cli.inputs import base_name, find_sequence, source_files, video_file
from stabilize.cli.options import Choices, with_settings_options
from stabilize.errors import UsageError, file_errors
from stabilize.files import check_files
from stabilize.runtime.parallel import prepare_process
from stabilize.terminal.progress import progress

# The library is imported inside the functions, so that --help is fast.


@with_settings_options("part", "decode", "motion")
def analyse(
    source: Input = None,
    *,
    context: typer.Context,
    choices: Choices,
    output: MotionOutput = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Estimate the motion of a video and save it for `solve` and `render`."""
    source, config = require_video(source), choices.resolve()
    pictures = find_sequence([source])
    name = base_name(source, pictures)
    target = output_file(output, name.with_name(f"{name.stem}_motion.npz"))
    with file_errors():
        check_files([choices.file, *source_files(source, pictures, config)], [target], overwrite)
    opened = context.with_resource(video_file(source, pictures, target, config, quiet=quiet or as_json))
    from stabilize.cli.summary import announce_substitute, show_motion
    from stabilize.pipeline.analysis import measure
    from stabilize.pipeline.networks import motion_weights, substitution_notes
    from stabilize.pipeline.source import select_video
    from stabilize.reporting.advice.tracking import untracked_warnings
    from stabilize.runtime import spool
    from stabilize.storage.motion_file import fingerprint, save_motion

    info = select_video(opened.file, config)  # first: it refuses pipes, which hashing would wait for
    origin = fingerprint(info.path)
    prepare_process()
    suggest_kernels(quiet or as_json)
    announce_substitute(config.motion.flow)
    with spool.use_folder_of(target), progress(not (quiet or as_json)) as step:
        motion, warnings = measure(info, config, step)
        warnings += substitution_notes(config.motion.flow) + opened.warnings
        warnings += untracked_warnings(motion, None, config.motion)
        warnings += (info.decoder_note,) if info.decoder_note else ()
    save_motion(motion, target, origin, overwrite=overwrite)
    with spool.use_folder_of(target):
        show_motion(motion, source, target, warnings, quiet, as_json, weights=motion_weights(config))


@with_settings_options("gyro", "fuse", "path")
def solve(
    motion: SavedMotion = None,
    *,
    choices: Choices,
    video: Video = None,
    gyro: Gyro = None,
    output: PathOutput = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Compute the smoothed camera path from saved motion and save it for `render`."""
    config = choices.resolve()
    if motion is None:
        raise UsageError("the motion file is missing (MOTION); `stabilize analyze` writes one")
    from stabilize.cli.summary import show_path
    from stabilize.motion.display import displayed
    from stabilize.pipeline.networks import solver_weights
    from stabilize.pipeline.route import solve_motion
    from stabilize.pipeline.source import inspect_video, select_video, with_frame_count_kept
    from stabilize.pipeline.stages.sync import synchronise_motion
    from stabilize.runtime import spool
    from stabilize.storage.input_files import run_inputs
    from stabilize.storage.motion_file import check_origin, fingerprint, load_motion
    from stabilize.storage.path_file import save_path
    from stabilize.video.decode.interlace_detection import with_saved_rate
    from stabilize.video.decode.trim import part_of

    if not saved.is_trf(motion):
        loaded, origin = load_motion(motion)
        if video is not None:
            check_origin(video, origin, motion)
    elif video is None:
        raise UsageError(f"{motion}: a .trf file has no frame size or timestamps: add --video IN")
    else:
        config = with_frame_count_kept(config)
        loaded, origin = saved.motion_of(motion, select_video(video, config), config), fingerprint(video)
    target = output_file(output, motion.with_name(f"{motion.stem.removesuffix('_motion')}_path.npz"))
    with file_errors():
        check_files([motion, choices.file, *run_inputs(video, config, gyro)], [target], overwrite)
    with spool.use_folder_of(target), progress(not (quiet or as_json)) as step:
        info = None if video is None else inspect_video(video, config)
        if info is not None:
            info = part_of(with_saved_rate(info, config.decode, loaded.timeline), config.part)
            loaded = displayed(loaded, info.video.rotation)  # a motion file of schema 1 has no display rotation
        synchronised = synchronise_motion(loaded, video, gyro, config.gyro, step)
        solution = solve_motion(loaded, config, synchronised, info, step)
        save_path(solution.path, solution.evidence, target, origin, overwrite=overwrite)
    show_path(solution, motion, target, quiet, as_json, weights=solver_weights(config))


@with_settings_options("part", "decode", "gyro", "fuse", "path", "render", "encode")
def render(
    source: Input = None,
    *,
    choices: Choices,
    motion: MotionInput = None,
    path: PathInput = None,
    output: Output = None,
    mask: Mask = None,
    inverse: Inverse = False,
    video: Filmed = None,
    gyro: Gyro = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
    no_check_source: NoCheckSource = False,
) -> None:
    """Render a stabilised video from a saved path (--path) or from saved motion (--motion).

    A saved path is already smoothed and cropped, so the stabilisation options and --aspect need --motion.
    """
    source, config = require_video(source), choices.resolve()
    if (motion is None) == (path is None):
        raise UsageError("give either --path FILE.npz (from `solve`) or --motion FILE.npz (from `analyze`)")
    if path is not None:
        saved.check_solved(choices, gyro)
    if inverse and (path is None or mask is not None):
        raise UsageError("--inverse needs the --path FILE.npz that stabilised the video, and cannot write a --mask")
    if no_check_source and (path is None or inverse):
        raise UsageError("--no-check-source needs --path FILE.npz, and has no effect with --inverse")
    if video is not None and not inverse:
        raise UsageError("--video has no effect without --inverse")
    from stabilize.cli.run import open_source, write_clip
    from stabilize.pipeline.request import RunRequest
    from stabilize.video.encode.containers import default_output, output_suffix

    pictures = find_sequence([source])
    name, codec = base_name(source, pictures), config.encode.named_codec
    shaken = name.with_name(f"{name.stem}_shaken{output_suffix(name, codec)}")
    target = output_file(output, shaken if inverse else default_output(name.absolute(), codec))
    request = RunRequest(target, "inverse" if inverse else "run", gyro=gyro, mask=mask, named=choices.named)
    with open_source(source, pictures, config, request, [motion, path, video, choices.file], quiet=quiet) as opened:
        if inverse and path is not None:
            from stabilize.cli.inverse import run_inverse

            run_inverse(opened[0], path, video, target, config, quiet=quiet, as_json=as_json)
        else:
            plan, loaded, solution = saved.plan_saved(
                opened[0].file, config, opened[1], motion, path, quiet or as_json, check_source=not no_check_source
            )
            write_clip(plan, quiet, as_json, loaded, solution, warnings=opened[0].warnings, source=opened[0].argument)


@with_settings_options("part", "decode", "motion", "gyro", "fuse", "path", "render", "encode")
def info(
    source: Input = None, *, context: typer.Context, choices: Choices, output: Output = None, as_json: Json = False
) -> None:
    """Describe a video, suggest a preset, and show what `run` would write with the same options.

    It lists the tracks that would be copied, converted or left out. No file is written.
    """
    source, config = require_video(source), choices.resolve()
    from stabilize.cli.info import as_dict, plan, rows
    from stabilize.cli.text import say_table
    from stabilize.terminal.printing import say_json
    from stabilize.video.encode.containers import default_output

    prepare_process()
    pictures = find_sequence([source])
    default = default_output(base_name(source, pictures).absolute(), config.encode.named_codec)
    target = output_file(output, default, create=False)
    opened = context.with_resource(video_file(source, pictures, target, config))
    planned = plan(opened.file, target, config, opened.pictures.numbers if opened.pictures else (), opened.warnings)
    if as_json:
        say_json(as_dict(planned) | ({"path": str(source)} if opened.pictures else {}))
    else:
        say_table(str(source), rows(planned))
