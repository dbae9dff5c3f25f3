"""A random programme for the interior-point solver, with hard and soft constraints that the start violates."""

import numpy as np

from stabilize.path.crop_solver.interior_point import Constraints


def random_programme(frames, seed):
    """Return the dense Hessian, and the arguments of `minimise`."""
    rng = np.random.default_rng(seed)
    jerk = np.kron(np.diff(np.eye(frames), 3, axis=0), np.eye(4))
    hessian = jerk.T @ (10 ** rng.uniform(1, 5, (len(jerk), 1)) * jerk) + 10 * np.eye(4 * frames)
    band = np.array([np.pad(np.diagonal(hessian, k), (0, k)) for k in range(13)], order="F")
    rows, feasible = rng.normal(size=(frames, 6, 4)), rng.normal(0, 0.1, (frames, 4, 1))
    hard = Constraints(rows, (rows @ feasible)[..., 0] + 0.1)
    soft = Constraints(rng.normal(size=(frames, 2, 4)), rng.normal(0, 0.2, (frames, 2)), 0.01)
    return hessian, (band, rng.normal(0, 20, (frames, 4)), [hard, soft])
