"""A robust homography with its uncertainty, from matches of known variance.

Points are complex numbers x + iy in the unit frame. Random similarities give the start, and iteratively reweighted
least squares refine it. The equations are the linear ones of the DLT (Hartley & Zisserman 4.1) for the entries of
H - I, with a prior that holds zoom, shear and perspective near zero where the matches do not determine them.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from stabilize import kernels
from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.models import as_points, median
from stabilize.motion.parameters import MotionParameters

SEEDS = np.random.default_rng(0).random((2, 32))  # fixed, so that a pair always gives the same result
ITERATIONS_MAX, GROWTH = 8, 1.3  # a fit goes on while the weight of its inliers grows by this factor
SIGMAS = 3.0  # of its own error, by which a match may miss a motion and still support it
INDEPENDENT_MAX = 50  # matches: neighbours err alike
ANCHOR, EXTENT2_MIN = 0.012, 0.06  # weight against bending, where the inliers' mean squared radius is smaller
_SHEARS = np.array([[1, 0, 0, 0, -1, 0, 0, 0], [0, 1, 0, 1, 0, 0, 0, 0], *np.eye(8)[6:]])
_DIAGONAL = np.array([1, 0, 0, 0, 1, 0, 0, 0])
_BENDING, _ZOOM = _SHEARS.T @ _SHEARS, np.outer(_DIAGONAL, _DIAGONAL) / 3
_IDENTITY = np.eye(3)
_RIDGE, _TERM_RIDGE = 1e-6, 0.05  # a term without matches is zero


@dataclass(frozen=True, slots=True)
class WeightedMatches:
    """k matches, in units."""

    prev: Complex
    next: Complex
    variance: Float
    """(k,) of each position."""
    weight: Float
    """(k,) how much each counts, apart from its variance."""
    pixel: float
    """The side of an analysed pixel."""

    def agreement(self, residual: Complex, tolerance: float) -> Float:
        """Return how well each match (k,) agrees with a motion, 0 to 1, from its residual and a tolerance in units."""
        return np.asarray(1 / (1 + (squared(residual) / (tolerance**2 + SIGMAS**2 * self.variance)) ** 2))

    def extent2(self, weight: Float) -> float:
        """Return the mean squared distance of the matches from their centre, with the given weights (k,)."""
        weight = (weight + 1e-12) / np.sum(weight + 1e-12)
        return float(weight @ squared(self.prev - weight @ self.prev))


@dataclass(frozen=True, slots=True)
class RobustFit:
    """A homography, and optionally a linear term, fitted to k matches."""

    H_next_prev: Float
    term: Complex
    """(m,) coefficient of each basis function."""
    residual: Complex
    """(k,) of the matches."""
    spread: float
    """RMS residual of the inliers."""
    variance: float
    """Of the homography's displacement, averaged over the frame."""


def squared(values: Complex) -> Float:
    """Return the squared magnitudes."""
    return np.asarray(values.real**2 + values.imag**2)


class Hypotheses:
    """No motion, and the similarities through random pairs of matches (RANSAC), drawn by their votes (k,)."""

    def __init__(self, matches: WeightedMatches, vote: Float, parameters: MotionParameters) -> None:
        prev, flow = self._prev, self._flow = matches.prev, matches.next - matches.prev
        chance = np.cumsum(np.maximum(vote, 0) * _precision(matches, parameters) + 1e-9)
        one, other = np.searchsorted(chance, SEEDS * chance[-1])
        base = prev[one] - prev[other]
        turn = (flow[one] - flow[other]) * base.conj() / (squared(base) + (parameters.local_px * matches.pixel) ** 2)
        self._motions = np.zeros((1 + len(turn), 2), complex)  # the flow is turn * point + shift
        self._motions[1:, 0], self._motions[1:, 1] = turn, flow[one] - turn * prev[one]
        tolerance2 = (parameters.model_error_px * matches.pixel) ** 2 + SIGMAS**2 / 2 * matches.variance
        self._nearness = np.empty((len(self._motions), len(prev)), np.float32)
        if kernels.USED:
            given = as_points(prev), as_points(flow), tolerance2[None], self._motions.view(np.float64)
            kernels.compiled.score_similarities(*given, self._nearness)
        else:
            off2 = squared(flow - self._motions[:, :1] * prev - self._motions[:, 1:])
            np.divide(tolerance2, tolerance2 + off2, out=self._nearness)

    def best(self, vote: Float) -> Complex:
        """Return the residuals (k,) of the hypothesis with the most votes; votes may be negative."""
        turn, shift = self._motions[(self._nearness @ vote.astype(np.float32)).argmax()]
        return np.asarray(self._flow - turn * self._prev - shift)


