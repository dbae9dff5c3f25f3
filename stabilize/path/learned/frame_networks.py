"""Solvers whose network predicts the warp of each frame from that frame and from earlier stabilised frames.

StabNet (Wang et al., IEEE TIP 2019) predicts a 5 x 5 mesh, and the network after Xu et al. (2018) an affine warp.
"""

from collections.abc import Callable, Iterator
from itertools import islice

import numpy as np

from stabilize.core import CameraPath, Float, UInt8
from stabilize.errors import UsageError
from stabilize.geometry.grid import node_positions
from stabilize.nets.devices import require_torch
from stabilize.notes.messages import Message, Option
from stabilize.path.learned.mesh_warp import solve_meshes
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import FuseConfig, PathConfig
from stabilize.video.analysed_video import images_on_timeline
from stabilize.video.decode.active_area import within
from stabilize.video.decode.reader import read_luma
from stabilize.video.probe import MediaInfo

type Predictor = tuple[tuple[int, int], Callable[[Iterator[UInt8]], Iterator[Float]]]
"""The width and height of a network's input, and a function from the gray frames of a shot to their mesh offsets."""


def solve_by_frames(
    camera: CameraPath,
    video: MediaInfo | None,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    fuse: FuseConfig | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path of the solver "stabnet" or "xu2018", which read the video again.

    The other arguments and the errors are those of `solve_by_flow`. It also raises InputError for an unreadable video.
    """
    if video is None:
        raise UsageError(
            Message(f"the solver '{config.solver}' needs the frames: give the video with ", Option("--video"))
        )
    if video.video.stereo is not None:
        raise UsageError(
            Message(
                f"the solver '{config.solver}' does not support 3-D video: change it, or add ",
                Option("--stereo", "off"),
            )
        )
    require_torch(f"the solver '{config.solver}'")
    size, predict = {"stabnet": _stabnet, "xu2018": _xu2018}[config.solver](camera.geometry.half_extent)
    with read_luma(within(video, camera.geometry.bars), size) as reader:
        frames = images_on_timeline(reader, camera.timeline)

        def meshes(shot: slice) -> Iterator[Float]:
            return predict(islice(frames, shot.stop - shot.start))

        return solve_meshes(camera, meshes, config, fuse or FuseConfig(), progress, parameters=parameters)


def _stabnet(half_extent: tuple[float, float]) -> Predictor:
    import torch

    from stabilize.nets.path.stabnet import SIZE, VERTICES, stabnet
    from stabilize.nets.weights import load, weights_for

    network, nodes = stabnet(load(weights_for("stabnet"))), node_positions(VERTICES, VERTICES, half_extent)

    def predict(shot: Iterator[UInt8]) -> Iterator[Float]:
        for mesh in network.follow(torch.from_numpy(gray / np.float32(255) - np.float32(0.5)) for gray in shot):
            yield mesh.numpy() * half_extent - nodes

    return SIZE[::-1], predict


def _xu2018(half_extent: tuple[float, float]) -> Predictor:
    import torch

    from stabilize.nets.path.xu2018 import LONG_SIDE_PX, MULTIPLE_PX, xu2018
    from stabilize.nets.weights import load, weights_for

    network = xu2018(load(weights_for("xu2018")))
    width, height = (MULTIPLE_PX * max(round(LONG_SIDE_PX * side / MULTIPLE_PX), 2) for side in half_extent)
    corners, stretch = node_positions(2, 2, half_extent), np.array([width, height]) / LONG_SIDE_PX / half_extent

    def predict(shot: Iterator[UInt8]) -> Iterator[Float]:
        for warp in network.follow(torch.from_numpy(gray).float() for gray in shot):
            yield ((corners * stretch) @ warp[:2, :2].numpy().T + warp[:2, 2].numpy()) / stretch - corners

    return (width, height), predict
