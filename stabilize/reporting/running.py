"""Combine the evidence of consecutive segments of a video, in constant memory."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from math import sqrt
from typing import Any

from stabilize.notes.motion import Unmeasurable
from stabilize.path.measure import Shake
from stabilize.reporting.doubt import DOUBTFUL_FRACTION
from stabilize.reporting.evidence import Evidence
from stabilize.reporting.prediction import Prediction
from stabilize.reporting.tracking import AMBIGUOUS_MAX, UNTRACKED_MAX

SHAKES = "shake_before", "shake_after", "without_pans_before", "without_pans_after"
"""The fields of `Evidence` that hold a `Shake` of the background."""
CROP_MEANS = "crop_kept", "window_cropping_ratio", "at_crop_limit", "crop_breathing", "crop_speed"
"""The fields of `Evidence` that are averaged over all frames."""


class RunningEvidence:
    """What the summary needs of the segments so far. Shake and vibration are RMS values over the measured frames."""

    def __init__(self) -> None:
        self._frames, self._measured_frames = 0, 0.0
        self._crop: Evidence | None = None
        self._squares: defaultdict[str, float] = defaultdict(float)
        self._unknown_frames: Counter[Unmeasurable] = Counter()

    def add(self, segment: Evidence, frames: int) -> None:
        """Count the evidence of the next `frames` frames of a cropped, flat video."""
        self._frames += frames
        self._crop = _with_crop(self._crop or segment, segment, frames / self._frames)
        if segment.shake_unknown:
            self._unknown_frames[segment.shake_unknown] += frames
            return
        weight = frames * (segment.shake_fraction or 0)
        self._measured_frames += weight
        for name in Prediction._fields:
            self._squares[name] += weight * getattr(segment, name) ** 2
        for name in SHAKES:
            shake: Shake = getattr(segment, name)
            self._squares[f"{name}.shift"] += weight * shake.shift_percent**2
            self._squares[f"{name}.roll"] += weight * shake.roll_deg**2

    def total(self) -> Evidence | None:
        """Return the crop and the predictions of all segments, or None before the first. Other fields are unset."""
        if self._crop is None:
            return None
        if unknown := self._unknown():
            return replace(self._crop, shake_unknown=unknown, shake_fraction=0.0)
        rms = {name: sqrt(square / self._measured_frames) for name, square in self._squares.items()}
        values: dict[str, Any] = {name: rms[name] for name in Prediction._fields}
        values |= {name: Shake(rms[f"{name}.shift"], rms[f"{name}.roll"]) for name in SHAKES}
        return replace(self._crop, shake_fraction=self._measured_frames / self._frames, **values)

    def _unknown(self) -> Unmeasurable | None:
        """Return why no gain can be stated, by the same fractions of the frames as for a whole clip."""
        if self._unknown_frames["ambiguous"] >= AMBIGUOUS_MAX * self._frames:
            return "ambiguous"
        if self._unknown_frames["doubtful"] >= DOUBTFUL_FRACTION * self._frames:
            return "doubtful"
        if self._unknown_frames.total() >= UNTRACKED_MAX * self._frames:
            return self._unknown_frames.most_common(1)[0][0]
        return None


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
