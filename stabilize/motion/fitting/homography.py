"""Fit a homography robustly to matches of known variance, and estimate its uncertainty.

Points are complex numbers x + iy in the unit frame, and k is the number of matches. RANSAC over similarities gives the
initial motion, and iteratively reweighted least squares (IRLS) refines it. The equations are those of the direct linear
transformation (Hartley & Zisserman, section 4.1), and the unknowns are the first eight entries of H - I, row by row. A
prior holds zoom, shear and perspective near zero where the matches do not determine them.

In a deep scene, a similarity prefers the distant part, which shows the camera's rotation, to a wall or the floor. The
robust scale starts small, because a wide one averages the background with a large, slow object.

See "The camera fit" in docs/internals/method.md.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import Complex, complex_points, real_points
from stabilize.motion.fitting.models import median
from stabilize.motion.parameters import PARAMETERS, MotionParameters

# Combinations of the eight unknowns that are zero for a similarity: stretch, shear and the two perspective entries.
_DISTORTIONS = np.array([[1, 0, 0, 0, -1, 0, 0, 0], [0, 1, 0, 1, 0, 0, 0, 0], *np.eye(8)[6:]])
_ZOOM = np.array([1, 0, 0, 0, 1, 0, 0, 0])  # the combination that changes the scale
# Quadratic forms (8, 8) that penalise those combinations. Zoom has a third of the weight of a distortion.
_DISTORTION_PENALTY = _DISTORTIONS.T @ _DISTORTIONS
_ZOOM_PENALTY = np.outer(_ZOOM, _ZOOM) / 3
_IDENTITY = np.eye(3)
_RIDGE = 1e-6  # added to the diagonal of the normal matrix, so that it can always be inverted


@dataclass(frozen=True, slots=True)
class WeightedMatches:
    """The positions of k points in two frames, in units."""

    prev: Complex
    """(k,) positions in the earlier frame."""
    next: Complex
    """(k,) positions in the later frame."""
    variance: Float
    """(k,) variance of each displacement."""
    weight: Float
    """(k,) how much each match counts, regardless of its variance."""
    pixel: float
    """The side of a pixel of the analysed frames, in units."""

    @property
    def flow(self) -> Complex:
        """(k,) displacement of each point."""
        return self.next - self.prev

    def agreement(self, residual: Complex, tolerance: float, parameters: MotionParameters = PARAMETERS) -> Float:
        """Return a soft inlier test (k,) of the matches' residuals from a motion, from 0 (outlier) to 1 (inlier).

        An exact match gets 0.5 at the distance `tolerance`, in units. A less precise one may be further away.
        """
        sigmas = parameters.homography.inlier_sigmas
        squared_tolerance = tolerance**2 + sigmas**2 * self.variance
        return np.asarray(1 / (1 + (squared(residual) / squared_tolerance) ** 2))


@dataclass(frozen=True, slots=True)
class RobustFit:
    """A homography, and optionally a linear combination of m basis functions, fitted to k matches."""

    H_next_prev: Float
    """(3, 3) maps points of the earlier frame to the later one."""
    term: Complex
    """(m,) coefficient of each basis function, a displacement in units."""
    residual: Complex
    """(k,) measured minus fitted displacement of each match."""
    spread: float
    """RMS residual of the inliers."""
    variance: float
    """Variance of the homography's displacement, averaged over the frame."""


def squared(values: Complex) -> Float:
    """Return the squared magnitudes of complex numbers."""
    return np.asarray(values.real**2 + values.imag**2)


