"""Fit a homography robustly to matches of known variance, and estimate its uncertainty.

Points are complex numbers x + iy in the unit frame, and k is the number of matches. RANSAC over similarities gives the
initial motion, and iteratively reweighted least squares (IRLS) refines it. The equations are those of the direct linear
transformation (Hartley & Zisserman, section 4.1), and the unknowns are the first eight entries of H - I, row by row. A
prior holds zoom, shear and perspective near zero where the matches do not determine them.

In a deep scene, a similarity prefers the distant part, which shows the camera's rotation, to a wall or the floor. The
robust scale starts small, because a wide one averages the background with a large, slow object.

See "The camera fit" in docs/internals/method.md.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import NamedTuple

import numpy as np

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.models import median
from stabilize.motion.parameters import PARAMETERS, MotionParameters

# Combinations of the eight unknowns that are zero for a similarity: stretch, shear and the two perspective entries.
_DISTORTIONS = np.array([[1, 0, 0, 0, -1, 0, 0, 0], [0, 1, 0, 1, 0, 0, 0, 0], *np.eye(8)[6:]])
_ZOOM = np.array([1, 0, 0, 0, 1, 0, 0, 0])  # the combination that changes the scale
# Quadratic forms (8, 8) that penalise those combinations. Zoom has a third of the weight of a distortion.
_DISTORTION_PENALTY = _DISTORTIONS.T @ _DISTORTIONS
_ZOOM_PENALTY = np.outer(_ZOOM, _ZOOM) / 3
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
    """Return the residuals (k,) from the one of the `Hypotheses` whose inliers have the most votes (k,)."""
    return Hypotheses(matches, vote, parameters).best(vote)


class Hypotheses:
    """The candidate motions of RANSAC: no motion, and similarities that each pass through two random matches.

    A match is drawn in proportion to its precision and its `vote` (k,), the weight that it has in choosing a motion.
    A similarity is stored as complex (slope, shift): its flow is slope * point + shift, so slope is zoom and rotation.
    """

    def __init__(self, matches: WeightedMatches, vote: Float, parameters: MotionParameters) -> None:
        points = self._points = matches.prev
        flow = self._flow = matches.flow
        cumulative_weight = np.cumsum(np.maximum(vote, 0) * _relative_precision(matches, parameters) + 1e-9)
        draws = _uniform_draws(parameters.homography.hypotheses)
        first, second = np.searchsorted(cumulative_weight, draws * cumulative_weight[-1])
        baseline = points[first] - points[second]
        damping = (parameters.local_px * matches.pixel) ** 2  # two nearby points determine only a shift
        slope = (flow[first] - flow[second]) * baseline.conj() / (squared(baseline) + damping)
        self._similarities = np.zeros((1 + len(slope), 2), complex)
        self._similarities[1:, 0] = slope
        self._similarities[1:, 1] = flow[first] - slope * points[first]

        model_variance = (parameters.model_error_px * matches.pixel) ** 2
        # By default this is stricter than `WeightedMatches.agreement`: a match's variance counts only half as much.
        squared_tolerance = model_variance + parameters.homography.inlier_sigmas**2 / 2 * matches.variance
        squared_residual = squared(flow - self._similarities[:, :1] * points - self._similarities[:, 1:])
        # How well each match fits each hypothesis, from 0 to 1.
        self._scores = np.asarray(squared_tolerance / (squared_tolerance + squared_residual), np.float32)

    def best(self, vote: Float) -> Complex:
        """Return the residuals (k,) of the hypothesis whose inliers have the most votes (k,), which may be negative."""
        total_votes = self._scores @ vote.astype(np.float32)
        slope, shift = self._similarities[total_votes.argmax()]
        return np.asarray(self._flow - slope * self._points - shift)


@cache
def _uniform_draws(count: int) -> Float:
    """Return random numbers (2, count) from 0 to 1. They are fixed, so that a pair always gives the same result."""
    return np.random.default_rng(0).random((2, count))


class _Limits(NamedTuple):
    """The squared lengths that control IRLS, in units.

    The robust scale is the residual at which the weight of an exact match falls to a quarter.
    """

    squared_scale_min: float
    squared_scale_max: float
    """The limits of the robust scale when it adapts."""
    model_variance: float
    """The error that the motion model has even with exact matches."""
    distortion_variance_min: float
    distortion_variance_per_flow: float
    """The prior variance of zoom and distortion grows by this factor with the pair's median squared flow."""


