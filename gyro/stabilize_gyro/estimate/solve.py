"""Robust least squares by iteratively reweighted Levenberg-Marquardt, the directions of translation eliminated."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize_gyro.log import Float

from .model import BIAS, INDEX, PARAMETERS, ROTATION, Camera, Normals, Observations
from .residuals import Kind, Point, evaluate, jacobian, pair_jacobian, solve_pairs, with_new_bend
from .translation import LOSS_SCALE_SIGMAS, loss_weight, noise_px
from .turning import Turning

# Lengths of blocks of pairs whose errors may be correlated: through a feature's neighbours, or a step of a walker.
SANDWICH_BLOCK_PAIRS = (6, 15, 30)
ITERATIONS_MAX = 20
TRIALS_MAX = 4  # of one iteration, with ever more damping
DAMPING_START, DAMPING_MIN = 1e-3, 1e-6
STRETCH_MAX = 3.0
# Accuracies in standard errors of the model; those that are reported are several times as large.
FINE = 0.2
ROUGH = 1.0  # enough to tell the noise that is left
CURVATURE_MIN = 0.2  # of the loss, relative to its weights
PAIR_DAMPING = 0.01


@dataclass(frozen=True, slots=True)
class Prior:
    """Gaussian prior of the parameters."""

    mean: Camera
    std: Float
    """(14,) in the order of PARAMETERS; 0 fixes a parameter, infinity leaves it free."""

    @property
    def free(self) -> NDArray[np.bool_]:
        """(14,) which parameters are estimated."""
        return np.asarray(self.std > 0)

    @property
    def information(self) -> Float:
        """(14,) inverse variances, zero where fixed or free."""
        return np.where(self.free, 1 / np.where(self.free, self.std, 1.0) ** 2, 0.0)

    def deviation(self, camera: Camera) -> Float:
        """Return the deviation (14,) from the mean."""
        away = camera.vector - self.mean.vector
        away[ROTATION] = (camera.R_cam_gyro * self.mean.R_cam_gyro.inv()).as_rotvec()
        return away

    def fixed(self, *names: str) -> Prior:
        """Return the prior with some parameters fixed at the mean."""
        std = self.std.copy()
        std[[INDEX[name] for name in names]] = 0
        return Prior(self.mean, std)


@dataclass(frozen=True, slots=True)
class Fit:
    """Optimum of the solver."""

    camera: Camera
    covariance: Float
    """(14, 14), zero for fixed parameters."""
    sigma_px: float
    """Robust standard deviation of one component of a residual."""
    cost: float
    kind: Kind
    geometry: Normals
    focal_off: Float
    """(2, pairs) numerator and denominator of how far the logarithm of the focal length is off in each pair alone."""


@dataclass(frozen=True, slots=True)
class _Equations:
    """Normal equations in units of the noise, the free parameters of the pairs eliminated."""

    H: Float
    """(14, 14) Hessian."""
    score: Float
    """(14, pairs) each pair's part of the gradient."""
    information: Float
    """(14, pairs) each pair's part of the diagonal of H."""
    pair_step: Float | None = None
    """(2, pairs) by which each pair's own parameters are off at this camera, where it has any."""
    pair_slope: Float | None = None
    """(2, 14, pairs) by how much less that is for each parameter of the camera."""

    def pairs_after(self, delta: Float) -> Float | None:
        """Return the step (2, pairs) of the pairs' own parameters that goes with one of the camera."""
        if self.pair_step is None or self.pair_slope is None:
            return None
        return np.asarray(-self.pair_step - np.einsum("tpk,p->tk", self.pair_slope, delta))


