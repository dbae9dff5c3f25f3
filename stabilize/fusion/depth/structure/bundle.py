"""Robust bundle adjustment of one window: Gauss-Newton with reweighting, and the Schur complement over the depths.

It starts from rotation and a constant depth, which works for the small motions of video (Yu and Gallup, 3D
reconstruction from accidental motion, CVPR 2014). The scale is such that the mean inverse distance is 1.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float, Float32
from stabilize.fusion.depth.structure.model import (
    State,
    Window,
    depth_factors,
    pose_jacobian,
    residuals,
    rotation_matrices,
    rotation_vectors,
)

ROTATION_ITERATIONS, START_ITERATIONS, INTRINSICS_ITERATIONS, ITERATIONS_MAX = 3, 2, 4, 12
CONVERGED = 0.002  # relative decrease of the cost in one iteration
NOISE_UNITS_MIN = 5e-5  # 0.016 px of 640: no tracker is better, and duplicate frames must not suggest it
MATCH_SIGMAS, TRACK_SIGMAS = 3.0, 2.5  # errors of a match, and RMS errors of a track, from which they count much less
INVERSE_DISTANCE_STD = 1.5  # of the prior, relative to the mean
INVERSE_DISTANCE_MAX = 15.0  # relative to the mean
TRANSLATION_STD = 0.02  # of the prior, per frame, relative to the distance of the scene
ROTATION_RAD_STD = 0.1  # of one iteration; it only matters where the matches do not determine the rotation
SCALE_STD = 1e-3  # of one iteration, relative
GYRO_RAD_STD = 1e-4  # per frame pair, with the errors of synchronisation
INTRINSICS_STEP = 0.01  # of the numerical derivative
INTRINSICS_MIN = np.array([np.log(0.5), -0.1, -1, -1])
INTRINSICS_MAX = np.array([np.log(16.0), 0.6, 1, 1])
FORWARD_RATIO = 1.0  # of the motion along the optical axis to that across it, from which depth cannot be reversed


@dataclass(frozen=True, slots=True)
class Fit:
    """An estimate for a window, and how well it explains the matches."""

    state: State
    inverse_depth: Float32
    """(m, s) of each match in its earlier frame."""
    depth_slope: Float32
    """(m, s) derivative of `inverse_depth` by the inverse distance of the track."""
    error: Float32
    """(m, 2, s) residuals in units."""
    noise: float
    """Robust standard deviation of one coordinate of a match, in units."""
    weight: Float32
    """(m, s) from 0 for outliers and empty slots to 1."""


@dataclass(frozen=True, slots=True)
class Prior:
    """A Gaussian belief about the intrinsics."""

    mean: Float
    """(4,)."""
    information: Float
    """(4, 4) inverse of the covariance."""


def fit_rotation(window: Window, intrinsics: Float) -> Fit:
    """Fit a camera that only rotates to the background. Motion along its axis stands for any change of scale."""
    start = rotation_matrices(window.gyro_rotvec * window.gyro_weight[:, None])
    fit = _evaluate(window, State(start, np.zeros((len(start), 3)), np.ones(window.count + 1), intrinsics))
    fit = replace(fit, weight=window.background)
    for _ in range(ROTATION_ITERATIONS):
        fit = _evaluate(window, _step(window, fit, depths=False, sideways=False)[0], window.background)
    return fit


def fit_structure(window: Window, rotation: Fit, guess: Float | None = None) -> Fit:
    """Fit rotation, translation and depth, starting from the result of `fit_rotation`.

    The cost has local minima, so the better of two starts is returned. One is `guess` (k + 1,) for the inverse
    distances, if there is one.
    """
    first = _start(window, rotation, np.ones(window.count + 1), 1)
    # A constant depth explains sideways motion as well as rotation does, so only the order of these depths is known.
    found = first.state.inverse_distance
    far, near = (weighted_quantile(found, window.sums(first.weight), fraction) for fraction in (0.05, 0.95))
    contrast = 2 * (found - far) / max(near - far, 1e-6)
    # Sideways motion is explained almost as well by the opposite motion with near and far exchanged (bas-relief).
    starts = [contrast.clip(0, 4), (2 - contrast).clip(0, 4)]
    fit = _refine(window, _start(window, rotation, starts[0] if guess is None else guess, START_ITERATIONS))
    along, across = np.abs(fit.state.translation[:, 2]).sum(), np.hypot(*fit.state.translation[:, :2].T).sum()
    is_same_order = np.cov(fit.state.inverse_distance, starts[0], aweights=window.sums(fit.weight), ddof=0)[0, 1] > 0
    reverse = guess is None or (is_same_order and along < FORWARD_RATIO * across)
    other = _refine(window, _start(window, rotation, starts[int(reverse)], START_ITERATIONS))
    return min(fit, other, key=lambda one: _cost(window, one, min(fit.noise, other.noise)))


def fit_intrinsics(window: Window, fit: Fit, prior: Prior) -> tuple[Fit, Float]:
    """Refine a fit together with the intrinsics; also returns the window's information (4, 4) about them."""
    information = np.zeros((4, 4))
    for _ in range(INTRINSICS_ITERATIONS):
        state, information = _step(window, fit, prior=prior)
        fit = _evaluate(window, state)
    return fit, information


