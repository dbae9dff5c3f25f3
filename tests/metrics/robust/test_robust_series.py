"""The judge's smoothing and resampling give what scipy's do."""

import numpy as np
import pytest
from scipy.interpolate import CubicSpline
from scipy.ndimage import gaussian_filter1d

from metrics.robust.series import gaussian, resampled


@pytest.mark.parametrize("shape", [(1,), (2, 1), (7, 3), (200,), (60, 4, 5)])
@pytest.mark.parametrize("sigma", [0.05, 0.3, 2.6, 45])
@pytest.mark.parametrize("mode", ["nearest", "reflect"])
def test_gaussian(shape, sigma, mode):
    x = np.random.default_rng(0).normal(size=shape)
    expected = gaussian_filter1d(x, sigma, axis=0, mode=mode)
    np.testing.assert_allclose(gaussian(x, sigma, mirrored=mode == "reflect"), expected, atol=1e-12)


def test_an_infinite_speed_stays_so():
    assert np.isposinf(gaussian(np.full(30, np.inf), 8, mirrored=True)).all()


@pytest.mark.parametrize("count", [4, 5, 6, 7, 34, 35, 3000])
def test_spline_through_uneven_times(count):
    random = np.random.default_rng(count)
    t_s, x = np.cumsum(10 ** random.uniform(-2.5, -0.5, count)), random.normal(size=(count, 3))
    at_s = np.stack([t_s, np.linspace(t_s[0] - 1e-6, t_s[-1] + 1e-6, count)])
    np.testing.assert_allclose(resampled(t_s, x, at_s), CubicSpline(t_s, x)(at_s), atol=1e-9)


def test_three_points_are_joined_by_lines():
    found = resampled(np.array([0.0, 1, 3]), np.array([[0.0], [2], [0]]), np.array([0.5, 2, 3]))
    np.testing.assert_allclose(found[:, 0], [1, 1, 0])