def fit_homography(
    matches: WeightedMatches,
    residual: Complex,
    parameters: MotionParameters,
    basis: Float | None = None,
    scales_px: Sequence[float] = (),
) -> RobustFit:
    """Refine the motion that leaves these residuals (k,), with Geman-McClure weights.

    Their scale starts tight, which keeps a slow object apart, and then follows the spread of the inliers, so it becomes
    wide on a deep scene. `scales_px` prescribes it instead. A `basis` (m, k) adds a linear term to the displacement.
    """
    precision = _precision(matches, parameters)
    solution, normal, weight, residual = _reweighted(matches, precision, residual, parameters, (basis, scales_px))
    total = weight.sum()
    spread2 = float(weight @ squared(residual) / total)
    overlapping = 2 * weight @ (1 / precision)  # coarse windows share their pixels
    independent = min(max(min(total**2 / (weight @ weight) - 6, overlapping), 0.5), 4 * INDEPENDENT_MAX)
    noise2 = spread2 / 4 + weight @ matches.variance / total / SIGMAS**2
    variance = noise2 * total / independent * np.vdot(np.linalg.inv(normal), _FRAME_MOMENTS)
    H_next_prev, term = _IDENTITY.copy(), solution[8:].reshape(2, -1)
    H_next_prev.flat[:8] += solution[:8]
    return RobustFit(H_next_prev, term[0] + 1j * term[1], residual, spread2**0.5, float(variance))


def _reweighted(
    matches: WeightedMatches,
    precision: Float,
    residual: Complex,
    parameters: MotionParameters,
    term: tuple[Float | None, Sequence[float]],
) -> tuple[Float, Float, Float, Complex]:
    """Return the unknowns, the homography's normal matrix (8, 8), and the weights and residuals (k,) of the matches."""
    (basis, scales_px), pixel, precision = term, matches.pixel, matches.weight * precision
    inlier2, model_error2 = (parameters.inlier_px * pixel) ** 2, (parameters.model_error_px * pixel) ** 2
    scale2_min, scale2_max = inlier2 / 64, (parameters.local_px * pixel) ** 2
    expected2 = inlier2 / 2 + parameters.distortion**2 * median(squared(matches.next - matches.prev))
    priors = np.array([(_BENDING + _ZOOM) / (expected2 * INDEPENDENT_MAX), ANCHOR * _BENDING])
    scales2 = (np.array(scales_px or (0.0,) * ITERATIONS_MAX) * pixel) ** 2
    if kernels.USED:
        trust = np.array([precision, matches.variance, *(() if basis is None else basis)])
        unknowns, left, weight = 4 + 2 * len(trust), residual.copy(), np.empty(len(residual))
        equations = np.empty((unknowns + 1, unknowns))
        given = as_points(matches.prev), as_points(matches.next), trust, priors.reshape(-1, 8), scales2[None]
        limits = GROWTH, SIGMAS, scale2_min, scale2_max, model_error2, EXTENT2_MIN, _RIDGE, _TERM_RIDGE
        if kernels.compiled.fit_homography(*given, as_points(left), weight[None], equations, *limits):
            return equations[-1], equations[:8, :8], weight, left
    design = _design(matches.prev, matches.next, basis)
    flat, tolerance2 = design.reshape(len(design), -1), SIGMAS**2 * matches.variance
    ridge = np.diag(np.where(np.arange(len(design) - 1) < 8, _RIDGE, _TERM_RIDGE))
    distance2, scale2, total = squared(residual), scale2_min, 0.0
    for iteration, given2 in enumerate(scales2):
        weight = precision / (1 + distance2 / ((given2 or scale2) + tolerance2)) ** 2 + 1e-12
        product = (design[:-1] * weight).reshape(len(ridge), -1) @ flat.T
        normal, before, total = product[:, :-1] + ridge, total, weight.sum()
        # Whatever bends a small part of the frame is no evidence for the rest.
        extent2 = (product[0, 0] + product[1, 1] - (product[0, 2] ** 2 + product[1, 2] ** 2) / total) / total
        noise2, compact = weight @ matches.variance + total * model_error2, max(1 - extent2 / EXTENT2_MIN, 0)
        normal[:8, :8] += noise2 * priors[0] + total * compact * priors[1]
        solution = np.linalg.solve(normal, product[:, -1])
        x, y = (flat[-1] - solution @ flat[:-1]).reshape(2, -1)
        distance2 = x * x + y * y
        scale2 = min(max(2 * SIGMAS * (weight @ distance2) / total, scale2_min), scale2_max)
        if not given2 and iteration >= 2 and total < GROWTH * before:
            break
    return solution, normal[:8, :8], weight, x + 1j * y


def _precision(matches: WeightedMatches, parameters: MotionParameters) -> Float:
    return 1 / (1 + matches.variance / (parameters.model_error_px * matches.pixel) ** 2)


def _design(prev: Complex, next_: Complex, basis: Float | None) -> Float:
    """Return the derivatives (n, 2, k) of x and y by each unknown, and the displacement as one more row."""
    terms = 0 if basis is None else len(basis)
    design, before = np.zeros((9 + 2 * terms, 2, len(prev))), np.array([prev.real, prev.imag])
    after = np.array([next_.real, next_.imag])
    design[:2, 0] = design[3:5, 1] = before
    design[2, 0] = design[5, 1] = 1
    design[6:8], design[-1] = -before[:, None] * after, after - before
    if basis is not None:
        design[8 : 8 + terms, 0] = design[8 + terms : -1, 1] = basis
    return design


def _frame_moments() -> Float:
    """Return the matrix (8, 8) that turns a covariance of the entries into the mean variance over a frame."""
    axis = np.linspace(-0.7, 0.7, 5)
    points = np.asarray(axis[:, None] * 1j + axis, np.complex128).ravel()
    rows = _design(points, points, None)[:8].reshape(8, -1)
    return np.asarray(rows @ rows.T / len(points))


_FRAME_MOMENTS = _frame_moments()
