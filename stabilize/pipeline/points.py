"""Map points between an input frame and its stabilised frame."""

from collections.abc import Callable

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float, StablePath, field_nodes
from stabilize.errors import UsageError
from stabilize.files.reading import PathLike
from stabilize.geometry.grid import turn_clockwise
from stabilize.path.whole_frame import whole_frame_field
from stabilize.pipeline.saved import as_path

ITERATIONS_MAX, TOLERANCE_PX = 20, 1e-4


def points_to_input(path: StablePath | PathLike, frame: int, points: ArrayLike) -> Float:
    """Return where points of a stabilised frame lie in its input frame.

    Positions are pixels (x, y) of the upright frames, black bars included, with (0, 0) at the centre of the upper left
    pixel. They refer to an output that was not scaled or retimed. Beyond the output's edges, the warp is extrapolated.

    Args:
        path: A path from `solve`, or its file.
        frame: Index of the frame in the path.
        points: (..., 2) positions in the output.

    Returns:
        (..., 2) positions in the input. A point of a borrowed strip or a filled border lies outside it.

    Raises:
        UsageError: The path has no such frame or is that of 360-degree video, or the points have another shape.
    """
    return _backward_map(as_path(path), frame)(_as_points(points))


def points_to_output(path: StablePath | PathLike, frame: int, points: ArrayLike) -> Float:
    """Return where points of an input frame lie in its stabilised frame; the inverse of `points_to_input`.

    Args:
        path: A path from `solve`, or its file.
        frame: Index of the frame in the path.
        points: (..., 2) positions in the input.

    Returns:
        (..., 2) positions in the output. A point that was cropped away lies outside it. It is NaN if the extrapolated
            warp does not reach that point.

    Raises:
        UsageError: The path has no such frame or is that of 360-degree video, or the points have another shape.

    Example:
        ```python
        path = stabilize.solve(stabilize.analyse("walk.mp4"))
        steady = stabilize.points_to_output(path, 5, [(120, 80), (200, 95)])
        original = stabilize.points_to_input(path, 5, steady)
        ```
    """
    to_input, wanted = _backward_map(as_path(path), frame), _as_points(points)
    estimate = wanted
    for _ in range(ITERATIONS_MAX):  # Newton's method
        reached = to_input(estimate)
        error = wanted - reached
        if not (np.abs(error) > TOLERANCE_PX).any():
            break
        along_x, along_y = (to_input(estimate + step) - reached for step in np.eye(2))
        adjugate_step = np.stack([_cross(error, along_y), _cross(along_x, error)], axis=-1)
        estimate = estimate + adjugate_step / _cross(along_x, along_y)[..., None]
    return np.where(np.abs(error).max(axis=-1, keepdims=True) <= TOLERANCE_PX, estimate, np.nan)


def _as_points(points: ArrayLike) -> Float:
    array = np.asarray(points, np.float64)
    if array.shape == (0,):  # an empty list
        return array.reshape(0, 2)
    if array.shape[-1:] != (2,):
        raise UsageError(f"points must have the shape (..., 2) for x and y, not {array.shape}")
    return array


def _cross(first: Float, second: Float) -> Float:
    return first[..., 0] * second[..., 1] - first[..., 1] * second[..., 0]


def _backward_map(path: StablePath, frame: int) -> Callable[[Float], Float]:
    """Return the function that maps positions in the upright output to those in the upright input."""
    from scipy.interpolate import RegularGridInterpolator

    geometry, whole = path.geometry, path.geometry.whole
    if geometry.is_sphere:
        raise UsageError("points cannot be mapped in 360-degree video")
    if not isinstance(frame, int | np.integer) or not 0 <= frame < len(path.timeline):
        raise UsageError(f"there is no frame {frame}: the path has the frames 0 to {len(path.timeline) - 1}")
    shown = whole if geometry.bars and geometry.bars.kept else geometry
    width, height = shown.width + 2 * path.margin[0], shown.height + 2 * path.margin[1]
    source_px = whole_frame_field(path, frame, path.timeline.time_at(frame)).source_px.astype(np.float64)
    nodes = field_nodes(source_px.shape[0], height), field_nodes(source_px.shape[1], width)
    interpolate = RegularGridInterpolator(nodes, source_px, bounds_error=False, fill_value=None)
    turns = (geometry.rotation or 0) // 90

    def to_input(points: Float) -> Float:
        stored = turn_clockwise(points, (height, width) if turns % 2 else (width, height), -turns)
        in_source = interpolate(stored[..., ::-1]).reshape(points.shape)
        return turn_clockwise(in_source, (whole.width, whole.height), turns)

    return to_input
