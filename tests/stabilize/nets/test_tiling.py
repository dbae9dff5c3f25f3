"""Tiles keep to their area and leave no seam."""

import cv2
import numpy as np
import pytest

from stabilize.nets.tiling import in_tiles, tiles_of


@pytest.mark.parametrize("height, width", [(300, 515), (20, 700), (257, 257)])
def test_a_network_that_sees_32_px_far_gives_the_same_in_tiles(height: int, width: int) -> None:
    frames, calls = np.random.default_rng(1).random((2, height, width, 3), np.float32), []

    def mean_around(seen: np.ndarray) -> np.ndarray:
        calls.append(seen.shape)
        return np.asarray(cv2.blur(seen.mean(axis=0), (65, 65), borderType=cv2.BORDER_CONSTANT))

    np.testing.assert_allclose(in_tiles(frames, mean_around, 1), mean_around(frames), atol=1e-5)
    assert len(calls) > 2


def test_tiles_that_disagree_fade_into_one_another() -> None:
    ramp = np.broadcast_to(np.linspace(0, 1, 900, dtype=np.float32)[:, None], (1, 8, 900, 3))
    made = in_tiles(ramp, lambda seen: np.full_like(seen[0], seen.mean()), 8 * 400)
    assert np.ptp(made) > 0.5 and np.abs(np.diff(made, axis=1)).max() < 0.006


@pytest.mark.parametrize("area_px", [70_000, 500_000, 3_000_000])
def test_tiles_keep_to_their_area(area_px: int) -> None:
    areas = [(rows.stop - rows.start) * (cols.stop - cols.start) for rows, cols in tiles_of(2160, 3840, area_px)]
    assert area_px / 2 < max(areas) <= area_px
    assert len(tiles_of(200, 350, area_px)) == 1
