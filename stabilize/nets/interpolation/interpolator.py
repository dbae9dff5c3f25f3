"""The picture at a time between two by a network: arrays in, array out."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from stabilize.core import Float32
from stabilize.nets.frame_network import picture_network
from stabilize.settings import Device


class FrameInterpolator:
    """The picture at a time between two, from `reach` frames on either side."""

    def __init__(self, name: str = "rife", device: Device = "cpu") -> None:
        """Raises UsageError where the weights or the device are not there, InputError for damaged weights."""
        self._network = picture_network(name, device)
        self.reach = self._network.kind.frames // 2

    def __call__(self, frames: Sequence[Float32], time: float) -> Float32:
        """Pictures (h, w, 3), RGB from 0 to 1, as many as it looks at -> that of a time between the middle two.

        These are at times 0 and 1.
        """
        return self._network(np.stack(frames), time)
