"""Combine the evidence of consecutive segments of a video, in constant memory."""

from collections import Counter
from dataclasses import replace
from typing import Any

import numpy as np

from stabilize.notes.motion import Unmeasurable
from stabilize.path.measure import Shake
from stabilize.reporting.doubt import DOUBTFUL_FRACTION
from stabilize.reporting.evidence import Evidence
from stabilize.reporting.prediction import Prediction
from stabilize.reporting.tracking import AMBIGUOUS_MAX, UNTRACKED_MAX, Tracking

ESTIMATES = "shake_before", "shake_after"
"""The fields of `Evidence` that hold a `Shake` even if no gain can be stated."""
SHAKES = *ESTIMATES, "without_pans_before", "without_pans_after"
"""All fields that hold a `Shake` of the background."""
CROP_MEANS = "crop_kept", "window_cropping_ratio", "at_crop_limit", "crop_breathing", "crop_speed"
"""The fields of `Evidence` that are averaged over all frames."""
GAPS: tuple[Unmeasurable, ...] = "short", "interrupted"
"""Reasons that a segment may have only because it is a part of the video."""


class _RootMeanSquares:
    """The weighted RMS values of some fields of `Evidence`, which hold numbers or shakes."""

    def __init__(self, names: tuple[str, ...]) -> None:
        self.weight = 0.0
        self._sums = {name: np.zeros(2 if name in SHAKES else ()) for name in names}

    def add(self, segment: Evidence, weight: float) -> None:
        self.weight += weight
        for name in self._sums:
            value = getattr(segment, name)
            parts = (value.shift_percent, value.roll_deg) if name in SHAKES else value
            self._sums[name] += weight * np.square(parts)

    def values(self) -> dict[str, Any]:
        rms = {name: np.sqrt(total / self.weight).tolist() for name, total in self._sums.items()}
        return {name: Shake(*value) if name in SHAKES else value for name, value in rms.items()}


class RunningEvidence:
    """What the summary needs of the segments so far. Shake and vibration are RMS values over the measured frames."""

    def __init__(self) -> None:
        self._frames, self._untracked_frames, self._ambiguous_frames = 0, 0.0, 0.0
        self._crop: Evidence | None = None
        self._measured, self._estimated = _RootMeanSquares((*Prediction._fields, *SHAKES)), _RootMeanSquares(ESTIMATES)
        self._unknown_frames: Counter[Unmeasurable] = Counter()

    def add(self, segment: Evidence, tracking: Tracking, frames: int) -> None:
        """Count the evidence of the next `frames` frames of a cropped, flat video."""
        self._frames += frames
        self._untracked_frames += frames * tracking.untracked
        self._ambiguous_frames += frames * tracking.ambiguous
        self._crop = _with_crop(self._crop or segment, segment, frames / self._frames)
        self._estimated.add(segment, frames)
        if segment.shake_unknown:
            self._unknown_frames[segment.shake_unknown] += frames
        else:
            self._measured.add(segment, frames * (segment.shake_fraction or 0))

    def total(self) -> Evidence | None:
        """Return the crop and the predictions of all segments, or None before the first. Other fields are unset."""
        if self._crop is None:
            return None
        if unknown := self._unknown():
            return replace(self._crop, shake_unknown=unknown, shake_fraction=0.0, **self._estimated.values())
        return replace(self._crop, shake_fraction=self._measured.weight / self._frames, **self._measured.values())

    def _unknown(self) -> Unmeasurable | None:
        """Return why no gain can be stated, by the limits of a whole clip. A segment is doubtful as a whole."""
        unknown_frames, frames = self._unknown_frames, self._frames
        if unknown_frames["unchecked"]:
            return "unchecked"
        if self._untracked_frames >= UNTRACKED_MAX * frames:
            return "untracked"
        if self._ambiguous_frames >= AMBIGUOUS_MAX * frames:
            return "ambiguous"
        if unknown_frames["doubtful"] >= DOUBTFUL_FRACTION * frames:
            return "doubtful"
        weak_frames = sum(count for reason, count in unknown_frames.items() if reason not in GAPS)
        if weak_frames >= UNTRACKED_MAX * frames or not self._measured.weight:
            return unknown_frames.most_common(1)[0][0]
        measurable_frames = frames - unknown_frames["short"] - unknown_frames["fast"]
        is_mostly_measured = self._measured.weight >= (1 - UNTRACKED_MAX) * measurable_frames
        return "interrupted" if unknown_frames["interrupted"] and not is_mostly_measured else None


def _with_crop(earlier: Evidence, segment: Evidence, fraction: float) -> Evidence:
    """Return the crop of the earlier frames and of a segment, which has a `fraction` of all frames."""
    means = {}
    for name in CROP_MEANS:
        before, new = getattr(earlier, name), getattr(segment, name)
        means[name] = new if before is None or new is None else before + fraction * (new - before)
    zooms = [*(earlier.zoom_range or ()), *(segment.zoom_range or ())]
    return Evidence(
        unmeasured=0,
        gyro_used=False,
        least_crop_kept=min(earlier.least_crop_kept, segment.least_crop_kept),
        shake_before=Shake(0.0, 0.0),
        shake_after=Shake(0.0, 0.0),
        crop_limit=max(earlier.crop_limit, segment.crop_limit),
        zoom_range=(min(zooms), max(zooms)) if zooms else None,
        **means,
    )
