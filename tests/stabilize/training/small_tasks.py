"""The training tasks of the small networks, on one synthetic shot."""

from functools import partial

import cv2
import numpy as np

from stabilize.training import flow, meshes, xu2018
from stabilize.training import yu2020 as warp_fields
from stabilize.training.shots import Footage

OCTAVES = [cv2.resize(np.random.default_rng(n).normal(0, 35, (n, n, 3)), (280, 280)) for n in (5, 10, 20, 40)]
BLOBS = (128 + np.sum(OCTAVES, axis=0)).clip(1, 255).astype(np.uint8)  # of all sizes, as in a photograph
SHAKE = np.random.default_rng(1).integers(0, 5, (24, 2))
SHOT = np.stack([BLOBS[y : y + 256, x : x + 256] for x, y in SHAKE])
FOOTAGE = Footage([SHOT], [SHOT[:, ::-1]])
TASKS = {
    "pwc-small": partial(flow.flow_task, "pwc-small", FOOTAGE, flow.LOSS_WEIGHTS),
    "multigrid": partial(meshes.mesh_task, FOOTAGE, meshes.LOSS_WEIGHTS),
    "xu2018": partial(xu2018.xu2018_task, FOOTAGE, xu2018.LOSS_WEIGHTS),
    "yu2020": partial(warp_fields.warp_task, FOOTAGE, warp_fields.LOSS_WEIGHTS),
}
