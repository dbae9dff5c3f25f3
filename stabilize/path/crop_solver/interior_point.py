"""A primal-dual interior-point solver: squares and absolute values of banded differences, under linear constraints.

    minimise   sum_k sum_i weight_k[i] (r_k[i]^2 / 2  or  |r_k[i]|)  +  cost . B
    subject to g B_t <= limit_t  for every frame t

The poses B_t of the crop may be solved for together with those of other paths, which differences compare it with and
which have no constraints. General solvers carry 30 unknowns per frame, as every absolute value has its slack (clarabel:
1.4 ms per frame, and memory to match). Here slacks are eliminated by hand: each Newton step is one banded Cholesky
factorisation of 4 unknowns per frame and path, and time and memory are linear in the number of frames. Squares are
added up once. Steps follow Mehrotra's predictor-corrector (SIAM J. Optim. 2(4), 1992). Tests compare it with clarabel.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.fields import banded
from stabilize.fields.similarity import to_complex, to_real
from stabilize.path.crop_solver.differences import Difference

ITERATIONS_MAX = 60
ACCEPTED_GAP_MAX = 1e-2  # mean complementarity against the objective, after the last iteration
DUAL_RESIDUAL_MAX = 0.05  # share of the cost, at convergence
STEP_SHARE = 0.9  # share of the way to the nearest boundary
NOT_CONVERGED = "the path solver did not converge: try another --smoothness, and report the clip"


@dataclass(frozen=True, slots=True)
class Term:
    """A weighted difference: its squares or its absolute values."""

    difference: Difference
    """Of m rows."""
    weight: Float
    """(m, 4) for (a, b, x, y), all positive."""
    squared: bool = False
    """Half the squares count, instead of the absolute values."""
    floor: float = 0.0
    """The part of its absolute values that no poses avoid; the solver's relative tolerance does not count it."""

    def residual(self, poses: Float) -> Float:
        """(m, 4) of poses (n, k, 4)."""
        return to_real(self.difference(to_complex(poses)) + self.difference.offset)


@dataclass(frozen=True, slots=True)
class Problem:
    """An objective over the poses of n frames on k paths, and the constraints of the first path, the crop's."""

    terms: tuple[Term, ...]
    """Of the objective."""
    cost: Float
    """(n, 4) linear part of the objective."""
    g: Float
    """(c, 4) constraint rows, the same for all frames."""
    limit: Float
    """(n, c) upper bounds of g B_t."""
    start: Float
    """(n, 4) poses strictly inside the constraints."""

    @property
    def paths(self) -> int:
        """How many paths there are."""
        return 1 + max(tap.path for term in self.terms for tap in term.difference.taps)


@dataclass(frozen=True, slots=True)
class _Squares:
    """All that does not change from step to step: x' H x / 2 + slope . x, over the unknowns of all frames and paths."""

    band: Float
    """Lower band of H (h, 4 k n)."""
    slope: Float
    """(4 k n,)."""
    constant: float

    def gradient(self, poses: Float) -> Float:
        """At poses (n, k, 4), in their shape."""
        return (banded.multiply(self.band, poses.ravel()) + self.slope).reshape(poses.shape)

    def value(self, poses: Float, gradient: Float) -> float:
        """At poses (n, k, 4), with the gradient there."""
        return self.constant + float(poses.ravel() @ (gradient.ravel() + self.slope)) / 2


@dataclass(frozen=True, slots=True)
class _State:
    """An iterate: primal and dual variables, all but `poses` and `y` positive."""

    poses: Float
    """(n, k, 4)."""
    u: list[Float]
    """(m, 4) of each term with absolute values: the positive part of the residual, r = u - v."""
    v: list[Float]
    """(m, 4) of each: the negative part."""
    y: list[Float]
    """(m, 4) of each: the force, dual of the residual, within the term's weight either way."""
    slack: Float
    """(n, c) of each constraint."""
    multiplier: Float
    """(n, c) of each constraint."""


@dataclass(frozen=True, slots=True)
class _Direction:
    """A step of each variable of a `_State`."""

    poses: Float
    u: list[Float]
    v: list[Float]
    y: list[Float]
    slack: Float
    multiplier: Float