def best_similarity(matches: WeightedMatches, vote: Float, parameters: MotionParameters) -> Complex:
    """Return the residuals (k,) from the similarity whose inliers have the most votes (k,), which may be negative.

    The hypotheses of RANSAC are no motion, and similarities that each pass through two random matches. A match is drawn
    in proportion to its precision and its vote. The flow of a similarity is slope * point + shift, so its complex slope
    is zoom and rotation.
    """
    points, flow = matches.prev, matches.flow
    cumulative_weight = (np.maximum(vote, 0) * _relative_precision(matches, parameters) + 1e-9).cumsum()
    drawn = cumulative_weight.searchsorted(_uniform_draws(parameters.homography.hypotheses) * cumulative_weight[-1])
    (first, second), (first_flow, second_flow) = points[drawn], flow[drawn]
    baseline = first - second
    damping = (parameters.local_px * matches.pixel) ** 2  # two nearby points determine only a shift
    slope = (first_flow - second_flow) * baseline.conj() / (squared(baseline) + damping)
    # Each row gives the residuals of one hypothesis as a combination of flow, points and 1.
    hypotheses = np.zeros((1 + len(slope), 3), complex)
    hypotheses[:, 0], hypotheses[1:, 1], hypotheses[1:, 2] = 1, -slope, slope * first - first_flow

    # Scoring all pairs of a hypothesis and a match is most of the work, so it is one real product in float32.
    terms = np.ones((6, len(points)), np.float32)
    terms[0], terms[1], terms[2], terms[3], terms[5] = flow.real, flow.imag, points.real, points.imag, 0
    real_and_imaginary_part = np.array([hypotheses.conj(), 1j * hypotheses.conj()], np.complex64).view(np.float32)
    squares = np.square(real_and_imaginary_part @ terms)
    model_variance = (parameters.model_error_px * matches.pixel) ** 2
    # By default this is stricter than `WeightedMatches.agreement`: a match's variance counts only half as much.
    squared_tolerance = model_variance + parameters.homography.inlier_sigmas**2 / 2 * matches.variance
    # A match fits a hypothesis by squared_tolerance / (squared_tolerance + squared residual), from 0 to 1.
    denominator = squares[0] + squares[1] + squared_tolerance.astype(np.float32)
    total_votes = (1 / denominator) @ (vote * squared_tolerance).astype(np.float32)
    _, point_factor, constant = hypotheses[total_votes.argmax()]
    return np.asarray(flow + point_factor * points + constant)


@cache
def _uniform_draws(count: int) -> Float:
    """Return random numbers (2, count) from 0 to 1. They are fixed, so that a pair always gives the same result."""
    return np.random.default_rng(0).random((2, count))


def fit_homography(
    matches: WeightedMatches,
    residual: Complex,
    parameters: MotionParameters,
    basis: Float | None = None,
    scales_px: Sequence[float] = (),
    *,
    keystone: float = 0.0,
) -> RobustFit:
    """Refine an initial motion to a homography, by IRLS with Geman-McClure weights.

    Args:
        matches: The k matches.
        residual: (k,) their residuals from the initial motion.
        parameters: The thresholds of the fit.
        basis: (m, k) values at the matches of functions whose linear combination is fitted along with the homography.
        scales_px: The robust scale of each iteration: the residual at which the weight of an exact match falls to a
            quarter. By default it starts small, which excludes a slowly moving object, and then follows the inliers'
            residuals, so that it grows in a scene with parallax, until their total weight levels off.
        keystone: Further standard deviation of the perspective along the shift, as a fraction of that shift.
    """
    thresholds, pixel = parameters.homography, matches.pixel
    squared_inlier_distance = (parameters.inlier_px * pixel) ** 2
    squared_scale_min = squared_inlier_distance * thresholds.initial_scale_ratio**2
    squared_scale_max = (parameters.local_px * pixel) ** 2
    squared_match_tolerance = thresholds.inlier_sigmas**2 * matches.variance
    precision = _relative_precision(matches, parameters)
    base_weight = matches.weight * precision
    equations = _Equations(matches, basis, keystone, parameters)

    squared_residual = squared(residual)
    adaptive_squared_scale = squared_scale_min
    previous_total_weight = 0.0
    for iteration, scale_px in enumerate(scales_px or (0.0,) * thresholds.iterations_max):
        squared_scale = ((scale_px * pixel) ** 2 or adaptive_squared_scale) + squared_match_tolerance
        weight = base_weight / (1 + squared_residual / squared_scale) ** 2 + 1e-12
        total_weight = float(weight.sum())
        unknowns, normal_matrix = equations.solve(weight)
        residual_x, residual_y = equations.residuals(unknowns)
        squared_residual = residual_x * residual_x + residual_y * residual_y
        mean_squared_residual = float(weight.dot(squared_residual)) / total_weight
        # The next robust scale is sqrt(2 * inlier_sigmas) times the inliers' RMS residual.
        adaptive_squared_scale = 2 * thresholds.inlier_sigmas * mean_squared_residual
        adaptive_squared_scale = min(max(adaptive_squared_scale, squared_scale_min), squared_scale_max)
        has_converged = iteration >= 2 and total_weight < thresholds.weight_growth_min * previous_total_weight
        if has_converged and not scale_px:
            break
        previous_total_weight = total_weight

    # The entries of H - I are followed by the x coefficients and the y coefficients of the basis.
    H_next_prev = _IDENTITY.copy()
    H_next_prev.ravel()[:8] += unknowns[:8]
    term = complex_points(unknowns[8:].reshape(2, -1).T)
    # Propagate the noise of the inliers to the homography's displacement, and average its variance over the frame.
    mean_leverage = float(_solve(normal_matrix[:8, :8], _FRAME_MOMENTS).trace())
    variance = _variance_per_leverage(matches, weight, precision, mean_squared_residual, parameters) * mean_leverage
    return RobustFit(H_next_prev, term, residual_x + 1j * residual_y, mean_squared_residual**0.5, variance)


