"""Fit the 19 camera parameters to the feature matches by robust Levenberg-Marquardt, and estimate their covariance.

Depending on the motion model, each frame pair has two nuisance parameters: a direction of translation or a residual
shift. They are eliminated from the normal equations by the Schur complement, as points are in bundle adjustment.

`sigma` is the standard deviation of the tracking noise in pixels. In `einsum` subscripts, p and q are camera
parameters, s and t nuisance parameters, r the components of a residual, and k the matches or the pairs.
"""

import logging
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.log import Float

from .model import BIAS, INDEX, PARAMETERS, ROTATION, Camera, Normals, Observations
from .residuals import (
    MotionModel,
    Residuals,
    evaluate,
    jacobian,
    pair_jacobian,
    solve_pairs,
    update_direction_offsets,
    update_shift_prior,
)
from .translation import LOSS_SCALE_SIGMAS, loss_weight, noise_px
from .turning import GyroSpline

logger = logging.getLogger("stabilize.gyro.estimate")

# Numbers of consecutive pairs whose errors may be correlated, through shared features or the stride of a walker.
SANDWICH_BLOCK_PAIRS = (6, 15, 30)
# Factors of the sandwich errors, calibrated on simulated recordings. With parallax the direction of translation
# within a frame is modelled to first order only.
STD_INFLATION: dict[MotionModel, float] = {
    MotionModel.ROTATION: 2.8,
    MotionModel.TRANSLATION: 3.0,
    MotionModel.LENS_SHIFT: 4.2,
}
ITERATIONS_MAX = 20
TRIALS_MAX = 4  # attempts per iteration to lower the cost, each with more damping
DAMPING_START, DAMPING_MIN = 1e-3, 1e-6  # Levenberg-Marquardt damping, relative to the diagonal of the Hessian
_DAMPING_INCREASE, _DAMPING_DECREASE = 100, 10  # its factor after a failed step, and its divisor after a successful one
STRETCH_MAX = 3.0  # largest factor by which a step is lengthened
# Convergence tolerances: the length of a step, in standard errors for independent noise. The standard errors that are
# reported are several times as large.
FINE = 0.2  # for final results
ROUGH = 1.0  # for comparing the residual noise of hypotheses
CURVATURE_MIN = 0.2  # lower bound of `_loss_curvature`
PAIR_DAMPING = 0.01  # damping of the nuisance parameters' step, relative to the trace of their Hessian


@dataclass(frozen=True, slots=True)
class Prior:
    """Gaussian prior of the parameters."""

    mean: Camera
    std: Float
    """(19,) standard deviations in the order of `PARAMETERS`; 0 fixes a parameter, infinity leaves it unconstrained."""

    @property
    def free(self) -> NDArray[np.bool_]:
        """(19,) which parameters are estimated."""
        return np.asarray(self.std > 0)

    @property
    def information(self) -> Float:
        """(19,) inverse prior variances; zero for parameters that are fixed or unconstrained."""
        return np.asarray(1 / np.where(self.free, self.std, np.inf) ** 2)

    def deviation(self, camera: Camera) -> Float:
        """Return the deviation (19,) from the mean."""
        difference = camera.vector - self.mean.vector
        difference[ROTATION] = (camera.R_cam_gyro * self.mean.R_cam_gyro.inv()).as_rotvec()
        return difference

    def fixed(self, *names: str) -> Prior:
        """Return a copy in which the named parameters are not estimated, and keep their starting values."""
        std = self.std.copy()
        std[[INDEX[name] for name in names]] = 0
        return Prior(self.mean, std)


@dataclass(frozen=True, slots=True)
class Fit:
    """The estimated camera parameters and their quality."""

    camera: Camera
    covariance: Float
    """(19, 19), zero for fixed parameters."""
    sigma_px: float
    """Robust standard deviation of one component of a residual."""
    kind: MotionModel
    geometry: Normals
    focal_equations: Float
    """(2, pairs) numerator and denominator of the Gauss-Newton step of `log_focal` per pair, for detecting a zoom."""

    @property
    def has_ois(self) -> bool:
        """Whether a stabilising lens was fitted."""
        return bool(self.camera.ois.gain)

    @property
    def std(self) -> Float:
        """(19,) standard errors, before `STD_INFLATION`; zero for fixed parameters."""
        return np.asarray(np.sqrt(np.diag(self.covariance)))


