"""Saved motions and paths as inputs of a command: they must belong to its video."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.errors import MotionError, UsageError

# The library is imported inside the functions, so that --help is fast.
if TYPE_CHECKING:
    from stabilize.cli.options import Choices
    from stabilize.config import Config
    from stabilize.core import Motion
    from stabilize.reporting.solution import Solution
    from stabilize.runtime.progress import StageProgress
    from stabilize.storage.motion_file import Fingerprint
    from stabilize.video.probe import MediaInfo


def is_trf(file: Path) -> bool:
    """Whether a motion is vid.stab's."""
    return file.suffix.lower() == ".trf"


def motion_of(file: Path, video: MediaInfo, config: Config, progress: StageProgress | None = None) -> Motion:
    """Load a motion, ours or vid.stab's. Raises MotionError if it belongs to another video."""
    from stabilize.motion.display import displayed
    from stabilize.storage.motion_file import load_motion

    if is_trf(file):
        from stabilize.handover.vidstab import load_trf
        from stabilize.pipeline import used_video

        return load_trf(file, used_video(video, config), progress)
    motion, origin = load_motion(file)
    check_origin(video.path, origin, file)
    return displayed(motion, video.video.rotation)


def solution_of(file: Path, video: Path) -> Solution:
    """Load a path. Raises MotionError if it belongs to another video."""
    from stabilize.reporting.solution import Solution
    from stabilize.storage.path_file import load_path

    if is_trf(file):
        raise UsageError(f"{file}: vid.stab's file is a motion, not a path: give it as --motion")
    path, evidence, origin = load_path(file)
    check_origin(video, origin, file)
    return Solution(path, evidence, {})


def check_origin(video: Path, origin: Fingerprint | None, file: Path) -> None:
    """Raises MotionError if a file was made of another video."""
    from stabilize.storage.motion_file import fingerprint

    if origin is not None and origin != fingerprint(video):
        raise MotionError(
            f"{file} belongs to another video than {video}, or to an earlier version of it; analyse the video again"
        )


def check_solved(choices: Choices, gyro: Path | None) -> None:
    """Raises UsageError for what has no effect on a saved path."""
    reason = "the path is already solved; pass it to `solve` instead, or render with --motion"
    choices.check_unused("gyro", "fuse", "path", reason=reason)
    if gyro is not None:
        raise UsageError(f"--gyro has no effect here: {reason}")
