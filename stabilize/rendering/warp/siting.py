"""Chroma siting: the positions of a plane's samples in luma pixels and in the node grid of a warp field."""

from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, field_nodes

# The position (x, y) of a chroma sample among its luma samples: 0 on the first, 1 midway, 2 on the last.
SITING = {"left": (0, 1), "center": (1, 1), "topleft": (0, 0), "top": (1, 0), "bottomleft": (0, 2), "bottom": (1, 2)}
DEFAULT_SITING = "left"
type Index = NDArray[np.intp]


def chroma_siting(name: str) -> tuple[int, int]:
    """Return the entry of `SITING` for FFmpeg's name of a chroma location; unknown names mean "left"."""
    return SITING.get(name, SITING[DEFAULT_SITING])


def first_sample(shift: int, place: int) -> float:
    """Return the position of a plane's first sample along one axis, in luma pixels."""
    return place * ((1 << shift) - 1) / 2


@lru_cache(maxsize=16)
def node_intervals(nodes: int, length: int, shift: int, place: int) -> tuple[Index, Float32]:
    """Return, for each sample along one side of a plane, the preceding node and the fraction of the way to the next."""
    samples = -(-length >> shift)
    luma_px = np.arange(samples) * (1 << shift) + first_sample(shift, place)
    position = (luma_px - field_nodes(nodes, length)[0]) / length * (nodes - 1)
    before = np.clip(position.astype(np.intp), 0, nodes - 2)
    return before, (position - before).astype(np.float32)


def plane_nodes(field: Float32, shifts: tuple[int, int], place: tuple[int, int], axis: int) -> Float32:
    """Convert one axis (0: x, 1: y) of a field's nodes (rows, cols, 2) to samples of a source plane."""
    offset = np.float32(first_sample(shifts[axis], place[axis]))
    return np.asarray((field[..., axis] - offset) / np.float32(1 << shifts[axis]))
