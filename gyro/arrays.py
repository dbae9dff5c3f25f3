"""The array type that logs, lenses and estimates share, and the operations on arrays that several of them need."""

import numpy as np
from numpy.typing import NDArray

type Float = NDArray[np.float64]

_CHECKED_ROWS = 1 << 16  # timestamps compared at once, so that checking a long log needs no further memory


def is_increasing(time: Float) -> bool:
    """Return whether times (n,) increase strictly."""
    chunks = (time[start : start + _CHECKED_ROWS + 1] for start in range(0, len(time), _CHECKED_ROWS))
    return all(np.all(chunk[1:] > chunk[:-1]) for chunk in chunks)


def positions_in_blocks(counts: NDArray[np.intp]) -> NDArray[np.intp]:
    """Number the items of consecutive blocks within their block: counts of [2, 3] give [0, 1, 0, 1, 2]."""
    block_starts = np.cumsum(counts) - counts
    return np.asarray(np.arange(counts.sum()) - np.repeat(block_starts, counts))


def rms_length(vectors: Float) -> float:
    """Return the root mean square of the lengths of vectors (n, k)."""
    return float(np.sqrt(np.mean(np.sum(vectors**2, axis=1))))


def cross(a: Float, b: Float) -> Float:
    """Return the cross products of vectors (3, ...). Unlike with `numpy.cross`, each component stays contiguous."""
    out = np.empty(np.broadcast_shapes(a.shape, b.shape))
    for i, (j, k) in enumerate(((1, 2), (2, 0), (0, 1))):
        np.multiply(a[j], b[k], out=out[i])
        out[i] -= a[k] * b[j]
    return out
