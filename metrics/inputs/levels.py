"""Video that uses a small part of a high bit depth, as that of microscopes and thermal cameras does."""

from contextlib import closing
from dataclasses import dataclass
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.video import DEEP_GRAY, Gray, VideoInfo, read_gray, working_size

BITS_MIN = 12  # video of up to 10 bits is made for display, so a dark scene is meant to be dark
SPAN_MAX = 1 << 13  # of 16-bit values; a wider range keeps over 32 levels in 8 bits
SAMPLED_FRAMES, SAMPLED_LONG_SIDE_PX = 600, 320
PERCENTILES = 0.1, 99.9  # leave out dead and hot pixels
BLACK, WHITE = 16, 235  # the 8-bit values of the range's ends, with room for later frames


@dataclass(frozen=True)
class Levels:
    """The range of 16-bit values that a video uses."""

    low: float
    high: float

    def to_8_bits(self, luma: NDArray[np.integer]) -> Gray:
        """Spread this range of a 16-bit frame over 8 bits."""
        gain = (WHITE - BLACK) / (self.high - self.low)
        scaled = BLACK + gain * (luma.astype(np.float32) - self.low)
        return np.asarray(scaled.round().clip(0, 255), np.uint8)

    def covers(self, other: Levels) -> bool:
        """Return whether this range also suits a video with another one, whose dark end may be a black border."""
        return abs(other.high - self.high) < (self.high - self.low) / 2


def find_levels(info: VideoInfo) -> Levels | None:
    """Return the range that the start of a video uses, or None if its upper 8 bits are enough to track it."""
    if info.bits < BITS_MIN:
        return None
    low, high = np.inf, -np.inf
    with closing(read_gray(info.path, working_size(info.size, SAMPLED_LONG_SIDE_PX), form=DEEP_GRAY)) as frames:
        for frame in islice(frames, SAMPLED_FRAMES):
            darkest, brightest = np.percentile(frame.gray, PERCENTILES).tolist()
            low, high = min(low, darkest), max(high, brightest)
            if high - low > SPAN_MAX:
                return None
    return Levels(low, high) if high > low else None
