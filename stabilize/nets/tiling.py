"""Run a network on a large frame in overlapping, cross-faded tiles.

On a CPU, the tiles are sized for a fixed amount of memory, so that the output does not depend on the machine.
"""

from collections.abc import Callable
from itertools import pairwise, product

import numpy as np

from stabilize.core import Float32

OVERLAP_PX = 64  # extension of a tile into the next; the outer half is only context
STEP_PX = 64  # tile alignment, which keeps a network's coarse grid the same as in the whole frame

type Tiles = list[tuple[slice, slice]]  # rows and columns


def tiles_of(height: int, width: int, area_px: int) -> Tiles:
    """Split a frame into few, roughly square tiles of at most `area_px`, or else into the smallest possible tiles."""
    rows = cols = 1
    while True:
        down, across = _parts(height, rows), _parts(width, cols)
        tall, wide = (max(part.stop - part.start for part in parts) for parts in (down, across))
        if tall * wide <= area_px or max(tall, wide) <= 2 * (OVERLAP_PX + STEP_PX):
            return list(product(down, across))
        rows, cols = (rows + 1, cols) if tall > wide else (rows, cols + 1)


def _parts(length: int, count: int) -> list[slice]:
    steps = -(-length // STEP_PX)
    joints = (STEP_PX * (steps * i // count) for i in range(count + 1))
    return [slice(max(0, start - OVERLAP_PX), min(length, stop + OVERLAP_PX)) for start, stop in pairwise(joints)]


def in_tiles(frames: Float32, network: Callable[[Float32], Float32], area_px: int) -> Float32:
    """Apply a network to frames (n, h, w, c) in tiles of about `area_px`, and return the image (h, w, k)."""
    height, width = frames.shape[1:3]
    tiles = tiles_of(height, width, area_px)
    if len(tiles) == 1:
        return network(frames)
    made, total = np.empty(0, np.float32), np.zeros((height, width, 1), np.float32)
    for rows, cols in tiles:
        part, share = network(frames[:, rows, cols]), np.outer(_fade(rows, height), _fade(cols, width))[..., None]
        if not made.size:
            made = np.zeros((height, width, part.shape[2]), np.float32)
        made[rows, cols] += share * part
        total[rows, cols] += share
    return made / total


def _fade(part: slice, length: int) -> Float32:
    """Return the blending weights of a tile along one axis. There is no fade at the edge of the frame."""
    at = np.arange(part.start, part.stop) + 0.5
    first, last = part.start or -np.inf, part.stop if part.stop < length else np.inf
    return np.asarray((np.minimum(at - first, last - at) / OVERLAP_PX - 0.5).clip(0, 1), np.float32)