@dataclass(frozen=True, slots=True)
class _Linearised:
    """What predictor and corrector of a step share."""

    gradient: Float
    """(n, k, 4) of the squares."""
    d: list[Float]
    """(m, 4) of each term with absolute values: see `_difference_weights`."""
    factor: Float
    """Cholesky's, of the band."""


@dataclass(frozen=True, slots=True)
class _System:
    """A problem, sorted into what is squared and what is not."""

    problem: Problem
    absolutes: tuple[Term, ...]
    squares: _Squares

    @classmethod
    def of(cls, problem: Problem) -> _System:
        """Add up the squares."""
        shape = (len(problem.start), problem.paths)
        band, slope = (
            np.zeros((_band_rows(problem.terms, shape[1]), 4 * shape[0] * shape[1]), order="F"),
            np.zeros((*shape, 4)),
        )
        slope[:, 0], constant = problem.cost, 0.0
        for term in problem.terms:
            if term.squared:
                _add_normal(band, term.difference, term.weight, shape[1])
                offset = to_real(term.difference.offset)
                slope += _adjoint(term, term.weight * offset, shape)
                constant += float(np.sum(term.weight * offset**2)) / 2
        absolutes = tuple(term for term in problem.terms if not term.squared)
        return cls(problem, absolutes, _Squares(band, slope.ravel(), constant))


def _adjoint(term: Term, rows: Float, shape: tuple[int, ...]) -> Float:
    return to_real(term.difference.adjoint(to_complex(rows), (shape[0], shape[1])))


def _band_rows(terms: Sequence[Term], paths: int) -> int:
    """Rows of the lower band: the furthest that two unknowns of one difference are apart, and the diagonal."""
    places = [[tap.frames_ahead * paths + tap.path for tap in term.difference.taps] for term in terms]
    return max(4, 2 + 4 * max(max(place) - min(place) for place in places))


def _add_normal(band: Float, difference: Difference, weight: Float, paths: int) -> None:
    """Add A' diag(weight) A of a difference to the lower band."""
    for j in range(len(difference.taps)):
        for k in range(j, len(difference.taps)):
            _add_pair(band, difference, weight, paths, (j, k))


def _add_pair(band: Float, difference: Difference, d: Float, paths: int, pair: tuple[int, int]) -> None:
    """Add the block of two taps, the first not after the second."""
    (p, q), (r, s) = ((difference.factor[j].real, difference.factor[j].imag) for j in pair)
    first, second = (4 * (difference.taps[j].frames_ahead * paths + difference.taps[j].path) for j in pair)
    stride, m = 4 * paths, len(p)
    pr, qs, ps, qr = p * r, q * s, p * s, q * r
    for base in (0, 2):
        d0, d1 = d[:, base], d[:, base + 1]
        blocks = {
            (0, 0): d0 * pr + d1 * qs,
            (0, 1): d1 * qr - d0 * ps,
            (1, 0): d1 * ps - d0 * qr,
            (1, 1): d0 * qs + d1 * pr,
        }
        for (column, row), value in blocks.items():
            below = second - first + row - column
            if below >= 0:
                start = first + base + column
                band[below, start : start + stride * m : stride] += value


def _normal_band(system: _System, d: list[Float], barrier: Float) -> Float:
    """Lower band of H + A' D A + G' diag(barrier) G."""
    band, paths, g = system.squares.band.copy(order="F"), system.problem.paths, system.problem.g
    for term, weight in zip(system.absolutes, d, strict=True):
        _add_normal(band, term.difference, weight, paths)
    for column in range(4):
        for row in range(column, 4):
            band[row - column, column :: 4 * paths] += barrier @ (g[:, row] * g[:, column])
    return band


def _factorise(band: Float) -> Float:
    # 1e-12 of the diagonal keeps the last, ill-conditioned iterations factorisable without moving the answer.
    band[0] *= 1 + 1e-12
    try:
        return banded.factorise(band)
    except np.linalg.LinAlgError as error:
        raise SolveError(NOT_CONVERGED) from error


