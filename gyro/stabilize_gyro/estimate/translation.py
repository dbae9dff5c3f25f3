"""Direction of translation between two frames: the vector to which all epipolar normals of a pair are orthogonal."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize_gyro.log import Float

from .tracks import Pairs
from .vectors import cross, dot, unit

EPIPOLE_SINE_MIN = 0.1  # sine of the angle to the epipole below which a match carries little information
IRLS_ITERATIONS = 8
# Scale of the Geman-McClure loss in noise standard deviations: a pedestrian's 3 px must not bias a clip with 0.15 px.
LOSS_SCALE_SIGMAS = 3.0
DIRECTION_CHANGE_MAX_RAD = 1.0  # from one pair to the next; a larger change is a direction that the scene leaves open
UPPER = np.triu_indices(3)  # of a symmetric matrix


def directions(n: Float, noise: Float, pairs: Pairs) -> Float:
    """Return unit directions of translation (3, pairs), sign arbitrary: argmin over m of the robust sum of (n.m)^2 /
    m'Dm.

    D = noise_x noise_x' + noise_y noise_y' is the covariance of n (3, m) per squared pixel, `noise` (3, 2, m).
    Kanatani's renormalisation: the smallest generalised eigenvector of (sum w n n', sum w D), which is not biased
    towards the optical axis when n is all noise; reweighted by `loss_weight` at the noise that is left.
    """
    row, column = UPPER
    scatter = n[row] * n[column]
    noise_covariance = (noise[row] * noise[column]).sum(axis=1) + (row == column)[:, None] * _variance_floor(noise)
    both = np.stack([scatter, noise_covariance])
    weight = 1 / noise_covariance[row == column].sum(axis=0)
    m = _smallest_eigenvectors(pairs.sum(weight * both))
    for _ in range(IRLS_ITERATIONS - 1):
        direction = pairs.spread(m)
        distance = normal_std(noise, direction)
        e = dot(n, direction) / distance
        m = _smallest_eigenvectors(pairs.sum(loss_weight(e**2, noise_px(e[None])) / distance**2 * both))
    return m


def noise_px(e: Float) -> float:
    """Return the robust standard deviation of one component from the median length of residuals (1 or 2, k)."""
    median = float(np.median(np.abs(e[0]) if len(e) == 1 else np.hypot(*e)))
    return max(median * (1.4826 if len(e) == 1 else 0.8493), 1e-6)


def loss_weight(square: Float, sigma: float) -> Float:
    """Return the weight of squared residuals under rho = u^2 / (1 + u^2), u = residual / (LOSS sigma) (Geman & McClure
    1985)."""
    return np.asarray(1 / (1 + square / (LOSS_SCALE_SIGMAS * sigma) ** 2) ** 2)


def direction_changes(m: Float, neighbours: NDArray[np.bool_]) -> Float:
    """Return how the direction changes from one pair to the next, (3, pairs), tangent to m; zero where it jumps. A
    bouncing camera changes its course within the readout of one frame. `neighbours` (pairs - 1,): which pairs follow
    one another directly."""
    to_next, from_previous = np.zeros_like(m), np.zeros_like(m)
    sign = np.sign(dot(m[:, 1:], m[:, :-1])) * neighbours
    to_next[:, :-1] = sign * m[:, 1:] - np.abs(sign) * m[:, :-1]
    from_previous[:, 1:] = np.abs(sign) * m[:, 1:] - sign * m[:, :-1]
    neighbour_count = np.ones(m.shape[1])
    neighbour_count[1:-1] = np.maximum(neighbours[1:].astype(float) + neighbours[:-1], 1)
    change = (to_next + from_previous) / neighbour_count
    change -= m * dot(change, m)
    return np.asarray(change * (dot(change, change) < DIRECTION_CHANGE_MAX_RAD**2))


def _variance_floor(noise: Float) -> Float:
    """Return the least variance (m,) of a normal, or matches next to the epipole would count as exact."""
    return np.asarray(EPIPOLE_SINE_MIN**2 / 2 * dot(noise, noise).sum(axis=0))


def covariance_product(noise: Float, m: Float) -> Float:
    """Return D m (3, k) of each match, with the floor."""
    return np.asarray(np.einsum("iak,ak->ik", noise, dot(noise, m[:, None])) + m * _variance_floor(noise))


def normal_std(noise: Float, m: Float) -> Float:
    """Return the standard deviation (k,) of n.m for one pixel of noise: sqrt(m' D m) for unit vectors m (3, k)."""
    return np.asarray(np.sqrt((dot(noise, m[:, None]) ** 2).sum(axis=0) + _variance_floor(noise)))


def tangents(m: Float) -> Float:
    """Return two unit vectors orthogonal to each m, (3, 2, k)."""
    first = unit(cross(m, np.eye(3)[:, np.argmin(np.abs(m), axis=0)]))
    return np.stack([first, cross(m, first)], axis=1)


def _smallest_eigenvectors(both: Float) -> Float:
    """Return the generalised eigenvectors (3, pairs) of the smallest eigenvalues of a scatter and its noise, `both` (2,
    6, pairs) by UPPER, through the Cholesky factors of the noise."""
    full = np.empty((*both.shape[::2], 3, 3))
    row, column = UPPER
    full[..., row, column] = full[..., column, row] = np.moveaxis(both, 1, -1)
    scatter, noise = full
    trace = np.trace(noise, axis1=1, axis2=2)[:, None, None]
    inverse = np.linalg.inv(np.linalg.cholesky(noise + (1e-4 * trace + 1e-300) * np.eye(3)))
    _, vectors = np.linalg.eigh(inverse @ scatter @ np.swapaxes(inverse, 1, 2))
    return unit(np.einsum("kji,kj->ik", inverse, vectors[:, :, 0]))
