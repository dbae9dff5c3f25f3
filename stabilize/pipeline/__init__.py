"""The public stages: analyse (video -> Motion), solve (Motion -> StablePath), render (path -> video); and all in a row.

These functions are thin: a run is planned by `plan.plan_run` and executed by `clip.Clip`, as in the command line.
A video is given by its path, or by the `MediaInfo` that `probe` returned for it. No process-wide state is changed. The
stages process whole frames in parallel and are fastest when OpenCV uses no threads of its own; that is left to the
program (`cv2.setNumThreads(1)`, as in the command line).
"""

from __future__ import annotations

from concurrent.futures import Executor
from pathlib import Path

from localfiles.old_names import keep_old_names
from localfiles.reading import PathLike
from stabilize.config import Config
from stabilize.core import Motion, StablePath
from stabilize.fields.rotation import CameraRotation
from stabilize.gyroscope.find import candidate_logs
from stabilize.gyroscope.horizon import horizon_notes
from stabilize.motion.display import displayed, takes_rotation
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.clip import Analysis, Clip, Rendering
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.pipeline.sinks import check_files_of
from stabilize.pipeline.solving import checked_path, solve_with
from stabilize.pipeline.source import Source, select_video
from stabilize.reporting.report import Report
from stabilize.reporting.solution import Solution, timed
from stabilize.runtime.progress import StageProgress
from stabilize.video.probe import MediaInfo

keep_old_names(__name__)


def analyse(source: Source, config: Config | None = None, progress: StageProgress | None = None) -> Motion:
    """Measure the motion of a video.

    Raises InputError if it cannot be read, MotionError if no motion can be measured.
    """
    config = config or Config()
    return measure(select_video(source, config), config, progress)[0]


@takes_rotation
def solve(
    motion: Motion,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: CameraRotation | None = None,
    video: MediaInfo | None = None,
) -> SolvedPath:
    """Compute the smooth path for a motion, with the rotation of a gyroscope log (`rotation_of`) if there is one.

    Where the subject, the log or the mesh would cause a jerk that the input does not have, it is left out, and the
    path's notes say so. Only the solvers "stabnet" and "xu2018" need the `video`.

    Raises SolveError if no path fits the crop, UsageError if the solver needs a log that covers more of the video, or
    an unknown lens is to be corrected, GyroError if the lens profile of the settings is needed and cannot be read.
    """
    return checked_path(motion, gyro, config or Config(), progress, video)[0]


def rotation_of(
    source: PathLike,
    motion: Motion,
    log: PathLike | None = None,
    config: Config | None = None,
    progress: StageProgress | None = None,
) -> tuple[CameraRotation | None, tuple[str, ...]]:
    """Rotation of the camera from a gyroscope log: `log`, else one beside the video, else one inside it.

    Returns None if there is none or it does not agree with the visual motion, and notes for the user. Raises GyroError
    if `log` or the lens profile of the settings cannot be read.
    """
    config = config or Config()
    rotation, notes = _synchronise(motion, source, log, config, progress)
    return rotation, (*notes, *horizon_notes(config.path, rotation))


def _synchronise(
    motion: Motion, video: PathLike, log: PathLike | None, config: Config, progress: StageProgress | None
) -> tuple[CameraRotation | None, tuple[str, ...]]:
    logs = candidate_logs(Path(video), None if log is None else Path(log), config.gyro)
    if logs is None:
        return None, ()
    from stabilize.gyroscope.synchronised import synchronised_rotation  # imported late: most videos have no log

    return synchronised_rotation(motion, logs, config.gyro, progress)


def render(
    source: Source,
    path: StablePath,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    mask: PathLike | None = None,
) -> tuple[str, ...]:
    """Write the stabilised video; everything else in the file is kept. Returns warnings.

    `mask` is a second video, of what the output shows of the input: white is the frame itself, gray (128) other frames,
    black is made up. Decoding, warping and encoding run in parallel. Raises MotionError if the path belongs to another
    video.
    """
    plan = plan_run(source, config, Request(target, "render", mask=mask), path)
    check_files_of(plan)
    return Clip(plan, progress).render(path)[1]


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
) -> Report:
    """Analyse, solve and render. `gyro` is a gyroscope log; without it, one beside or inside the video is used.

    `target` is a video file or an image sequence such as out%04d.png. A log is used only if it agrees with the visual
    motion. `mask` is a second output: see `render`. `analysis` takes the place of `measure`, `rendering`
    that of `render`.

    Refused before any work is done: an output that is one of the inputs, a target that exists (unless the config allows
    to overwrite it), settings that its container does not allow, a `gyro` that cannot be read, a lens to correct that
    nothing tells, and a backend that is not installed.

    A video of more than a minute keeps checkpoints in a folder beside `target`, from which the same call continues
    after an interruption.

    Several threads of a process may each call this function. OpenCV's threads are left as they are; it is faster
    without them (`cv2.setNumThreads(1)`).
    """
    plan = plan_run(source, config, Request(target, gyro=gyro, mask=mask))
    return Clip(plan, progress, analysis=analysis).write(rendering)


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
    """Like `stabilize_video`, on the workers of an `executor`; the work is divided into `segments` tasks."""
    plan = plan_run(source, config, Request(target, gyro=gyro, workers=segments))
    return Clip(plan, progress, executor=executor).write()


def solve_video(
    source: Source,
    config: Config | None = None,
    progress: StageProgress | None = None,
    gyro: PathLike | None = None,
    analysis: Analysis | None = None,
) -> tuple[MediaInfo, Solution]:
    """Analyse and solve like `stabilize_video`. Returns the part of the video that is used, and its path."""
    clip = Clip(plan_run(source, config, Request(gyro=gyro)), progress, analysis=analysis)
    return clip.info, clip.solution


def stabilize_path(
    source: Source,
    solution: Solution,
    target: PathLike,
    config: Config | None = None,
    progress: StageProgress | None = None,
    *,
    mask: PathLike | None = None,
) -> Report:
    """Like `stabilize_video`, with a path that was solved before: only render."""
    plan = plan_run(source, config, Request(target, mask=mask), solution.path)
    return Clip(plan, progress, solution=solution).write()


def solve_motion(
    motion: Motion,
    config: Config | None = None,
    *,
    video: PathLike | None = None,
    gyro: PathLike | None = None,
    progress: StageProgress | None = None,
) -> Solution:
    """Like `solve`, including the gyroscope log and the evidence for a report: what `stabilize solve` saves.

    The log is `gyro`, or the one beside or inside `video`; without either, no log is used.
    """
    config = config or Config()
    info = None if video is None else select_video(video, config)
    motion = motion if info is None else displayed(motion, info.video.rotation)
    seconds: dict[str, float] = {}
    with timed(seconds, "gyro"):
        has_logs = gyro is not None or video is not None
        rotation, notes = _synchronise(motion, video or "", gyro, config, progress) if has_logs else (None, ())
    return solve_with(motion, rotation, config, progress, info).after(seconds, notes)
