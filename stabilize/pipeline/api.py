"""The public functions of the pipeline.

`stabilize_video` runs all stages, and `solve_video` and `stabilize_path` are its two halves. They work as the command
line does: `plan_run` validates a `RunRequest` against the video and the settings, and `route` calls the stages in turn.

The other functions are single steps, for programs that analyse once and solve or render many times: `analyse`,
`gyro_rotation`, `solve` and `render`. A *note* is a warning or a remark for the user.
"""

import os
from pathlib import Path
from typing import Unpack

from stabilize.core import Motion, StablePath
from stabilize.files.reading import PathLike
from stabilize.fusion.gyro.horizon import horizon_notes
from stabilize.geometry.rotation import CameraRotation
from stabilize.notes.note import merge_notes
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.clocks import open_clock, options_for
from stabilize.pipeline.context import Analysis, Rendering, Run
from stabilize.pipeline.focus import with_focus
from stabilize.pipeline.mask_arrays import takes_mask_arrays
from stabilize.pipeline.parameters import Parameters, parameters_or_default
from stabilize.pipeline.plan import check_outputs, plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import fuse_and_smooth, solve_run
from stabilize.pipeline.saved import as_motion, as_path
from stabilize.pipeline.sinks import check_files_of
from stabilize.pipeline.solve_plan import plan_solve
from stabilize.pipeline.source import Source, inspect_video, select_video
from stabilize.pipeline.source_check import limit_to_path, path_for_video, with_source_video
from stabilize.pipeline.stages.render import render_path
from stabilize.pipeline.stages.sync import synchronise_motion
from stabilize.pipeline.writing import write_run
from stabilize.reporting.report import Report
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.settings.options.calls import apply_options, takes_options, with_options
from stabilize.settings.options.keywords import AnalyseOptions, GyroOptions, Options, RenderOptions, SolveOptions
from stabilize.video.decode.interlace_detection import with_saved_rate
from stabilize.video.probe import MediaInfo


@takes_options(Options)
@takes_mask_arrays
def stabilize_video(
    source: Source,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: PathLike | None = None,
    *,
    mask: PathLike | None = None,
    analysis: Analysis | None = None,
    rendering: Rendering | None = None,
    **options: Unpack[Options],
) -> Report:
    """Stabilise a video file: analyse its motion, solve the camera path and render the output.

    This is the equivalent of `stabilize run`, without the command's cache of motions. The files and settings are
    checked before the analysis starts. For a video longer than a minute, checkpoints are saved in a folder beside
    `target`, and the same call resumes from them after an interruption.

    The function may be called from several threads at once. It processes frames in parallel and does not change
    OpenCV's thread count; it runs faster after `cv2.setNumThreads(1)`.

    Args:
        source: Path of the video, or the `MediaInfo` that `stabilize.video.probe.probe` returned for it.
        target: Output video file, or an image sequence such as "frames/%04d.png".
        config: Settings; None for the defaults.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        gyro: Path of a gyroscope log. None searches for a log beside the video, then for one embedded in it. A log is
            used only if it matches the visual motion.
        mask: Path of a mask video to write; see `render`.
        analysis: Replaces the motion estimation. It is called as `analysis(source, config, progress, matches)`, where
            `matches` says whether point matches are needed later, and returns a `Motion` and a tuple of warnings.
        rendering: Replaces the rendering. It is called as `rendering(info, solution, target, config, progress)`, with
            the path in `solution.path`, and returns a tuple of warnings.
        **options: Options of `stabilize run`, such as `preset="walk"`. They override `config`; see `with_options`.

    Returns:
        The results of the run: shake before and after, cropping ratio, timings and warnings.

    Raises:
        UsageError: An output is also an input, the settings cannot be combined, or they need a library or a lens
            profile that is missing.
        InputError: The video cannot be read.
        OutputError: The target cannot be written, or it exists and `overwrite` is not set.
        MotionError: No motion can be estimated.
        SolveError: No path satisfies the crop limit.
        GyroError: `gyro` or the lens profile in the settings cannot be read.

    Example:
        ```python
        report = stabilize.stabilize_video("walk.mp4", "walk_stabilized.mp4", preset="walk", max_crop=0.1)
        print(report.shake_after.shift_percent, report.cropping_ratio, report.warnings)
        ```
    """
    plan = plan_run(source, options_for(source, config, options), RunRequest(target, gyro=gyro, mask=mask))
    return write_run(Run(plan, progress, analysis=analysis, rendering=rendering))


