"""The blurred image follows the true motion of a smooth pattern."""

import numpy as np
import pytest

from stabilize.motion.layers.coarse_image import coarse_image


@pytest.mark.parametrize("grid", [(18, 32), (32, 18)])
@pytest.mark.parametrize("shift_px", [4, -4j])
@pytest.mark.parametrize("factor", [0, -1, 2])
def test_the_true_shift_beats_its_multiples_despite_a_change_of_exposure(grid, shift_px, factor):
    y, x = (np.indices((36, 64)) + 0.5) * 20 * np.divide(grid, (36, 64))[:, None, None]
    before, after = (
        np.rint(level + 50 * np.sin((x - np.real(shift)) / 29) + 50 * np.sin((y - np.imag(shift)) / 29))[None]
        for level, shift in ((110, 0), (130, shift_px))
    )
    flow = np.full((1, 18 * 32), shift_px, np.complex64)
    assert np.median(coarse_image(np.uint8(before), np.uint8(after), grid).preference(flow, factor * flow)) > 0.6
