"""Fit the rotation between two frames to matched directions, despite parallax and whatever rides with the camera.

A camera that travels moves each point along its epipolar line, by an amount that depends on its unknown distance. A
plain rotation would take the passing ground for a pitch. So the direction of travel is fitted too, and a residual along
an epipolar line counts less the more parallax there is. See "360-degree video" in docs/internals/method.md.

The *epipole* is the direction that the camera leaves, towards which all points flow. A point's *epipolar line* is the
great circle through it and the epipole.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float
from stabilize.motion.fitting.models import median, weighted_median
from stabilize.motion.sphere.parameters import SphereParameters

TINY = 1e-12
ROTATION_STEP_RAD = 1.0  # prior standard deviation of an update of the rotation, which keeps the system regular
TRAVEL_STEP_RAD = 0.3  # prior standard deviation of an update of the direction of travel, which may be undetermined


@dataclass(frozen=True, slots=True)
class RayMatches:
    """The directions of k points in two frames, in the camera's axes."""

    prev: Float
    """(k, 3) unit vectors."""
    next: Float
    """(k, 3) unit vectors."""
    weight: Float
    """(k,) above 0 and up to 1."""
    error_px: Float
    """(k,) the tracker's standard errors."""
    px_per_rad: float
    """Resolution of the images in which the points were tracked."""


@dataclass(frozen=True, slots=True)
class RotationFit:
    """A fitted rotation and its quality."""

    R_next_prev: Float
    """(3, 3) maps directions in the previous frame to those in the next."""
    agreement: Float
    """(k,) how well each match fits, from 0 to 1."""
    residual_rad: float
    """Typical distance of the agreeing matches from their epipolar lines."""
    error_rad: float
    """Standard error of the rotation."""


@dataclass(frozen=True, slots=True)
class _EpipolarResiduals:
    """The residuals of k matches, split into their components across and along the epipolar lines."""

    across_axis: Float
    """(k, 3) unit normals of the epipolar planes."""
    along_axis: Float
    """(k, 3) unit tangents of the lines, which point towards the epipole."""
    across_rad: Float
    """(k,) the component that travel cannot explain."""
    along_rad: Float
    """(k,) the component that may be parallax."""
    epipole_sine: Float
    """(k,) sine of the angle from the epipole, to which parallax is proportional."""

    @property
    def parallax_rad(self) -> Float:
        """(k,) the parallax that each point would have at a right angle to the travel: baseline over distance."""
        return self.along_rad / self.epipole_sine


def fit_rotation(matches: RayMatches, parameters: SphereParameters, start: Float | None = None) -> RotationFit:
    """Fit the camera's rotation between two frames.

    Args:
        matches: At least two matched directions.
        parameters: The noise model, and the numbers of hypotheses and iterations.
        start: An initial `R_next_prev` (3, 3). By default, it is the best of some seeded random hypotheses.

    Returns:
        The rotation and its quality. Matches without a common rotation give a low `agreement`.
    """
    flow_px = np.linalg.norm(matches.next - matches.prev, axis=1) * matches.px_per_rad
    noise_px = np.hypot(parameters.noise_px, parameters.noise_per_flow * median(flow_px))
    variance = (matches.error_px**2 + noise_px**2) / matches.px_per_rad**2
    squared_tolerance = parameters.outlier_sigmas**2 * variance
    resting_probability = np.exp(-((flow_px / parameters.resting_px) ** 2))

    if start is None:
        resting_discount = (1 - parameters.resting_vote) * resting_probability
        votes = matches.weight * (1 - resting_discount)
        hypotheses = _sample_rotations(matches, votes, parameters.hypotheses)
        start = _best_rotation(hypotheses, matches, votes, squared_tolerance)

    # A match that rests where the rotation predicts flow rides with the camera, and must not pass for parallax.
    residuals = _residuals(matches, start)
    outlier_probability = -np.expm1(-_dot(residuals, residuals) / squared_tolerance)
    scene_probability = 1 - resting_probability * outlier_probability
    return _refine_rotation(matches, start, variance, scene_probability, parameters)


def rotation_matrix(rotation_vector: Float) -> Float:
    """Return the matrix (3, 3) of a rotation vector (3,)."""
    matrix, _ = cv2.Rodrigues(rotation_vector)
    return np.asarray(matrix, float)


def _sample_rotations(matches: RayMatches, votes: Float, count: int) -> Float:
    """Return hypotheses (h, 3, 3): the identity, and up to `count` rotations through two matches each.

    Matches are drawn in proportion to their votes (k,). The rotations are those of the TRIAD method (Black 1964).
    """
    match_count = len(votes)
    first = np.random.default_rng(0).choice(match_count, count, p=votes / votes.sum())
    second = np.roll(first, 1)
    second = np.where(second == first, (second + 1) % match_count, second)

    R_triad_prev = _triads(matches.prev[first], matches.prev[second])
    R_triad_next = _triads(matches.next[first], matches.next[second])
    R_next_prev = R_triad_next.mT @ R_triad_prev
    is_rotation = np.isclose(np.linalg.det(R_next_prev), 1)  # false if the two matches have the same direction
    return np.concatenate([[np.eye(3)], R_next_prev[is_rotation]])


def _triads(first: Float, second: Float) -> Float:
    """Return the orthonormal axes (h, 3, 3), as rows, that pairs of unit vectors (h, 3) define."""
    bisector = _normalise(first + second)
    chord = _normalise(first - second)
    normal = np.cross(bisector, chord)
    return np.stack([bisector, chord, normal], axis=1)