def solve(
    obs: Observations,
    log: Turning,
    start: Camera,
    prior: Prior,
    *,
    kind: Kind,
    accuracy: float = FINE,
    iterations: int = ITERATIONS_MAX,
) -> Fit:
    """Minimise the sum of Geman-McClure losses of residual / sigma plus the squares of the prior over the free
    parameters, until a step is shorter than `accuracy`.

    For "moves" the residual is the distance of each match from its epipolar plane; otherwise it is the displacement
    that is left. The free parameters of each pair are eliminated (variable projection, Kaufman 1975).
    """
    point, damping, last = evaluate(obs, log, start, kind), DAMPING_START, None
    sigma = np.inf
    for _ in range(iterations):
        point = with_new_bend(obs, point)
        sigma = min(noise_px(point.e), sigma)  # to go up and down with the last matches would never end
        equations = _normal_equations(obs, point, sigma)
        cost = _cost(point, sigma, prior)
        for _ in range(TRIALS_MAX):
            step = _step(equations, prior, point.camera, damping)
            taken = step.delta * _stretch(step, last)
            before = point.with_pairs_moved(equations.pairs_after(taken))
            moved = evaluate(obs, log, point.camera.plus(taken), kind, before)
            lower = _cost(moved, sigma, prior) < cost
            if lower or step.length < accuracy:
                break
            damping, last = damping * 100, None
        if not lower:
            break
        point, damping, last = moved, max(damping / 10, DAMPING_MIN), (taken, step.delta)
        if step.length < accuracy:
            break
    return _finish(obs, point, prior)


def _cost(point: Point, sigma: float, prior: Prior) -> float:
    u2 = _loss_arguments(point, sigma)
    data = LOSS_SCALE_SIGMAS**2 * np.sum(u2 / (1 + u2))
    return float(data + np.sum(prior.deviation(point.camera) ** 2 * prior.information))


def _loss_arguments(point: Point, sigma: float) -> Float:
    """Return u^2 (k,) of `loss_weight`."""
    return np.asarray(np.sum(point.e**2, axis=0) / (LOSS_SCALE_SIGMAS * sigma) ** 2)


def _normal_equations(obs: Observations, point: Point, sigma: float) -> _Equations:
    """Return the equations for a step. Reweighting alone would take the loss for steeper than it is, and each step
    would be too short."""
    J = jacobian(obs, point)
    u2 = _loss_arguments(point, sigma)
    bent = 4 / len(point.e) - 1  # along a residual the loss bends by 1 - 3 u^2, across it by 1 + u^2
    curvature = max(float(np.sum((1 - bent * u2) / (1 + u2) ** 3) / np.sum(1 / (1 + u2) ** 2)), CURVATURE_MIN)
    root = 1 / (1 + u2) / sigma
    J, e = J * root, point.e * root
    H = np.tensordot(J, J, ((1, 2), (1, 2)))
    score = obs.pairs.sum(np.einsum("prk,rk->pk", J, e))
    T = pair_jacobian(obs, point)
    information = obs.pairs.sum(np.einsum("prk,prk->pk", J, J))
    if T is None:
        return _Equations(curvature * H, score, curvature * information)
    T = T * root
    B = obs.pairs.sum(np.einsum("trk,prk->tpk", T, J))
    C = obs.pairs.sum(np.einsum("srk,trk->stk", T, T))
    h = obs.pairs.sum(np.einsum("trk,rk->tk", T, e))
    slope = solve_pairs(C, B, 1e-9)
    H = H - np.tensordot(B, slope, ((0, 2), (0, 2)))
    score = score - np.einsum("tpk,tk->pk", slope, h)
    information -= np.einsum("tpk,tpk->pk", B, slope)
    return _Equations(curvature * H, score, curvature * information, solve_pairs(C, h, PAIR_DAMPING) / curvature, slope)


@dataclass(frozen=True, slots=True)
class _Step:
    """A step of Levenberg and Marquardt."""

    delta: Float
    """(14,)"""
    metric: Float
    """(14, 14) the inverse covariance of the free parameters, by which steps are measured."""

    @property
    def length(self) -> float:
        """In standard errors."""
        return float(np.sqrt(max(float(self.delta @ self.metric @ self.delta), 0.0)))