@dataclass(frozen=True, slots=True)
class Equations:
    """The normal equations of the camera parameters (usually 19), after the nuisance parameters are eliminated."""

    H: Float
    """(19, 19) Hessian."""
    gradient: Float
    """(19, pairs) each pair's part of the gradient."""
    information: Float
    """(19, pairs) each pair's part of the diagonal of H."""
    pair_step: Float | None = None
    """(2, pairs) negated step of the nuisance parameters if the camera stays fixed; None if there are none."""
    pair_slope: Float | None = None
    """(2, 19, pairs) derivative of `pair_step` with respect to the camera parameters."""

    def back_substitute(self, delta: Float) -> Float | None:
        """Return the step (2, pairs) of the nuisance parameters that belongs to the camera's step `delta` (19,)."""
        if self.pair_step is None or self.pair_slope is None:
            return None
        return np.asarray(-self.pair_step - np.einsum("tpk,p->tk", self.pair_slope, delta))


def solve(
    obs: Observations,
    log: GyroSpline,
    start: Camera,
    prior: Prior,
    *,
    kind: MotionModel,
    accuracy: float = FINE,
    iterations: int = ITERATIONS_MAX,
) -> Fit:
    """Minimise the Geman-McClure loss of the residuals plus the squared deviation from the prior.

    The nuisance parameters are optimised again for every trial step (variable projection, Kaufman 1975).

    Args:
        obs: The feature matches.
        log: The integrated gyro log.
        start: The initial parameters.
        prior: The prior, which also says which parameters are fixed.
        kind: The motion model, which defines the residuals.
        accuracy: The iteration ends when a step is shorter than this many standard errors.
        iterations: The largest number of iterations.
    """
    residuals = evaluate(obs, log, start, kind)
    damping = DAMPING_START
    previous_step: tuple[Float, Float] | None = None
    sigma, equations = np.inf, None
    for _ in range(iterations):
        residuals = update_direction_offsets(obs, residuals)
        sigma = min(noise_px(residuals.error_px), sigma)  # a scale that may grow again can oscillate forever
        residuals = update_shift_prior(obs, residuals, sigma)
        equations = _normal_equations(obs, residuals, sigma, prior)
        cost = _cost(residuals, sigma, prior)
        for _ in range(TRIALS_MAX):
            step = _damped_step(equations, prior, residuals.camera, damping)
            taken = step.delta * _step_stretch(step, previous_step)
            warm_start = residuals.with_pair_step(equations.back_substitute(taken))
            trial = evaluate(obs, log, residuals.camera.plus(taken), kind, warm_start)
            is_better = _cost(trial, sigma, prior) < cost
            if is_better or step.length < accuracy:
                break
            damping, previous_step = damping * _DAMPING_INCREASE, None
        if not is_better:
            break
        residuals = trial
        damping = max(damping / _DAMPING_DECREASE, DAMPING_MIN)
        previous_step = taken, step.delta
        if step.length < accuracy:
            break
    # The last linearisation is close enough to the optimum for the covariance of a rough fit.
    fit = _make_fit(obs, residuals, prior, equations if accuracy >= ROUGH else None)
    logger.debug(
        "fitted the %s model to %d pairs: mid-clip offset %.4f s, residual noise %.3f px",
        MotionModel(kind).name.lower(),
        len(obs.pairs),
        fit.camera.offset_s,
        fit.sigma_px,
    )
    return fit


def _cost(residuals: Residuals, sigma: float, prior: Prior) -> float:
    """Return the objective: the robust loss of all matches plus the penalties of the priors."""
    u_squared = _scaled_squares(residuals, sigma)
    data = LOSS_SCALE_SIGMAS**2 * np.sum(u_squared / (1 + u_squared))
    return float(data + residuals.shift_cost + np.sum(prior.deviation(residuals.camera) ** 2 * prior.information))


def _scaled_squares(residuals: Residuals, sigma: float) -> Float:
    """Return u^2 (k,), the squared length of each residual relative to the scale of the loss u^2 / (1 + u^2)."""
    return np.asarray(np.sum(residuals.error_px**2, axis=0) / (LOSS_SCALE_SIGMAS * sigma) ** 2)


def _loss_curvature(u_squared: Float, components: int) -> float:
    """Return the mean curvature of the robust loss, relative to the curvature that its weights imply.

    Plain reweighting overestimates the curvature, so its steps are too short. The true curvature is proportional to
    1 - 3 u^2 along a residual and to 1 + u^2 across it; this function averages over the residual's `components`.
    """
    # The mean of one term 1 - 3 u^2 and (components - 1) terms 1 + u^2 is 1 - coefficient * u^2.
    coefficient = 4 / components - 1
    true_curvature = np.sum((1 - coefficient * u_squared) / (1 + u_squared) ** 3)
    total_weight = np.sum(1 / (1 + u_squared) ** 2)
    return max(float(true_curvature / total_weight), CURVATURE_MIN)


