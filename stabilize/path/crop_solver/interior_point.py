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

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations_with_replacement

import numpy as np

from stabilize import kernels
from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry import banded
from stabilize.geometry.similarity import to_complex, to_real
from stabilize.path.crop_solver.differences import Difference
from stabilize.text.messages import Message, Option

ITERATIONS_MAX = 60
TOLERANCE = 1e-5  # the default of `solve`
ACCEPTED_GAP_MAX = 1e-2  # mean complementarity against the objective, after the last iteration
DUAL_RESIDUAL_MAX = 0.05  # relative to the largest cost if there is one, at convergence
STEP_FRACTION = 0.9  # of the way to the nearest boundary
WEIGHT_MIN = 1e-6  # a weight of 0 would leave no interior
NOT_CONVERGED = Message(
    "the path solver did not converge: try another ", Option("--smoothness"), ", and report the clip"
)


@dataclass(frozen=True, slots=True)
class Term:
    """A weighted difference, of which the squares or the absolute values are summed."""

    difference: Difference
    weight: Float
    """For (a, b, x, y) of each of the difference's m rows; anything that broadcasts to (m, 4)."""
    squared: bool = False
    """Half the squares count, instead of the absolute values."""
    floor: float = 0.0
    """The part of its absolute values that no poses avoid; the solver's relative tolerance does not count it."""

    def residual(self, poses: Float) -> Float:
        """Return the differences (m, 4) of poses (n, k, 4)."""
        return to_real(self.difference(to_complex(poses)) + self.difference.offset)


@dataclass(frozen=True, slots=True)
class Problem:
    """An objective over the poses of n frames on k paths, and the constraints of the first path, the crop's."""

    terms: tuple[Term, ...]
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
        """The number of paths, k."""
        return 1 + max(tap.path for term in self.terms for tap in term.difference.taps)


@dataclass(frozen=True, slots=True)
class _State:
    """An iterate, or a step between two. The M rows of all absolute terms are stacked."""

    poses: Float
    """(n, k, 4)."""
    u: Float
    """(M, 4) positive part of the residual, r = u - v."""
    v: Float
    """(M, 4) its negative part."""
    y: Float
    """(M, 4) its dual variable, whose magnitude stays below the weight."""
    slack: Float
    """(n, c) of each constraint."""
    multiplier: Float
    """(n, c) of each constraint."""


class _System:
    """A problem with its squares summed to x' H x / 2 + slope . x + constant, and its absolute terms stacked."""

    def __init__(self, problem: Problem) -> None:
        self.problem, self.shape = problem, (len(problem.start), problem.paths)
        self.band = np.zeros((_band_rows(problem.terms, problem.paths), 4 * self.shape[0] * problem.paths), order="F")
        self.slope, self.constant = np.zeros((*self.shape, 4)), 0.0
        self.slope[:, 0] = problem.cost
        self.absolutes: list[Term] = []
        for term in problem.terms:
            offset = to_real(term.difference.offset)
            weight = np.broadcast_to(np.maximum(term.weight, WEIGHT_MIN), offset.shape)
            if term.squared:
                _add_normal(self.band, term.difference, weight, problem.paths)
                self.slope += to_real(term.difference.adjoint(to_complex(weight * offset), self.shape))
                self.constant += float(np.sum(weight * offset**2)) / 2
            else:
                self.absolutes.append(replace(term, weight=weight))
                self.constant -= term.floor
        self.weight = _stack([term.weight for term in self.absolutes])
        self.offset = _stack([to_real(term.difference.offset) for term in self.absolutes])
        self.has_squares = len(self.absolutes) < len(problem.terms)
        self.dual_residual_max = DUAL_RESIDUAL_MAX * (float(np.abs(problem.cost).max()) or 1.0)

    def linear(self, poses: Float) -> Float:
        """Apply the absolute terms, without their offsets, to poses (n, k, 4); return (M, 4)."""
        return _stack([to_real(term.difference(to_complex(poses))) for term in self.absolutes])

    def split(self, rows: Float) -> Iterator[tuple[Difference, Float]]:
        """Pair each absolute term's difference with its part of some rows (M, 4)."""
        parts = np.split(rows, np.cumsum([len(term.weight) for term in self.absolutes], dtype=np.intp))
        return ((term.difference, part) for term, part in zip(self.absolutes, parts, strict=False))

    def adjoint(self, rows: Float) -> Float:
        """Apply the transpose of `linear` to rows (M, 4); return (n, k, 4)."""
        parts = (to_real(one.adjoint(to_complex(part), self.shape)) for one, part in self.split(rows))
        return sum(parts, np.zeros((*self.shape, 4)))


