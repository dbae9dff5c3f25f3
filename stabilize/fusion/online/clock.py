"""Estimate the true interval before each frame of a stream. `geometry.capture_time` says why timestamps mislead."""

from collections import deque
from fractions import Fraction
from statistics import median

import numpy as np

from stabilize.core.capture_time import CaptureTimeParameters
from stabilize.core.timeline import DEFAULT_INTERVAL_S, INTERVAL_S_MIN
from stabilize.geometry.capture_time import newest_interval

ROUNDING_S = 0.0011  # many containers round timestamps to milliseconds
AVERAGED_PAIRS = 100  # over which the usual intervals are averaged


class FrameClock:
    """The intervals of one video. A usual one is replaced by their mean; the image decides on an unusual one."""

    def __init__(self, time_base: Fraction, parameters: CaptureTimeParameters) -> None:
        self._parameters = parameters
        self.typical_s = DEFAULT_INTERVAL_S
        """The usual interval at the current frame rate."""
        self._tick_s = float(time_base)
        self._ticks: deque[int] = deque(maxlen=parameters.median_pairs)  # of the latest pairs
        self._shifts: deque[complex] = deque(maxlen=parameters.median_pairs)
        self._estimates_s: deque[float] = deque(maxlen=parameters.median_pairs - 1)
        self._averaged = 0  # pairs in `typical_s`

    def expected_s(self, ticks: int) -> float:
        """Return the usual interval before a pair is added. For the first pair, that is its own."""
        return self.typical_s if self._averaged else max(ticks * self._tick_s, INTERVAL_S_MIN)

    def add(self, ticks: int, shift: complex | None) -> float:
        """Return the interval of a pair, from its timestamps and the image's shift x + iy, if that was measured."""
        self._ticks.append(ticks)
        self._shifts.append((self._shifts[-1] if self._shifts else 0j) if shift is None else shift)
        median_s, stated_s = (max(one * self._tick_s, INTERVAL_S_MIN) for one in (median(self._ticks), ticks))
        if not self._averaged or not self._is_usual(median_s):  # the frame rate has changed
            self.typical_s, self._averaged = median_s, 1
        if self._is_usual(stated_s):
            self._averaged = min(self._averaged + 1, AVERAGED_PAIRS)
            self.typical_s += (stated_s - self.typical_s) / self._averaged
            interval_s = self.typical_s
        else:
            stated = np.array(self._ticks) * self._tick_s / self.typical_s
            earlier, shifts = np.array(self._estimates_s) / self.typical_s, np.array(self._shifts)
            interval_s = self.typical_s * newest_interval(stated, earlier, shifts, self.typical_s, self._parameters)
        self._estimates_s.append(interval_s)
        return interval_s

    def _is_usual(self, interval_s: float) -> bool:
        tolerance_s = max((self._parameters.same_rate_ratio - 1) * self.typical_s, ROUNDING_S)
        return abs(interval_s - self.typical_s) <= tolerance_s