class _Problem(NamedTuple):
    """The input of IRLS."""

    matches: WeightedMatches
    basis: Float | None
    """(m, k) values of additional basis functions at the matches."""
    squared_scales: Float
    """The squared robust scale of each iteration; 0 lets it adapt to the residuals."""
    limits: _Limits


def fit_homography(
    matches: WeightedMatches,
    residual: Complex,
    parameters: MotionParameters,
    basis: Float | None = None,
    scales_px: Sequence[float] = (),
) -> RobustFit:
    """Refine an initial motion to a homography, by IRLS with Geman-McClure weights.

    Args:
        matches: The k matches.
        residual: (k,) their residuals from the initial motion.
        parameters: The thresholds of the fit.
        basis: (m, k) values at the matches of functions whose linear combination is fitted along with the homography.
        scales_px: The robust scale of each iteration. By default it starts small, which excludes a slowly moving
            object, and then follows the inliers' residuals, so that it grows in a scene with parallax.
    """
    thresholds, pixel = parameters.homography, matches.pixel
    squared_inlier_distance = (parameters.inlier_px * pixel) ** 2
    limits = _Limits(
        squared_scale_min=squared_inlier_distance * thresholds.initial_scale_ratio**2,
        squared_scale_max=(parameters.local_px * pixel) ** 2,
        model_variance=(parameters.model_error_px * pixel) ** 2,
        distortion_variance_min=squared_inlier_distance / 2,
        distortion_variance_per_flow=parameters.distortion**2,
    )
    squared_scales = np.array([(scale * pixel) ** 2 for scale in scales_px or (0.0,) * thresholds.iterations_max])
    problem = _Problem(matches, basis, squared_scales, limits)
    return _fit_with_numpy(problem, residual, parameters)


def _variance_per_leverage(
    matches: WeightedMatches,
    weight: Float,
    precision: Float,
    mean_squared_residual: float,
    parameters: MotionParameters,
) -> float:
    """Return the noise of the inliers with these robust weights (k,), raised as far as their errors are correlated."""
    thresholds = parameters.homography
    total_weight = weight.sum()
    # The errors of neighbouring matches are correlated, so fewer matches are independent than there are inliers.
    degrees_of_freedom = total_weight**2 / (weight @ weight) - 6  # the effective sample size less an affine fit's 6
    separate_windows = 2 * weight @ (1 / precision)  # tracking windows that overlap have shared their weight
    independent_matches = min(max(min(degrees_of_freedom, separate_windows), 0.5), thresholds.independent_matches_max)
    mean_match_variance = weight @ matches.variance / total_weight
    # The noise is estimated from both the residuals and the errors that the tracker reports, with empirical factors.
    noise_variance = mean_squared_residual / 4 + mean_match_variance / thresholds.inlier_sigmas**2
    return float(noise_variance * total_weight / independent_matches)


