"""Steps of a fraction of a pixel, as at high frame rates, are measured at their true length."""

from fractions import Fraction

import numpy as np
import pytest
from scipy.ndimage import fourier_gaussian, fourier_shift

from stabilize.core import FrameGeometry
from stabilize.motion.estimate import estimate_motion
from stabilize.settings import MotionConfig


@pytest.mark.slow
@pytest.mark.parametrize("downscale", [1, 3])
def test_small_steps_have_their_true_length_with_and_without_downscaling(downscale):
    width, height, step_px = 240 * downscale, 160 * downscale, 0.12
    spectrum = fourier_gaussian(np.fft.fft2(np.random.default_rng(0).normal(size=(height, width))), 1.3)
    frames = []
    for index in range(8):
        # A shift in the Fourier domain is exact. OpenCV's bicubic warp is off by up to 0.05 px.
        image = np.fft.ifft2(fourier_shift(spectrum, index * step_px * downscale)).real
        image = image.reshape(160, downscale, 240, downscale).mean(axis=(1, 3))
        frames.append((index, np.rint(128 + 25 * image / image.std()).clip(0, 255).astype(np.uint8)))
    motion = estimate_motion(frames, FrameGeometry(width, height), Fraction(1, 60), MotionConfig(long_side=240))
    assert motion.H_next_prev[:, :2, 2].mean() * 120 == pytest.approx(step_px, rel=0.06)
