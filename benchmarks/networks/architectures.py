"""Each network at its real size, with weights that may mean nothing, and a call of it on one 640x360 frame."""

import json
from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np
import torch

from stabilize.nets.fill import difrint, fusta
from stabilize.nets.flow import gmflow, pwc, raft
from stabilize.nets.frame_network import KINDS, FrameNetwork
from stabilize.nets.interpolation import film, flavr, rife, rrin, superslomo
from stabilize.nets.restoration import edvr, nafssr

from .untrained import build_untrained

FRAME_SIZE, PADDED_SIZE = (360, 640), (384, 640)  # motion networks need multiples of 64
PUBLISHED: dict[str, Callable[[], Any]] = {
    "difrint": difrint.Difrint,
    "fusta": fusta.Fusta,
    "film": partial(film.Film, film.PUBLISHED_WIDTH, False),
    "flavr": partial(flavr.Flavr, 1),
    "rife": partial(rife.Rife, (192, 128, 96, 64), 0),
    "rrin": rrin.Rrin,
    "superslomo": superslomo.SuperSloMo,
    "edvr": partial(edvr.Edvr, edvr.Version(64, 5, 5, 10, True)),
    "nafssr": partial(nafssr.Nafssr, 48, 16, 2),
}


def _with_synthetic_weights(name: str) -> Any:
    """Build a network that takes its shapes from a checkpoint, as the tests do from nets/zoo of the test data."""
    from tests.stabilize.nets.formula import weights_by_formula
    from tests.stabilize.nets.zoo_cases import CASES, ZOO

    case = next(case for case in CASES if case.name == name)
    return case.build(weights_by_formula(json.loads((ZOO / case.folder / "shapes.json").read_text())[name], case.gain))


MOTION: dict[str, Callable[[], Any]] = {
    "pwc-small": partial(build_untrained, "pwc-small"),
    "multigrid": partial(build_untrained, "multigrid"),
    "raft-small": partial(raft.Raft, raft.SMALL),
    "raft": partial(raft.Raft, raft.LARGE),
    "gmflow": gmflow.GmFlow,
    "pwc": pwc.Pwc,
    "flownet2": partial(_with_synthetic_weights, "FlowNet2"),
    "ca-udhn": partial(_with_synthetic_weights, "resnet34"),
    "dut-keypoints": partial(_with_synthetic_weights, "RFDet"),
    "stabnet": partial(_with_synthetic_weights, "stabNet"),
}


def prepare_call(name: str) -> Callable[[], object]:
    """Return a call of a network of `MOTION` or `PUBLISHED`, or of a bundled one such as "ovs-bundled"."""
    rng = np.random.default_rng(1)
    if name not in MOTION:
        kind = KINDS[name.removesuffix("-bundled")]
        network = FrameNetwork(kind, PUBLISHED[name]().eval() if name in PUBLISHED else kind.build(name))
        return partial(network, rng.random((kind.frames, *FRAME_SIZE, kind.channels), np.float32))
    module, frames = MOTION[name]().eval(), torch.tensor(rng.random((2, 3, *PADDED_SIZE), np.float32))
    if name == "dut-keypoints":
        return partial(module, frames[:1, :1])
    if name == "stabnet":
        return partial(module, frames.new_zeros(1, 13, 288, 512))
    return lambda: module.flow(*(module.encode(255 * frame[None]) for frame in frames))