def weighted_quantile(values: Float | Float32, weight: Float | Float32, fraction: float) -> float:
    """Return a quantile of values of any shape, with weights of the same shape."""
    order = np.argsort(values, axis=None)
    total = np.cumsum(weight.ravel()[order], dtype=np.float64)
    return float(values.ravel()[order[np.searchsorted(total, fraction * total[-1])]])


def _start(window: Window, rotation: Fit, inverse_distance: Float, iterations: int) -> Fit:
    fit = _evaluate(window, replace(rotation.state, inverse_distance=inverse_distance), window.background)
    fit = _evaluate(window, _step(window, fit, depths=False)[0], window.background)
    for _ in range(iterations):
        fit = _evaluate(window, _step(window, fit)[0], window.background)
    return fit


def _refine(window: Window, fit: Fit) -> Fit:
    for _ in range(ITERATIONS_MAX):
        before, fit = fit, _evaluate(window, _step(window, fit)[0])
        if _cost(window, fit, fit.noise) > (1 - CONVERGED) * _cost(window, before, fit.noise):
            break
    return fit


def _evaluate(window: Window, state: State, trust: Float32 | None = None) -> Fit:
    """Compute the residuals and the robust weights, which are multiplied by `trust` (m, s)."""
    inverse_depth, slope = depth_factors(window, state)
    error, valid = residuals(window, state, inverse_depth), window.valid
    square = error[:, 0] ** 2 + error[:, 1] ** 2
    typical = square[window.background > window.background.max() / 2]
    noise = max(float(np.sqrt(np.median(typical) / np.log(4))), NOISE_UNITS_MIN)
    square /= noise**2
    # A moving object can fit in single frames, so a track is also judged as a whole.
    of_track = window.sums(np.minimum(square, 100 * TRACK_SIGMAS**2)) / np.maximum(window.sums(valid), 1) / 2
    track_weight = (1 / (1 + of_track / TRACK_SIGMAS**2) ** 2).astype(np.float32)
    weight = (valid if trust is None else trust) * track_weight[window.track] / (1 + square / MATCH_SIGMAS**2)
    return Fit(state, inverse_depth, slope, error, noise, weight)


def _cost(window: Window, fit: Fit, noise: float) -> float:
    return float((window.background * np.log1p((fit.error**2).sum(axis=1) / (MATCH_SIGMAS * noise) ** 2)).sum())


