"""Steps of a fraction of a pixel, as at high frame rates, are measured at their true length."""

import numpy as np
import pytest
from scipy.ndimage import fourier_gaussian, fourier_shift

from stabilize import kernels
from stabilize.motion.sources import PicturePair, prepare
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.corners import corners


@pytest.mark.parametrize("compiled", sorted({False, kernels.USED}))
@pytest.mark.parametrize("blur_px", [(0.7, 2), (2, 0.7)])
@pytest.mark.parametrize("step_px", [0.05, -0.15])
def test_small_steps_are_unbiased_along_sharp_and_blurred_axes(monkeypatch, compiled, blur_px, step_px):
    monkeypatch.setattr(kernels, "USED", compiled)
    spectrum = fourier_gaussian(np.fft.fft2(np.random.default_rng(0).normal(size=(160, 240))), blur_px)
    # A shift in the Fourier domain is exact. OpenCV's bicubic warp is off by up to 0.05 px.
    images = (np.fft.ifft2(fourier_shift(spectrum, shift)).real for shift in (0, step_px))
    first, second = (np.rint(128 + 25 * image / image.std()).clip(0, 255).astype(np.uint8) for image in images)
    points = corners(first, strength_min=0).points
    matches = klt(PicturePair(prepare(first), prepare(second), points))
    np.testing.assert_allclose(np.median(matches.points - points, axis=0), step_px, rtol=0.06)
