"""The weights and the optical flow with which the reference vectors of DVS were made."""

import json
from typing import Any

import numpy as np

from tests.recordings import TEST_DATA
from tests.stabilize.nets.formula import weights_by_formula

VECTORS = TEST_DATA / "nets" / "zoo" / "dvs"


def by_formula(network: str) -> dict[str, Any]:
    """The weights that the vectors were made with; see the README beside them."""
    shapes = json.loads((VECTORS / "shapes.json").read_text())[network]
    weights = weights_by_formula(shapes, lambda name: 0.06 if name == "fcs.1.fc.weight" else 1.0)
    if network != "unet":
        weights["fcs.1.fc.bias"][3] = 1
    return weights


def flow_of(affine: np.ndarray) -> np.ndarray:
    """(4, 270, 480) of (there and back, u and v, 1 x y)."""
    y, x = np.mgrid[:270, :480]
    px = np.einsum("dck,khw->dchw", affine.astype(np.float64), np.stack([np.ones_like(x), x, y]))
    return np.asarray((px / np.array([270, 480])[:, None, None]).reshape(4, 270, 480), np.float32)
