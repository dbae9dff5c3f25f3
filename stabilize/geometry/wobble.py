"""Compute and limit the wobble: the fast local distortion of a frame by rolling shutter, parallax and lens shift.

The *local motion* of a mesh node is its motion between two frames minus the global motion. Summed over time, it gives
the node's *profile* (MeshFlow, Liu et al. 2016). The wobble is the profile minus a smoothed copy of it. Lengths are in
units of half the frame's long side.
"""

from collections.abc import Iterator

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16
from stabilize.geometry.grid import node_points, sample, sample_extrapolated
from stabilize.geometry.parameters import StrainParameters
from stabilize.geometry.similarity import Complex, complex_points, real_points
from stabilize.geometry.smoothing import KERNEL_SIGMAS, local_line
from stabilize.runtime import spool

INVERSION_STEPS = 4  # Each leaves the previous error times the wobble's gradient, which is a few tenths at most.
# Callers clip the local motion to this, so that its sum over the longest filter window still fits in float16.
LOCAL_UNITS_MAX = 20.0


def overlapping_chunks(fields: NDArray[np.floating], reach: int) -> Iterator[tuple[slice, slice, NDArray[np.floating]]]:
    """Split an array into overlapping chunks along time, so that it can be filtered in place with little memory.

    Yields:
        A tuple `(chunk, inner, padded)`. `padded` is a copy of `fields[chunk]` with up to `reach` more frames on each
            side, and `padded[inner]` is the chunk itself. It holds the original values, even if the caller has
            overwritten earlier chunks.
    """
    before = fields[:0].copy()
    size = max(spool.CHUNK_FRAMES, reach)
    for chunk in spool.chunks(len(fields), fields, size=size):
        padded = np.concatenate([before, fields[chunk.start : chunk.stop + reach]])
        inner = slice(len(before), len(before) + chunk.stop - chunk.start)
        before = fields[max(chunk.stop - reach, chunk.start) : chunk.stop].copy()
        yield chunk, inner, padded


def accumulate_wobble(wobble: Float16, sigma: float) -> None:
    """Convert one shot's local motion to wobble, in place.

    Args:
        wobble: (n, rows, cols, 2). On entry, row t is the local motion from frame t-1 to frame t. On return, it is the
            wobble of frame t.
        sigma: Standard deviation of the Gaussian that smooths the profiles, in frames. With 0 there is no wobble.
    """
    if sigma <= 0:
        wobble[:] = 0
        return
    wobble[0] = 0
    for chunk, inner, local in overlapping_chunks(wobble, int(KERNEL_SIGMAS * sigma) + 2):
        profile = np.cumsum(local, axis=0, dtype=np.float64)
        profile -= local_line(profile, sigma)
        wobble[chunk] = profile[inner]


def rectified_points(points: Complex, wobble: Float16, extent: tuple[float, float]) -> Complex:
    """Return where one point (n,) of each input frame lies without that frame's wobble (n, rows, cols, 2)."""
    rectified = points.copy()
    for chunk in spool.chunks(len(points), wobble):
        for _ in range(INVERSION_STEPS):
            displacement = sample(wobble[chunk], real_points(rectified[chunk, None]), extent)
            rectified[chunk] = points[chunk] - complex_points(displacement)[:, 0]
    return rectified


def compose_wobble(outer: Float, inner: Float, extent: tuple[float, float]) -> Float:
    """Return the wobble (n, rows, cols, 2) that displaces a point by `inner`, and the result by `outer`."""
    nodes = node_points(inner.shape[1:3], extent)
    displaced = nodes + inner.reshape(-1, *nodes.shape)
    return inner + sample_extrapolated(outer, displaced, extent).reshape(inner.shape)


def limit_wobble(wobble: Float16, limit: float) -> Float:
    """Scale down, in place, the wobble of every frame in which a node moves by more than `limit` units in x or y.

    A frame is scaled as a whole, so that its mesh does not fold. Returns the factor (n,) that each was scaled by.
    """
    scale = np.empty(len(wobble))
    for chunk in spool.chunks(len(wobble), wobble):
        largest = np.abs(wobble[chunk]).max(axis=(1, 2, 3)).astype(np.float64)
        scale[chunk] = np.minimum(1, limit / np.maximum(largest, 1e-9))
        wobble[chunk] *= scale[chunk].astype(np.float16)[:, None, None, None]
    return scale


def limit_strain(
    field: NDArray[np.complex64], extent: tuple[float, float], parameters: StrainParameters | None = None
) -> NDArray[np.complex64]:
    """Return a copy of mesh displacements x + iy (n, rows, cols) in which no cell folds over.

    Strain is the difference between the displacements of neighbouring nodes, divided by their distance. Excess strain
    is spread over more cells. If some remains, the frame's whole mesh is scaled down. `extent` is half the frame's
    width and height, in units.
    """
    parameters = parameters or StrainParameters()
    field = field.copy()
    worst_ratio = np.ones(len(field), np.float32)  # each frame's largest strain over the limit, and at least 1
    for relaxation in range(parameters.relaxations + 1):  # the last pass only measures
        worst_ratio[:] = 1
        for view, half_side in ((field, extent[1]), (field.swapaxes(1, 2), extent[0])):  # vertical, then horizontal
            difference = np.diff(view, axis=1)
            difference_max = parameters.strain_max * 2 * half_side / difference.shape[1]
            ratio = np.maximum(np.abs(difference) / difference_max, 1)
            worst_ratio = np.maximum(worst_ratio, ratio.max(axis=(1, 2)))
            if relaxation < parameters.relaxations:
                half_excess = difference * (0.5 - 0.5 / ratio)
                view[:, :-1] += half_excess
                view[:, 1:] -= half_excess
        if worst_ratio.max() == 1:
            break
    return np.asarray(field / worst_ratio[:, None, None])
