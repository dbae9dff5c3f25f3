"""The comparison without rendering: its scores for known warps, and the regressions that its limits catch."""

import cv2
import numpy as np
import pytest
from scipy.stats import ttest_1samp

from benchmarks.quality.corpus.clips import RESERVED, TUNING, track_frames
from benchmarks.quality.corpus.comparing import CORPUS_CLIPS, mean_and_margin, regressions
from benchmarks.quality.corpus.deformation import swim
from benchmarks.quality.corpus.scores import Warps, fit_similarities, score
from tests.metrics import turning_camera as camera

SIZE, FPS, FRAME = (320, 200), 12, np.arange(25)
NODES = np.linspace(-160, 160, 17) + 1j * np.linspace(-100, 100, 11)[:, None]
CAMERA_X = 4 * (FRAME % 2)


@pytest.fixture(scope="module")
def tracks():
    world = cv2.resize(np.random.default_rng(0).integers(0, 255, (25, 42), np.uint8), None, fx=8, fy=8)
    return track_frames([np.ascontiguousarray(world[:, x : x + 320]) for x in CAMERA_X], FPS)


def warps_of(source):
    return Warps.from_fields(np.stack([source.real, source.imag], axis=-1), SIZE)


def cropped(tracks, shift, factor=0.8):
    return score(tracks, warps_of(np.reshape(factor, (-1, 1, 1)) * NODES + shift[:, None, None] + 160 + 100j))


def test_scores_are_those_of_the_magnified_output(tracks):
    shaking, held, panning = (cropped(tracks, shift) for shift in (0 * FRAME, -CAMERA_X, FRAME - CAMERA_X))
    assert (shaking["acceleration"], shaking["cropping_ratio"]) == pytest.approx((8 / 0.8, 0.64), rel=0.01)
    assert held["rest"] == 1 and max(held["shake"], held["worst_jerk"], panning["shake"]) < 0.05
    assert panning["rest"] == 0 and panning["travel"] == pytest.approx(FPS / 0.8, rel=0.01)


def test_a_bent_field_is_inverted():
    source = 0.9 * np.exp(0.1j) * NODES + 4 * np.sin(NODES.imag / 50) + 3j * np.cos(NODES.real / 70)
    found = warps_of(source[None]).to_output(np.array([0]), source[1:-1, 1:-1].reshape(1, -1))
    assert np.abs(found - NODES[1:-1, 1:-1].ravel()).max() < 0.03


def test_a_change_of_perspective_swims_and_only_a_bent_warp_is_curved(tracks):
    def scores_with(shape):
        wave = np.sin(2 * np.pi * FRAME / FPS)[:, None, None]
        return score(tracks, warps_of(0.8 * shape(wave) - CAMERA_X[:, None, None] + 160 + 100j))

    held = cropped(tracks, -CAMERA_X)
    sheared = scores_with(lambda wave: NODES + 0.01 * wave * NODES.conj())
    keystoned = scores_with(lambda wave: NODES / (1 + 2e-4 * wave * NODES.real))
    bent = scores_with(lambda wave: NODES + 1j * np.cos(NODES.real / 20 * np.pi) + 0 * wave)
    assert held["swim"] < 0.03 and min(sheared["swim"], keystoned["swim"]) > 0.5
    assert max(one["curvature"] for one in (held, sheared, keystoned)) < 0.001
    assert bent["curvature"] == pytest.approx(0.8, rel=0.02)


def test_scattered_tracks_give_the_true_swim():
    shot, rng = camera.Shot(camera.LENSES["ultra-wide"], camera.SHORT_PAN, camera.SWAY), np.random.default_rng(0)
    start = rng.uniform(-1, 1, (len(camera.T_S) - 1, 400, 2)) @ (320, 180j)
    end = np.where(rng.random(start.shape) < 0.8, start + shot.flow(start), np.nan)
    assert swim(start, end, camera.SIZE, camera.FPS) == pytest.approx(shot.true_swim_px(), rel=0.1)
    assert np.isnan(swim(start, np.nan * end, camera.SIZE, camera.FPS))


def test_the_fit_ignores_an_object_and_needs_enough_tracks():
    start = np.tile(NODES.ravel(), (2, 1))
    end = 1.01 * start + 3j + 20 * (start.real > 80)
    end[1, 5:] = np.nan
    factor, shift = fit_similarities(start, end)
    assert (factor[0], shift[0]) == pytest.approx((1.01, 3j), abs=1e-3) and np.isnan(shift[1])


@pytest.mark.parametrize(
    ("metric", "shift", "factor"),
    [
        ("worst_jerk", 2 * (FRAME > 12), 0.8),
        ("shake", 2 * np.sin(FRAME / 2), 0.8),
        ("rest", 0.3 * FRAME, 0.8),
        ("roll", 0, 0.8 * np.exp(0.01j * np.sin(FRAME / 2))),
        ("added_zoom", 0, 0.8 + 0.01 * np.sin(FRAME / 2)),
        ("cropping_ratio", 0, 0.68),
    ],
)
def test_visible_damage_to_one_clip_is_caught(tracks, metric, shift, factor):
    before = dict.fromkeys(TUNING + RESERVED, cropped(tracks, -CAMERA_X))
    after = before | {"lawn": cropped(tracks, shift - CAMERA_X, factor)}
    assert any(metric in line and "lawn" in line for line in regressions(before, after))


@pytest.mark.parametrize(
    ("clips", "shake", "fails"), [(1, 7, False), (65, 4, False), (65, 5.15, True), (1, np.nan, True)]
)
def test_one_clip_may_lose_much_more_than_the_mean(clips, shake, fails):
    before = {name: {"shake": 5.0} for name in TUNING + RESERVED}
    assert len(before) == CORPUS_CLIPS == len(TUNING + RESERVED)
    after = before | {name: {"shake": shake} for name in list(before)[:clips]}
    assert any(regressions(before, after)) == fails


def test_the_interval_is_that_of_a_t_test():
    losses = [0.1, -0.2, 0.05, 0.3]
    mean, margin = mean_and_margin(losses)
    assert (mean - margin, mean + margin) == pytest.approx(tuple(ttest_1samp(losses, 0).confidence_interval()))
