"""The weights that the vectors of the original programs were made with; see nets/zoo in the test data."""

import zlib
from collections.abc import Callable, Mapping
from typing import Any

import numpy as np

FIXED = {"running_mean": 0.0, "running_var": 1.0, "num_batches_tracked": 0}
type Gain = Callable[[str], float]
type Shapes = Mapping[str, list[int]]


def weights_by_formula(shapes: Shapes, gain: Gain = lambda name: 1.0) -> dict[str, Any]:
    """Tensors by name, `gain(name)` times as large where they are of more than one dimension."""
    import torch

    return {name: torch.from_numpy(_values(name, shape, gain(name))) for name, shape in shapes.items()}


def _values(name: str, shape: list[int], gain: float) -> np.ndarray:
    last = name.rpartition(".")[2]
    if last in FIXED:
        return np.full(shape, FIXED[last], np.float32 if shape else np.int64)
    w = np.random.default_rng(zlib.crc32(name.encode())).standard_normal(shape)
    if len(shape) > 1:
        w *= gain / np.sqrt(np.prod(shape[1:]))
    else:
        w = 0.01 * w if "bias" in last else 1 + 0.1 * w
    return np.asarray(w, np.float32)
