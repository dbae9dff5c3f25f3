"""The dense correction: the smooth field that best removes the remaining acceleration of the tracks.

A track's *steady* acceleration is its mean over a short time. That is real perspective, as when the camera approaches a
wall. The rest is *jitter*. Over all nodes and frames of a window, the correction c minimises

    sum (weight |jitter - second difference of c|^2 + damping |c|^2) + bending_weight (thin-plate energy of c).

This is a high-pass filter whose cut-off rises with the spatial frequency: a jitter of the whole frame is removed down
to about 2 Hz, and one of a small patch only if it is much faster. So corrections that bend lines stay small. Where
nothing could be tracked, the field is interpolated, and weights that flicker cannot make it jitter.
"""

import logging
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import numpy as np
from scipy import fft

from stabilize.core import Float, Float32
from stabilize.fusion.depth.parameters import (
    DenseParameters,
)
from stabilize.fusion.depth.refinement.flow import Complex64, Mask
from stabilize.fusion.depth.refinement.tracks import NodeTracks
from stabilize.geometry.parameters import PX
from stabilize.geometry.smoothing import gaussian_mean, running_maximum
from stabilize.runtime.parallel import cores

logger = logging.getLogger(__name__)

REFERENCE_S, REFERENCE_CELLS = 1 / 30, 64  # the frame interval and the grid size for which the weights are given
CONVERGED = (1e-4 * PX) ** 2  # squared norm of the residual at which the solver stops; much smaller ones underflow
TYPICAL_WEIGHT = 0.7  # usual weight of a track after outliers have been weighted down


def dense_correction(tracks: NodeTracks, interval_s: float, parameters: DenseParameters | None = None) -> Complex64:
    """Return the correction (n, rows, cols) for frames `interval_s` apart, by iteratively reweighted least squares."""
    parameters = parameters or DenseParameters()
    # Adapt the weights to the frame rate and to the size of the grid. A squared second difference scales with the
    # fourth power of the sample spacing, in time as in space. The bending weight follows the frame rate only in part.
    interval_ratio = float(np.clip(interval_s / REFERENCE_S, *parameters.interval_ratio_range))
    cell_ratio = (max(tracks.nodes.shape) - 1) / REFERENCE_CELLS
    magnitude_weight = parameters.magnitude_weight * interval_ratio**4
    bending_weight = parameters.bending_weight * interval_ratio**2 * cell_ratio**4
    steady_sigma = parameters.steady_sigma_s / (REFERENCE_S * interval_ratio)
    preconditioner = _inverse_spectrum(tracks.weight.shape, magnitude_weight, bending_weight)

    # The jitter of a frame that is not trusted, such as a blurred one, is taken to be zero.
    frame_trust = np.ones(len(tracks.weight))
    correction, steady = np.zeros_like(tracks.acceleration), np.zeros_like(tracks.acceleration)
    for round_index, outlier_medians in enumerate(parameters.outlier_medians):
        remaining = tracks.corrected(correction).acceleration
        error = np.abs(remaining - steady)
        median = _frame_medians(error, tracks.weight > parameters.textured_weight)
        if round_index == 1:  # the first fit has shown which frames no smooth field can explain
            frame_trust = np.interp(median, parameters.unexplained_range, (1, 0))
        if logger.isEnabledFor(logging.DEBUG):
            logger.debug(
                "dense round %d starts with a jitter of %.3f px/frame^2 at 640 px and a mean trust of %.2f",
                round_index + 1,
                np.median(median) / PX,
                frame_trust.mean(),
            )
        # Tukey's biweight rejects tracks on moving objects, which accelerate much more than the rest of their frame.
        cut_off = outlier_medians * np.maximum(median, parameters.median_min)[:, None, None]
        weight = np.asarray(tracks.weight * np.maximum(1 - (error / cut_off) ** 2, 0) ** 2, np.float32)
        trust = _smooth_trust(frame_trust)
        correction *= trust  # this only gives the solver a better start
        steady = _steady_acceleration(remaining, weight * trust, steady_sigma, parameters.steady_prior_weight)
        jitter = np.asarray(trust * (tracks.acceleration - steady), np.complex64)

        # The first and the last frame have no tracks, so they take the damping of their neighbours.
        relative_weight = np.concatenate([weight[1:2], weight[1:-1], weight[-2:-1]]) / TYPICAL_WEIGHT
        damping = np.asarray(magnitude_weight * (parameters.untracked_fraction + relative_weight), np.float32)
        equations = _NormalEquations(tracks, weight, damping, bending_weight, preconditioner, parameters.iterations)
        with ThreadPoolExecutor(min(cores(), 2)) as pool:  # the axes are independent
            x, y = pool.map(equations.solve, (correction.real, correction.imag), (jitter.real, jitter.imag))
        correction = np.asarray(x + 1j * y, np.complex64)
    return correction