def _fit_with_numpy(problem: _Problem, residual: Complex, parameters: MotionParameters) -> RobustFit:
    """Run IRLS from the residuals (k,) of an initial motion, until the total weight of the inliers levels off."""
    matches, thresholds = problem.matches, parameters.homography
    design = _design_matrix(matches.prev, matches.next, problem.basis)
    flat_design = design.reshape(len(design), -1)
    unknown_count = len(design) - 1
    ridge = np.diag(np.where(np.arange(unknown_count) < 8, _RIDGE, thresholds.basis_ridge))
    squared_match_tolerance = thresholds.inlier_sigmas**2 * matches.variance
    squared_scale_min, squared_scale_max, model_variance, distortion_variance, distortion_per_flow = problem.limits
    distortion_variance += distortion_per_flow * median(squared(matches.flow))
    # The penalty on zoom and distortion, which is multiplied by the total noise of the inliers.
    prior_per_noise = (_DISTORTION_PENALTY + _ZOOM_PENALTY) / (distortion_variance * thresholds.prior_matches)
    precision = _relative_precision(matches, parameters)
    base_weight = matches.weight * precision

    squared_residual = squared(residual)
    adaptive_squared_scale = squared_scale_min
    previous_total_weight = 0.0
    for iteration, fixed_squared_scale in enumerate(problem.squared_scales):
        squared_scale = (fixed_squared_scale or adaptive_squared_scale) + squared_match_tolerance
        weight = base_weight / (1 + squared_residual / squared_scale) ** 2 + 1e-12
        total_weight = weight.sum()
        equations = (design[:-1] * weight).reshape(unknown_count, -1) @ flat_design.T  # last column: right-hand side
        normal_matrix = equations[:, :-1] + ridge
        normal_matrix[:8, :8] += weight @ (matches.variance + model_variance) * prior_per_noise
        unknowns = np.linalg.solve(normal_matrix, equations[:, -1])

        residual_x, residual_y = (flat_design[-1] - unknowns @ flat_design[:-1]).reshape(2, -1)
        squared_residual = residual_x * residual_x + residual_y * residual_y
        # The next robust scale is sqrt(2 * inlier_sigmas) times the inliers' RMS residual.
        adaptive_squared_scale = 2 * thresholds.inlier_sigmas * (weight @ squared_residual) / total_weight
        adaptive_squared_scale = min(max(adaptive_squared_scale, squared_scale_min), squared_scale_max)
        has_converged = iteration >= 2 and total_weight < thresholds.weight_growth_min * previous_total_weight
        if has_converged and not fixed_squared_scale:
            break
        previous_total_weight = total_weight

    # The entries of H - I are followed by the x coefficients and the y coefficients of the basis.
    H_next_prev = np.eye(3)
    H_next_prev.flat[:8] += unknowns[:8]
    term_x, term_y = unknowns[8:].reshape(2, -1)
    mean_squared_residual = float(weight @ squared_residual / total_weight)
    # Propagate the noise of the inliers to the homography's displacement, and average its variance over the frame.
    mean_leverage = float(np.vdot(np.linalg.inv(normal_matrix[:8, :8]), _FRAME_MOMENTS))
    variance = _variance_per_leverage(matches, weight, precision, mean_squared_residual, parameters) * mean_leverage
    residual = residual_x + 1j * residual_y
    return RobustFit(H_next_prev, term_x + 1j * term_y, residual, mean_squared_residual**0.5, variance)


def _relative_precision(matches: WeightedMatches, parameters: MotionParameters) -> Float:
    """Return the inverse variance (k,) of each match, including the model's error, relative to an exact match."""
    return 1 / (1 + matches.variance / (parameters.model_error_px * matches.pixel) ** 2)


def _design_matrix(prev: Complex, next_: Complex, basis: Float | None) -> Float:
    """Return the linear equations (unknowns + 1, 2, k) for the x and y displacements of k matches.

    Each row holds the coefficients of one unknown, and the last row holds the measured displacements.
    """
    basis_count = 0 if basis is None else len(basis)
    prev_xy = np.array([prev.real, prev.imag])
    next_xy = np.array([next_.real, next_.imag])
    design = np.zeros((9 + 2 * basis_count, 2, len(prev)))
    design[:2, 0] = design[3:5, 1] = prev_xy  # linear part
    design[2, 0] = design[5, 1] = 1  # translation
    design[6:8] = -prev_xy[:, None] * next_xy  # perspective
    if basis is not None:
        design[8 : 8 + basis_count, 0] = design[8 + basis_count : -1, 1] = basis
    design[-1] = next_xy - prev_xy
    return design


def _frame_moments() -> Float:
    """Return M (8, 8) such that trace(C M) is the mean variance over a frame, for a covariance C of the unknowns."""
    coordinates = np.linspace(-0.7, 0.7, 5)  # a square grid stands for frames of any aspect ratio
    points = np.asarray(coordinates[:, None] * 1j + coordinates, np.complex128).ravel()
    jacobian = _design_matrix(points, points, None)[:8].reshape(8, -1)
    return np.asarray(jacobian @ jacobian.T / len(points))


_FRAME_MOMENTS = _frame_moments()
