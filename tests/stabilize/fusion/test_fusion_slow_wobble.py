"""How much of the slow wobble is corrected: its homography part for longer, and less while the camera travels."""

import numpy as np
import pytest

from stabilize.fusion.camera_path import camera_path
from stabilize.settings import FuseConfig
from tests.stabilize.fusion.shifting_camera import COLS, ROWS, motion

TIME_S, HEIGHT = np.arange(240) / 30, np.linspace(-1, 1, ROWS)[:, None] * np.ones(COLS)
WIDTH = np.linspace(-1, 1, COLS) * np.ones((ROWS, 1))
# The stretch along x and the squeeze along y are weighted so that no part of them is a zoom.
STRETCH = np.dstack([WIDTH * (9 / 16) ** 2 * np.mean(HEIGHT**2), -9 / 16 * HEIGHT * np.mean(WIDTH**2)]) / 0.2
BEND = np.dstack([np.cos(2 * np.pi * HEIGHT * (ROWS - 1) / ROWS), 0 * HEIGHT])


def wobble_of(pattern, size, speed=0.0):
    """Return the size (n,) of a pattern in the wobble, when the frames have it with these sizes (n,)."""
    visual = motion(np.tile([speed / 30, 0], (len(size) - 1, 1)))
    visual.mesh[:] = np.diff(size)[:, None, None, None] * pattern
    found = camera_path(visual, FuseConfig()).wobble.astype(float)
    return (found * pattern).sum(axis=(1, 2, 3)) / (pattern**2).sum()


@pytest.mark.parametrize(
    ("pattern", "frequency_hz", "speed", "expected"),
    [
        (STRETCH, 0.4, 0, (0.9, 1)),
        (BEND, 0.4, 0, (0.2, 0.3)),  # what a Gaussian of fuse.wobble_s removes
        (STRETCH, 0.4, 1, (0.2, 0.3)),
        (BEND, 0.4, 1, (0, 0.05)),
        (BEND, 6, 1, (0.98, 1.02)),
    ],
)
def test_the_corrected_fraction(pattern, frequency_hz, speed, expected):
    size = 0.002 * np.sin(2 * np.pi * frequency_hz * TIME_S)
    assert expected[0] <= wobble_of(pattern, size, speed)[60:-60].std() / size[60:-60].std() <= expected[1]


@pytest.mark.parametrize("pattern", [STRETCH, BEND])
def test_steady_parallax_does_not_distort_the_ends_of_a_shot(pattern):
    assert np.abs(wobble_of(pattern, 0.01 * TIME_S)).max() < 2e-5
