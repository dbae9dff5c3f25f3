"""Run several stages on a video in one call: `stabilize_video` and its variants.

Each function works as the command line does. A `Request` names the outputs, `plan_run` validates it against the video
and the settings, and `route.run_stages` calls the stages in turn.
"""

from __future__ import annotations

from concurrent.futures import Executor
from typing import Unpack

from stabilize.files.reading import PathLike
from stabilize.pipeline.context import Analysis, Rendering, Run
from stabilize.pipeline.mask_arrays import takes_mask_arrays
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.pipeline.route import solve_run
from stabilize.pipeline.source import Source
from stabilize.pipeline.writing import write_run
from stabilize.reporting.report import Report
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.settings.options.calls import takes_options, with_options
from stabilize.settings.options.keywords import Options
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
    plan = plan_run(source, with_options(config, **options), Request(target, gyro=gyro, mask=mask))
    return write_run(Run(plan, progress, analysis=analysis, rendering=rendering))


def stabilize_in_parts(
    source: PathLike,
    target: PathLike,
    config: Config,
    executor: Executor,
    *,
    segments: int,
    progress: StageProgress | None = None,
    gyro: PathLike | None = None,
) -> Report:
    """Stabilise a video by analysing and rendering consecutive time ranges of it in parallel.

    The work is divided into `segments` tasks, which `executor` runs in other processes or on other machines. The other
    arguments, the result and the errors are those of `stabilize_video`.
    """
    plan = plan_run(source, config, Request(target, gyro=gyro, workers=segments))
    return write_run(Run(plan, progress, executor=executor))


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
    plan = plan_run(source, config, Request(gyro=gyro))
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
    plan = plan_run(source, config, Request(target, mask=mask), solution.path)
    return write_run(Run(plan, progress, saved_solution=solution))
