"""Symmetric, positive definite banded matrices, by their lower band (h, n): row k holds the k-th diagonal.

A band in Fortran's order is not copied. scipy is loaded only where the kernels are missing: that takes as long as the
analysis of 50 frames.
"""

from __future__ import annotations

import numpy as np

from stabilize import kernels
from stabilize.core import Float


def factorise(band: Float) -> Float:
    """Cholesky's factor, which may overwrite the band. Raises numpy's LinAlgError where there is none."""
    if kernels.USED:
        factor = np.asfortranarray(band)
        if not kernels.compiled.band_factorise(factor.T):
            raise np.linalg.LinAlgError("the matrix is not positive definite")
        return factor
    from scipy.linalg import cholesky_banded

    return np.asarray(cholesky_banded(band, lower=True, overwrite_ab=True, check_finite=False))


def solve(factor: Float, right: Float) -> Float:
    """The solution for a right side (n,), or for each of several (m, n)."""
    if kernels.USED:
        solution = right.copy()
        kernels.compiled.band_solve(factor.T, np.atleast_2d(solution))
        return solution
    from scipy.linalg import cho_solve_banded

    return np.asarray(cho_solve_banded((factor, True), right.T, check_finite=False).T)


def multiply(band: Float, vector: Float) -> Float:
    """The product with a vector (n,)."""
    from scipy.linalg.blas import dsbmv

    return np.asarray(dsbmv(len(band) - 1, 1.0, band, vector, lower=1))
