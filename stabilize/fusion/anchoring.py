"""For `--tripod`: remove the slow change of perspective, too, which the wobble's high-pass filter leaves in.

A camera that turns or sways does not move the image by a similarity. Points are therefore followed through the measured
motion of the whole shot, and a quadratic field is fitted to where the camera path misses them. Such a field describes a
change of perspective, and cannot bend the image locally.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float, Float16
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.similarity import Complex, compose, inverse, nearest_similarity, to_complex, to_real
from stabilize.geometry.smoothing import from_smooth, running_sum
from stabilize.runtime import spool

PROBES, PROBE_SPREAD = (6, 8), 0.75  # rows and columns of the points, and the fraction of the frame that they span
TRAVEL_MAX = 0.4  # of shift, roll and log zoom: a shot that moves further cannot be locked


def anchor_shot(
    step: Float,
    wobble: Float16,
    measured: tuple[Float, Float16],
    extent: tuple[float, float],
    *,
    sigma: float,
    limit: float,
) -> None:
    """Correct the steps (n-1, 4) and the wobble (n, rows, cols, 2) of one shot in place.

    `measured` holds the unfiltered steps (n-1, 4) and local motions (n-1, rows, cols, 2). The correction is smoothed
    over `sigma` frames. Nothing changes if it would move a node by more than `limit`, or if the camera travels far.
    """
    view = _views(to_complex(step))
    if not len(step) or view is None:
        return
    probes = PROBE_SPREAD * node_positions(*PROBES, extent).reshape(-1, 2)
    basis = _basis(probes.view(np.complex128)[:, 0])
    missed = _missed(view, wobble, measured, extent, basis)
    missed = np.column_stack([one - from_smooth(one, sigma) - one.mean() for one in missed.T])
    nearest = nearest_similarity(np.stack([basis.T.real, basis.T.imag], axis=-1), probes)[0]
    anchored = compose(view, missed @ nearest + (1, 0))
    nodes = node_positions(wobble.shape[1], wobble.shape[2], extent).reshape(-1, 2) @ (1, 1j)

    def change(frames: slice) -> Complex:
        points = (nodes - anchored[frames, 1:]) / anchored[frames, :1]
        moved = points + np.einsum("nkc,nc->nk", _basis(points), missed[frames])
        return np.asarray(view[frames, :1] * moved + view[frames, 1:] - nodes)

    if max(np.abs(change(part)).max() for part in spool.chunks(len(wobble))) > limit:
        return
    step[:] = to_real(compose(anchored[1:], inverse(anchored[:-1])))
    for part in spool.chunks(len(wobble), wobble):
        wobble[part] += change(part).view(np.float64).reshape(wobble[part].shape).astype(np.float16)


def _views(steps: Complex) -> Complex | None:
    """Return the similarities (n, 2) from the shot's middle view into each frame, or None if some are far from it."""
    log_turn = running_sum(np.log(steps[:, 0]))
    if np.abs(log_turn).max() > TRAVEL_MAX:
        return None
    turn = np.exp(log_turn)
    origin = running_sum(steps[:, 1] / turn[1:])
    origin -= complex(origin.real.max() + origin.real.min(), origin.imag.max() + origin.imag.min()) / 2
    return np.column_stack([turn, turn * origin]) if np.abs(origin).max() <= TRAVEL_MAX else None


def _missed(
    view: Complex, wobble: Float16, measured: tuple[Float, Float16], extent: tuple[float, float], basis: Complex
) -> Complex:
    """Return the coefficients (n, c) of the field, in the middle view, by which the camera path misses the probes."""
    raw, local, probes = to_complex(measured[0]), measured[1], basis[:, 1] + 1j * basis[:, 2]
    fit, missed = np.linalg.pinv(basis), np.zeros((len(view), basis.shape[1]), np.complex128)

    def predicted(frame: int) -> Complex:
        rectified = view[frame, 0] * probes + view[frame, 1]
        return np.asarray(rectified + _at(wobble[frame], rectified, extent))

    tracked = predicted(0)
    for part in spool.chunks(len(raw), wobble, local):
        for pair in range(part.start, part.stop):
            tracked = raw[pair, 0] * tracked + raw[pair, 1] + _at(local[pair], tracked, extent)
            missed[pair + 1] = fit @ (tracked - predicted(pair + 1)) / view[pair + 1, 0]
    return missed


def _basis(points: Complex) -> Complex:
    x, y = points.real, points.imag
    return np.stack([np.ones_like(points), x, y, x * x, x * y, y * y], axis=-1)


def _at(field: Float16, points: Complex, extent: tuple[float, float]) -> Complex:
    return np.asarray(sample(field[None], points.view(np.float64).reshape(1, -1, 2), extent)[0] @ (1, 1j))