def _initial_state(system: _System) -> _State:
    """The start, with multipliers that balance the cost, or without one the squares.

    Far from dual feasible it would need thirty steps more.
    """
    problem = system.problem
    poses = np.repeat(problem.start[:, None], problem.paths, axis=1)
    residuals = [term.residual(poses) for term in system.absolutes]
    slack = problem.limit - problem.start @ problem.g.T
    if slack.min() <= 0:
        raise SolveError("the crop limit leaves no room to stabilise: raise --max-crop")
    floors = [float(np.abs(r).mean()) + 1e-9 for r in residuals]
    force = problem.cost if problem.cost.any() else system.squares.slope.reshape(poses.shape)[:, 0]
    load = float(np.abs(force).sum(axis=1).mean()) / float(np.abs(problem.g[:, 0]).sum())
    return _State(
        poses=poses,
        u=[np.maximum(r, 0) + floor for r, floor in zip(residuals, floors, strict=True)],
        v=[np.maximum(-r, 0) + floor for r, floor in zip(residuals, floors, strict=True)],
        y=[np.zeros_like(r) for r in residuals],
        slack=slack,
        multiplier=np.full_like(slack, max(load, 1e-3)),
    )


def _mean_complementarity(system: _System, s: _State) -> float:
    total = float(np.sum(s.slack * s.multiplier))
    count = s.slack.size
    for term, u, v, y in zip(system.absolutes, s.u, s.v, s.y, strict=True):
        total += float(np.sum(u * (term.weight - y)) + np.sum(v * (term.weight + y)))
        count += 2 * u.size
    return total / count


def _difference_weights(system: _System, s: _State) -> list[Float]:
    """The diagonal D that stands for the eliminated u, v."""
    return [
        1 / (u / (t.weight - y) + v / (t.weight + y))
        for t, u, v, y in zip(system.absolutes, s.u, s.v, s.y, strict=True)
    ]


def _direction(system: _System, s: _State, at: _Linearised, target: float, affine: _Direction | None) -> _Direction:
    """Newton step towards complementarity `target`, with Mehrotra's second-order term where `affine` is given."""
    problem, d, rhs = system.problem, at.d, -at.gradient
    shift: list[Float] = []
    for k, term in enumerate(system.absolutes):
        up, down = term.weight - s.y[k], term.weight + s.y[k]
        second_u, second_v = _second_order(affine, k)
        b = term.residual(s.poses) - (target - second_u) / up + (target - second_v) / down
        rhs -= _adjoint(term, s.y[k] + d[k] * b, s.poses.shape)
        shift.append(b)
    second = affine.slack * affine.multiplier if affine else 0.0
    gap = s.poses[:, 0] @ problem.g.T + s.slack - problem.limit
    centre = (target - second) / s.slack - s.multiplier
    barrier = s.multiplier / s.slack
    rhs[:, 0] -= (s.multiplier + centre + barrier * gap) @ problem.g
    poses = banded.solve(at.factor, rhs.ravel()).reshape(s.poses.shape)
    toward = poses[:, 0] @ problem.g.T
    du, dv, dy = [], [], []
    for k, term in enumerate(system.absolutes):
        step_y = d[k] * (to_real(term.difference(to_complex(poses))) + shift[k])
        up, down = term.weight - s.y[k], term.weight + s.y[k]
        second_u, second_v = _second_order(affine, k)
        dy.append(step_y)
        du.append((target - second_u + s.u[k] * step_y) / up - s.u[k])
        dv.append((target - second_v - s.v[k] * step_y) / down - s.v[k])
    return _Direction(poses, du, dv, dy, -toward - gap, centre + barrier * (toward + gap))


def _second_order(affine: _Direction | None, k: int) -> tuple[Float | float, Float | float]:
    """Mehrotra's second-order terms of the complementarity of u and v, for one term."""
    return (-affine.u[k] * affine.y[k], affine.v[k] * affine.y[k]) if affine else (0.0, 0.0)


