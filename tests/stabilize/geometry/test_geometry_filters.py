"""Our filters along time give what those of scipy give, also of signals shorter than their window."""

import numpy as np
import pytest
from scipy import ndimage

from stabilize.geometry.smoothing import running_maximum, running_median, stretch_maximum
from stabilize.gyro.estimate.smoothing import running_mean


@pytest.mark.parametrize("count", [1, 7, 1100])
@pytest.mark.parametrize("length", [1, 4, 15])
def test_running_filters(count, length):
    x, odd, same = np.random.default_rng(0).normal(size=(count, 2)), length | 1, np.testing.assert_allclose
    same(running_mean(x, length), ndimage.uniform_filter1d(x, length, axis=0, mode="nearest"))
    same(running_maximum(x, length), ndimage.maximum_filter1d(x, length, axis=0))
    same(running_maximum(x[:, 0], length, before=0), [x[i : i + length, 0].max() for i in range(count)])
    same(running_median(x[:, 0], odd, "edge"), ndimage.median_filter(x, (odd, 1), mode="nearest")[:, 0])
    same(running_median(x[:, 0], odd, "symmetric"), ndimage.median_filter(x, (odd, 1), mode="reflect")[:, 0])


@pytest.mark.parametrize(
    ("values", "expected"), [([], []), ([1, 1], [0, 0]), ([2, 5, 1, 1, 3, 2, 1, 4], [5, 5, 0, 0, 3, 3, 0, 4])]
)
def test_each_stretch_gets_its_largest_value(values, expected):
    signal = np.array(values, float)
    assert stretch_maximum(signal, signal > 1).tolist() == expected
