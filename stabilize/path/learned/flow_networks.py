"""Solvers whose network maps the flow of the mesh vertices to a mesh warp for each frame.

DUT (Xu et al., IEEE TIP 2022) smooths the trajectory of each vertex. The network after Yu and Ramamoorthi (CVPR 2020)
predicts warp fields from a sliding window of flow.
"""

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from stabilize.core import CameraPath, Float, Float32
from stabilize.geometry.crop import place
from stabilize.geometry.grid import node_points, node_positions, sample
from stabilize.geometry.similarity import nearest_similarity, to_real
from stabilize.nets.devices import require_torch
from stabilize.path.learned.mesh_warp import OFFSET_UNITS_MAX, solve_meshes
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import FuseConfig, PathConfig

if TYPE_CHECKING:
    from stabilize.nets.path.dut import Smoother
    from stabilize.nets.path.yu2020 import Yu2020

type Extent = tuple[float, float]
DUT_LONG_SIDE_VERTICES = 40  # 16 px apart at 640 px, as in its training
DUT_CHUNK_FRAMES = 1024  # smoothed at once, besides the frames around them


def solve_by_flow(
    camera: CameraPath,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    flow: Float32 | None = None,
    fuse: FuseConfig | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path of the solver "yu2020", or else of "dut".

    Args:
        camera: The camera path, whose wobble the network's mesh replaces.
        config: Names the solver, and limits the crop.
        progress: Called with the frames done and their total.
        flow: (n-1, rows, cols, 2) from `vertex_flow`. By default it is derived from the camera path, which lacks the
            slow part of the local motion.
        fuse: Limits the non-rigid part of the warp; by default the default settings.
        parameters: The tunable thresholds of the path.

    Raises:
        UsageError: PyTorch or the weights are missing.
        SolveError: As in `solve_meshes`.
    """
    require_torch(f"the solver '{config.solver}'")
    from stabilize.nets.path.dut import smoother
    from stabilize.nets.path.yu2020 import yu2020
    from stabilize.nets.weights import load, weights_for

    if config.solver == "yu2020":
        predict = partial(_yu2020_meshes, yu2020(load(weights_for("yu2020"))))
    else:
        predict = partial(_dut_meshes, smoother(load(weights_for("dut-smoother"))))
    flow = _implied_flow(camera) if flow is None else flow
    extent, fuse = camera.geometry.half_extent, fuse or FuseConfig()
    return solve_meshes(
        camera,
        lambda shot: predict(flow[shot.start : shot.stop - 1], extent),
        config,
        fuse,
        progress,
        parameters=parameters,
    )


def _implied_flow(camera: CameraPath) -> Float32:
    """Return the flow (n-1, rows, cols, 2) of the steps plus the change of the wobble."""
    flow: Float32 = spool.zeros(camera.wobble[1:].shape, np.float32)
    nodes = node_positions(flow.shape[1], flow.shape[2], camera.geometry.half_extent)
    for pairs in spool.chunks(len(flow), flow, camera.wobble):
        change = np.diff(camera.wobble[pairs.start : pairs.stop + 1].astype(np.float32), axis=0)
        flow[pairs] = place(nodes.reshape(-1, 2), camera.step[pairs]).reshape(change.shape) - nodes + change
    return flow


def _yu2020_meshes(network: Yu2020, flow: Float32, extent: Extent) -> Iterator[Float]:
    """Slide the window over a shot: its first frame is warped already, and the warp of its second is kept."""
    import torch

    from stabilize.nets.path.yu2020 import NODES, WINDOW

    nodes, offsets = node_positions(NODES, NODES, extent), np.zeros((NODES, NODES, 2))
    yield offsets
    for pairs in spool.chunks(len(flow), flow):
        ahead = _resample(flow[pairs.start : pairs.stop + WINDOW], nodes, extent)
        pan = _resample(flow[-WINDOW:], nodes, extent).mean(axis=0)  # assumed to go on after the end of the shot
        ahead = np.concatenate([ahead, np.broadcast_to(pan, (WINDOW, *pan.shape))])
        for index, first in enumerate(flow[pairs]):
            window = ahead[index : index + WINDOW].copy()
            window[0] = offsets + _flow_at(first, nodes + offsets, extent)
            warps = network(torch.tensor(np.moveaxis(window, -1, 0)[None], dtype=torch.float32))
            offsets = np.moveaxis(warps[0, :, 1].numpy(), 0, -1).clip(-OFFSET_UNITS_MAX, OFFSET_UNITS_MAX)
            yield offsets


def _flow_at(flow: Float32, points: Float, extent: Extent) -> Float:
    """Interpolate a flow (rows, cols, 2) at points (..., 2). Its similarity continues beyond the frame."""
    nodes, flat = node_points(flow.shape[:2], extent), points.reshape(-1, 2)
    nearest, local = nearest_similarity(nodes + flow.reshape(1, -1, 2), nodes)
    moved = place(flat, to_real(nearest)) + sample(local.view(np.float64).reshape(1, *flow.shape), flat[None], extent)
    return np.asarray(moved.reshape(points.shape) - points)


def _dut_meshes(network: Smoother, flow: Float32, extent: Extent) -> Iterator[Float]:
    """Smooth a shot in chunks that overlap enough to give the same result as the whole."""
    import torch

    from stabilize.nets.path.dut import REACH_FRAMES

    cols, rows = (max(2, round(DUT_LONG_SIDE_VERTICES * side)) for side in extent)
    nodes, (paths, limits) = node_positions(rows, cols, extent), _trajectories(flow)
    for part in spool.chunks(len(paths), paths, size=DUT_CHUNK_FRAMES):
        first = max(part.start - REACH_FRAMES, 0)
        near = _resample(paths[first : part.stop + REACH_FRAMES], nodes, extent)
        path = torch.tensor(np.moveaxis(near, -1, 0), dtype=torch.float32)
        offsets = (network.smoothed(path, limits=limits) - path).movedim(0, -1)
        yield from offsets[part.start - first : part.stop - first].double().numpy()


def _trajectories(flow: Float32) -> tuple[Float32, tuple[float, float]]:
    """Return DUT's vertex trajectories (n, rows, cols, 2), the negative sum of the flow, and their range."""
    paths: Float32 = spool.zeros((len(flow) + 1, *flow.shape[1:]), np.float32)
    least = most = 0.0
    for pairs in spool.chunks(len(flow), flow, paths):
        added = paths[pairs.start] - np.cumsum(flow[pairs], axis=0, dtype=np.float64)
        paths[1:][pairs], least, most = added, min(least, added.min()), max(most, added.max())
    return paths, (least, most)


def _resample(fields: Float32, nodes: Float, extent: Extent) -> Float:
    """Interpolate fields (m, rows, cols, 2) at the nodes (rows', cols', 2) of another mesh."""
    return sample(fields, nodes.reshape(-1, 2), extent).reshape(-1, *nodes.shape)
