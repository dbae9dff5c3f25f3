"""Linear algebra for symmetric, positive definite banded matrices.

An n x n matrix is stored as its lower band (h, n), as in LAPACK: row k holds the k-th diagonal below the main one. A
band in Fortran order is not copied. A compiled kernel stands in for LAPACK where it is available, because importing
SciPy takes as long as the analysis of 50 frames.
"""

from collections.abc import Sequence

import numpy as np

from stabilize import kernels
from stabilize.core import Float


def add_penalty(band: Float, right: Float, taps: Sequence[float], weight: Float, constant: Float) -> None:
    """Add the sum of weight * (correlate(x, taps) + constant)**2 / 2 to the normal equations of x (n,), in place.

    `band` has at least as many rows as there are taps. `weight` and `constant` are (n - len(taps) + 1,).
    """
    right -= np.convolve(weight * constant, taps)
    for diagonal in range(len(taps)):
        tap_products = [first * second for first, second in zip(taps, taps[diagonal:], strict=False)]
        band[diagonal, : len(right) - diagonal] += np.convolve(weight, tap_products)


def factorise(band: Float) -> Float:
    """Return the banded Cholesky factor; `band` may be overwritten. Raises LinAlgError if there is none."""
    if kernels.USED:
        factor = np.asfortranarray(band)
        if not kernels.compiled.band_factorise(factor.T):
            raise np.linalg.LinAlgError("the matrix is not positive definite")
        return factor
    from scipy.linalg import cholesky_banded

    return np.asarray(cholesky_banded(band, lower=True, overwrite_ab=True, check_finite=False))


def solve(factor: Float, right: Float) -> Float:
    """Solve the system whose `factor` came from `factorise`, for one right-hand side (n,) or for several (m, n)."""
    if kernels.USED:
        solution = right.copy()
        kernels.compiled.band_solve(factor.T, np.atleast_2d(solution))
        return solution
    from scipy.linalg import cho_solve_banded

    return np.asarray(cho_solve_banded((factor, True), right.T, check_finite=False).T)
