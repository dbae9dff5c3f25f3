"""The interior-point solver and its differences, against an independent solver and against mathematics."""

from __future__ import annotations

import clarabel
import numpy as np
import pytest
import scipy.sparse as sp

from stabilize.geometry.similarity import compose, inverse, to_complex, to_real
from stabilize.path.crop_solver import interior_point as ip
from stabilize.path.crop_solver.differences import between_paths, differences
from tests.stabilize.path.shaking_camera import shaky_steps
from tests.stabilize.path.two_paths import ABSOLUTE, SQUARED, objective, two_path_problem


def _dense(term: ip.Term, n: int) -> np.ndarray:
    columns = [to_real(term.difference(to_complex(e.reshape(n, 2, 4)))) for e in np.eye(8 * n)]
    return np.array(columns).reshape(8 * n, -1).T


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("squared", [ABSOLUTE, SQUARED, (False, True, False, True, True)])
def test_the_optimum_is_that_of_an_independent_solver(seed: int, squared: tuple[bool, ...]) -> None:
    """As a quadratic programme: absolute values r = u - v with u and v not negative, squares r = s."""
    n = 40
    problem = two_path_problem(shaky_steps(n, seed), squared)
    A = sp.csc_matrix(np.vstack([_dense(t, n) for t in problem.terms]))
    c = np.concatenate([to_real(t.difference.offset).ravel() for t in problem.terms])
    w = np.concatenate([t.weight.ravel() for t in problem.terms])
    square = np.concatenate([np.full(t.weight.size, t.squared) for t in problem.terms])
    rows = len(c)
    # Unknowns: poses, residuals, bounds of their absolute values.
    eye, none = sp.eye(rows), sp.csr_matrix((rows, rows))
    crop = sp.kron(sp.eye(n), np.hstack([problem.g, np.zeros_like(problem.g)]))
    G = sp.hstack([crop, sp.csr_matrix((crop.shape[0], 2 * rows))])
    below = [sp.hstack([sp.csr_matrix((rows, 8 * n)), sign * eye, -eye]) for sign in (1, -1)]
    constraints = sp.vstack([sp.hstack([A, -eye, none]), G, *below], format="csc")
    bound = np.concatenate([-c, problem.limit.ravel(), np.zeros(2 * rows)])
    curvature = np.concatenate([np.zeros(8 * n), w * square, np.zeros(rows)])
    linear = np.hstack([problem.cost, np.zeros((n, 4))]).ravel()
    cost = np.concatenate([linear, np.zeros(rows), w * ~square])
    settings = clarabel.DefaultSettings()
    settings.verbose = False
    cones = [clarabel.ZeroConeT(rows), clarabel.NonnegativeConeT(len(bound) - rows)]
    P = sp.diags(curvature, format="csc")
    oracle = clarabel.DefaultSolver(P, cost, constraints, bound, cones, settings).solve()
    best = np.array(oracle.x[: 8 * n]).reshape(n, 2, 4)
    solved = ip.solve(problem, tolerance=1e-7)
    assert objective(problem, solved) == pytest.approx(objective(problem, best), rel=1e-3, abs=1e-6)


def test_least_squares_without_active_limits_has_the_closed_form() -> None:
    problem = two_path_problem(shaky_steps(40, 3, shake=0.001), SQUARED)
    wide = ip.Problem(problem.terms, np.zeros((40, 4)), problem.g, problem.limit + 100, problem.start)
    solved = ip.solve(wide, tolerance=1e-10)
    for term in wide.terms:  # a path that undoes the camera has no difference of any order
        assert np.abs(term.residual(solved)).max() < 1e-4


def test_the_adjoint_is_the_transpose() -> None:
    rng = np.random.default_rng(0)
    by_order = differences(to_complex(shaky_steps(20)), rng.uniform(0.5, 2, 19))
    for d in (*by_order, by_order[1].on_path(1), between_paths(20)):
        poses, rows = rng.normal(size=(20, 2, 4)), rng.normal(size=(d.factor.shape[1], 4))
        left = np.sum(to_real(d(to_complex(poses))) * rows)
        right = np.sum(poses * to_real(d.adjoint(to_complex(rows), (20, 2))))
        assert left == pytest.approx(right)


def test_similarities_form_a_group() -> None:
    a, b, c = (to_complex(shaky_steps(8, s, 0.1, 0.3)) for s in range(3))
    one = np.tile(np.array([1, 0], complex), (7, 1))
    np.testing.assert_allclose(compose(a, inverse(a)), one, atol=1e-12)
    np.testing.assert_allclose(compose(inverse(a), a), one, atol=1e-12)
    np.testing.assert_allclose(compose(compose(a, b), c), compose(a, compose(b, c)), atol=1e-12)


def test_differences_vanish_where_the_crop_undoes_the_camera() -> None:
    step = to_complex(shaky_steps(30, 5, 0.05, 0.05))
    pose = np.zeros((30, 2), complex)
    pose[0, 0] = 1
    for t, s in enumerate(step):
        pose[t + 1] = compose(s, pose[t])
    for d in differences(step, np.ones(29)):
        np.testing.assert_allclose(d(pose[:, None]) + d.offset, 0, atol=1e-10)
