"""Make a path from the homographies or meshes of another stabiliser, given as arrays or in an .npz file."""

import math
from dataclasses import replace
from typing import Any, Literal

import numpy as np
from numpy.typing import ArrayLike, NDArray

from stabilize.core import MESH_NODES_MAX, Float, Float32, FrameGeometry, Timeline, field_nodes
from stabilize.errors import MotionError, UsageError
from stabilize.files.frame_arrays import to_numpy
from stabilize.files.reading import PathLike
from stabilize.geometry.crop import CHUNK_FRAMES
from stabilize.geometry.grid import turn_clockwise
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.geometry.warp import OFF_FRAME_UNITS
from stabilize.path.mesh import MeshPath
from stabilize.pipeline.source import Source, inspect_video
from stabilize.runtime import spool
from stabilize.settings import DecodeConfig, MotionConfig
from stabilize.settings.config import Config
from stabilize.storage.archive import DAMAGE_ERRORS, array_names
from stabilize.storage.motion_file import fingerprint
from stabilize.video.decode.packet_times import read_timestamps

ARRAYS = "homographies", "meshes"
WHOLE_FRAMES = Config(
    motion=MotionConfig(flat=True), decode=DecodeConfig(deinterlace="frame", stereo="off", active_area="off")
)
GRID_ERROR_PX = 0.02  # by which the mesh that stands for a homography may differ from it
AREA_RANGE = 0.01, 100.0  # of a warp's outline, relative to the frame; anything else is in other units
OUTSIDE_FRACTION_MAX = 1e-5  # of the output, which rounding may put beyond the frame


def path_from_warps(
    source: Source,
    *,
    homographies: ArrayLike | None = None,
    meshes: ArrayLike | None = None,
    border: Literal["black", "mirror", "blur"] = "black",
) -> MeshPath:
    """Make a path from your own warp of each frame, to render it, map points through it, or measure its crop.

    Positions are pixels (x, y) of the upright frames, with (0, 0) at the centre of the upper left pixel. The output
    has the size of the input. Give either `homographies` or `meshes`, as an array or a tensor.

    Args:
        source: Path of the video, which has n frames.
        homographies: (n, 3, 3) matrices that map the input to the output, as `cv2.warpPerspective` takes them.
        meshes: (n, rows, cols, 2) positions in the input of the nodes of a regular grid over the output, with 2 to 65
            nodes per side. It spans the output from edge to edge: from -0.5 to the width or height minus 0.5.
        border: What the output shows where a warp leaves the frame.

    Returns:
        A path for `render`, `points_to_output`, `cropping_ratio` and `save_path`. Its `edge_crop` (n, 4) is the
        fraction that each frame loses at the left, right, top and bottom of the stored frame.

    Raises:
        UsageError: An array has another shape, is not finite, or is evidently not in pixels.
        InputError: The video cannot be read.

    Example:
        ```python
        import numpy as np

        zoom = np.array([[1.25, 0, -80], [0, 1.25, -45], [0, 0, 1]])
        frames = len(stabilize.analyse("walk.mp4").timeline)
        path = stabilize.path_from_warps("walk.mp4", homographies=[zoom] * frames)
        print(stabilize.cropping_ratio(path), path.edge_crop[0])
        ```
    """
    if (homographies is None) == (meshes is None):
        raise UsageError("give either `homographies` (frames, 3, 3) or `meshes` (frames, rows, cols, 2)")
    if border not in ("black", "mirror", "blur"):
        raise UsageError(f"border must be black, mirror or blur, not {border!r:.40}")
    info = inspect_video(source, WHOLE_FRAMES)
    timeline = Timeline(np.array(read_timestamps(info), np.int64), info.video.time_base, fingerprint(info.path))
    geometry = info.video.geometry.whole
    size = (geometry.height, geometry.width) if geometry.lies_on_its_side else (geometry.width, geometry.height)
    if meshes is None:
        name, nodes_px = "homographies", _sampled(_checked(homographies, "homographies", len(timeline)), size)
    else:
        name, nodes_px = "meshes", _checked(meshes, "meshes", len(timeline))
    path = MeshPath(timeline, geometry, _stored_units(nodes_px, name, geometry, size), border)
    return path if path.filled.max() > OUTSIDE_FRACTION_MAX else replace(path, border="crop")


def holds_warps(file: PathLike) -> bool:
    """Return whether a file is an .npz with one of the arrays of `path_from_warps`."""
    return not array_names(file).isdisjoint(ARRAYS)


def load_warps(file: PathLike, source: Source) -> MeshPath:
    """Return `path_from_warps` of the array in an .npz file. Raises MotionError."""
    try:
        with np.load(file, allow_pickle=False) as archive:
            arrays: dict[str, Any] = {name: archive[name] for name in ARRAYS if name in archive}
    except (OSError, *DAMAGE_ERRORS) as error:
        raise MotionError(f"{file}: its warps cannot be read ({error}); save numbers with numpy.savez") from error
    try:
        return path_from_warps(source, **arrays)
    except UsageError as error:
        raise MotionError(f"{file}: {error}") from error