def solve_video(
    source: Source,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: PathLike | None = None,
    analysis: Analysis | None = None,
) -> tuple[MediaInfo, Solution]:
    """Analyse a video and solve its camera path, without rendering. The arguments are those of `stabilize_video`.

    Returns:
        info: The description of the video, trimmed to the time range that the settings select.
        solution: The stabilised path, with the measurements and warnings that a report needs.
    """
    plan = plan_run(source, config, RunRequest(gyro=gyro))
    solved = solve_run(Run(plan, progress, analysis=analysis))
    return plan.info, solved.solution


def stabilize_path(
    source: Source,
    solution: Solution,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    mask: PathLike | None = None,
) -> Report:
    """Render a video along a path that was solved earlier, and return the report of the whole run.

    Args:
        source: The video for which the path was solved.
        solution: The second result of `solve_video`.
        target: The output video or image sequence.
        config: The settings for decoding, rendering and encoding. The path is not solved again.
        progress: Called with the progress of the rendering.
        mask: A file for the mask video, as in `stabilize_video`.

    Returns:
        The report, including the measurements and warnings of the earlier stages.
    """
    plan = plan_run(source, config, RunRequest(target, mask=mask), solution.path)
    return write_run(Run(plan, progress, saved_solution=solution))


@takes_options(AnalyseOptions)
@takes_mask_arrays
def analyse(
    source: Source,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    parameters: Parameters | None = None,
    **options: Unpack[AnalyseOptions],
) -> Motion:
    """Estimate the motion between consecutive frames of a video.

    `analyze` is the same function.

    Args:
        source: Path of the video, or the `MediaInfo` that `stabilize.video.probe.probe` returned for it.
        config: Settings; None for the defaults. The sections `motion`, `decode` and `part` control the analysis.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        parameters: The thresholds of the algorithms, for experiments; None for the defaults.
        **options: Options of `stabilize analyze`, such as `flow="dis"`. They override `config`; see `with_options`.

    Returns:
        The motion of every frame pair. It can be passed to `solve` many times, with different path settings.

    Raises:
        InputError: The video cannot be read.
        MotionError: No motion can be estimated.
        UsageError: A setting does not fit the video, such as a region outside the frame.

    Example:
        ```python
        motion = stabilize.analyse("walk.mp4")
        print(len(motion.timeline), "frames in", len(motion.shots), "shots")
        ```
    """
    config = options_for(source, config, options)
    parameters = parameters_or_default(parameters)
    info = select_video(source, config)
    motion, _ = measure(info, config, progress, parameters=parameters.motion)
    return with_source_video(motion, info)  # records which video this is, so that `render` can refuse another


analyze = analyse


@takes_options(SolveOptions)
def solve(
    motion: Motion | PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: CameraRotation | None = None,
    video: Source | None = None,
    *,
    parameters: Parameters | None = None,
    **options: Unpack[SolveOptions],
) -> SolvedPath:
    """Compute the stabilised camera path from the estimated motion.

    Args:
        motion: The result of `analyse`, or its file.
        config: Settings; None for the defaults. The section `path` controls the solver.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        gyro: Camera rotation from `gyro_rotation`; None to use visual motion alone.
        video: Path of the video, or its `MediaInfo` as for `analyse`. High quality and the solvers "stabnet" and
            "xu2018" need it, because they read the frames. It is also searched for a small or still subject.
        parameters: The thresholds of the algorithms, for experiments; None for the defaults.
        **options: Options of `stabilize solve`, such as `max_crop=0.1`. They override `config`; see `with_options`.

    Returns:
        The path, for `render`, `shake` and `cropping_ratio`. The default solver returns a `SimilarityPath`.

    Raises:
        SolveError: No path satisfies the crop limit.
        InputError: `video` cannot be read.
        MotionError: Frames are read from `video`, and it is not the analysed one.
        UsageError: The solver needs a log that covers more of the video, lens correction is requested for an unknown
            lens, or `tripod` or `lock_at` is given for a motion that was analysed without `tripod`.
        GyroError: The lens profile in the settings is needed and cannot be read.

    Example:
        ```python
        motion = stabilize.analyse("walk.mp4")
        path = stabilize.solve(motion, max_crop=0.1)
        print(stabilize.cropping_ratio(path))
        ```
    """
    if isinstance(gyro, str | Path):
        raise TypeError("gyro must be the rotation that stabilize.gyro_rotation returns, not the path of a log")
    if isinstance(gyro, tuple):
        raise TypeError("stabilize.gyro_rotation returns (rotation, notes); pass only the rotation as gyro")
    motion = as_motion(motion)
    timeline = motion.timeline
    config = apply_options(config, options, lambda _: open_clock(video, timeline))
    parameters = parameters_or_default(parameters)
    info = None if video is None else with_saved_rate(inspect_video(video, config), config.decode, timeline)
    # The window keeps a subject in view. If the motion has none, the frames are searched for one.
    motion = with_focus(motion, config, info, progress, parameters=parameters)
    _, path = fuse_and_smooth(plan_solve(motion, gyro, config, progress, info, parameters))
    return path


