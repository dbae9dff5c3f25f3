"""Banded linear algebra, against dense matrices."""

import numpy as np
import pytest

from stabilize.geometry import banded


@pytest.mark.parametrize(("height", "size"), [(1, 3), (4, 4), (9, 5), (26, 70)])
def test_banded_matrices_behave_like_full_ones(height, size):
    rng = np.random.default_rng(0)
    band, right, full = rng.normal(size=(height, size)), rng.normal(size=(2, size)), np.zeros((size, size))
    band[0] += 4 * height
    for below, column in np.ndindex(band.shape):
        if column + below < size:
            full[column + below, column] = full[column, column + below] = band[below, column]

    np.testing.assert_allclose(banded.solve(banded.factorise(band.copy()), right) @ full, right)
    with pytest.raises(np.linalg.LinAlgError):
        banded.factorise(-band)
