"""The optimiser against an independent solver, and the parts of the objective against mathematics."""

from dataclasses import replace

import clarabel
import numpy as np
import pytest
import scipy.sparse as sp

from stabilize.errors import SolveError
from stabilize.geometry.similarity import compose, inverse, to_complex
from stabilize.path.crop_solver.inputs import solver_input
from stabilize.path.crop_solver.interior_point import Constraints, minimise
from stabilize.path.crop_solver.objective import Objective
from stabilize.path.crop_solver.shake_level import excess_variation, squared_shake
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.settings import PathConfig
from tests.stabilize.path.quadratic_programme import random_programme
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps


@pytest.mark.parametrize("seed", range(3))
def test_the_optimum_is_that_of_an_independent_solver(seed, monkeypatch):
    """Clarabel gets the excess of each soft constraint as a further unknown."""
    monkeypatch.setattr("stabilize.path.crop_solver.interior_point.TOLERANCE", 1e-8)
    hessian, (band, gradient, (hard, soft)) = random_programme(30, seed)
    excess = sp.eye(soft.limit.size)
    curvature = sp.triu(sp.block_diag([sp.csc_matrix(hessian), excess / soft.compliance]), format="csc")
    hard_rows, soft_rows = (sp.block_diag(list(map(sp.csc_matrix, one.rows))) for one in (hard, soft))
    rows, limit = sp.bmat([[hard_rows, None], [soft_rows, -excess]], format="csc"), np.append(hard.limit, soft.limit)
    settings, cost = clarabel.DefaultSettings(), np.append(gradient, 0 * soft.limit)
    settings.verbose = False
    best = clarabel.DefaultSolver(
        curvature, cost, rows, limit, [clarabel.NonnegativeConeT(len(limit))], settings
    ).solve()
    np.testing.assert_allclose(minimise(band, gradient, [hard, soft]).ravel(), best.x[: gradient.size], atol=2e-5)


def test_contradictory_constraints_are_an_error():
    _, (band, gradient, (hard, _)) = random_programme(5, 0)
    with pytest.raises(SolveError):
        minimise(band, gradient, [hard, Constraints(-hard.rows, -hard.limit - 1)])


def objective_of(step, intervals):
    data = replace(solver_input(camera_of(step), PathConfig(), parameters=PathParameters()), intervals=intervals)
    return Objective(data, slice(0, len(step) + 1), np.zeros(len(step) + 1))


def test_the_band_is_the_derivative_of_the_gradient():
    rng = np.random.default_rng(0)
    objective, start = objective_of(shaky_steps(9), rng.uniform(0.5, 2, 8)), np.tile([1.0, 0, 0, 0], (9, 1))
    motion, change = objective.camera_motion(start), rng.normal(0, 0.01, start.shape)
    weights = objective.weights(objective.residuals(start, motion))
    (band, before), (_, after) = (
        objective.quadratic(one, objective.residuals(one, motion), weights) for one in (start, start + change)
    )
    lower = sp.dia_array((band, -np.arange(len(band))), shape=(36, 36)).toarray()
    np.testing.assert_allclose((lower + np.tril(lower, -1).T) @ change.ravel(), (after - before).ravel(), rtol=1e-6)


def test_only_a_velocity_with_several_peaks_counts_as_shake():
    phase = np.arange(200) * np.pi / 10
    moves = np.column_stack([np.exp(-((phase - 30) ** 2)), phase > 20, phase**2, -np.abs(phase - 9)])
    assert np.abs(excess_variation(moves, 30)).max() < 1e-9
    # Three periods vary by 12, of which one peak explains 2 to 4.
    assert excess_variation(np.sin(phase)[:, None], 30)[30:-30] == pytest.approx(9, abs=1.4)


@pytest.mark.parametrize(("distance", "is_shake"), [(0.2, True), (1.0, False)])
def test_a_move_out_and_back_is_shake_only_if_a_crop_could_remove_it(distance, is_shake):
    position = distance * np.sin(np.pi * (np.arange(150) / 75 - 0.5).clip(0, 1)) ** 2
    shake = squared_shake(30 * np.diff(position)[:, None], 1 / 30, DEFAULT_PARAMETERS.objective)
    assert np.sqrt(shake.max()) > distance / 2 if is_shake else np.sqrt(shake.max()) < 1e-6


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
    placement = np.column_stack([np.abs(pose[:, 0]), np.angle(pose[:, 0]), pose[:, 1].real, pose[:, 1].imag])
    objective = objective_of(step.view(float), np.ones(29))
    for derivative in objective.residuals(placement, objective.camera_motion(placement))[1:]:
        np.testing.assert_allclose(derivative, 0, atol=1e-9)
