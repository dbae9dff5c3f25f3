"""The stages of stabilisation as separate functions, for programs that analyse once and solve or render many times.

`analyse` estimates a video's motion, `gyro_rotation` synchronises a gyroscope log with that motion, `solve` computes
the stabilised camera path, and `render` writes the output. A *note* is a warning or a remark for the user.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Unpack

from stabilize._compat.solve_rotation import takes_rotation
from stabilize.core import Motion, StablePath
from stabilize.errors import InputError
from stabilize.files.reading import PathLike
from stabilize.fusion.gyro.find import candidate_logs, check_needs_no_log, switched_off_notes
from stabilize.fusion.gyro.horizon import horizon_notes
from stabilize.geometry.rotation import CameraRotation
from stabilize.motion.display import displayed
from stabilize.notes.note import merge_notes
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.focus import with_focus
from stabilize.pipeline.fusion_stage import SolveInputs
from stabilize.pipeline.mask_arrays import takes_mask_arrays
from stabilize.pipeline.other_video import for_other_video, frame_count_notes
from stabilize.pipeline.parameters import Parameters, parameters_or_default
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.render_stage import render_path
from stabilize.pipeline.request import Request
from stabilize.pipeline.sinks import check_files_of
from stabilize.pipeline.solving import fuse_and_smooth, solve_with
from stabilize.pipeline.source import Source, inspect_video, select_video
from stabilize.pipeline.source_check import check_source_video, limit_to_path, with_source_video
from stabilize.pipeline.sync_stage import GyroResult, synchronise_logs
from stabilize.reporting.solution import Solution, timed
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.settings.options.calls import takes_options, with_options
from stabilize.settings.options.keywords import AnalyseOptions, GyroOptions, RenderOptions, SolveOptions
from stabilize.video.probe import MediaInfo, probe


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
    config = with_options(config, **options)
    parameters = parameters_or_default(parameters)
    info = select_video(source, config)
    motion, _ = measure(info, config, progress, parameters=parameters.motion)
    return with_source_video(motion, info)  # records which video this is, so that `render` can refuse another


analyze = analyse


@takes_rotation  # accepts the deprecated argument `rotation`
@takes_options(SolveOptions)
def solve(
    motion: Motion,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: CameraRotation | None = None,
    video: MediaInfo | None = None,
    *,
    parameters: Parameters | None = None,
    **options: Unpack[SolveOptions],
) -> SolvedPath:
    """Compute the stabilised camera path from the estimated motion.

    Args:
        motion: The result of `analyse`.
        config: Settings; None for the defaults. The section `path` controls the solver.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        gyro: Camera rotation from `gyro_rotation`; None to use visual motion alone.
        video: The result of `stabilize.video.probe.probe` for the video. High quality and the solvers "stabnet" and
            "xu2018" need it, because they read the frames. Reframing uses it to find a small subject.
        parameters: The thresholds of the algorithms, for experiments; None for the defaults.
        **options: Options of `stabilize solve`, such as `max_crop=0.1`. They override `config`; see `with_options`.

    Returns:
        The path, for `render`, `shake` and `cropping_ratio`. The default solver returns a `SimilarityPath`.

    Raises:
        SolveError: No path satisfies the crop limit.
        UsageError: The solver needs a log that covers more of the video, or lens correction is requested for an unknown
            lens.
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
    if isinstance(motion, str | Path):
        raise TypeError("motion must be the result of stabilize.analyse, not the path of a file")
    config = with_options(config, **options)
    parameters = parameters_or_default(parameters)
    # Reframing follows a subject. If the motion has none, the frames are searched for one.
    motion = with_focus(motion, config, video, progress, parameters=parameters)
    _, path = fuse_and_smooth(SolveInputs(motion, gyro, config, progress, video, parameters))
    return path


