"""Products of very many small vectors and matrices. The components come first, so that each is one long row: that is
ten times faster than one short row for each vector."""

import numpy as np

from stabilize.gyro.log import Float


def dot(a: Float, b: Float) -> Float:
    """Return the scalar products (...) of vectors (3, ...)."""
    return np.asarray(np.einsum("i...,i...->...", a, b))


def unit(a: Float) -> Float:
    """Return vectors (3, ...) at length 1."""
    return np.asarray(a / np.sqrt(dot(a, a)))


def rotate(R: Float, x: Float) -> Float:
    """Return R x of matrices (3, 3, ...) and vectors (3, ...)."""
    return np.asarray(np.einsum("ij...,j...->i...", R, x))


def rotate_back(R: Float, x: Float) -> Float:
    """Return R' x of matrices (3, 3, ...) and vectors (3, ...)."""
    return np.asarray(np.einsum("ij...,i...->j...", R, x))