def _smooth_trust(frame_trust: Float) -> Float32:
    """Return the smoothed minimum (n, 1, 1) of the trust in each frame and its two neighbours.

    A tracking error in one frame enters three accelerations. It cancels at low frequencies only if they count equally.
    """
    lowest = -running_maximum(-frame_trust, 3)
    return gaussian_mean(lowest, 1).astype(np.float32)[:, None, None]


def _inverse_spectrum(shape: tuple[int, ...], magnitude_weight: float, bending_weight: float) -> Float32:
    """Return the preconditioner (n, rows, cols): the inverse eigenvalues of simplified normal equations.

    With equal weights and tracks that stand still, the discrete cosine transform (DCT) nearly diagonalises them.
    """
    time, rows, cols = np.ix_(*(_laplacian_spectrum(length) for length in shape))
    eigenvalues = TYPICAL_WEIGHT * time**2 + magnitude_weight + bending_weight * (rows + cols) ** 2
    return np.asarray(1 / eigenvalues, np.float32)


@dataclass(frozen=True, slots=True)
class _NormalEquations:
    """The system `(D^T weight D + damping + bending_weight K) c = D^T weight jitter` for one axis of the correction c.

    D is the second difference along the tracks, and K the matrix of the thin-plate energy. Arrays are (n, rows, cols).
    """

    tracks: NodeTracks
    weight: Float32
    damping: Float32
    bending_weight: float
    preconditioner: Float32
    iterations: int

    def solve(self, start: Float32, jitter: Float32) -> Float32:
        """Improve the solution `start` by a limited number of steps of preconditioned conjugate gradients."""
        correction = start.copy()
        residual = self._transposed_difference(self.weight * jitter) - self._multiply(correction)
        direction, previous_norm = np.zeros_like(residual), np.inf
        for _ in range(self.iterations):
            preconditioned = fft.idctn(fft.dctn(residual) * self.preconditioner, overwrite_x=True)
            squared_norm = float(np.sum(residual * preconditioned))
            if not squared_norm > CONVERGED:
                break
            direction = np.asarray(preconditioned + squared_norm / previous_norm * direction, np.float32)
            previous_norm = squared_norm
            product = self._multiply(direction)
            step_length = squared_norm / float(np.sum(direction * product))
            correction += step_length * direction
            residual -= step_length * product
        return correction

    def _multiply(self, field: Float32) -> Float32:
        """Multiply a field by the matrix of the system."""
        acceleration = (self.tracks.difference @ field.ravel()).reshape(field.shape)
        data_term = self._transposed_difference(self.weight * acceleration)
        return np.asarray(data_term + self.damping * field + self.bending_weight * _bending_force(field))

    def _transposed_difference(self, values: Float32) -> Float32:
        """Multiply by D^T, which distributes each track's value to the nodes that it passes."""
        return np.asarray(self.tracks.difference.T @ values.ravel()).reshape(values.shape)


def _bending_force(field: Float32) -> Float32:
    """Return K times a field: half the gradient of each frame's thin-plate energy, `sum (f_xx^2 + 2 f_xy^2 + f_yy^2)`.

    It is 0 for an affine field, also at the edges.
    """
    total = np.zeros_like(field)
    for along, force in ((field, total), (field.swapaxes(1, 2), total.swapaxes(1, 2))):
        curvature = np.diff(along, 2, axis=1)
        force[:, :-2] += curvature
        force[:, 2:] += curvature
        force[:, 1:-1] -= 2 * curvature
    twist = 2 * np.diff(np.diff(field, axis=1), axis=2)
    total[:, 1:, 1:] += twist
    total[:, :-1, :-1] += twist
    total[:, 1:, :-1] -= twist
    total[:, :-1, 1:] -= twist
    return total


def _laplacian_spectrum(length: int) -> Float32:
    """Return the eigenvalues of the negative second difference of `length` samples, in the order of the DCT."""
    return np.asarray(2 - 2 * np.cos(np.pi * np.arange(length) / length), np.float32)


def _frame_medians(values: Float32, selected: Mask) -> Float32:
    """Return the median (n,) of values (n, rows, cols) over the selected nodes of each frame; 0 if it has none."""
    per_frame = (frame[mask] for frame, mask in zip(values, selected, strict=True))
    return np.array([np.median(frame) if len(frame) else 0 for frame in per_frame], np.float32)


def _steady_acceleration(acceleration: Complex64, weight: Float32, sigma: float, prior_weight: float) -> Complex64:
    """Return each node's weighted mean acceleration over `sigma` frames, shrunk towards 0 by `prior_weight`."""
    total = gaussian_mean((acceleration * weight)[..., None].view(np.float32), sigma) @ (1, 1j)
    return np.asarray(total / (gaussian_mean(weight.astype(np.float64), sigma) + prior_weight), np.complex64)