def _normal_equations(obs: Observations, residuals: Residuals, sigma: float, prior: Prior) -> Equations:
    """Linearise the robust loss at the current parameters, and eliminate the nuisance parameters."""
    is_focal = np.arange(len(PARAMETERS)) == INDEX["log_focal"]  # A zoom is detected even if it is fixed.
    curvature = _loss_curvature(_scaled_squares(residuals, sigma), len(residuals.error_px))
    return reduced_equations(obs, residuals, sigma, jacobian(obs, residuals, prior.free | is_focal), curvature)


def reduced_equations(
    obs: Observations, residuals: Residuals, sigma: float, J_camera: Float, curvature: float = 1.0
) -> Equations:
    """Return the reweighted normal equations of any p unknowns with the Jacobian `J_camera` (p, r, k).

    The Hessian is multiplied by `curvature`; see `_loss_curvature`.
    """
    sqrt_weight = 1 / (1 + _scaled_squares(residuals, sigma)) / sigma
    J_camera = J_camera * sqrt_weight
    error = residuals.error_px * sqrt_weight
    H = np.tensordot(J_camera, J_camera, ((1, 2), (1, 2)))
    gradient = obs.pairs.sum(np.einsum("prk,rk->pk", J_camera, error))
    information = obs.pairs.sum(np.einsum("prk,prk->pk", J_camera, J_camera))
    J_pair = pair_jacobian(obs, residuals)
    if J_pair is None:
        return Equations(curvature * H, gradient, curvature * information)

    J_pair = J_pair * sqrt_weight
    coupling = obs.pairs.sum(np.einsum("trk,prk->tpk", J_pair, J_camera))
    pair_hessian = obs.pairs.sum(np.einsum("srk,trk->stk", J_pair, J_pair))
    pair_gradient = obs.pairs.sum(np.einsum("trk,rk->tk", J_pair, error))
    if residuals.shift is not None:
        pair_hessian += residuals.shift_information * np.eye(2)[..., None]
        pair_gradient += residuals.shift_information * residuals.shift
    pair_slope = solve_pairs(pair_hessian, coupling, 1e-9)
    pair_step = solve_pairs(pair_hessian, pair_gradient, PAIR_DAMPING) / curvature
    # The Schur complement removes what the nuisance parameters can explain.
    H = H - np.tensordot(coupling, pair_slope, ((0, 2), (0, 2)))
    gradient = gradient - np.einsum("tpk,tk->pk", pair_slope, pair_gradient)
    information -= np.einsum("tpk,tpk->pk", coupling, pair_slope)
    return Equations(curvature * H, gradient, curvature * information, pair_step, pair_slope)


@dataclass(frozen=True, slots=True)
class _Step:
    """One Levenberg-Marquardt step."""

    delta: Float
    """(19,) update of the camera parameters."""
    metric: Float
    """(19, 19) the inverse covariance of the free parameters, by which steps are measured."""

    @property
    def length(self) -> float:
        """The Mahalanobis length of the step, in standard errors."""
        return float(np.sqrt(max(float(self.delta @ self.metric @ self.delta), 0.0)))


def _damped_step(equations: Equations, prior: Prior, camera: Camera, damping: float) -> _Step:
    """Add the prior to the normal equations, scale them to a unit diagonal, and solve them with damping."""
    hessian = (equations.H + np.diag(prior.information)) * np.outer(prior.free, prior.free)
    gradient = (equations.gradient.sum(axis=1) + prior.information * prior.deviation(camera)) * prior.free
    scaling = 1 / np.sqrt(np.maximum(np.diag(hessian), 1e-30))
    damped = hessian * scaling[:, None] * scaling + np.diag(np.where(prior.free, damping, 1.0))
    return _Step(-scaling * np.linalg.solve(damped, scaling * gradient), hessian)


def _step_stretch(step: _Step, previous_step: tuple[Float, Float] | None) -> float:
    """Return the factor, from 1 to `STRETCH_MAX`, by which to lengthen a step (Barzilai and Borwein 1988).

    If successive steps shrink only slowly, all of them are too short by the same ratio. `previous_step` holds the last
    update as it was applied and as it was computed.
    """
    if previous_step is None:
        return 1.0
    taken, computed = previous_step
    weighted_taken = step.metric @ taken
    # With an exact Hessian, the computed step would have decreased by `taken`, and this ratio would be 1.
    curvature_ratio = float(weighted_taken @ (computed - step.delta)) / max(float(weighted_taken @ taken), 1e-300)
    return 1 / min(max(curvature_ratio, 1 / STRETCH_MAX), 1.0)


