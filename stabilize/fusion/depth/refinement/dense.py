"""The dense correction: the smooth field that best removes the remaining acceleration of the tracks.

It minimises, over all frames of a window,

    sum w (|acceleration after the correction|^2 + STAY |correction|^2) + SMOOTH (its thin-plate energy).

This is a high-pass filter whose cut-off rises with the spatial frequency: a jitter of the whole frame is removed down
to about 2 Hz, and one of a small patch only if it is much faster. So corrections that bend lines stay small. Where
nothing could be tracked, the field is interpolated, and weights that flicker cannot make it jitter.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import numpy as np
from scipy import fft

from stabilize.core import Float32
from stabilize.fusion.depth.refinement.flow import PX, Complex64
from stabilize.fusion.depth.refinement.tracks import NodeTracks
from stabilize.geometry.smoothing import gaussian_mean, running_maximum
from stabilize.runtime.parallel import cores

# Chosen on the tuning clips of docs/benchmarks/depth.md, at this frame interval and number of cells.
STAY, SMOOTH = 0.02, 5.0
UNTRACKED = 0.05  # weight of STAY where there is no track: little, so that the field continues there without a bend
REFERENCE_S, REFERENCE_CELLS = 1 / 30, 64
RATE_RATIOS = 0.5, 2.0  # beyond them the filter is defined in frames: tracking noise does not shrink with the interval
# A track that accelerates much more than the rest of its frame moves by itself. Each reweighting is stricter.
OUTLIER_MEDIANS, MEDIAN_MIN = (14.0, 10.0, 7.0), 0.1 * PX
# Blurred frames give few and wrong tracks. Their acceleration is taken for 0.
TRACKED_RANGE = 0.03, 0.12  # fraction of the nodes
UNEXPLAINED_RANGE = 1.5 * PX, 3 * PX  # median acceleration that no smooth field explains
STEADY_S = 0.3  # standard deviation of the window whose mean acceleration is perspective, as when approaching a wall
STEADY_WEIGHT_MIN = 0.05
ITERATIONS = 7  # per reweighting
CONVERGED = (1e-4 * PX) ** 2  # squared norm of the residual; much smaller ones underflow
TYPICAL_WEIGHT = 0.7  # after reweighting; only the speed of convergence depends on it
TEXTURED_WEIGHT = 0.3


def dense_correction(tracks: NodeTracks, interval_s: float) -> Complex64:
    """Return the correction (n, rows, cols) by iteratively reweighted least squares."""
    ratio = float(np.clip(interval_s / REFERENCE_S, *RATE_RATIOS))
    cells = (max(tracks.nodes.shape) - 1) / REFERENCE_CELLS
    stay, smooth = STAY * ratio**4, SMOOTH * ratio**2 * cells**4
    time, rows, cols = np.ix_(*(_laplacian_spectrum(length) for length in tracks.weight.shape))
    inverse_spectrum = (1 / (TYPICAL_WEIGHT * time**2 + stay + smooth * (rows + cols) ** 2)).astype(np.float32)
    correction, steady = np.zeros_like(tracks.acceleration), np.zeros_like(tracks.acceleration)
    trust = np.interp((tracks.weight > 0).mean(axis=(1, 2)), TRACKED_RANGE, (0, 1))
    trust[[0, -1]] = trust[[1, -2]]
    for done, medians in enumerate(OUTLIER_MEDIANS):
        left = tracks.corrected(correction).acceleration
        lengths = np.abs(left - steady)
        median = _frame_medians(lengths, tracks.weight)
        if done == 1:  # the first fit has believed every frame
            trust *= np.interp(median, UNEXPLAINED_RANGE, (1, 0))
        scale = medians * np.maximum(median, MEDIAN_MIN)[:, None, None]
        weight = np.asarray(tracks.weight * np.maximum(1 - (lengths / scale) ** 2, 0) ** 2, np.float32)  # Tukey's
        # A frame's error enters three accelerations, which cancel at low frequencies only if they count alike.
        believed = gaussian_mean(-running_maximum(-trust, 3), 1).astype(np.float32)[:, None, None]
        correction *= believed  # a better start
        steady = _steady_part(left, weight * believed, STEADY_S / (REFERENCE_S * ratio))
        relative = np.concatenate([weight[1:2], weight[1:-1], weight[-2:-1]]) / TYPICAL_WEIGHT  # the ends have none
        local_stay = np.asarray(stay * (UNTRACKED + relative), np.float32)
        equations = _NormalEquations(tracks, weight, local_stay, smooth, inverse_spectrum)
        jitter = np.asarray(believed * (tracks.acceleration - steady), np.complex64)
        with ThreadPoolExecutor(min(cores(), 2)) as pool:  # the axes are independent
            x, y = pool.map(equations.improved, (correction.real, correction.imag), (jitter.real, jitter.imag))
        correction = np.asarray(x + 1j * y, np.complex64)
    return correction


@dataclass(frozen=True, slots=True)
class _NormalEquations:
    tracks: NodeTracks
    weight: Float32
    stay: Float32
    smooth: float
    inverse_spectrum: Float32
    """Of the same equations with equal weights and tracks that stand still, which the cosine transform diagonalises."""

    def improved(self, start: Float32, jitter: Float32) -> Float32:
        """Return one axis of the correction after some steps of preconditioned conjugate gradients."""
        correction = start.copy()
        residual = self._spread(self.weight * jitter) - self._times(correction)
        direction, last = np.zeros_like(residual), np.inf
        for _ in range(ITERATIONS):
            guess = fft.idctn(fft.dctn(residual) * self.inverse_spectrum, overwrite_x=True)
            product = float(np.sum(residual * guess))
            if not product > CONVERGED:
                break
            direction, last = np.asarray(guess + product / last * direction, np.float32), product
            image = self._times(direction)
            length = product / float(np.sum(direction * image))
            correction += length * direction
            residual -= length * image
        return correction

    def _times(self, field: Float32) -> Float32:
        acceleration = (self.tracks.difference @ field.ravel()).reshape(field.shape)
        total = self._spread(self.weight * acceleration)
        return np.asarray(total + self.stay * field + self.smooth * _bending_force(field))

    def _spread(self, values: Float32) -> Float32:
        return np.asarray(self.tracks.difference.T @ values.ravel()).reshape(values.shape)


def _bending_force(field: Float32) -> Float32:
    """Half the gradient of the thin-plate energy of each frame, which is 0 for an affine field up to the edges."""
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
    return np.asarray(2 - 2 * np.cos(np.pi * np.arange(length) / length), np.float32)


def _frame_medians(lengths: Float32, weight: Float32) -> Float32:
    """The median (n,) of lengths (n, rows, cols) over the well-textured nodes of each frame; 0 without any."""
    textured = (one[mask] for one, mask in zip(lengths, weight > TEXTURED_WEIGHT, strict=True))
    return np.array([np.median(one) if len(one) else 0 for one in textured], np.float32)


def _steady_part(acceleration: Complex64, weight: Float32, sigma: float) -> Complex64:
    total = gaussian_mean((acceleration * weight)[..., None].view(np.float32), sigma) @ (1, 1j)
    return np.asarray(total / (gaussian_mean(weight.astype(np.float64), sigma) + STEADY_WEIGHT_MIN), np.complex64)
