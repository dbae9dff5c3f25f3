"""Save and load motions and paths, and accept their file names in place of them."""

import os

from stabilize.core import Motion, StablePath, Timeline
from stabilize.errors import MotionError, UsageError
from stabilize.files.reading import PathLike
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.own_warps import ARRAYS, load_warps
from stabilize.pipeline.source import Source
from stabilize.reporting.evidence import unassessed_evidence
from stabilize.reporting.solution import Solution
from stabilize.settings.options.advice import keyword_advice
from stabilize.storage import motion_file
from stabilize.storage.archive import array_names, is_of_kind

# `path_file` is imported late: it loads SciPy, which a plain run does not need.


def save_motion(motion: Motion | PathLike, file: PathLike, *, overwrite: bool = False) -> None:
    """Save a motion in the format of `stabilize analyze`, which every later release reads.

    Args:
        motion: The result of `analyse`, or its file.
        file: The .npz file to write.
        overwrite: Whether an existing file may be replaced.

    Raises:
        UsageError: The file is the analysed video.
        OutputError: The file cannot be written, or it exists and `overwrite` is not set.

    Example:
        ```python
        stabilize.save_motion(stabilize.analyse("walk.mp4"), "walk_motion.npz")
        path = stabilize.solve("walk_motion.npz", max_crop=0.1)
        ```
    """
    motion = as_motion(motion)
    if not isinstance(motion, Motion):
        raise TypeError(f"motion must be the result of stabilize.analyse, not a {type(motion).__name__}")
    _check_not_video(file, motion.timeline)
    with keyword_advice():
        motion_file.save_motion(motion, file, motion.timeline.source, overwrite=overwrite)


def load_motion(file: PathLike) -> Motion:
    """Load a motion from `save_motion` or `stabilize analyze`.

    Args:
        file: The .npz file.

    Returns:
        The motion, for `solve`.

    Raises:
        MotionError: The file cannot be read, or is not a motion.
    """
    from stabilize.storage import path_file

    if is_of_kind(file, path_file.PATH):
        raise MotionError(f"{file}: is not a motion file but a path file, which is already solved")
    return motion_file.load_motion(file)[0]


def save_path(path: SolvedPath | PathLike, file: PathLike, *, overwrite: bool = False) -> None:
    """Save a path in the format of `stabilize solve`, which every later release reads.

    Unlike the command, it stores no prediction of the shake, because that needs the motion.

    Args:
        path: The result of `solve` or `path_from_warps`, or its file.
        file: The .npz file to write.
        overwrite: Whether an existing file may be replaced.

    Raises:
        UsageError: The path is of a plug-in's own class, or the file is its video.
        OutputError: The file cannot be written, or it exists and `overwrite` is not set.

    Example:
        ```python
        stabilize.save_path(stabilize.solve(stabilize.analyse("walk.mp4")), "walk_path.npz")
        print(stabilize.cropping_ratio("walk_path.npz"))
        ```
    """
    from stabilize.storage import path_file

    path = as_path(path)
    if not isinstance(path, tuple(form.kind for form in path_file.PATH_FORMATS.values())):
        raise UsageError(f"a {type(path).__name__} cannot be saved: give a path of a built-in solver or of your warps")
    _check_not_video(file, path.timeline)
    with keyword_advice():
        path_file.save_path(path, unassessed_evidence(path), file, path.timeline.source, overwrite=overwrite)


def load_path(file: PathLike) -> SolvedPath:
    """Load a path from `save_path` or `stabilize solve`.

    Args:
        file: The .npz file.

    Returns:
        The path, for `render` and the functions that measure it.

    Raises:
        MotionError: The file cannot be read, or is not a path.
    """
    return load_solution(file, None).path


def load_solution(file: PathLike, source: Source | None) -> Solution:
    """Load a path with its evidence, or make one from a file of warps for a video. Raises MotionError."""
    from stabilize.storage import path_file

    if is_of_kind(file, motion_file.MOTION):
        raise MotionError(f"{file}: is not a path file but a motion file, which has to be solved first")
    names = array_names(file)
    if names and names.isdisjoint({"header", *ARRAYS}):
        raise MotionError(f"{file}: is not a path file; name an array of your own warps {' or '.join(ARRAYS)}")
    if names.isdisjoint(ARRAYS):
        path, evidence, _ = path_file.load_path(file)
        return Solution(path, evidence, {})
    if source is None:
        raise MotionError(f"{file}: holds warps without their video; make a path of them with path_from_warps")
    warps = load_warps(file, source)
    return Solution(warps, unassessed_evidence(warps), {})


def as_motion(motion: Motion | PathLike) -> Motion:
    """Return a motion, or the one in a file. Raises MotionError."""
    return load_motion(motion) if isinstance(motion, str | os.PathLike) else motion


def as_path[AnyPath: StablePath](path: AnyPath | PathLike, source: Source | None = None) -> AnyPath | SolvedPath:
    """Return a path, or the one in a file. Raises MotionError."""
    if isinstance(path, Motion):
        raise TypeError("a path is needed, and not a motion: pass the motion to stabilize.solve first")
    return load_solution(path, source).path if isinstance(path, str | os.PathLike) else path


def _check_not_video(file: PathLike, timeline: Timeline) -> None:
    if timeline.source is not None and os.path.isfile(file) and motion_file.fingerprint(file) == timeline.source:
        raise UsageError(f"{file}: is the analysed video; name an .npz file")
