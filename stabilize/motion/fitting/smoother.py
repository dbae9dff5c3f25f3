"""Combine two measurements of the camera's motion over time, in a Kalman smoother (Rauch, Tung & Striebel 1965).

The state is the *offset*: the true motion of a pair minus its reference motion (`fitting.two_fits`). It is a vector of
the nine entries of a homography followed by those of the mesh, and all entries share one variance, in squared units.
The acceleration fit predicts how the offset changes from pair to pair, and the direct fit measures it.

A direct fit that is far from the prediction has slipped onto another layer, such as a passing vehicle, and is an
outlier. So its variance grows with the square of that distance. The variance of the prediction grows too, but slowly:
if the other layer stays, it gradually becomes the background.
"""

import math
from collections import deque
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float

HOMOGRAPHY_ENTRIES = 9  # number of entries of an offset that come before those of the mesh
# Approximate mean squared displacement of a 16:9 frame when one of the first eight entries of H changes by 1.
_ENTRY_SENSITIVITIES = (0.3, 0.1, 1, 0.3, 0.1, 1, 0.2, 0.05)


@dataclass(slots=True)
class _FilteredPair:
    """What the backward pass needs from the forward pass of one pair."""

    offset: Float
    """The filtered offset, which depends only on this pair and earlier ones."""
    update: Float
    """The filtered offset minus the predicted one."""
    smoother_gain: float
    """Fraction of this pair's correction that is passed back to the previous pair."""


def mean_squared_displacement(offset: Float) -> float:
    """Return the approximate mean squared displacement of the frame by the homography entries of an offset."""
    return float(offset[:8] ** 2 @ _ENTRY_SENSITIVITIES)


class OffsetSmoother:
    """Filters offsets of `size` entries as the pairs arrive, and smooths each with the pairs that have come since."""

    def __init__(self, size: int) -> None:
        self.offset: Float = np.zeros(size)
        """The filtered offset of the newest pair."""
        self.variance = np.inf
        """The variance of that offset."""
        self._pairs: deque[_FilteredPair] = deque()

    def add(
        self,
        acceleration: Float | None,
        acceleration_variance: float,
        direct_variance: float,
        elapsed: float = 0.0,
        measured: Float | float = 0.0,
    ) -> None:
        """Run one step of the Kalman filter for the next pair.

        Args:
            acceleration: The acceleration fit, in the layout of an offset. None restarts the filter.
            acceleration_variance: The variance of the acceleration fit.
            direct_variance: The variance of the direct fit; infinite if there is none.
            elapsed: The pair's duration, as a fraction of the time in which another layer becomes the background.
            measured: The offset of the direct fit.
        """
        if acceleration is None or not self.is_anchored:
            self.offset = np.zeros_like(self.offset) + measured
            self.variance = direct_variance
            self._pairs.append(_FilteredPair(self.offset, update=self.offset, smoother_gain=0.0))
            return
        predicted = self.offset + acceleration
        # With this added variance, the direct fit is never more than two standard deviations from the prediction.
        outlier_variance = mean_squared_displacement(measured - predicted) / 4
        predicted_variance = self.variance + acceleration_variance + outlier_variance * elapsed**2
        measurement_variance = direct_variance + outlier_variance
        gain = predicted_variance / (predicted_variance + measurement_variance)
        smoother_gain = self.variance / predicted_variance
        update = gain * (measured - predicted)
        self.offset, self.variance = predicted + update, (1 - gain) * predicted_variance
        self._pairs.append(_FilteredPair(self.offset, update, smoother_gain))

    @property
    def is_anchored(self) -> bool:
        """Whether there has been a direct fit since the last restart. Accelerations alone give no velocity."""
        return math.isfinite(self.variance)

    def pop(self) -> Float:
        """Remove the oldest pair, and return its offset after a backward pass over all later pairs."""
        oldest = self._pairs.popleft()
        if not self._pairs:
            return oldest.offset
        # The update of each later pair is passed back through the gains of all pairs up to it.
        gains = np.array([pair.smoother_gain for pair in self._pairs]).cumprod()
        return np.asarray(oldest.offset + gains @ np.array([pair.update for pair in self._pairs]))
