"""The judge of the full-frame mode puts withheld pixels where they belong, and knows how far off a picture is."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

from benchmarks.features.held_out import Truth, judge, truth_of
from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.path.similarity import SimilarityPath

FRAMES, ROWS, COLS, MARGIN_PX = 20, 100, 160, 20
SIGMA = 6.0  # gray levels


def shifted_path(x_px: int, y_px: int) -> SimilarityPath:
    """The output lies so far to the right and below in every frame."""
    half_px = COLS / 2
    timeline = Timeline(np.arange(FRAMES, dtype=np.int64), Fraction(1, 30))
    step = np.tile([1.0, 0, 0, 0], (FRAMES - 1, 1))
    still = np.zeros((FRAMES, 10, 17, 2), np.float16)
    camera = CameraPath(timeline, FrameGeometry(COLS, ROWS), step, still, (slice(0, FRAMES),))
    return SimilarityPath(camera, np.tile([1.0, 0, x_px / half_px, y_px / half_px], (FRAMES, 1)))


@pytest.fixture(scope="module")
def whole() -> np.ndarray:
    noise = np.random.default_rng(4).normal(128, 400, (ROWS + 2 * MARGIN_PX, COLS + 2 * MARGIN_PX))
    return cv2.GaussianBlur(noise, (0, 0), 3).clip(30, 225).astype(np.uint8)


@pytest.fixture(scope="module")
def truth(whole: np.ndarray) -> Truth:
    return truth_of(shifted_path(12, -7), 3, whole, (ROWS, COLS))


def test_the_truth_is_the_whole_frame_where_the_path_looks(whole: np.ndarray, truth: Truth) -> None:
    expected = whole[MARGIN_PX - 7 : MARGIN_PX - 7 + ROWS, MARGIN_PX + 12 : MARGIN_PX + 12 + COLS]
    np.testing.assert_array_equal(truth.luma, expected)
    ring = np.ones((ROWS, COLS), bool)
    ring[7 - 1 :, : COLS - 12 + 1] = False  # what the cut frame shows, and a seam of one pixel around it
    np.testing.assert_array_equal(truth.ring, ring)


def test_errors_outside_the_ring_do_not_count(truth: Truth) -> None:
    output = np.where(truth.ring, truth.luma, 0).astype(np.uint8)
    figures = judge([output] * 3, [truth] * 3)
    assert figures.psnr_db == np.inf
    assert (figures.ssim, figures.flicker, figures.gradient) == pytest.approx((1, 0, 1), abs=1e-4)


def test_white_noise_is_found_with_its_own_deviation(truth: Truth) -> None:
    rng = np.random.default_rng(5)
    noisy = [(truth.luma + rng.normal(0, SIGMA, (ROWS, COLS))).round().astype(np.uint8) for _ in range(FRAMES)]
    figures = judge(noisy, [truth] * FRAMES)
    assert figures.psnr_db == pytest.approx(20 * np.log10(255 / SIGMA), abs=0.1)
    assert figures.flicker == pytest.approx(2**0.5 * SIGMA, rel=0.02)
    assert figures.gradient > 1.1
    assert figures.ssim < 0.99


def test_a_soft_ring_lacks_gradient_energy(truth: Truth) -> None:
    soft = np.asarray(cv2.GaussianBlur(truth.luma, (0, 0), 3), np.uint8)
    assert judge([soft] * 2, [truth] * 2).gradient < 0.6
