"""Robust bundle adjustment of one window of frames, by iteratively reweighted Gauss-Newton steps.

It starts from rotation and a constant depth, which works for the small motions of video (Yu and Gallup, 3D
reconstruction from accidental motion, CVPR 2014). The scale is such that the mean inverse distance is 1.

A window has m frame pairs with s slots for matches each, and k tracks; arrays over the tracks have one more entry for
the empty slots. `window.background` is each match's prior weight of belonging to the static scene.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import Float, Float32
from stabilize.fusion.depth.structure.gauss_newton import Fit, Prior, gauss_newton_step
from stabilize.fusion.depth.structure.model import (
    State,
    Window,
    depth_factors,
    residuals,
    rotation_matrices,
)


def fit_rotation(window: Window, intrinsics: Float) -> Fit:
    """Fit a rotating camera to the background, with fixed intrinsics (4,) and all points at the same distance.

    Translation is allowed only along the optical axis, where it absorbs any zoom.
    """
    start = rotation_matrices(window.gyro_rotvec * window.gyro_weight[:, None])
    fit = _evaluate(window, State(start, np.zeros((len(start), 3)), np.ones(window.count + 1), intrinsics))
    fit = replace(fit, weight=window.background)
    for _ in range(window.parameters.bundle.rotation_iterations):
        fit = _evaluate(window, gauss_newton_step(window, fit, depths=False, sideways=False)[0], window.background)
    return fit


def fit_structure(window: Window, rotation: Fit, guess: Float | None = None) -> Fit:
    """Fit rotation, translation and depth, starting from the result of `fit_rotation`.

    The cost has local minima, so the better of two starts is returned. One is `guess` (k + 1,) for the inverse
    distances, if there is one.
    """
    parameters = window.parameters.bundle
    rough, reversed_rough = _rough_depths(window, rotation)

    def fit_from(inverse_distance: Float) -> Fit:
        start = _fit_from_depths(window, rotation, inverse_distance, parameters.start_iterations)
        return _iterate_to_convergence(window, start)

    first = fit_from(rough if guess is None else guess)
    translation = first.state.translation
    forward, sideways = np.abs(translation[:, 2]).sum(), np.hypot(*translation[:, :2].T).sum()
    is_ambiguous = forward < parameters.forward_ratio * sideways
    covariance = np.cov(first.state.inverse_distance, rough, aweights=window.sums(first.weight), ddof=0)[0, 1]
    # A positive covariance means that the first fit agrees with `rough` on what is near and far, so a start from
    # `rough` would add little. The reversed order is then tried, if sideways motion makes it plausible.
    try_reversed = guess is None or (covariance > 0 and is_ambiguous)
    second = fit_from(reversed_rough if try_reversed else rough)
    noise = min(first.noise, second.noise)
    return min(first, second, key=lambda fit: _cost(window, fit, noise))


def _rough_depths(window: Window, rotation: Fit) -> tuple[Float, Float]:
    """Return two initial guesses (k + 1,) of the inverse distances; the second has near and far exchanged.

    One step from a constant depth only finds the order of the depths, because rotation absorbs their common part. They
    are therefore stretched to a range of about 0 to 2. Sideways motion is explained almost equally well by the opposite
    motion with the order reversed.
    """
    fit = _fit_from_depths(window, rotation, np.ones(window.count + 1), 1)
    inverse_distance, track_weight = fit.state.inverse_distance, window.sums(fit.weight)
    far, near = (weighted_quantile(inverse_distance, track_weight, fraction) for fraction in (0.05, 0.95))
    stretched = 2 * (inverse_distance - far) / max(near - far, 1e-6)
    # The 5 % beyond each quantile are limited to between infinity (0) and half the distance of the near points (4).
    return stretched.clip(0, 4), (2 - stretched).clip(0, 4)


def fit_intrinsics(window: Window, fit: Fit, prior: Prior) -> tuple[Fit, Float]:
    """Refine a fit together with the intrinsics. Also return the window's information matrix (4, 4) about them."""
    information = np.zeros((4, 4))
    for _ in range(window.parameters.bundle.intrinsics_iterations):
        state, information = gauss_newton_step(window, fit, prior=prior)
        fit = _evaluate(window, state)
    return fit, information


def weighted_quantile(values: Float | Float32, weight: Float | Float32, fraction: float) -> float:
    """Return a quantile of values of any shape, with weights of the same shape."""
    order = np.argsort(values, axis=None)
    total = np.cumsum(weight.ravel()[order], dtype=np.float64)
    return float(values.ravel()[order[np.searchsorted(total, fraction * total[-1])]])


def _fit_from_depths(window: Window, rotation: Fit, inverse_distance: Float, iterations: int) -> Fit:
    """Fit the poses to guessed inverse distances, then take `iterations` steps for both, on the background alone."""
    fit = _evaluate(window, replace(rotation.state, inverse_distance=inverse_distance), window.background)
    fit = _evaluate(window, gauss_newton_step(window, fit, depths=False)[0], window.background)
    for _ in range(iterations):
        fit = _evaluate(window, gauss_newton_step(window, fit)[0], window.background)
    return fit


def _iterate_to_convergence(window: Window, fit: Fit) -> Fit:
    """Take steps with all matches until the cost hardly decreases any more."""
    parameters = window.parameters.bundle
    for _ in range(parameters.iterations_max):
        before, fit = fit, _evaluate(window, gauss_newton_step(window, fit)[0])
        if _cost(window, fit, fit.noise) > (1 - parameters.cost_tolerance) * _cost(window, before, fit.noise):
            break
    return fit


def _evaluate(window: Window, state: State, prior_weight: Float32 | None = None) -> Fit:
    """Compute a state's residuals, noise and robust weights. The weights are multiplied by `prior_weight` (m, s)."""
    parameters, valid = window.parameters.bundle, window.valid
    inverse_depth, slope = depth_factors(window, state)
    error = residuals(window, state, inverse_depth)
    squared_error = error[:, 0] ** 2 + error[:, 1] ** 2
    # For Gaussian noise in two dimensions, the median squared error is ln 4 times the variance of one coordinate.
    median = np.median(squared_error[window.background > window.background.max() / 2])
    noise = max(float(np.sqrt(median / np.log(4))), parameters.noise_min)
    squared_error /= noise**2

    # A moving object can fit in single frames, so each track is also weighted by its mean error (Geman-McClure).
    clipped = np.minimum(squared_error, 100 * parameters.track_sigmas**2)  # cap errors at 10 times `track_sigmas`
    track_variance = window.sums(clipped) / np.maximum(window.sums(valid), 1) / 2  # per coordinate
    track_weight = (1 / (1 + track_variance / parameters.track_sigmas**2) ** 2).astype(np.float32)
    weight = (valid if prior_weight is None else prior_weight) * track_weight[window.track]
    weight = weight / (1 + squared_error / parameters.match_sigmas**2)  # Cauchy's weight for each match
    return Fit(state, inverse_depth, slope, error, noise, weight)


def _cost(window: Window, fit: Fit, noise: float) -> float:
    """Return the Cauchy loss of the background's matches. Two costs are comparable only for the same `noise`."""
    scale = window.parameters.bundle.match_sigmas * noise
    return float((window.background * np.log1p((fit.error**2).sum(axis=1) / scale**2)).sum())
