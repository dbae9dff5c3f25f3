"""Whether a region that moves apart from the background is a subject.

A false subject costs far more than a missed one, and much that is no subject moves apart: near ground and walls by
parallax, edges along themselves, noise in the sky. So a candidate must show, for a second, all that sets a subject
apart from those: it has some size, many matches clearly follow it, background lies on both sides of it, and its own
motion neither carries it out of the frame nor past the camera.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

AREA_MIN = 0.04  # fraction of the frame
SUPPORT_MIN = 8.0  # weighted matches that follow it and clearly not the camera, on average
SIDE_MAX = 0.6  # fraction of its height along which it may touch the left or right edge of the frame
DRIFT_MAX = 0.35  # units per second: faster, it crosses the frame within six seconds
GROWTH_MAX = 0.25  # of its log scale per second: faster, the camera passes it within four seconds
MEAN_S = 0.7  # time constant of the mean support, drift and growth; shake cancels within it
CONFIRM_S = 1.0  # of evidence, from which a candidate is a subject
CREDIT_S = 2.0  # the most evidence that is remembered: for so long a subject may look like background


@dataclass(frozen=True, slots=True)
class Sighting:
    """What one pair of frames shows of a candidate."""

    area: float
    """Fraction of the frame."""
    side: float
    """Fraction of its height along which it touches the left or the right edge of the displayed frame."""
    support: float
    """Total weight of the matches that follow it and clearly not the camera."""
    shift: complex
    """Of its centre in the frame, units."""
    growth: float
    """Logarithm of its change of scale."""


class Candidate:
    """The evidence for one region, for as long as it is followed without a break."""

    def __init__(self) -> None:
        self.confirmed = False
        self.area_max = AREA_MIN  # as it last looked like a subject; growth beyond is a leak into the background
        self._evidence_s = self._support = self._growth = 0.0
        self._drift = 0j
        self._looks_like_background = False

    @property
    def rejected(self) -> bool:
        """Whether it looks like background now, and no evidence is left from before."""
        return self._looks_like_background and not self._evidence_s

    def add(self, seen: Sighting, interval_s: float) -> None:
        """Weigh one more pair. A subject that pauses gives no evidence either way, and stays confirmed."""
        gain = -float(np.expm1(-interval_s / MEAN_S))
        rate = gain / max(interval_s, 1e-9)
        self._support += gain * (seen.support - self._support)
        self._drift += rate * seen.shift - gain * self._drift
        self._growth += rate * seen.growth - gain * self._growth
        passes = abs(self._drift) > DRIFT_MAX or abs(self._growth) > GROWTH_MAX
        self._looks_like_background = passes or seen.side > SIDE_MAX
        if not self._looks_like_background:
            self.area_max = max(seen.area, AREA_MIN)
        is_clear = seen.area >= AREA_MIN and self._support >= SUPPORT_MIN
        if is_clear and not self._looks_like_background:
            self._evidence_s = min(self._evidence_s + interval_s, CREDIT_S)
        elif self._looks_like_background or not self.confirmed:
            self._evidence_s = max(self._evidence_s - interval_s, 0.0)
        self.confirmed = self._evidence_s >= CONFIRM_S or (self.confirmed and self._evidence_s > 0)