def _step_limit(value: Float, step: Float) -> float:
    """The largest step length that keeps `value` positive."""
    fastest = float(np.max(-step / value, initial=0.0))
    return 1 / fastest if fastest > 0 else np.inf


def _dual_residual(system: _System, s: _State, gradient: Float) -> float:
    """Largest component of the dual residual, as a share of the largest cost, or of 1 where there is none."""
    size = float(np.abs(system.problem.cost).max()) or 1.0
    rest = gradient.copy()
    rest[:, 0] += s.multiplier @ system.problem.g
    for k, term in enumerate(system.absolutes):
        rest += _adjoint(term, s.y[k], s.poses.shape)
    return float(np.abs(rest).max()) / size


def _step_lengths(system: _System, s: _State, d: _Direction) -> tuple[float, float]:
    """Primal and dual step lengths that stay inside; one for both where squares tie the two together."""
    primal, dual = _step_limit(s.slack, d.slack), _step_limit(s.multiplier, d.multiplier)
    for k, term in enumerate(system.absolutes):
        primal = min(primal, _step_limit(s.u[k], d.u[k]), _step_limit(s.v[k], d.v[k]))
        dual = min(dual, _step_limit(term.weight - s.y[k], -d.y[k]), _step_limit(term.weight + s.y[k], d.y[k]))
    if len(system.absolutes) < len(system.problem.terms):
        primal = dual = min(primal, dual)
    return min(1.0, STEP_SHARE * primal), min(1.0, STEP_SHARE * dual)


def _advance(s: _State, d: _Direction, primal: float, dual: float) -> _State:
    return _State(
        poses=s.poses + primal * d.poses,
        u=[u + primal * du for u, du in zip(s.u, d.u, strict=True)],
        v=[v + primal * dv for v, dv in zip(s.v, d.v, strict=True)],
        y=[y + dual * dy for y, dy in zip(s.y, d.y, strict=True)],
        slack=s.slack + primal * d.slack,
        multiplier=s.multiplier + dual * d.multiplier,
    )


def _objective(system: _System, poses: Float, gradient: Float) -> float:
    """At poses (n, k, 4), with the gradient of the squares there."""
    absolutes = (float(np.sum(term.weight * np.abs(term.residual(poses)))) - term.floor for term in system.absolutes)
    return system.squares.value(poses, gradient) + sum(absolutes)


def solve(problem: Problem, tolerance: float = 1e-5) -> Float:
    """Optimal poses (n, k, 4), the first path strictly inside the constraints.

    `tolerance` is on the mean complementarity against the mean objective per frame.

    Raises SolveError where the start is not inside, or no convergence is reached.
    """
    with np.errstate(all="ignore"):  # what overflows does not converge, and raises SolveError
        return _solve(_System.of(problem), tolerance)


def _solve(system: _System, tolerance: float) -> Float:
    state = _initial_state(system)
    n = len(state.poses)
    for _ in range(ITERATIONS_MAX):
        mu, gradient = _mean_complementarity(system, state), system.squares.gradient(state.poses)
        scale = max(abs(_objective(system, state.poses, gradient)) / (n * 4), 1e-9)
        if not (np.isfinite(mu + scale) and np.isfinite(state.poses).all()):
            raise SolveError(NOT_CONVERGED)
        if mu < tolerance * scale and _dual_residual(system, state, gradient) < DUAL_RESIDUAL_MAX:
            break
        d = _difference_weights(system, state)
        at = _Linearised(gradient, d, _factorise(_normal_band(system, d, state.multiplier / state.slack)))
        affine = _direction(system, state, at, 0.0, None)
        trial = _advance(state, affine, *_step_lengths(system, state, affine))
        target = mu * (_mean_complementarity(system, trial) / mu) ** 3
        step = _direction(system, state, at, max(target, 1e-3 * tolerance * scale), affine)
        state = _advance(state, step, *_step_lengths(system, state, step))
    else:
        # Every iterate lies inside the crop; one that is near the optimum is accepted.
        if mu > ACCEPTED_GAP_MAX * scale or not np.isfinite(state.poses).all():
            raise SolveError(NOT_CONVERGED)
    return state.poses
