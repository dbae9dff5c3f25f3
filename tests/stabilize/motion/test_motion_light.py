"""Light that changes in parts of the frame is neither motion nor a cut. The frames are rendered at known offsets."""

import numpy as np
import pytest

from stabilize.core import PairStatus
from tests.stabilize.motion.test_motion_still import HEIGHT, WIDTH, filmed, measured, shaking

Y, X = np.indices((HEIGHT, WIDTH))


def flicker(index):
    return 0.8 + 0.2 * np.sin(Y / 18 + 2.1 * index)


def spotlight(index):
    return 0.2 + 0.8 * (index % 3 < 2) * np.exp(-(((X - 128 - 80 * np.sin(index)) / 70) ** 2))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("light", [flicker, spotlight])
def test_the_camera_is_tracked_through_changing_light(light):
    offsets = shaking(12)
    frames = [np.rint(frame * light(index)).astype(np.uint8) for index, frame in enumerate(filmed(offsets))]
    motion, steps_px = measured(frames)
    assert (motion.status == PairStatus.OK).all()
    assert np.abs(steps_px - np.diff(offsets, axis=0)).max() < 0.25
