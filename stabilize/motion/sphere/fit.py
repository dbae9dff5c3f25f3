"""Fit the rotation between two frames to matched directions, despite parallax and whatever rides with the camera.

A camera that travels moves each point along its epipolar line, by an amount that depends on its unknown distance. A
plain rotation would take the passing ground for a pitch. So the direction of travel is fitted too, and a residual along
an epipolar line counts less the more parallax there is. See "360-degree video" in docs/internals/method.md.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float
from stabilize.motion.fitting.models import median, weighted_median
from stabilize.motion.sphere.parameters import SphereParameters

TINY = 1e-12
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


@dataclass(frozen=True, slots=True)
class RotationFit:
    """A fitted rotation and its quality."""

    R_next_prev: Float
    """(3, 3)"""
    agreement: Float
    """(k,) how well each match fits, from 0 to 1."""
    residual_rad: float
    """Typical distance of the agreeing matches from their epipolar lines."""
    error_rad: float
    """Standard error of the rotation."""


def fit_rotation(matches: RayMatches, parameters: SphereParameters, start: Float | None = None) -> RotationFit:
    """Fit a rotation to at least two matches, from `start` (3, 3) or else from the best of random hypotheses."""
    flow_px = np.linalg.norm(matches.next - matches.prev, axis=1) * matches.px_per_rad
    noise_px = np.hypot(parameters.noise_px, parameters.noise_per_flow * median(flow_px))
    variance = (matches.error_px**2 + noise_px**2) / matches.px_per_rad**2
    tolerance = parameters.outlier_sigmas**2
    is_resting = np.exp(-((flow_px / parameters.resting_px) ** 2))
    if start is None:
        vote = matches.weight * (1 - (1 - parameters.resting_vote) * is_resting)
        start = _best_hypothesis(matches, vote, tolerance * variance, parameters.hypotheses)

    R_next_prev, rays = start, matches.next
    residual = rays - matches.prev @ R_next_prev.T
    # A match that rests where the rotation predicts flow rides with the camera, and must not pass for parallax.
    is_scene = 1 + is_resting * np.expm1(-_dot(residual, residual) / (tolerance * variance))
    weight = matches.weight * is_scene
    # Points flow towards the direction that the camera leaves.
    epipole = _unit(weight / np.sqrt(_dot(residual, residual) + variance) @ residual + TINY)
    for _ in range(parameters.iterations):
        across = np.cross(rays, epipole)
        sine = np.sqrt(_dot(across, across)) + TINY  # of the angle from the epipole
        across /= sine[:, None]
        along = np.cross(across, rays)
        off_line, on_line = _dot(residual, across), _dot(residual, along)
        parallax = parameters.parallax_spread * weighted_median(on_line / sine, weight)
        line_variance = variance + (parallax * sine) ** 2
        squared_sigmas = off_line**2 / variance + on_line**2 / line_variance
        agreement = is_scene / (1 + squared_sigmas / tolerance) ** 2  # Geman-McClure

        # The unknowns are a small rotation and a shift of the epipole, which turns the lines.
        jacobian = np.block([[-along, across * (on_line / sine)[:, None]], [across, np.zeros_like(across)]])
        precision = (matches.weight * agreement / np.array([variance, line_variance])).ravel()
        weighted = jacobian.T * precision
        covariance = np.linalg.inv(weighted @ jacobian + np.diag(np.repeat([1, TRAVEL_STEP_RAD**-2], 3)))
        update = covariance @ (weighted @ np.concatenate([off_line, on_line]))
        R_next_prev, epipole = rotation_matrix(update[:3]) @ R_next_prev, _unit(epipole + update[3:])
        residual = rays - matches.prev @ R_next_prev.T
    residual_rad = weighted_median(np.abs(off_line), matches.weight * agreement)
    return RotationFit(R_next_prev, agreement, residual_rad, float(np.sqrt(np.trace(covariance[:3, :3]))))


def rotation_matrix(rotation_vector: Float) -> Float:
    """Return the matrix (3, 3) of a rotation vector (3,)."""
    return np.asarray(cv2.Rodrigues(rotation_vector)[0], float)


def _best_hypothesis(matches: RayMatches, vote: Float, tolerance: Float, count: int) -> Float:
    """Return the rotation through two matches that gets the most votes (k,) within squared angles (k,)."""
    first = np.random.default_rng(0).choice(len(vote), count, p=vote / vote.sum())
    second = np.roll(first, 1)
    second = (second + (second == first)) % len(vote)

    def triads(rays: Float) -> Float:
        middle, chord = _unit(rays[first] + rays[second]), _unit(rays[first] - rays[second])
        return np.stack([middle, chord, np.cross(middle, chord)], axis=1)

    rotations = np.concatenate([[np.eye(3)], triads(matches.next).transpose(0, 2, 1) @ triads(matches.prev)])
    rotations = rotations[np.isclose(np.linalg.det(rotations), 1)]  # two matches may share a direction
    outer_products = (matches.next.T[:, None] * matches.prev.T).reshape(9, -1)
    cosine = np.einsum("hm,mk->hk", rotations.reshape(-1, 9), outer_products)
    return np.asarray(rotations[np.argmax(np.sum(vote / (1 + 2 * (1 - cosine) / tolerance), axis=1))])


def _dot(first: Float, second: Float) -> Float:
    return np.asarray(np.einsum("ki,ki->k", first, second))


def _unit(vectors: Float) -> Float:
    return np.asarray(vectors / np.maximum(np.linalg.norm(vectors, axis=-1, keepdims=True), TINY))