def _step(equations: _Equations, prior: Prior, camera: Camera, damping: float) -> _Step:
    A = (equations.H + np.diag(prior.information)) * np.outer(prior.free, prior.free)
    b = (equations.score.sum(axis=1) + prior.information * prior.deviation(camera)) * prior.free
    unit = 1 / np.sqrt(np.maximum(np.diag(A), 1e-30))
    damped = A * unit[:, None] * unit + np.diag(np.where(prior.free, damping, 1.0))
    return _Step(-unit * np.linalg.solve(damped, unit * b), A)


def _stretch(step: _Step, last: tuple[Float, Float] | None) -> float:
    """Return by how much to lengthen a step, given the `last` one as taken and as computed: where steps shrink slowly,
    they are all too short by the same ratio (Barzilai & Borwein 1988)."""
    if last is None:
        return 1.0
    taken, computed = last
    way = step.metric @ taken
    ratio = float(way @ (computed - step.delta)) / max(float(way @ taken), 1e-300)
    return 1 / min(max(ratio, 1 / STRETCH_MAX), 1.0)


def _finish(obs: Observations, point: Point, prior: Prior) -> Fit:
    sigma = noise_px(point.e)
    equations, i = _normal_equations(obs, point, sigma), INDEX["log_focal"]
    focal_off = np.stack([-equations.score[i], equations.information[i]])
    cost = _cost(point, sigma, prior)
    return Fit(point.camera, _covariance(equations, prior), sigma, cost, point.kind, point.geometry, focal_off)


def _covariance(equations: _Equations, prior: Prior) -> Float:
    """Return the sandwich covariance over blocks of pairs (White 1980; Liang & Zeger 1986): the largest variances over
    several block lengths, for correlated errors, and at least those of the model."""
    free = prior.free
    information = np.diag(prior.information[free])
    inverse = np.linalg.pinv(equations.H[np.ix_(free, free)] + information, hermitian=True)
    sandwiches = [
        inverse @ (_scatter(equations.score[free], block) + information) @ inverse for block in SANDWICH_BLOCK_PAIRS
    ]
    widest = np.maximum.reduce([np.diag(one) for one in (*sandwiches, inverse)])
    grow = np.sqrt(widest / np.maximum(np.diag(sandwiches[0]), 1e-300))
    covariance = np.zeros((len(PARAMETERS), len(PARAMETERS)))
    covariance[np.ix_(free, free)] = sandwiches[0] * grow[:, None] * grow
    return covariance


def _scatter(score: Float, block: int) -> Float:
    """Return the sum over blocks of the outer product of their scores, with the usual correction for few blocks."""
    sums = np.add.reduceat(score, np.arange(0, score.shape[1], block), axis=1)
    blocks = sums.shape[1]
    return np.asarray(sums @ sums.T * (blocks / max(blocks - 1, 1)))


def own_turns_noise_ratio(obs: Observations, log: Turning, fit: Fit) -> float:
    """Return the noise that a fit leaves over that if each pair could turn by itself: about 1 where the log says
    how the picture turned, more where something has moved it otherwise.
    """
    point = evaluate(obs, log, fit.camera, fit.kind)
    A = jacobian(obs, point)[BIAS]  # a rate of its own for each pair turns its frames against each other
    T = pair_jacobian(obs, point)
    A = A if T is None else np.concatenate([A, T])
    weight = loss_weight(np.sum(point.e**2, axis=0), fit.sigma_px)
    N = obs.pairs.sum(np.einsum("prk,qrk->pqk", A * weight, A)).transpose(2, 0, 1)
    b = obs.pairs.sum(np.einsum("prk,rk->pk", A, point.e * weight))
    N = N + (1e-6 * np.trace(N, axis1=1, axis2=2) + 1e-12)[:, None, None] * np.eye(len(A))
    turn = np.linalg.solve(N, b.T[..., None])[..., 0].T
    left = noise_px(point.e - np.einsum("prk,pk->rk", A, obs.pairs.spread(turn)))
    freedom = max(1 - len(A) * len(obs.pairs) / (point.e.size), 0.1)
    return float(fit.sigma_px / left * np.sqrt(freedom))