@takes_options(GyroOptions)
def gyro_rotation(
    source: PathLike,
    motion: Motion,
    log: PathLike | None = None,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    parameters: Parameters | None = None,
    **options: Unpack[GyroOptions],
) -> tuple[CameraRotation | None, tuple[str, ...]]:
    """Synchronise a gyroscope log with a video and return the camera's rotation.

    `rotation_of` is an older name of this function.

    Args:
        source: Path of the video.
        motion: The result of `analyse` for that video.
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
    gyro = _synchronise_log(motion, source, log, config, progress, parameters=parameters)
    return gyro.rotation, (*gyro.notes, *horizon_notes(config.path, gyro.rotation, parameters=parameters.fusion.log))


rotation_of = gyro_rotation  # its name in earlier releases


def _synchronise_log(
    motion: Motion,
    video: PathLike,
    log: PathLike | None,
    config: Config,
    progress: StageProgress | None,
    *,
    parameters: Parameters,
) -> GyroResult:
    """Find the video's log and synchronise it. Unlike in a whole run, the video itself may be absent."""
    logs = candidate_logs(Path(video), None if log is None else Path(log), config.gyro, geometry=motion.geometry)
    if logs is None:
        return GyroResult(notes=switched_off_notes(Path(video), config.gyro))
    skipped_s = _skipped_s(motion, video)
    return synchronise_logs(motion, logs, config.gyro, progress, skipped_s=skipped_s, parameters=parameters.fusion)


def _skipped_s(motion: Motion, video: PathLike) -> float:
    """Return the time from the video's first frame to the motion's. Without the video, its timestamps start at 0."""
    skipped_s = float(int(motion.timeline.pts[0]) * motion.timeline.time_base)
    if skipped_s:
        with suppress(InputError):
            skipped_s -= probe(video).video.start_s
    return max(skipped_s, 0.0)


@takes_options(RenderOptions)
def render(
    source: Source,
    path: StablePath,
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
        path: The result of `solve` for that video.
        target: Output video file, or an image sequence such as "frames/%04d.png".
        config: Settings; None for the defaults. The sections `render` and `encode` control the output; `decode` should
            be that of the analysis, and `part` may select a range within the analysed one.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        mask: Path of a second video that shows the origin of each output pixel: white for the frame itself, grey (128)
            for neighbouring frames, and black for synthesised pixels.
        check_source: Whether to compare the video with the analysed one. Other footage is refused, and a file that may
            be a re-encoded or graded copy gives a warning. Pass False to apply the path to another video of the same
            frames and aspect ratio, at any size: a matte, a depth map or the original of a proxy.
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
    config = with_options(config, **options)
    if not check_source:
        source = inspect_video(source, config)
        path = for_other_video(path, source, config.render)
    plan = plan_run(source, config, Request(target, "render", mask=mask), path)
    check_files_of(plan)  # refuses outputs that cannot be written, before any work is done
    source_notes = (
        check_source_video(plan.source, path) if check_source else frame_count_notes(path, plan.source, config)
    )
    trimmed_plan = limit_to_path(plan, path)  # only the frames that the path covers
    rendered = render_path(trimmed_plan, path, progress)
    return merge_notes((*source_notes, *rendered.notes))


def solve_motion(
    motion: Motion,
    config: Config | None = None,
    *,
    video: PathLike | None = None,
    gyro: PathLike | None = None,
    progress: StageProgress | None = None,
    parameters: Parameters | None = None,
) -> Solution:
    """Synchronise a gyroscope log, if there is one, and solve the camera path, as `stabilize solve` does.

    Args:
        motion: The result of `analyse`.
        config: Settings; None for the defaults.
        video: Path of the analysed video. It is needed to find a log, and by the solvers that read frames.
        gyro: Path of the log. None searches beside `video` and inside it; without a video, no log is used.
        progress: Called as `progress(stage, done, total)`, with counts of frames.
        parameters: The thresholds of the algorithms, for experiments; None for the defaults.

    Returns:
        The stabilised path, with the measurements, timings and warnings that a report needs.
    """
    config = config or Config()
    parameters = parameters_or_default(parameters)
    info = None if video is None else select_video(video, config)
    if info is not None:
        motion = displayed(motion, info.video.rotation)  # older motion files do not record the display rotation
    stage_times_s: dict[str, float] = {}
    with timed(stage_times_s, "gyro"):
        if gyro is None and video is None:
            check_needs_no_log(config.gyro)
            synced = GyroResult()
        else:
            synced = _synchronise_log(motion, video or "", gyro, config, progress, parameters=parameters)
    solution = solve_with(
        motion, synced.rotation, config, progress, info, parameters=parameters, has_log=synced.has_log
    )
    return solution.after(stage_times_s, synced.notes)  # adds the timing and the notes of the synchronisation