def _stack(rows: list[Float]) -> Float:
    return np.concatenate([np.zeros((0, 4)), *rows])


def _band_rows(terms: Sequence[Term], paths: int) -> int:
    """Return the rows of the lower band: the diagonal, and the largest distance of two unknowns of one difference."""
    places = [[tap.frames_ahead * paths + tap.path for tap in term.difference.taps] for term in terms]
    return max(4, 2 + 4 * max(max(place) - min(place) for place in places))


def _add_normal(band: Float, difference: Difference, weight: Float, paths: int) -> None:
    """Add A' diag(weight) A of a difference to the lower band."""
    for pair in combinations_with_replacement(range(len(difference.taps)), 2):
        _add_pair(band, difference, weight, paths, pair)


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


def _factorise(system: _System, d: Float, barrier: Float) -> Float:
    """Return the Cholesky factor of the band H + A' diag(d) A + G' diag(barrier) G."""
    band, paths, g = system.band.copy(order="F"), system.problem.paths, system.problem.g
    for difference, weight in system.split(d):
        _add_normal(band, difference, weight, paths)
    for column in range(4):
        for row in range(column, 4):
            band[row - column, column :: 4 * paths] += barrier @ (g[:, row] * g[:, column])
    band[0] *= 1 + 1e-12  # keeps the last, ill-conditioned iterations factorisable without moving the answer
    try:
        return banded.factorise(band)
    except np.linalg.LinAlgError as error:
        raise SolveError(NOT_CONVERGED) from error


def _initial_state(system: _System) -> _State:
    """Return the start, with multipliers that balance the cost or else the squares, which saves thirty iterations."""
    problem = system.problem
    poses = np.repeat(problem.start[:, None], problem.paths, axis=1)
    slack = problem.limit - problem.start @ problem.g.T
    if slack.min() <= 0:
        raise SolveError(Message("the crop limit leaves no room to stabilise: raise ", Option("--max-crop")))
    r = system.linear(poses) + system.offset
    floor = _stack([np.full_like(part, np.abs(part).mean() + 1e-9) for _, part in system.split(r)])
    force = problem.cost if problem.cost.any() else system.slope[:, 0]
    load = float(np.abs(force).sum(axis=1).mean()) / float(np.abs(problem.g[:, 0]).sum())
    u, v = np.maximum(r, 0) + floor, np.maximum(-r, 0) + floor
    return _State(poses, u, v, np.zeros_like(r), slack, np.full_like(slack, max(load, 1e-3)))


def _mean_complementarity(system: _System, s: _State) -> float:
    total = np.sum(s.slack * s.multiplier) + np.sum(s.u * (system.weight - s.y) + s.v * (system.weight + s.y))
    return float(total) / (s.slack.size + 2 * s.u.size)


def _newton(system: _System, s: _State, gradient: Float, residual: Float) -> Callable[[float, _State | None], _State]:
    """Factorise the Newton system, and return `step(target, affine)`, which aims at the complementarity `target`.

    With the predictor's step as `affine`, it includes Mehrotra's second-order terms.
    """
    g, up, down, barrier = system.problem.g, system.weight - s.y, system.weight + s.y, s.multiplier / s.slack
    d = 1 / (s.u / up + s.v / down)  # stands for the eliminated u and v
    factor, gap = _factorise(system, d, barrier), s.poses[:, 0] @ g.T + s.slack - system.problem.limit

    def step(target: float, affine: _State | None) -> _State:
        aim_u, aim_v = (target + affine.u * affine.y, target - affine.v * affine.y) if affine else (target, target)
        centre = (target - (affine.slack * affine.multiplier if affine else 0.0)) / s.slack - s.multiplier
        shift = residual - aim_u / up + aim_v / down
        rhs = -gradient - system.adjoint(s.y + d * shift)
        rhs[:, 0] -= (s.multiplier + centre + barrier * gap) @ g
        poses = banded.solve(factor, rhs.ravel()).reshape(s.poses.shape)
        y, used = d * (system.linear(poses) + shift), poses[:, 0] @ g.T + gap
        u, v = (aim_u + s.u * y) / up - s.u, (aim_v - s.v * y) / down - s.v
        return _State(poses, u, v, y, -used, centre + barrier * used)

    return step