@takes_options(GyroOptions)
def gyro_rotation(
    source: PathLike,
    motion: Motion | PathLike,
    log: PathLike | None = None,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    parameters: Parameters | None = None,
    **options: Unpack[GyroOptions],
) -> tuple[CameraRotation | None, tuple[str, ...]]:
    """Synchronise a gyroscope log with a video and return the camera's rotation.

    Args:
        source: Path of the video.
        motion: The result of `analyse` for that video, or its file.
        log: Path of the log. None searches for a log beside the video, then for one embedded in it.
        config: Settings; None for the defaults. The section `gyro` controls reading and synchronisation.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        parameters: The thresholds of the algorithms, for experiments; None for the defaults.
        **options: Options of the log and the lens, such as `focal=900`. They override `config`; see `with_options`.

    Returns:
        rotation: The rotation to pass to `solve`, or None if there is no log or it does not match the video.
        notes: Messages for the user, such as the reason why a log was not used.

    Raises:
        GyroError: `log` or the lens profile in the settings cannot be read.

    Example:
        ```python
        motion = stabilize.analyse("walk.mp4")
        rotation, notes = stabilize.gyro_rotation("walk.mp4", motion, "walk.csv")
        path = stabilize.solve(motion, gyro=rotation)
        ```
    """
    config = with_options(config, **options)
    parameters = parameters_or_default(parameters)
    gyro = synchronise_motion(as_motion(motion), source, log, config.gyro, progress, parameters=parameters.fusion)
    return gyro.rotation, (*gyro.notes, *horizon_notes(config.path, gyro.rotation, parameters=parameters.fusion.log))


@takes_options(RenderOptions)
def render(
    source: Source,
    path: StablePath | PathLike,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    mask: PathLike | None = None,
    check_source: bool = True,
    **options: Unpack[RenderOptions],
) -> tuple[str, ...]:
    """Warp a video along a stabilised path and encode the result.

    Audio, other tracks and metadata are copied as far as the output container supports them. If only a part of the
    video was analysed, that part is rendered.

    Args:
        source: Path of the video, or the `MediaInfo` that `stabilize.video.probe.probe` returned for it.
        path: The result of `solve` or `path_from_warps` for that video, or its file.
        target: Output video file, or an image sequence such as "frames/%04d.png".
        config: Settings; None for the defaults. The sections `render` and `encode` control the output; `decode` should
            be that of the analysis, and `part` may select a range within the analysed one.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        mask: Path of a second video that shows the origin of each output pixel: white for the frame itself, grey (128)
            for neighbouring frames, and black for synthesised pixels.
        check_source: Whether to compare the video with the analysed one. Another file must show the same motion in the
            same frames, at any size, as a graded copy or the original of a proxy does. Pass False for one that
            cannot, such as a matte or a depth map.
        **options: Options of `render --path`, such as `overwrite=True`. They override `config`; see `with_options`.

    Returns:
        Warnings for the user. Those that start with "note: " need no action.

    Raises:
        UsageError: An output is also an input, the settings cannot be combined, or `start` or `end` is after the
            analysed range.
        InputError: The video cannot be read.
        OutputError: The target cannot be written, or it exists and `overwrite` is not set.
        MotionError: The path belongs to another video.

    Example:
        ```python
        path = stabilize.solve(stabilize.analyse("walk.mp4"))
        warnings = stabilize.render("walk.mp4", path, "rendered.mp4")
        ```
    """
    config = options_for(source, config, options)
    path_file = path if isinstance(path, str | os.PathLike) else None
    source = inspect_video(source, config)
    path = as_path(path, source.path)
    source = with_saved_rate(source, config.decode, path.timeline)
    path, source_notes = path_for_video(path, source, config, check_source=check_source)
    plan = plan_run(source, config, RunRequest(target, "render", mask=mask), path)
    check_outputs([path_file], plan.request, overwrite=True)
    check_files_of(plan)  # refuses outputs that cannot be written, before any work is done
    trimmed_plan = limit_to_path(plan, path)  # only the frames that the path covers
    rendered = render_path(trimmed_plan, path, progress)
    return merge_notes((*source_notes, *rendered.notes))
