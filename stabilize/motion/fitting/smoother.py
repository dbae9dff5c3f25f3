"""Combine two measurements of the camera's motion over time, in a Kalman smoother (Rauch, Tung & Striebel 1965).

The state is the offset of the true motion from the direct fit (`fitting.camera`). The jump predicts it from pair to
pair, and a direct fit of the background measures it as zero.

A large offset means that the direct fit has moved to another layer, so it is then an outlier. Its variance grows with
the square of the offset, and so does that of the prediction: if the other layer lasts, it takes over gradually.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float


@dataclass(slots=True)
class _Step:
    offset: Float
    innovation: Float
    """Filtered less predicted offset."""
    gain: float
    """By which this step corrects the one before it."""


def mean_square(offset: Float) -> float:
    """Return roughly the mean square over a frame of the displacement by an offset's homography."""
    return float(offset[:8] ** 2 @ (0.3, 0.1, 1, 0.3, 0.1, 1, 0.2, 0.05))


class OffsetSmoother:
    """Filters the offsets as the pairs arrive, and smooths each with the pairs that have come since."""

    def __init__(self, size: int) -> None:
        self.offset, self.variance = np.zeros(size), np.inf
        self._steps: deque[_Step] = deque()

    def add(self, jump: Float | None, jump_variance: float, direct_variance: float, elapsed: float = 0.0) -> None:
        """Add a pair, and filter its `offset`. A missing measurement has an infinite variance.

        `elapsed` is the pair's duration over the time in which another layer takes over.
        """
        if jump is None or not self.is_anchored:
            self.offset, self.variance = np.zeros_like(self.offset), direct_variance
            self._steps.append(_Step(self.offset, self.offset, 0.0))
            return
        predicted = self.offset + jump
        doubt = mean_square(predicted) / 4
        predicted_variance = self.variance + jump_variance + doubt * elapsed**2
        kept = 1 / (1 + predicted_variance / (direct_variance + doubt))
        self._steps.append(_Step(kept * predicted, (kept - 1) * predicted, self.variance / predicted_variance))
        self.offset, self.variance = kept * predicted, kept * predicted_variance

    @property
    def is_anchored(self) -> bool:
        """Whether a direct measurement is connected to the last pair, so that a jump can continue from it."""
        return bool(np.isfinite(self.variance))

    def pop(self) -> Float:
        """Remove the oldest pair, and return its smoothed offset."""
        oldest, correction = self._steps.popleft(), np.zeros_like(self.offset)
        for step in reversed(self._steps):
            correction += step.innovation
            correction *= step.gain
        return oldest.offset + correction
