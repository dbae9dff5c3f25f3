"""The motion of frames that are stretched by known factors."""

import numpy as np

from stabilize.core import Motion
from tests.stabilize.fusion.shifting_camera import motion

TIME_S = np.arange(120) / 30


def stretched(wide: np.ndarray, high: np.ndarray) -> Motion:
    """Of frames that show a still world so many times (n,) as wide and as high as it is."""
    filmed = motion(np.zeros((len(wide) - 1, 2)))
    filmed.H_next_prev[:, 0, 0], filmed.H_next_prev[:, 1, 1] = wide[1:] / wide[:-1], high[1:] / high[:-1]
    return filmed
