"""For `--tripod`: also remove the slow change of perspective, which the wobble's high-pass filter leaves in.

A camera that rotates or sways does not move the image by a similarity. A grid of probe points is therefore followed
through the measured motion of the whole shot, and a quadratic field is fitted to their drift from where the camera path
predicts them. Such a field describes a change of perspective, and cannot bend the image locally.

Points are complex numbers x + iy, and a similarity is a pair (c, d) that maps z to c z + d. The *reference view* lies
in the middle of the range through which the camera moves.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, Float16
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.similarity import (
    Complex,
    complex_points,
    compose,
    inverse,
    nearest_similarity,
    to_complex,
    to_real,
)
from stabilize.geometry.smoothing import high_pass, running_sum
from stabilize.runtime import spool

logger = logging.getLogger(__name__)
PROBE_GRID = (6, 8)  # Rows and columns of the probe points.


@dataclass(frozen=True)
class AnchoringParameters:
    """Where the drift of perspective in a tripod shot is measured, and the limits within which it is removed."""

    probe_spread: float = 0.75
    """The fraction of the frame's width and height that the probe points span."""
    travel_max: float = 0.4
    """A shot is not corrected if its accumulated shift in units, or hypot(roll in radians, ln zoom), exceeds this."""
    limit_ratio: float = 4.0
    """The largest correction, as a multiple of the wobble limit. It may be larger because it bends nothing locally."""


DEFAULT_ANCHORING = AnchoringParameters()


def anchor_shot(
    step: Float,
    wobble: Float16,
    measured: tuple[Float, Float16],
    extent: tuple[float, float],
    *,
    sigma: float,
    limit: float,
    parameters: AnchoringParameters = DEFAULT_ANCHORING,
) -> None:
    """Add the drift of perspective to the steps and the wobble of one shot, in place.

    Args:
        step: (n-1, 4) steps between the rectified frames.
        wobble: (n, rows, cols, 2) wobble of the frames.
        measured: The unfiltered steps (n-1, 4) and local motions (n-1, rows, cols, 2).
        extent: Half the width and height of the frame, in units.
        sigma: Standard deviation, in frames, with which the drift is smoothed.
        limit: Nothing changes if the correction would move a node further than this, in units.
        parameters: The probe points, and how far the camera may travel.
    """
    if not len(step):
        return
    S_frame_reference = _poses_from_reference(to_complex(step), parameters.travel_max)
    if S_frame_reference is None:
        logger.info("the drift of perspective is left in for %d frames: the camera travels too far", len(wobble))
        return
    probes = parameters.probe_spread * node_positions(*PROBE_GRID, extent).reshape(-1, 2)
    basis = _quadratic_basis(complex_points(probes))
    raw_drift = _fit_drift(S_frame_reference, wobble, measured, extent, basis)
    # Subtracting its high-pass part and its mean leaves the slow variation of each coefficient.
    drift = np.column_stack([series - high_pass(series, sigma) - series.mean() for series in raw_drift.T])

    # The part of the drift that is a similarity goes into the steps, and the rest into the wobble.
    basis_fields = to_real(basis.T[..., None])
    basis_similarities, _ = nearest_similarity(basis_fields, probes)
    identity = (1, 0)
    # `S_a_b` maps from b to a. An anchored frame is a rectified frame without the additional wobble computed below.
    S_anchored_reference = compose(S_frame_reference, drift @ basis_similarities + identity)
    nodes = node_positions(wobble.shape[1], wobble.shape[2], extent).reshape(-1, 2) @ (1, 1j)

    def extra_wobble(frames: slice) -> Complex:
        in_reference = (nodes - S_anchored_reference[frames, 1:]) / S_anchored_reference[frames, :1]
        drifted = in_reference + np.einsum("nkc,nc->nk", _quadratic_basis(in_reference), drift[frames])
        in_frame = S_frame_reference[frames, :1] * drifted + S_frame_reference[frames, 1:]
        return np.asarray(in_frame - nodes)

    largest = max(np.abs(extra_wobble(chunk)).max() for chunk in spool.chunks(len(wobble)))
    outcome = "left in" if largest > limit else "removed"
    logger.info("a drift of perspective of %.4f units is %s; the limit is %.4f", largest, outcome, limit)
    if largest > limit:
        return
    step[:] = to_real(compose(S_anchored_reference[1:], inverse(S_anchored_reference[:-1])))
    for chunk in spool.chunks(len(wobble), wobble):
        wobble[chunk] += to_real(extra_wobble(chunk)).reshape(wobble[chunk].shape).astype(np.float16)


def _poses_from_reference(steps: Complex, travel_max: float) -> Complex | None:
    """Return the similarities (n, 2) from the reference view into each frame, or None if some are far from it."""
    log_zoom_and_roll = running_sum(np.log(steps[:, 0]))
    if np.abs(log_zoom_and_roll).max() > travel_max:
        return None
    zoom_and_roll = np.exp(log_zoom_and_roll)
    shift = running_sum(steps[:, 1] / zoom_and_roll[1:])
    middle = complex(shift.real.max() + shift.real.min(), shift.imag.max() + shift.imag.min()) / 2
    shift -= middle
    if np.abs(shift).max() > travel_max:
        return None
    return np.column_stack([zoom_and_roll, zoom_and_roll * shift])


def _fit_drift(
    S_frame_reference: Complex,
    wobble: Float16,
    measured: tuple[Float, Float16],
    extent: tuple[float, float],
    basis: Complex,
) -> Complex:
    """Return the coefficients (n, 6) of the probes' drift in the reference view. `basis` is evaluated at the probes."""
    raw_step, local = to_complex(measured[0]), measured[1]
    probes = basis[:, 1] + 1j * basis[:, 2]  # these two monomials are x and y
    least_squares = np.linalg.pinv(basis)
    drift = np.zeros((len(S_frame_reference), basis.shape[1]), np.complex128)

    def predict_probes(frame: int) -> Complex:
        rectified = S_frame_reference[frame, 0] * probes + S_frame_reference[frame, 1]
        return np.asarray(rectified + _sample_field(wobble[frame], rectified, extent))

    tracked = predict_probes(0)
    for chunk in spool.chunks(len(raw_step), wobble, local):
        for pair in range(chunk.start, chunk.stop):
            tracked = raw_step[pair, 0] * tracked + raw_step[pair, 1] + _sample_field(local[pair], tracked, extent)
            frame = pair + 1
            drift[frame] = least_squares @ (tracked - predict_probes(frame)) / S_frame_reference[frame, 0]
    return drift


def _quadratic_basis(points: Complex) -> Complex:
    """Return the six monomials up to degree 2 at each point, along a new last axis."""
    x, y = points.real, points.imag
    return np.stack([np.ones_like(points), x, y, x * x, x * y, y * y], axis=-1)


def _sample_field(field: Float16, points: Complex, extent: tuple[float, float]) -> Complex:
    """Interpolate a field of displacements (rows, cols, 2) at points (k,)."""
    return complex_points(sample(field[None], to_real(points[:, None]), extent)[0])
