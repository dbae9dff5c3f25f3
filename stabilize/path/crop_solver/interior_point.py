"""Solve the quadratic programme of one round by a primal-dual interior-point method.

    minimise    x' H x / 2 + gradient . x
    subject to  rows_t x_t <= limit_t  in every frame t

Each frame has four unknowns, and H couples only neighbouring frames. So a Newton step is one banded Cholesky
factorisation, and time and memory are linear in the number of frames; general solvers such as Clarabel, against which
this one is tested, are many times slower. The steps are those of Mehrotra's predictor-corrector method (SIAM J. Optim.
2(4), 1992), which needs no feasible starting point.
"""

from contextlib import suppress
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry import banded
from stabilize.notes.messages import Message, Option

ITERATIONS_MAX = 200
TOLERANCE = 1e-4  # of the mean complementarity, and of the residuals relative to their initial values
STEP_FRACTION = 0.95  # of the way to the nearest boundary
INITIAL_SLACK = 0.05  # about the distance by which a round may move the crop
REGULARISATION = 1e-15  # relative increase of the diagonal, which keeps it positive definite despite rounding


@dataclass(frozen=True, slots=True)
class Constraints:
    """c linear inequalities for the four unknowns of each of n frames."""

    rows: Float
    """(n, c, 4) coefficients."""
    limit: Float
    """(n, c) upper bounds."""
    compliance: Float | float = 0.0
    """0 for a hard constraint. Otherwise an excess e is allowed, at a cost of e**2 / (2 * compliance)."""

    def relative_to(self, origin: Float) -> Constraints:
        """Return the same constraints for the unknowns' difference from an origin (n, 4)."""
        return replace(self, limit=self.limit - np.einsum("nci,ni->nc", self.rows, origin))


def minimise(band: Float, gradient: Float, constraints: list[Constraints]) -> Float:
    """Return the optimal unknowns (n, 4), given the lower band (h, 4 n) of H and the gradient (n, 4) at 0.

    Raises:
        SolveError: The iteration did not converge.
    """
    # From here on, frames are the last axis, along which NumPy is fastest.
    rows = np.concatenate([group.rows for group in constraints], axis=1).T.copy()
    limit = np.hstack([group.limit for group in constraints]).T.copy()
    compliance = np.hstack([np.broadcast_to(group.compliance, group.limit.shape) for group in constraints]).T.copy()
    # The state holds the unknowns, then the slack of each constraint, then its multiplier.
    state = np.concatenate([np.zeros_like(gradient), np.abs(limit) + INITIAL_SLACK, np.ones_like(limit)], axis=None)
    has_converged = False
    with np.errstate(all="ignore"), suppress(np.linalg.LinAlgError):
        has_converged = _iterate(band, gradient, rows, state, limit=limit, compliance=compliance)
    if not has_converged:
        raise SolveError(
            Message("the path solver did not converge: try another ", Option("--smoothness"), ", and report the clip")
        )
    return state[: gradient.size].reshape(gradient.shape)


def _iterate(band: Float, gradient: Float, rows: Float, state: Float, *, limit: Float, compliance: Float) -> bool:
    """Improve the state in place, and return whether it has converged. `rows` is (4, c, n), and the bounds (c, n)."""
    unknowns, positive = state[: gradient.size], state[gradient.size :].reshape(2, *limit.shape)
    slack, multiplier = positive
    dual_residual = gradient.T + np.einsum("cn,icn->in", multiplier, rows)
    primal_residual = slack - compliance * multiplier - limit
    remaining = 1.0  # Both residuals are linear in the state, so each step reduces them by the same factor.

    def newton_step(target: Float | float) -> tuple[Float, Float, float]:
        """Return the steps of the unknowns and of `positive` towards a complementarity, and their usable length."""
        slack_step = target / multiplier - slack
        force = stiffness * (remaining * primal_residual + slack_step)
        right_side = remaining * dual_residual + np.einsum("cn,icn->in", force, rows)
        step = banded.solve(factor, -right_side.T.ravel())
        multiplier_step = force + stiffness * np.einsum("icn,in->cn", rows, step.reshape(gradient.shape).T.copy())
        positive_step = np.array([slack_step - slack_per_multiplier * multiplier_step, multiplier_step])
        return step, positive_step, STEP_FRACTION / -(positive_step / positive).min(initial=-STEP_FRACTION)

    for _ in range(ITERATIONS_MAX):
        gap = np.vdot(slack, multiplier) / slack.size
        if gap < TOLERANCE and remaining < TOLERANCE:
            return True
        slack_per_multiplier = slack / multiplier
        stiffness = 1 / (slack_per_multiplier + compliance)
        factor = _factorise(band, rows, stiffness)
        _, predictor, length = newton_step(0.0)
        predicted_gap = np.vdot(*(positive + length * predictor)) / slack.size
        target = max(gap * (predicted_gap / gap) ** 3, TOLERANCE / 2)
        step, positive_step, length = newton_step(target - predictor[0] * predictor[1])
        unknowns += length * step
        positive += length * positive_step
        remaining *= 1 - length
    return False


def _factorise(band: Float, rows: Float, stiffness: Float) -> Float:
    """Return the banded Cholesky factor of H + rows' diag(stiffness) rows, for rows (4, c, n)."""
    band, unknowns = band.copy(order="F"), len(rows)
    for column, weighted in enumerate(stiffness * rows):
        band[: unknowns - column, column::unknowns] += np.einsum("cn,icn->in", weighted, rows[column:])
    band[0] *= 1 + REGULARISATION
    return banded.factorise(band)
