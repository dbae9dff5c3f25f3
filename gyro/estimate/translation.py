"""Estimate the direction of the camera's translation in each frame pair, and define the robust loss of all fits.

The functions use the symbols of the epipolar constraint n . m = 0, for k matches:

    n       (3, k) epipolar normals: the cross product of both rays of a match, after the rotation is removed
    m       unit directions of translation, per pair (3, pairs) or repeated per match (3, k)
    noise   (3, 2, k) change of n for a tracking error of one pixel along x and along y
    D       noise noise^T, the covariance of n per squared pixel
    e       residuals in pixels; for the epipolar constraint, the Sampson distance n . m / sqrt(m^T D m)
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float, cross

from .tracks import Pairs
from .vectors import dot, unit

EPIPOLE_SINE_MIN = 0.1  # sine of the angle to the epipole below which a match carries little information
IRLS_ITERATIONS = 8
# Scale of the Geman-McClure loss in noise standard deviations: a pedestrian's 3 px must not bias a clip with 0.15 px.
LOSS_SCALE_SIGMAS = 3.0
DIRECTION_CHANGE_MAX_RAD = 1.0  # a larger change between two pairs means that the direction is undetermined
UPPER = np.triu_indices(3)  # indices of the six distinct elements of a symmetric 3x3 matrix


def directions(n: Float, noise: Float, pairs: Pairs) -> Float:
    """Return the directions of translation (3, pairs) that minimise the robust Sampson distances; the sign is
    arbitrary.

    This is Kanatani's renormalisation: m is the smallest generalised eigenvector of (sum w n n^T, sum w D), with
    iteratively updated weights w. Unlike an ordinary eigenvector, it is not biased towards the optical axis by noise.
    """
    row, column = UPPER
    scatter = n[row] * n[column]
    noise_covariance = (noise[row] * noise[column]).sum(axis=1) + (row == column)[:, None] * _variance_floor(noise)
    moments = np.stack([scatter, noise_covariance])
    weight = 1 / noise_covariance[row == column].sum(axis=0)
    m = _smallest_eigenvectors(pairs.sum(weight * moments))
    for _ in range(IRLS_ITERATIONS - 1):
        direction = pairs.spread(m)
        std = normal_std(noise, direction)
        e = dot(n, direction) / std
        m = _smallest_eigenvectors(pairs.sum(loss_weight(e**2, noise_px(e[None])) / std**2 * moments))
    return m


def noise_px(e: Float) -> float:
    """Return the robust standard deviation of one component from the median length of residuals (1 or 2, k)."""
    median = float(np.median(np.abs(e[0]) if len(e) == 1 else np.hypot(*e)))
    # The factors are sigma / median length of Gaussian noise in one and two dimensions.
    return max(median * (1.4826 if len(e) == 1 else 0.8493), 1e-6)


def loss_weight(square: Float, sigma: float) -> Float:
    """Return the least-squares weights of squared residuals under the loss of Geman and McClure (1985).

    The loss is u^2 / (1 + u^2), where u = residual / (LOSS_SCALE_SIGMAS * sigma).
    """
    return np.asarray(1 / (1 + square / (LOSS_SCALE_SIGMAS * sigma) ** 2) ** 2)


def direction_changes(m: Float, neighbours: NDArray[np.bool_]) -> Float:
    """Return the change (3, pairs) of the direction per frame, by central differences; zero where it jumps.

    The result is orthogonal to m. `neighbours` (pairs - 1,) tells which pairs are adjacent in the video.
    """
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
    """Return the variance (k,) that is added to D, so that matches next to the epipole do not count as exact."""
    return np.asarray(EPIPOLE_SINE_MIN**2 / 2 * dot(noise, noise).sum(axis=0))


def covariance_product(noise: Float, m: Float) -> Float:
    """Return the product D m (3, k) for each match, including the variance floor."""
    return np.asarray(np.einsum("iak,ak->ik", noise, dot(noise, m[:, None])) + m * _variance_floor(noise))


def normal_std(noise: Float, m: Float) -> Float:
    """Return the standard deviation (k,) of n.m for one pixel of noise: sqrt(m' D m) for unit vectors m (3, k)."""
    return np.asarray(np.sqrt((dot(noise, m[:, None]) ** 2).sum(axis=0) + _variance_floor(noise)))


def tangents(m: Float) -> Float:
    """Return two unit vectors orthogonal to each m, (3, 2, k)."""
    first = unit(cross(m, np.eye(3)[:, np.argmin(np.abs(m), axis=0)]))
    return np.stack([first, cross(m, first)], axis=1)


def _smallest_eigenvectors(moments: Float) -> Float:
    """Solve scatter m = lambda noise m for the smallest lambda of each pair, by whitening with a Cholesky factor.

    `moments` (2, 6, pairs) holds the upper triangles of both matrices. The result is (3, pairs).
    """
    full = np.empty((*moments.shape[::2], 3, 3))
    row, column = UPPER
    full[..., row, column] = full[..., column, row] = np.moveaxis(moments, 1, -1)
    scatter, noise = full
    trace = np.trace(noise, axis1=1, axis2=2)[:, None, None]
    inverse = np.linalg.inv(np.linalg.cholesky(noise + (1e-4 * trace + 1e-300) * np.eye(3)))
    _, vectors = np.linalg.eigh(inverse @ scatter @ np.swapaxes(inverse, 1, 2))
    return unit(np.einsum("kji,kj->ik", inverse, vectors[:, :, 0]))
