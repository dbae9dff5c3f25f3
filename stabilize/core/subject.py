"""The motion and outline of a foreground subject, which are measured separately from the background."""

from dataclasses import dataclass

import numpy as np

from stabilize.core.arrays import Float, UInt8
from stabilize.core.checks import check_array, require_all


@dataclass(frozen=True, slots=True)
class Subject:
    """A foreground subject that moves independently of the background for seconds, such as a person in a selfie."""

    step: Float
    """(n-1, 4) similarities (a, b, x, y) that move the subject from each of n frames to the next, in the unit frame.

    `p_next = [[a, -b], [b, a]] p_prev + (x, y)`.
    """
    centre: Float
    """(n, 2) position in the unit frame; undefined where `share` is 0."""
    share: Float
    """(n,) fraction of the frame that it covers, smoothed over time; 0 where it is absent."""
    weight: Float
    """(n-1,) confidence in each step, from 0 to 1."""
    cover: UInt8 | None = None
    """(n, rows - 1, cols - 1) how much of each mesh cell it covers, from 0 to 255; None if its outline is unknown."""

    def __post_init__(self) -> None:
        frames = len(self.share)
        pairs = max(frames - 1, 0)
        for name, shape in (("step", (pairs, 4)), ("centre", (frames, 2)), ("share", (frames,)), ("weight", (pairs,))):
            check_array(getattr(self, name), name, np.float64, shape)
            require_all(np.isfinite(getattr(self, name)), f"{name} must be finite")
        for name in ("share", "weight"):
            require_all((getattr(self, name) >= 0) & (getattr(self, name) <= 1), f"{name} must be 0 to 1")
        require_all(np.hypot(self.step[:, 0], self.step[:, 1]), "a step must have a scale above 0")
