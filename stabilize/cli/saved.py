"""Saved motions and paths as inputs of a command: they must belong to its video."""

from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.errors import MotionError, UsageError

# The library is imported inside the functions, so that --help is fast.
if TYPE_CHECKING:
    from stabilize.cli.options import Choices
    from stabilize.core import Motion
    from stabilize.pipeline.plan import RunPlan
    from stabilize.pipeline.request import RunRequest
    from stabilize.reporting.solution import Solution
    from stabilize.runtime.progress import StageProgress
    from stabilize.settings.config import Config
    from stabilize.video.probe import MediaInfo


def plan_saved(  # noqa: PLR0917
    source: Path,
    config: Config,
    request: RunRequest,
    motion_file: Path | None,
    path_file: Path | None,
    silent: bool,
    *,
    check_source: bool = True,
) -> tuple[RunPlan, Motion | None, Solution | None]:
    """Load a saved motion or path, and plan a run of the part of the video that it covers."""
    from stabilize.pipeline.plan import plan_run
    from stabilize.pipeline.source import inspect_video, with_frame_count_kept, with_saved_part, with_saved_projection
    from stabilize.terminal.progress import progress
    from stabilize.video.decode.interlace_detection import with_saved_rate

    if motion_file is not None and is_trf(motion_file):
        config = with_frame_count_kept(config)
    info = inspect_video(source, config)
    with progress(not silent) as step:
        motion = None if motion_file is None else motion_of(motion_file, info, config, step)
    solution = None
    if path_file is not None:
        solution, info = solution_for(path_file, info, config, check_source=check_source)
    elif motion is not None:
        info = with_saved_rate(info, config.decode, motion.timeline)
    path = None if solution is None else solution.path
    if (saved := path or motion) is not None:
        config = with_saved_part(with_saved_projection(config, saved.geometry), info, saved.timeline)
    return plan_run(info, config, request, path), motion, solution


def is_trf(file: Path) -> bool:
    """Whether a motion is vid.stab's."""
    return file.suffix.lower() == ".trf"


def motion_of(file: Path, video: MediaInfo, config: Config, progress: StageProgress | None = None) -> Motion:
    """Load a motion, ours or vid.stab's. Raises MotionError if it belongs to another video."""
    from stabilize.motion.display import displayed
    from stabilize.storage.archive import is_of_kind
    from stabilize.storage.motion_file import check_origin, load_motion
    from stabilize.storage.path_file import PATH

    if is_trf(file):
        from stabilize.handover.vidstab import load_trf
        from stabilize.video.decode.trim import part_of

        return load_trf(file, part_of(video, config.part), progress)
    if is_of_kind(file, PATH):
        raise MotionError(f"{file}: is not a motion file but a path file: give it as --path")
    motion, origin = load_motion(file)
    check_origin(video.path, origin, file)
    return displayed(motion, video.video.rotation)


def solution_for(
    file: Path, video: MediaInfo, config: Config, *, check_source: bool = True
) -> tuple[Solution, MediaInfo]:
    """Return `solution_for_video`, with errors that name the right option."""
    from stabilize.pipeline.source_check import solution_for_video
    from stabilize.storage.archive import is_of_kind
    from stabilize.storage.motion_file import MOTION

    if is_trf(file):
        raise UsageError(f"{file}: a vid.stab .trf file holds motion, not a path: give it as --motion")
    if is_of_kind(file, MOTION):
        raise MotionError(f"{file}: is not a path file but a motion file: give it as --motion")
    return solution_for_video(file, video, config, check_source=check_source)


def check_solved(choices: Choices, gyro: Path | None) -> None:
    """Raises UsageError for what has no effect on a saved path."""
    reason = "the path is already solved; pass it to `solve` instead, or render with --motion"
    choices.check_unused("gyro", "fuse", "path", reason=reason)
    if gyro is not None:
        raise UsageError(f"--gyro has no effect here: {reason}")
