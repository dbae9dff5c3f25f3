"""Whether a region that moves apart from the background is a subject.

A false subject costs far more than a missed one, and much that is no subject moves apart: near ground and walls by
parallax, edges along themselves, noise in the sky. So a candidate must show, for a second, all that sets a subject
apart from those: it has some size, many matches clearly follow it, background lies on both sides of it, and its own
motion neither carries it out of the frame nor past the camera.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.motion.parameters import PARAMETERS, MotionParameters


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

    def __init__(self, parameters: MotionParameters = PARAMETERS) -> None:
        self._parameters = parameters
        self.confirmed = False
        # The area when it last looked like a subject. Growth beyond that is a leak into the background.
        self.area_max = parameters.candidate.area_min
        self._evidence_s = self._support = self._growth = 0.0
        self._drift = 0j
        self._looks_like_background = False

    @property
    def rejected(self) -> bool:
        """Whether it looks like background now, and no evidence is left from before."""
        return self._looks_like_background and not self._evidence_s

    def add(self, seen: Sighting, interval_s: float) -> None:
        """Weigh one more pair. A subject that pauses gives no evidence either way, and stays confirmed."""
        thresholds = self._parameters.candidate
        gain = -float(np.expm1(-interval_s / thresholds.averaging_s))
        rate = gain / max(interval_s, 1e-9)
        self._support += gain * (seen.support - self._support)
        self._drift += rate * seen.shift - gain * self._drift
        self._growth += rate * seen.growth - gain * self._growth
        passes = abs(self._drift) > thresholds.speed_max or abs(self._growth) > thresholds.growth_max
        self._looks_like_background = passes or seen.side > thresholds.side_contact_max
        if not self._looks_like_background:
            self.area_max = max(seen.area, thresholds.area_min)
        is_clear = seen.area >= thresholds.area_min and self._support >= thresholds.support_min
        if is_clear and not self._looks_like_background:
            self._evidence_s = min(self._evidence_s + interval_s, thresholds.evidence_max_s)
        elif self._looks_like_background or not self.confirmed:
            self._evidence_s = max(self._evidence_s - interval_s, 0.0)
        self.confirmed = self._evidence_s >= thresholds.confirmation_s or (self.confirmed and self._evidence_s > 0)