def _dual_residual(system: _System, s: _State, gradient: Float) -> float:
    """Return the largest component of the dual residual."""
    rest = gradient + system.adjoint(s.y)
    rest[:, 0] += s.multiplier @ system.problem.g
    return float(np.abs(rest).max())


def _advance(system: _System, s: _State, step: _State) -> _State:
    """Take as much of a step as stays inside. Squares tie the primal and the dual step length together."""
    primal = _step_length((s.slack, step.slack), (s.u, step.u), (s.v, step.v))
    dual = _step_length((s.multiplier, step.multiplier), (system.weight - s.y, -step.y), (system.weight + s.y, step.y))
    if system.has_squares:
        primal = dual = min(primal, dual)
    u, v, y = s.u + primal * step.u, s.v + primal * step.v, s.y + dual * step.y
    slack, multiplier = s.slack + primal * step.slack, s.multiplier + dual * step.multiplier
    return _State(s.poses + primal * step.poses, u, v, y, slack, multiplier)


def _step_length(*pairs: tuple[Float, Float]) -> float:
    """Return a length of at most 1 that keeps the value of each (value, step) positive."""
    return STEP_FRACTION / max(float(np.max(-step / value, initial=STEP_FRACTION)) for value, step in pairs)


def _iterate(system: _System, state: _State, tolerance: float) -> tuple[Float, float]:
    """Return the last poses, and their gap relative to the objective: 0 at convergence, NaN on failure."""
    for _ in range(ITERATIONS_MAX):
        poses, mu = state.poses, _mean_complementarity(system, state)
        gradient = banded.multiply(system.band, poses.ravel()).reshape(poses.shape) + system.slope
        residual = system.linear(poses) + system.offset
        objective = np.sum(poses * (gradient + system.slope)) / 2 + np.sum(system.weight * np.abs(residual))
        scale = max(abs(float(objective) + system.constant) / system.problem.start.size, 1e-9)
        if not np.isfinite(mu + objective):
            return poses, np.nan
        if mu < tolerance * scale and _dual_residual(system, state, gradient) < system.dual_residual_max:
            return poses, 0.0
        step = _newton(system, state, gradient, residual)
        affine = step(0.0, None)
        target = mu * (_mean_complementarity(system, _advance(system, state, affine)) / mu) ** 3
        state = _advance(system, state, step(max(target, 1e-3 * tolerance * scale), affine))
    return state.poses, mu / scale


def _iterate_in_kernel(system: _System, s: _State, tolerance: float) -> tuple[Float, float]:
    """`_iterate` without the interpreter lock, so that several problems can be solved at once."""
    problem, differences = system.problem, [term.difference for term in system.absolutes]
    shape = len(system.weight), max((len(difference.taps) for difference in differences), default=1)
    taps, factors, row = np.full(shape, -1, np.int32), np.zeros(shape, complex), 0
    for difference in differences:
        count, frames = difference.factor.shape
        places = [tap.frames_ahead * problem.paths + tap.path for tap in difference.taps]
        taps[row : row + frames, :count] = problem.paths * np.arange(frames)[:, None] + places
        factors[row : row + frames, :count] = difference.factor.T
        row += frames
    state = np.concatenate([part.ravel() for part in (s.poses, s.u, s.v, s.y, s.slack, s.multiplier)])
    gap = kernels.compiled.interior_point(
        system.band.T,
        system.slope.reshape(1, -1),
        taps,
        factors.view(float),
        np.stack([system.weight.ravel(), system.offset.ravel()]),
        np.ascontiguousarray(problem.g, float),
        np.ascontiguousarray(problem.limit, float),
        state[None],
        ITERATIONS_MAX,
        system.has_squares,
        system.constant,
        tolerance,
        system.dual_residual_max,
        STEP_FRACTION,
    )
    return state[: s.poses.size].reshape(s.poses.shape).copy(), gap


@np.errstate(all="ignore")  # what overflows does not converge, and raises SolveError
def solve(problem: Problem, tolerance: float = TOLERANCE) -> Float:
    """Return the optimal poses (n, k, 4). The first path is strictly inside the constraints.

    `tolerance` bounds the mean complementarity, relative to the mean objective. Raises SolveError if the start is not
    inside, or if the iteration does not converge.
    """
    system = _System(problem)
    poses, gap = (_iterate_in_kernel if kernels.USED else _iterate)(system, _initial_state(system), tolerance)
    # Every iterate lies inside the crop, so one that is near the optimum is accepted.
    if not (gap <= ACCEPTED_GAP_MAX and np.isfinite(poses).all()):
        raise SolveError(NOT_CONVERGED)
    return poses