def _make_fit(obs: Observations, residuals: Residuals, prior: Prior, equations: Equations | None) -> Fit:
    """Evaluate the noise and covariance at the optimum. Its normal `equations` are computed unless given."""
    sigma = noise_px(residuals.error_px)
    equations, i = equations or _normal_equations(obs, residuals, sigma, prior), INDEX["log_focal"]
    focal_equations = np.stack([-equations.gradient[i], equations.information[i]])
    covariance, free_block = np.zeros_like(equations.H), np.ix_(prior.free, prior.free)
    covariance[free_block] = sandwich_covariance(
        equations.H[free_block], equations.gradient[prior.free], np.diag(prior.information[prior.free])
    )
    return Fit(residuals.camera, covariance, sigma, residuals.kind, residuals.geometry, focal_equations)


def sandwich_covariance(hessian: Float, pair_gradient: Float, prior_information: Float) -> Float:
    """Return the cluster-robust ("sandwich") covariance (p, p) of a fit (White 1980; Liang and Zeger 1986).

    The errors of consecutive pairs are correlated over an unknown time. Each variance is therefore the largest over
    several block lengths, and at least that for independent errors. The correlations are those of the shortest blocks.

    Args:
        hessian: (p, p) Hessian of the data term.
        pair_gradient: (p, pairs) each frame pair's part of its gradient.
        prior_information: (p, p) inverse covariance of the prior.
    """
    inverse_hessian = np.linalg.pinv(hessian + prior_information, hermitian=True)
    sandwiches = [
        inverse_hessian @ (_block_scatter(pair_gradient, block) + prior_information) @ inverse_hessian
        for block in SANDWICH_BLOCK_PAIRS
    ]
    largest_variance = np.maximum.reduce([np.diag(one) for one in (*sandwiches, inverse_hessian)])
    inflation = np.sqrt(largest_variance / np.maximum(np.diag(sandwiches[0]), 1e-300))
    return np.asarray(sandwiches[0] * inflation[:, None] * inflation)


def _block_scatter(gradient: Float, block: int) -> Float:
    """Sum the gradients over blocks of `block` pairs, and return their scatter matrix with Bessel's correction."""
    sums = np.add.reduceat(gradient, np.arange(0, gradient.shape[1], block), axis=1)
    blocks = sums.shape[1]
    return np.asarray(sums @ sums.T * (blocks / max(blocks - 1, 1)))


def free_rotation_noise_ratio(obs: Observations, log: GyroSpline, fit: Fit) -> float:
    """Return the fit's residual noise divided by the noise that remains if every pair gets a rotation of its own.

    The ratio is about 1 if the log explains the rotation of the image. It is larger if something else, such as
    in-camera stabilisation, has moved the image.
    """
    residuals = evaluate(obs, log, fit.camera, fit.kind)
    is_bias = np.isin(PARAMETERS, PARAMETERS[BIAS])  # a separate bias per pair acts as a free rotation
    J = jacobian(obs, residuals, is_bias)[BIAS]
    J_pair = pair_jacobian(obs, residuals)
    J = J if J_pair is None else np.concatenate([J, J_pair])
    weight = loss_weight(np.sum(residuals.error_px**2, axis=0), fit.sigma_px)
    hessian = obs.pairs.sum(np.einsum("prk,qrk->pqk", J * weight, J)).transpose(2, 0, 1)
    gradient = obs.pairs.sum(np.einsum("prk,rk->pk", J, residuals.error_px * weight))
    hessian = hessian + (1e-6 * np.trace(hessian, axis1=1, axis2=2) + 1e-12)[:, None, None] * np.eye(len(J))
    solution = np.linalg.solve(hessian, gradient.T[..., None])[..., 0].T
    remaining_noise_px = noise_px(residuals.error_px - np.einsum("prk,pk->rk", J, obs.pairs.spread(solution)))
    # The additional degrees of freedom (dof) also absorb some pure noise, which this fraction compensates. Its lower
    # bound keeps it positive if there are about as many unknowns as residuals.
    residual_dof_fraction = max(1 - len(J) * len(obs.pairs) / (residuals.error_px.size), 0.1)
    return float(fit.sigma_px / remaining_noise_px * np.sqrt(residual_dof_fraction))