def _checked(values: Any, name: str, frames: int) -> Float:
    """Return the warps as an array of finite numbers with the right shape. Raises UsageError."""
    expected = f"({frames}, 3, 3)" if name == "homographies" else f"({frames}, rows, cols, 2)"
    try:
        array = to_numpy(values).astype(np.float64, casting="same_kind", copy=False)
    except (TypeError, ValueError) as error:
        raise UsageError(f"{name} must be one array of numbers with the shape {expected}") from error
    is_mesh = array.ndim == 4 and array.shape[3] == 2
    if array.shape[:1] != (frames,) or not (array.shape[1:] == (3, 3) if name == "homographies" else is_mesh):
        raise UsageError(f"{name} must have the shape {expected}, one for each frame of the video, not {array.shape}")
    if is_mesh and not 2 <= min(array.shape[1:3]) <= max(array.shape[1:3]) <= MESH_NODES_MAX:
        raise UsageError(f"meshes must have 2 to {MESH_NODES_MAX} rows and columns, not {array.shape[1:3]}")
    _require(np.isfinite(array).reshape(frames, -1).all(axis=1), name, "contains NaN or infinity")
    return array


def _require(is_valid: NDArray[np.bool_], name: str, problem: str) -> None:
    """Raise UsageError for the first frame whose warp is not valid (n,)."""
    if not is_valid.all():
        raise UsageError(f"{name}[{is_valid.argmin()}] {problem}")


def _sampled(H_output_input: Float, size: tuple[int, int]) -> Float:
    """Return the coarsest meshes (n, rows, cols, 2) that follow homographies (n, 3, 3). Raises UsageError."""
    _require(np.linalg.matrix_rank(H_output_input) == 3, "homographies", "is singular")
    H_input_output = np.linalg.inv(H_output_input)
    H_input_output *= np.sign(H_input_output[:, 2:, 2:])
    depth = H_input_output[:, 2, :2] @ _grid(2, size).T + H_input_output[:, 2, 2:]
    problem = "puts the horizon into the output; it must map pixels of the input to pixels of the output"
    _require((depth > 0).all(axis=1), "homographies", problem)
    # Linear interpolation errs by the square of the cell size, so the error of a single cell gives their number.
    coarse = apply_homographies(H_input_output, _grid(3, size)).reshape(-1, 3, 3, 2)
    error_px = sum(np.abs(np.diff(coarse, 2, axis=axis)).max() / 2 for axis in (1, 2))
    count = min(2 * math.ceil(math.sqrt(error_px / GRID_ERROR_PX) / 2 + 1e-9) + 1, MESH_NODES_MAX)
    nodes = spool.zeros((len(H_input_output), count, count, 2), np.float64)
    for part in spool.chunks(len(nodes), nodes, size=CHUNK_FRAMES):
        nodes[part] = apply_homographies(H_input_output[part], _grid(count, size)).reshape(-1, count, count, 2)
    return nodes


def _grid(count: int, size: tuple[int, int]) -> Float:
    """Return the nodes (count * count, 2) of a mesh over an output of (width, height), row by row."""
    return np.stack(np.meshgrid(*(field_nodes(count, side) for side in size)), axis=-1).reshape(-1, 2)


def _stored_units(nodes_px: Float, name: str, geometry: FrameGeometry, size: tuple[int, int]) -> Float32:
    """Convert meshes from pixels of the upright frame to units of the stored one. Raises UsageError."""
    corners_x, corners_y = np.moveaxis(nodes_px[:, [0, 0, -1, -1], [0, -1, -1, 0]], -1, 0)
    twice_area = corners_x * np.roll(corners_y, -1, axis=1) - corners_y * np.roll(corners_x, -1, axis=1)
    area = twice_area.sum(axis=1) / 2 / math.prod(size)
    units = f"positions in pixels of the {size[0]}x{size[1]} frame, and not offsets or normalised coordinates"
    _require((AREA_RANGE[0] < np.abs(area)) & (np.abs(area) < AREA_RANGE[1]), name, f"must give {units}")
    _require(area > 0, name, "mirrors the frame; positions must be (x, y), and the rows of a mesh must run downwards")
    turns = (geometry.rotation or 0) // 90
    stored = np.rot90(nodes_px, turns, axes=(1, 2))
    nodes = spool.zeros(stored.shape, np.float32)
    is_near = np.empty(len(nodes), bool)
    for part in spool.chunks(len(nodes), nodes, size=CHUNK_FRAMES):
        in_units = geometry.to_unit(turn_clockwise(stored[part], size, -turns))
        is_near[part] = (np.abs(in_units) <= OFF_FRAME_UNITS).all(axis=(1, 2, 3))
        nodes[part] = in_units.clip(-OFF_FRAME_UNITS, OFF_FRAME_UNITS)
    _require(is_near, name, f"lies far outside the frame; it must give {units}")
    return nodes
