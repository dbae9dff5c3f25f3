"""Wobble: what each node of a grid moves beyond its own smooth path, accumulated from the motion of pairs."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, Float32
from stabilize.geometry.smoothing import KERNEL_SIGMAS, gaussian_mean
from stabilize.runtime import spool

LOCAL_UNITS_MAX = 20.0  # of a pair, far above what `limit_wobble` leaves; float16 holds its sum over the longest window
STRAIN_MAX = 0.4  # difference between the corrections of neighbouring nodes over their distance; at 0.5 a cell may fold
RELAXATIONS = 8


def neighbourhoods(fields: NDArray[np.floating], reach: int) -> Iterator[tuple[slice, slice, NDArray[np.floating]]]:
    """Parts of an array that may be changed one after the other.

    Yields where each lies in the array, where it lies in its neighbourhood, and the neighbourhood: `reach` further on
    both sides, with the values before any change.
    """
    before = fields[:0].copy()
    size = max(spool.CHUNK_FRAMES, reach)
    for part in spool.chunks(len(fields), fields, size=size):
        near = np.concatenate([before, fields[part.start : part.stop + reach]])
        inner = slice(len(before), len(before) + part.stop - part.start)
        before = fields[max(part.stop - reach, part.start) : part.stop].copy()
        yield part, inner, near


def accumulate_wobble(wobble: Float16, sigma: float) -> None:
    """Turn, in place, one shot's local motion of each pair (at its later frame) into the wobble of each frame.

    This is the path of each node (the vertex profiles of MeshFlow, Liu et al. 2016) less its Gaussian mean over `sigma`
    frames. It depends on neighbouring frames only, so a long shot is done in chunks that overlap.
    """
    if sigma <= 0:
        wobble[:] = 0
        return
    wobble[0] = 0
    for part, inner, local in neighbourhoods(wobble, int(KERNEL_SIGMAS * sigma) + 2):
        profile = np.cumsum(local, axis=0, dtype=np.float64)
        profile -= gaussian_mean(profile, sigma)
        wobble[part] = profile[inner]


def window_wobble(wobble: Float16, sigma: float) -> None:
    """Like `accumulate_wobble`, for a short window of live video, whose newest frames have few neighbours.

    The smooth path is a Gaussian-weighted straight line through the neighbours of each frame. Repeating the last
    position instead would give it half of the weight, and leave half of its wobble in.
    """
    wobble[0] = 0
    if sigma <= 0 or len(wobble) < 2:
        wobble[:] = 0
        return
    profile = np.cumsum(wobble.reshape(len(wobble), -1).astype(np.float32), axis=0)
    wobble[:] = (profile - _local_line(len(wobble), round(sigma, 1)) @ profile).reshape(wobble.shape)


@lru_cache(8)
def _local_line(frames: int, sigma: float) -> Float32:
    """Return the matrix (n, n) of local linear regression with a Gaussian of `sigma` frames."""
    distance = np.arange(frames) - np.arange(frames)[:, None]
    weight = np.exp(-0.5 * (distance / max(sigma, 0.2)) ** 2)
    first, second = ((weight * distance**power).sum(axis=1, keepdims=True) for power in (1, 2))
    weight *= second - distance * first
    return np.asarray(weight / weight.sum(axis=1, keepdims=True), np.float32)


def limit_wobble(wobble: Float16, limit: float) -> Float:
    """Scale down, in place, the wobble of every frame in which a node moves beyond a limit in units.

    A frame is scaled as a whole, so that it does not fold. Returns the share (n,) that is left of each.
    """
    left = np.empty(len(wobble))
    for part in spool.chunks(len(wobble), wobble):
        largest = np.abs(wobble[part]).max(axis=(1, 2, 3)).astype(np.float64)
        left[part] = np.minimum(1, limit / np.maximum(largest, 1e-9))
        wobble[part] *= left[part].astype(np.float16)[:, None, None, None]
    return left


def limit_strain(field: NDArray[np.complex64], extent: tuple[float, float]) -> NDArray[np.complex64]:
    """Return displacements x + iy (n, rows, cols) that fold no cell: steep edges are spread over more cells."""
    field = field.copy()
    steepest = np.ones(len(field), np.float32)
    for relaxation in range(RELAXATIONS + 1):
        steepest[:] = 1
        for along, side in ((field, extent[1]), (field.swapaxes(1, 2), extent[0])):
            steps = np.diff(along, axis=1)
            ratio = np.maximum(np.abs(steps) / (STRAIN_MAX * 2 * side / steps.shape[1]), 1)
            steepest = np.maximum(steepest, ratio.max(axis=(1, 2)))
            if relaxation < RELAXATIONS:
                excess = steps * (0.5 - 0.5 / ratio)
                along[:, :-1] += excess
                along[:, 1:] -= excess
        if steepest.max() == 1:
            break
    return np.asarray(field / steepest[:, None, None])
