"""Frame interpolation with a network, on NumPy arrays."""

from collections.abc import Sequence

import numpy as np

from stabilize.core import Float32
from stabilize.nets.frame_network import load_frame_network
from stabilize.nets.weights.first_use import provide_weights
from stabilize.settings import Device


class FrameInterpolator:
    """Interpolates a frame at any time between two, from `reach` frames on each side."""

    def __init__(self, name: str = "rife", device: Device = "cpu") -> None:
        """Raises UsageError for missing weights or a missing device, and InputError for damaged weights."""
        provide_weights(name)
        self._network = load_frame_network(name, device)
        self.reach = self._network.kind.frames // 2

    def __call__(self, frames: Sequence[Float32], time: float) -> Float32:
        """Interpolate 2 * `reach` RGB frames (h, w, 3), from 0 to 1. The middle two are at times 0 and 1."""
        return self._network(np.stack(frames), time)
