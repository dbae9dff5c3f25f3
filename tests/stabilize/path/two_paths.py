"""A problem for the interior-point solver with every kind of term."""

from __future__ import annotations

import numpy as np

from stabilize.geometry.similarity import to_complex
from stabilize.path.crop_solver import interior_point as ip
from stabilize.path.crop_solver.differences import between_paths, differences

ABSOLUTE, SQUARED = (False,) * 5, (True,) * 5


def two_path_problem(step: np.ndarray, squared: tuple[bool, ...]) -> ip.Problem:
    """Differences of three orders of the crop's path, and its distance from another path, with its own."""
    n = len(step) + 1
    by_order = differences(to_complex(step), np.ones(n - 1))
    parts = (*by_order, between_paths(n), by_order[1].on_path(1))
    weights = (1.0, 10.0, 100.0, 3.0, 30.0)
    terms = tuple(
        ip.Term(d, np.full((d.factor.shape[1], 4), w), is_squared)
        for d, w, is_squared in zip(parts, weights, squared, strict=True)
    )
    g = np.array([[-1.0, 0, 0, 0], [1, 0.5, 1, 0], [1, -0.5, -1, 0], [0.5, 1, 0, 1], [0.5, -1, 0, -1]])
    limit = np.tile([-0.8, 1.0, 1.0, 0.55, 0.55], (n, 1))
    start = np.tile([0.85, 0, 0, 0], (n, 1))
    return ip.Problem(terms, np.tile([-0.1, 0, 0, 0], (n, 1)), g, limit, start)


def objective(problem: ip.Problem, poses: np.ndarray) -> float:
    total = float(np.sum(problem.cost * poses[:, 0]))
    for term in problem.terms:
        size = np.abs(term.residual(poses))
        total += float(np.sum(term.weight * (size**2 / 2 if term.squared else size)))
    return total
