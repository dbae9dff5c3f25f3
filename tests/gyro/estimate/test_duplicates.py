"""Which pairs of frames show one image twice."""

import numpy as np
import pytest

from stabilize.gyro.estimate.duplicates import duplicate_pairs

PX = 1 / 640


@pytest.mark.parametrize("pattern", [(1, 0), (1, 1, 0), (0, 0, 0, 0, 1)], ids=["twice", "three times", "24 as 30"])
def test_a_cadence_continues_through_dark_and_calm_pairs(pattern):
    repeated = np.tile(pattern, 40).astype(bool)
    speed = np.where(repeated, 0.01, 3.0) * PX
    speed[:11], speed[40:57] = np.nan, 0.01 * PX
    np.testing.assert_array_equal(duplicate_pairs(speed, 15), repeated)


def test_a_cadence_ends_where_the_video_shows_none():
    repeated = np.append(np.tile((True, False), 20), np.zeros(40, bool))
    np.testing.assert_array_equal(duplicate_pairs(np.where(repeated, 0.0, 2 * PX), 15), repeated)


def test_a_camera_at_rest_has_no_duplicates():
    slowing = np.concatenate([np.linspace(3, 0, 40), np.zeros(5), np.linspace(0, 3, 40)])
    stopped = np.concatenate([np.full(9, 3.0), np.zeros(30), np.full(9, 3.0)])
    assert not duplicate_pairs(slowing * PX, 15).any() and not duplicate_pairs(stopped * PX, 15).any()


def test_a_cadence_continues_through_duplicates_that_seem_to_move_within_their_error():
    repeated, is_blurred = np.tile((True, False), 40), np.abs(np.arange(80) - 40) < 15
    speed = np.where(repeated, np.where(is_blurred, 0.8, 0.01), 4.0) * PX
    np.testing.assert_array_equal(duplicate_pairs(speed, 15, np.where(is_blurred, 0.5, 0.03) * PX), repeated)