def _step(
    window: Window, fit: Fit, *, depths: bool = True, sideways: bool = True, prior: Prior | None = None
) -> tuple[State, Float]:
    """Take one Gauss-Newton step; the intrinsics are fixed without a `prior`. Also returns their information."""
    state, pairs, extra = fit.state, len(window.track), 0 if prior is None else 4
    jacobian, by_depth = pose_jacobian(window, state, fit.inverse_depth)
    jacobian, by_depth = window.whiten(jacobian), window.whiten(by_depth[:, None])[:, 0]
    columns = [jacobian, *([] if prior is None else [_intrinsics_jacobian(window, fit)]), fit.error[:, None]]
    root = (np.sqrt(fit.weight) / fit.noise)[:, None]
    rows = (np.concatenate(columns, axis=1) * root[:, None]).astype(np.float64)
    flat = rows.reshape(pairs, rows.shape[1], -1)
    # The last row and column of the system are the gradient.
    blocks, size = flat @ flat.transpose(0, 2, 1), 6 * pairs
    system, at = np.zeros((size + extra + 1,) * 2), np.arange(size).reshape(pairs, 6)
    system[at[:, :, None], at[:, None]] = blocks[:, :6, :6]
    system[:size, size:] = blocks[:, :6, 6:].reshape(size, -1)
    system[size:, :size] = system[:size, size:].T
    system[size:, size:] = blocks[:, 6:, 6:].sum(axis=0)
    _add_pose_priors(system, window, state, sideways)
    if depths:
        coupling, stiffness = _depth_terms(window, fit, rows, by_depth * fit.depth_slope[:, None] * root)
        system -= coupling @ coupling.T
        # The matches leave the scale free. A step along it is not linear, so the priors must not cause one.
        gauge = np.hstack([np.zeros((pairs, 3)), state.translation]).ravel()
        gauge /= SCALE_STD * max(float(gauge @ gauge), 1e-16)
        system[:size, :size] += np.outer(gauge, gauge)
    information = np.zeros((4, 4))
    if prior is not None:
        mixed = system[:size, size:-1]
        information = system[size:-1, size:-1] - mixed.T @ np.linalg.solve(system[:size, :size], mixed)
        system[size:-1, size:-1] += prior.information
        system[size:-1, -1] += prior.information @ (state.intrinsics - prior.mean)
    change = np.asarray(-np.linalg.solve(system[:-1, :-1], system[:-1, -1]), np.float64)
    poses, inverse_distance, scale = change[:size].reshape(pairs, 6), state.inverse_distance, 1.0
    if depths:
        inverse_distance = (inverse_distance - np.append(change, 1) @ coupling / stiffness).clip(
            0, INVERSE_DISTANCE_MAX
        )
        scale = max(float(np.average(inverse_distance, weights=window.sums(fit.weight))), 1e-3)
    intrinsics = state.intrinsics if prior is None else (state.intrinsics + change[size:])
    return State(
        rotation_matrices(poses[:, :3]) @ state.R_next_prev,
        (state.translation + poses[:, 3:]) * scale,
        inverse_distance / scale,
        intrinsics if prior is None else intrinsics.clip(INTRINSICS_MIN, INTRINSICS_MAX),
    ), information


def _depth_terms(window: Window, fit: Fit, rows: Float, by_depth: Float) -> tuple[Float, Float]:
    """Return the depths' columns of the normal equations, divided by the root of their diagonal, and that root."""
    state, pairs, tracks = fit.state, len(rows), window.count + 1
    products = rows[:, :, 0] * by_depth[:, None, 0] + rows[:, :, 1] * by_depth[:, None, 1]
    coupling = np.zeros((6 * pairs + rows.shape[1] - 6, tracks))
    coupling[np.arange(6 * pairs).reshape(pairs, 6, 1), window.track[:, None]] = products[:, :6]
    coupling[6 * pairs :] = [window.sums(one) for one in products[:, 6:].transpose(1, 0, 2)]
    diagonal = window.sums(by_depth[:, 0] ** 2 + by_depth[:, 1] ** 2)
    # The prior of an outlier is as weak as its matches, so that it can still find its depth and become an inlier.
    prior = (window.sums(fit.weight) / np.maximum(window.sums(window.valid), 1) + 1e-12) / INVERSE_DISTANCE_STD**2
    coupling[-1] += prior * (state.inverse_distance - 1)
    stiffness = np.sqrt(diagonal + prior)
    coupling[:, (state.inverse_distance == 0) & (coupling[-1] > 0)] = 0  # nothing lies beyond infinity
    return coupling / stiffness, stiffness


def _add_pose_priors(system: Float, window: Window, state: State, sideways: bool) -> None:
    gyro = np.repeat(window.gyro_weight[:, None] ** 2 / GYRO_RAD_STD**2, 3, axis=1)
    slow = np.repeat(1 / (TRANSLATION_STD * np.maximum(window.intervals[:, None], 1)) ** 2, 3, axis=1)
    if not sideways:
        slow[:, :2] *= 1e12
    from_gyro = rotation_vectors(state.R_next_prev) - window.gyro_rotvec
    at = np.arange(6 * len(gyro))
    system[at, at] += np.hstack([gyro + 1 / ROTATION_RAD_STD**2, slow]).ravel()
    system[at, -1] += np.hstack([gyro * from_gyro, slow * state.translation]).ravel()


def _intrinsics_jacobian(window: Window, fit: Fit) -> Float32:
    """Return the derivatives (m, 4, 2, s) of the residuals by the intrinsics."""
    varied = [replace(fit.state, intrinsics=fit.state.intrinsics + step) for step in INTRINSICS_STEP * np.eye(4)]
    errors = [residuals(window, state, depth_factors(window, state)[0]) for state in varied]
    return np.asarray((np.stack(errors, axis=1) - fit.error[:, None]) / INTRINSICS_STEP)