def _best_rotation(hypotheses: Float, matches: RayMatches, votes: Float, squared_tolerance: Float) -> Float:
    """Return the hypothesis with the most votes (k,). A vote counts half at its squared tolerance (k,), in rad²."""
    # The cosine qᵀ R p is the inner product of R and q pᵀ, so no match has to be rotated.
    outer_products = matches.next.T[:, None] * matches.prev.T
    cosine = np.einsum("hm,mk->hk", hypotheses.reshape(-1, 9), outer_products.reshape(9, -1))
    squared_distance = 2 * (1 - cosine)
    support = np.sum(votes / (1 + squared_distance / squared_tolerance), axis=1)
    return np.asarray(hypotheses[support.argmax()])


def _refine_rotation(
    matches: RayMatches, R_next_prev: Float, variance: Float, scene_probability: Float, parameters: SphereParameters
) -> RotationFit:
    """Refine a rotation together with the epipole, by Gauss-Newton steps with Geman-McClure weights.

    `variance` (k,) is the noise of each match, in rad². `scene_probability` (k,) is low if it rides with the camera.
    """
    scene_weight = matches.weight * scene_probability
    epipole = _initial_epipole(_residuals(matches, R_next_prev), scene_weight, variance)
    for _ in range(parameters.iterations):
        residuals = _epipolar_residuals(matches, R_next_prev, epipole)

        # The distances of the points are unknown, so parallax is treated as further noise along the lines.
        parallax_sigma = parameters.parallax_spread * weighted_median(residuals.parallax_rad, scene_weight)
        along_variance = variance + (parallax_sigma * residuals.epipole_sine) ** 2
        squared_sigmas = residuals.across_rad**2 / variance + residuals.along_rad**2 / along_variance
        agreement = scene_probability / (1 + squared_sigmas / parameters.outlier_sigmas**2) ** 2
        inlier_weight = matches.weight * agreement

        step, covariance = _gauss_newton_step(residuals, inlier_weight / variance, inlier_weight / along_variance)
        R_next_prev = rotation_matrix(step[:3]) @ R_next_prev
        epipole = _normalise(epipole + step[3:])

    residual_rad = weighted_median(np.abs(residuals.across_rad), inlier_weight)
    rotation_variance = np.trace(covariance[:3, :3])
    return RotationFit(R_next_prev, agreement, residual_rad, error_rad=float(np.sqrt(rotation_variance)))


def _residuals(matches: RayMatches, R_next_prev: Float) -> Float:
    """Return the flow (k, 3) that a rotation leaves unexplained."""
    return np.asarray(matches.next - matches.prev @ R_next_prev.T)


def _initial_epipole(residuals: Float, weight: Float, variance: Float) -> Float:
    """Return the mean direction (3,) of the residuals (k, 3). Those that are shorter than their noise count less."""
    length = np.sqrt(_dot(residuals, residuals) + variance)
    direction_sum = (weight / length) @ residuals
    return _normalise(direction_sum + TINY)  # Without any residual, an arbitrary direction will do.


def _epipolar_residuals(matches: RayMatches, R_next_prev: Float, epipole: Float) -> _EpipolarResiduals:
    """Split the residuals of a rotation by the epipolar lines in the next frame."""
    normals = np.cross(matches.next, epipole)
    epipole_sine = np.sqrt(_dot(normals, normals)) + TINY
    across_axis = normals / epipole_sine[:, None]
    along_axis = np.cross(across_axis, matches.next)
    residuals = _residuals(matches, R_next_prev)
    across_rad = _dot(residuals, across_axis)
    along_rad = _dot(residuals, along_axis)
    return _EpipolarResiduals(across_axis, along_axis, across_rad, along_rad, epipole_sine)


def _gauss_newton_step(
    residuals: _EpipolarResiduals, across_precision: Float, along_precision: Float
) -> tuple[Float, Float]:
    """Return a step (6,) and its covariance (6, 6). The step is a rotation vector, followed by a shift of the epipole.

    It solves (Jᵀ W J + P) step = Jᵀ W r for the residuals r, their precisions W, and the precision P of the prior.
    """
    # A small rotation w moves a direction q by w × q, which is -w · along_axis across its line and w · across_axis
    # along it. A shift of the epipole rotates the line, which moves a point across it in proportion to its parallax.
    across_by_rotation = -residuals.along_axis
    along_by_rotation = residuals.across_axis
    across_by_epipole = residuals.across_axis * residuals.parallax_rad[:, None]
    along_by_epipole = np.zeros_like(across_by_epipole)
    jacobian = np.block([[across_by_rotation, across_by_epipole], [along_by_rotation, along_by_epipole]])

    components = np.concatenate([residuals.across_rad, residuals.along_rad])
    precision = np.concatenate([across_precision, along_precision])
    prior_precision = np.diag(np.repeat([ROTATION_STEP_RAD**-2, TRAVEL_STEP_RAD**-2], 3))
    weighted_transpose = jacobian.T * precision
    covariance = np.linalg.inv(weighted_transpose @ jacobian + prior_precision)
    step = covariance @ (weighted_transpose @ components)
    return step, covariance


def _dot(first: Float, second: Float) -> Float:
    """Return the dot products (k,) of corresponding vectors (k, 3)."""
    return np.asarray(np.einsum("ki,ki->k", first, second))


def _normalise(vectors: Float) -> Float:
    """Scale vectors (..., 3) to a length of 1. Zero vectors stay zero."""
    length = np.linalg.norm(vectors, axis=-1, keepdims=True)
    return np.asarray(vectors / np.maximum(length, TINY))