class _Equations:
    """The linear equations of k matches and the prior, which IRLS solves with changing weights."""

    def __init__(
        self, matches: WeightedMatches, basis: Float | None, keystone: float, parameters: MotionParameters
    ) -> None:
        thresholds, pixel = parameters.homography, matches.pixel
        self._design = _design_matrix(matches.prev, matches.next, basis)
        basis_count = 0 if basis is None else len(basis)
        self._unknowns_of_axis = _row_indices(basis_count)[:, None, :-1]
        self._noise_variance = matches.variance + (parameters.model_error_px * pixel) ** 2
        self._ridge, penalty = _regularisation(8 + 2 * basis_count, thresholds.basis_ridge)
        # The prior variance of zoom and distortion grows with the pair's median squared flow.
        distortion_variance = (parameters.inlier_px * pixel) ** 2 / 2
        distortion_variance += parameters.distortion**2 * median(squared(matches.flow))
        # The penalty on zoom and distortion, which is multiplied by the total noise of the inliers.
        self._prior_per_noise = penalty / (distortion_variance * thresholds.prior_matches)
        if keystone:  # It adds a covariance of rank one, whose inverse is that of Sherman and Morrison.
            deviation = keystone * real_points(matches.flow).mean(axis=0)
            relief = np.outer(deviation, deviation) / (distortion_variance + deviation.dot(deviation))
            self._prior_per_noise[6:8, 6:8] -= relief / (distortion_variance * thresholds.prior_matches)

    def solve(self, weight: Float) -> tuple[Float, Float]:
        """Return the u unknowns that fit best with weights (k,), and their normal matrix (u, u)."""
        products = _weighted_products(self._design, weight)[:-1]  # last column: right-hand side
        normal_matrix = products[:, :-1] + self._ridge + weight.dot(self._noise_variance) * self._prior_per_noise
        return _solve(normal_matrix, products[:, -1:])[:, 0], normal_matrix

    def residuals(self, unknowns: Float) -> Float:
        """Return x and y (2, k) of the measured minus the fitted displacements."""
        return np.asarray(self._design[:, -1] - (unknowns[self._unknowns_of_axis] @ self._design[:, :-1])[:, 0])


@cache
def _regularisation(unknown_count: int, basis_ridge: float) -> tuple[Float, Float]:
    """Return the ridge of the normal matrix, and the penalty on zoom and distortion in the same shape."""
    ridge = np.diag(np.where(np.arange(unknown_count) < 8, _RIDGE, basis_ridge))
    return ridge, np.pad(_DISTORTION_PENALTY + _ZOOM_PENALTY, (0, unknown_count - 8))


def _solve(matrix: Float, right_sides: Float) -> Float:
    """Solve a small regular system. A call of OpenCV takes a third of the time of `np.linalg.solve`."""
    return np.asarray(cv2.solve(matrix, right_sides)[1])


