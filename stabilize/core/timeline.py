"""The presentation timestamps of a video's frames."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from math import floor

import numpy as np
from numpy.typing import NDArray

from stabilize.core.checks import require, require_all
from stabilize.core.source import Fingerprint
from stabilize.notes.note import describe_ranges

ROUNDING_TICKS = 1e-3  # rounding error that is tolerated when seconds are converted back to a timestamp
PTS_RANGE_MAX = 1 << 62  # limit of the difference between two timestamps, so that it fits in 64 bits
TIME_BASE_MAX = 1 << 31  # largest numerator or denominator of a time base
DEFAULT_INTERVAL_S = 1 / 30  # frame interval that is assumed for a single frame, or if the timestamps are damaged
INTERVAL_S_MIN = 1e-4  # a shorter median interval (above 10,000 fps) means that the timestamps are damaged
INTERVAL_RATIOS = 1e-4, 1e4  # limits of a frame interval, relative to the median


@dataclass(frozen=True, slots=True)
class Timeline:
    """The presentation timestamps (PTS) of n frames."""

    pts: NDArray[np.int64]
    """(n,) strictly increasing, in units of `time_base`."""
    time_base: Fraction
    """Seconds per tick."""
    source: Fingerprint | None = field(default=None, compare=False, repr=False)
    """Identifies the analysed video for `render`; None if it is unknown. Its content is internal."""

    def __post_init__(self) -> None:
        require(self.pts.ndim == 1 and self.pts.dtype == np.int64, "pts must be a 1-D int64 array")
        require(self.time_base > 0, "time_base must be positive")
        parts = self.time_base.numerator, self.time_base.denominator
        require(max(parts) <= TIME_BASE_MAX, "time_base must be a ratio of two 32-bit integers")
        require_all(self.pts[1:] > self.pts[:-1], "pts must increase strictly")
        ends = self.pts[[0, -1]].tolist() if len(self.pts) else [0, 0]
        require(ends[1] - ends[0] < PTS_RANGE_MAX, "pts must lie within 2^62 of each other")

    def __len__(self) -> int:
        return len(self.pts)

    @property
    def time_s(self) -> NDArray[np.float64]:
        """Seconds since the first frame, (n,)."""
        return (self.pts - self.pts[0]) * float(self.time_base) if len(self.pts) else np.zeros(0)

    def time_at(self, index: int) -> float:
        """Return the time of one frame, in seconds since the first."""
        return float((self.pts[index] - self.pts[0]) * float(self.time_base))

    def ranges_s(self, parts: Sequence[slice]) -> list[tuple[float, float]]:
        """Return the times of the first and the last frame of each frame range, in seconds since the first frame."""
        return [(self.time_at(part.start), self.time_at(part.stop - 1)) for part in parts]

    def describe(self, parts: Sequence[slice]) -> str:
        """Format frame ranges as times for a message: "1.00 to 2.50 s, from 4.00 to 4.20 s, and 3 more"."""
        return describe_ranges(self.ranges_s(parts)).removeprefix("from ")

    def nearest(self, pts: int) -> int:
        """Return the index of the frame whose timestamp is nearest to `pts`."""
        after = min(int(np.searchsorted(self.pts, pts)), len(self) - 1)
        before = max(after - 1, 0)
        return before if pts - self.pts[before] < self.pts[after] - pts else after

    def locate(self, time_s: float) -> tuple[int, float]:
        """Return the frame shown at a time, and the elapsed fraction of its interval, from 0 to 1.

        Times outside the video give the first or the last frame, with a fraction of 0.
        """
        ticks = time_s / float(self.time_base)
        if abs(ticks - round(ticks)) < ROUNDING_TICKS:
            ticks = round(ticks)
        before = int(np.searchsorted(self.pts, int(self.pts[0]) + floor(ticks), side="right")) - 1
        if not 0 <= before < len(self) - 1:
            return min(max(before, 0), len(self) - 1), 0.0
        elapsed_ticks = ticks - int(self.pts[before] - self.pts[0])
        interval_ticks = int(self.pts[before + 1] - self.pts[before])
        return before, elapsed_ticks / interval_ticks

    @property
    def interval_s(self) -> float:
        """Median time between two frames; 1/30 s for a single frame, or if the timestamps imply over 10,000 fps."""
        median_s = self._median_s
        return median_s if median_s >= INTERVAL_S_MIN else DEFAULT_INTERVAL_S

    @property
    def intervals(self) -> NDArray[np.float64]:
        """Frame intervals (n-1,) relative to their median, 1 at a constant rate; clipped to keep sums precise."""
        return np.asarray((np.diff(self.pts) * float(self.time_base) / self._median_s).clip(*INTERVAL_RATIOS))

    @property
    def _median_s(self) -> float:
        return float(np.median(np.diff(self.pts)) * float(self.time_base)) if len(self.pts) > 1 else DEFAULT_INTERVAL_S
