"""Scale limits that are given per frame, or in frames, so that they mean the same at high frame rates.

Such limits were chosen at 30 fps. Slower video keeps them, because a decision needs a minimum number of frames.
"""

from collections import deque

REFERENCE_INTERVAL_S = 1 / 30
RATE_FACTOR_MIN = 1.2  # a smaller factor may come from rounded or uneven timestamps at 30 fps, and counts as 1
RATE_FACTOR_MAX = 8.0  # 240 fps; bounds the number of buffered frames, whatever the timestamps say
RECENT_INTERVALS = 15  # number of intervals whose median gives the rate of a stream


def rate_factor(interval_s: float) -> float:
    """Return the number of frames in 1/30 s, limited to the range from 1 to RATE_FACTOR_MAX."""
    factor = REFERENCE_INTERVAL_S / interval_s
    return min(factor, RATE_FACTOR_MAX) if factor >= RATE_FACTOR_MIN else 1.0


class RateMeter:
    """Follows the `rate_factor` of a stream whose timestamps are in units of `tick_s` seconds."""

    def __init__(self, tick_s: float) -> None:
        self._tick_s = tick_s
        self._last_pts: int | None = None
        self._intervals_s: deque[float] = deque(maxlen=RECENT_INTERVALS)

    def push(self, pts: int) -> float:
        """Add the next frame's timestamp, and return the current factor; 1 for the first frame."""
        if self._last_pts is not None and pts > self._last_pts:
            self._intervals_s.append((pts - self._last_pts) * self._tick_s)
        self._last_pts = pts
        ordered = sorted(self._intervals_s)
        return rate_factor(ordered[len(ordered) // 2]) if ordered else 1.0
