"""The fits of global motion, on points with a known motion."""

import numpy as np
import pytest

from stabilize.geometry.similarity import complex_points
from stabilize.motion.fitting.field import FieldFitter
from stabilize.motion.fitting.homography import WeightedMatches
from stabilize.motion.fitting.models import affine, errors, homography, similarity, transfer
from stabilize.motion.fitting.rows import Vibration
from stabilize.motion.fitting.smoother import OffsetSmoother
from stabilize.motion.parameters import PARAMETERS

TRUE = {
    "still": np.eye(3),
    "translation": np.array([[1, 0, 0.02], [0, 1, -0.01], [0, 0, 1.0]]),
    "similarity": np.array([[1.01, -0.02, 0.02], [0.02, 1.01, -0.01], [0, 0, 1.0]]),
    "affine": np.array([[1.02, -0.02, 0.02], [0.03, 1.005, -0.01], [0, 0, 1.0]]),
    "homography": np.array([[1.02, -0.02, 0.02], [0.03, 1.005, -0.01], [0.005, -0.008, 1.0]]),
}
PIXEL, EXTENT = 1 / 320, (1.0, 0.5625)
NOISE = 0.1 * PIXEL


def points(H, count=300, seed=0, noise=NOISE):
    rng = np.random.default_rng(seed)
    prev = rng.uniform(-1, 1, (count, 2)) * EXTENT
    image = np.column_stack([prev, np.ones(count)]) @ H.T
    return prev, image[:, :2] / image[:, 2:] + rng.normal(0, 1, prev.shape) * np.reshape(noise, (-1, 1))


def fit(prev, next_, noise=NOISE, is_scene=False):
    weight = np.ones(len(prev))
    matches = WeightedMatches(complex_points(prev), complex_points(next_), weight * noise**2, weight, PIXEL)
    fitter = FieldFitter(EXTENT, PARAMETERS)
    if is_scene:
        return fitter.fit_scene(matches, weight, weight, Vibration())[0]
    return fitter.fit(matches, weight, weight)


@pytest.mark.parametrize("name", TRUE)
def test_the_robust_fit_finds_each_kind_of_motion(name):
    np.testing.assert_allclose(fit(*points(TRUE[name])).global_fit.H_next_prev, TRUE[name], atol=5e-4)


@pytest.mark.parametrize("model", [similarity, affine, homography])
def test_least_squares_are_exact_on_their_own_motion(model):
    H = model(*points(TRUE[model.__name__], 40, noise=0), np.ones(40))
    np.testing.assert_allclose(H / H[2, 2], TRUE[model.__name__], atol=1e-6)


def test_outliers_do_not_move_the_fit():
    prev, next_ = points(TRUE["homography"])
    next_[:100] += 0.05
    field = fit(prev, next_)
    assert np.median(errors(field.global_fit.H_next_prev, prev[100:], next_[100:])) < 2 * NOISE
    assert field.agreement[:100].max() < 0.01 and field.agreement[100:].min() > 0.8


def test_the_direct_fit_covers_a_road_and_not_only_its_horizon():
    forward = np.eye(3) - 0.02 * np.outer((0, -0.45, 1), (0, 1, 0.45))  # the horizon is at y = -0.45
    prev, next_ = points(forward, 600, noise=NOISE / 3)
    is_far = prev[:, 1] < -0.3
    next_[is_far] = prev[is_far]
    assert fit(prev, next_, NOISE / 3).agreement.mean() < 0.5
    assert fit(prev, next_, NOISE / 3, is_scene=True).agreement.mean() > 0.9


@pytest.mark.parametrize("shift_px", [1.5, 3, 8])
def test_the_direct_fit_does_not_mix_two_layers(shift_px):
    prev, next_ = points(TRUE["similarity"])
    is_object = prev[:, 0] > 0.15
    next_[is_object, 0] += shift_px * PIXEL
    H = fit(prev, next_, is_scene=True).global_fit.H_next_prev
    assert np.median(errors(H, prev[~is_object], next_[~is_object])) < 2 * NOISE


def test_imprecise_matches_count_less():
    noise = np.where(np.arange(300) < 60, 0.05, 0.6) * PIXEL
    misses = []
    for seed in range(10):
        prev, next_ = points(TRUE["similarity"], seed=seed, noise=noise)
        fits = (fit(prev, next_, stated).global_fit.H_next_prev for stated in (noise, noise.mean()))
        misses.append([errors(H, prev, transfer(TRUE["similarity"], prev)).mean() for H in fits])
    knowing, ignorant = np.mean(misses, axis=0)
    assert knowing < 0.6 * ignorant


def test_the_variance_shows_where_the_fit_extrapolates():
    prev, next_ = points(TRUE["similarity"], 1200)
    corner = (prev > (0.4, 0.1)).all(axis=1)
    count = corner.sum()
    assert (
        fit(prev[corner], next_[corner]).global_fit.variance > 10 * fit(prev[:count], next_[:count]).global_fit.variance
    )


def test_transfer_composes():
    at, A, B = np.random.default_rng(2).uniform(-1, 1, (10, 2)), TRUE["homography"], TRUE["affine"]
    np.testing.assert_allclose(transfer(A, transfer(B, at)), transfer(A @ B, at), atol=1e-12)


def test_the_smoother_gives_the_least_squares_solution():
    """The offsets are small against the errors, so that no measurement is an outlier."""
    rng, count = np.random.default_rng(0), 12
    jump, (jump_variance, direct_variance) = rng.normal(0, 1e-4, (count, 9)), rng.uniform(0.5, 2, (2, count))
    direct_variance[4:8] = np.inf  # the background is hidden
    smoother = OffsetSmoother(9)
    for pair in range(count):
        smoother.add(jump[pair] if pair else None, jump_variance[pair], direct_variance[pair])
    rows = np.vstack([np.diag(direct_variance**-0.5), np.diff(np.eye(count), axis=0) / jump_variance[1:, None] ** 0.5])
    wanted = np.vstack([np.zeros((count, 9)), jump[1:] / jump_variance[1:, None] ** 0.5])
    np.testing.assert_allclose([smoother.pop() for _ in range(count)], np.linalg.lstsq(rows, wanted)[0], atol=1e-9)
