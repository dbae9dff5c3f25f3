"""Turn the mesh warps that a network predicts into a path that respects the crop limit.

Each mesh is split into the nearest similarity and a residual field. The similarity is the target of `solve_towards`,
and the residual replaces the default wobble correction, so nothing is corrected twice. Like that correction it is
limited by `fuse.wobble_limit` and does not bend a foreground subject.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, Float16, WarpField
from stabilize.errors import SolveError
from stabilize.geometry.crop import place
from stabilize.geometry.grid import node_points, node_positions, sample
from stabilize.geometry.similarity import Complex, inverse, nearest_similarity, to_real
from stabilize.geometry.smoothing import gaussian_mean, in_frames
from stabilize.geometry.subject import protect_subject
from stabilize.geometry.wobble import limit_strain, limit_wobble
from stabilize.path.crop_solver.shrink import shrink_until_inside
from stabilize.path.crop_solver.target import solve_towards
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath, with_wobble
from stabilize.path.whole_frame import active_area_field
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import FuseConfig, PathConfig

type Meshes = Callable[[slice], Iterable[Float]]
"""meshes(shot) yields, for each frame, the offsets (rows, cols, 2) from the vertices of a regular mesh over the output
to their source in the input frame, in units. It is called for the shots in order."""

OFFSET_UNITS_MAX = 2.0  # a whole frame; no crop can follow more
SCALE_RANGE = 0.5, 2.0  # of a similarity; a mesh that collapses has none that can be inverted
CHUNK_FRAMES = 256


def solve_meshes(
    camera: CameraPath,
    meshes: Meshes,
    config: PathConfig,
    fuse: FuseConfig,
    progress: SolverProgress | None = None,
    *,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path that follows the meshes as far as the crop allows.

    `progress` counts the meshes, because the network takes most of the time. Raises SolveError if a mesh is not
    finite, or if its residual leaves no room for a crop.
    """
    target, wobble = _split(camera, _in_chunks(camera, meshes, config.solver, progress))
    extent, interval_s = camera.geometry.half_extent, camera.timeline.interval_s
    for shot in camera.shots:
        _move_scale_jitter(target[shot], wobble[shot], extent, in_frames(fuse.wobble_s, interval_s))
        if camera.subject is not None:
            protect_subject(
                wobble, camera.step, camera.subject, shot, interval_s, parameters=parameters.network_subject
            )
    limit_wobble(wobble, fuse.wobble_limit if fuse.wobble_s else 0.0)
    for part in spool.chunks(len(wobble), wobble, size=CHUNK_FRAMES):
        field = wobble[part].astype(np.float32).view(np.complex64)[..., 0]
        wobble[part] = limit_strain(field, extent, parameters.network_strain)[..., None].view(np.float32)
    path = solve_towards(
        with_wobble(camera, wobble), lambda shot: to_real(target[shot]), config, parameters=parameters
    )
    return _inside_frame(path, config.zoom == "static") if path.border == "crop" else path


def _in_chunks(camera: CameraPath, meshes: Meshes, solver: str, progress: SolverProgress | None) -> Iterator[Float]:
    """Yield the offsets (m, rows, cols, 2) of all frames, a bounded number at a time."""

    def checked() -> Iterator[Float]:
        for index, mesh in enumerate(mesh for shot in camera.shots for mesh in meshes(shot)):
            if not np.isfinite(mesh).all():
                advice = "its weights may be damaged; replace them with `stabilize weights import`"
                raise SolveError(f"the solver '{solver}' predicted NaN or infinity for frame {index}: {advice}")
            if progress:
                progress(index + 1, len(camera.timeline))
            yield mesh

    frames = checked()
    while chunk := list(islice(frames, CHUNK_FRAMES)):
        yield np.array(chunk, np.float64).clip(-OFFSET_UNITS_MAX, OFFSET_UNITS_MAX)


def _split(camera: CameraPath, chunks: Iterator[Float]) -> tuple[Complex, Float16]:
    """Return similarities S (n, 2) and a wobble W such that each mesh maps a point q to S q + W(S q).

    The wobble's grid subdivides the mesh until it is as fine as the camera's own.
    """
    extent, frames = camera.geometry.half_extent, len(camera.timeline)
    target, wobble, done = np.empty((frames, 2), complex), None, 0
    for offsets in chunks:
        count, rows, cols, _ = offsets.shape
        if wobble is None:
            cells, own_cells = np.array([rows, cols]) - 1, np.array(camera.wobble.shape[1:3]) - 1
            fine = (cells * -(-own_cells // cells) + 1).tolist()
            wobble = spool.zeros((frames, *fine, 2), np.float16)
        nodes = node_points(wobble.shape[1:3], extent)
        source = nodes + sample(offsets, nodes, extent)
        nearest, residual = nearest_similarity(source, nodes)
        nearest[:, 0] = np.abs(nearest[:, 0]).clip(*SCALE_RANGE) * np.exp(1j * np.angle(nearest[:, 0]))
        shape, part = (count, *wobble.shape[1:]), slice(done, done + count)
        field = sample(residual.view(np.float64).reshape(shape), place(nodes, to_real(inverse(nearest))), extent)
        target[part], wobble[part], done = nearest, field.reshape(shape), part.stop
        spool.release(wobble)
    assert wobble is not None and done == frames
    return target, wobble


def _move_scale_jitter(target: Complex, wobble: Float16, extent: tuple[float, float], sigma: float) -> None:
    """Move, in place, the quick changes of scale from the similarities of a shot to its wobble.

    The crop zooms only slowly, so it would drop them, although they are half of a rolling shutter's stretch.
    """
    log_scale = np.log(np.abs(target[:, 0]))
    jitter = np.exp(log_scale - gaussian_mean(log_scale, sigma))
    target[:, 0] /= jitter
    nodes = node_positions(wobble.shape[1], wobble.shape[2], extent)
    for part in spool.chunks(len(wobble), wobble, size=CHUNK_FRAMES):
        from_centre = nodes - to_real(target[part])[:, None, None, 2:]
        wobble[part] += ((jitter[part, None, None, None] - 1) * from_centre).astype(np.float16)


def _inside_frame(path: SimilarityPath, uniform: bool) -> SimilarityPath:
    """Shrink the crop wherever a pixel leaves the frame.

    The solver checks points along the border, which is enough for a smooth wobble. A network's may bulge between them.
    """
    last_px = np.array([path.geometry.width, path.geometry.height]) - 1
    size_px = last_px + 1 + 2 * np.array(path.margin)

    def leaves_frame(pose: Float) -> NDArray[np.bool_]:
        trial = replace(path, crop_pose=pose)
        fields = (active_area_field(trial, index, path.timeline.time_at(index)) for index in range(len(pose)))
        sources = (_at_pixel_centres(field, size_px) for field in fields)
        return np.array([source.min() < 0 or (source > last_px).any() for source in sources])

    return replace(path, crop_pose=shrink_until_inside(path.crop_pose, leaves_frame, uniform))


def _at_pixel_centres(field: WarpField, size_px: NDArray[np.int64]) -> Float:
    """Return a field's nodes with the outermost moved in by half a pixel. All output pixels lie in their hull."""
    source = field.source_px.astype(np.float64)
    for lines, side_px in ((source, size_px[1]), (source.swapaxes(0, 1), size_px[0])):
        lines[[0, -1]] += (lines[[1, -2]] - lines[[0, -1]]) * min(0.5 * (len(lines) - 1) / side_px, 1)
    return source
