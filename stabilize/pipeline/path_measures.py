"""The public functions that describe a path, which may be given as its file."""

from stabilize.core import StablePath, WarpField
from stabilize.errors import UsageError
from stabilize.files.reading import PathLike
from stabilize.path import measure, whole_frame
from stabilize.path.measure import Shake, SolvedPath
from stabilize.path.mesh import MeshPath
from stabilize.path.residual import Residual
from stabilize.pipeline.saved import as_path


def cropping_ratio(path: SolvedPath | PathLike) -> float:
    """Return the fraction of the input's frame area that a path retains, averaged over all frames.

    Args:
        path: The result of `solve`, or its file.

    Returns:
        The ratio of the areas; 1 means no crop. Cropping 20 % of the width and height gives 0.64.
    """
    return measure.cropping_ratio(as_path(path))


def shake(path: SolvedPath | PathLike, residual: Residual | None = None) -> tuple[Shake, Shake]:
    """Return the shake of the input and the residual shake of the output, without rendering.

    Each is measured in its own frames, relative to their long side, so the residual shake includes the magnification
    by the crop. Moments in which the camera moves too fast for any crop are excluded.

    Args:
        path: The result of `solve`, or its file.
        residual: Tracked motion before and after the warp, from `stabilize.path.residual.residual_motion`. With None,
            the path's own poses are used. A `Report` uses it and leaves out untracked frames, so its values can differ.

    Returns:
        before: Shake of the input.
        after: Residual shake of the output.

    Raises:
        UsageError: The path is from `path_from_warps`, and so does not know the camera's motion.

    Example:
        ```python
        before, after = stabilize.shake(stabilize.solve(stabilize.analyse("walk.mp4")))
        print(f"{before.shift_percent:.2f} % -> {after.shift_percent:.2f} % of the long side")
        ```
    """
    solved = as_path(path)
    if isinstance(solved, MeshPath):
        raise UsageError("your own warps do not say how the camera moved: render them, and use stabilize.metrics.judge")
    return measure.shake(solved, residual)


def whole_frame_field(path: StablePath | PathLike, source: int, time_s: float) -> WarpField:
    """Return `path.field(source, time_s)` in the coordinates of the whole frame, black bars included.

    In a video with bars, `path.field` maps the active area of the output to the active area of the input. This field
    spans the whole output and points into the whole input frame. Without bars the two are the same.

    The warp continues smoothly into the output's bars, whereas `render` copies them from the input. An output with
    another aspect ratio, or an expanded one, has no bars.

    Args:
        path: A path from `solve`, or its file.
        source: Index of the input frame.
        time_s: Output time in seconds since the first frame. It may lie between frames.

    Returns:
        The backward map from output pixels to pixels of the stored frame.

    Raises:
        ValueError: The frame and the time belong to different shots.
    """
    return whole_frame.whole_frame_field(as_path(path), source, time_s)