def _variance_per_leverage(
    matches: WeightedMatches,
    weight: Float,
    precision: Float,
    mean_squared_residual: float,
    parameters: MotionParameters,
) -> float:
    """Return the noise of the inliers with these robust weights (k,), raised as far as their errors are correlated."""
    thresholds = parameters.homography
    total_weight = float(weight.sum())
    # The errors of neighbouring matches are correlated, so fewer matches are independent than there are inliers.
    degrees_of_freedom = total_weight**2 / weight.dot(weight) - 6  # the effective sample size less an affine fit's 6
    separate_windows = 2 * weight.dot(1 / precision)  # tracking windows that overlap have shared their weight
    independent_matches = min(max(min(degrees_of_freedom, separate_windows), 0.5), thresholds.independent_matches_max)
    mean_match_variance = weight.dot(matches.variance) / total_weight
    # The noise is estimated from both the residuals and the errors that the tracker reports, with empirical factors.
    noise_variance = mean_squared_residual / 4 + mean_match_variance / thresholds.inlier_sigmas**2
    return float(noise_variance * total_weight / independent_matches)


def _relative_precision(matches: WeightedMatches, parameters: MotionParameters) -> Float:
    """Return the inverse variance (k,) of each match, including the model's error, relative to an exact match."""
    return 1 / (1 + matches.variance / (parameters.model_error_px * matches.pixel) ** 2)


def _design_matrix(prev: Complex, next_: Complex, basis: Float | None) -> Float:
    """Return the linear equations (2, 6 + m, k) for the x and y displacements of k matches, with m basis functions.

    Each axis has a row of coefficients for each unknown that affects it (`_row_indices`), and a last row with the
    measured displacements. Leaving out the other unknowns makes the products up to four times as fast.
    """
    prev_xy = np.array([prev.real, prev.imag])
    next_xy = np.array([next_.real, next_.imag])
    design = np.empty((2, 6 if basis is None else 6 + len(basis), len(prev)))
    design[:, :2] = prev_xy  # linear part
    design[:, 2] = 1  # translation
    design[:, 3:5] = -prev_xy * next_xy[:, None]  # perspective
    if basis is not None:
        design[:, 5:-1] = basis
    design[:, -1] = next_xy - prev_xy
    return design


@cache
def _row_indices(basis_count: int) -> NDArray[np.intp]:
    """Return the unknown (2, 6 + m) of each row of a design matrix. The displacements come after the last unknown."""
    of_x, of_y = 8 + np.arange(2 * basis_count).reshape(2, -1)
    displacements = 8 + 2 * basis_count
    return np.array([[0, 1, 2, 6, 7, *of_x, displacements], [3, 4, 5, 6, 7, *of_y, displacements]])


@cache
def _product_indices(basis_count: int) -> NDArray[np.intp]:
    """Return where the product of each two rows of an axis belongs in the flattened result of `_weighted_products`."""
    rows = _row_indices(basis_count)
    return np.ravel(rows[:, :, None] * (9 + 2 * basis_count) + rows[:, None])


def _weighted_products(design: Float, weight: Float | float) -> Float:
    """Return the normal matrix of u unknowns for weights (k,), bordered by the right-hand side: (u + 1, u + 1)."""
    basis_count = design.shape[1] - 6
    of_each_axis = (design * weight) @ design.transpose(0, 2, 1)
    sums = np.bincount(_product_indices(basis_count), of_each_axis.ravel())
    return np.asarray(sums, np.float64).reshape(9 + 2 * basis_count, -1)


def _frame_moments() -> Float:
    """Return M (8, 8) such that trace(C M) is the mean variance over a frame, for a covariance C of the unknowns."""
    coordinates = np.linspace(-0.7, 0.7, 5)  # a square grid stands for frames of any aspect ratio
    points = np.asarray(coordinates[:, None] * 1j + coordinates, np.complex128).ravel()
    return _weighted_products(_design_matrix(points, points, None), 1 / len(points))[:8, :8].copy()


_FRAME_MOMENTS = _frame_moments()
